import { h } from '../dom.js'
import { count } from '../format.js'

// hasQuorum reports whether this node reaches a majority of the voters.
export function hasQuorum(members) {
  const voters = members.filter(m => m.voter)
  return 2 * voters.filter(m => m.alive).length > voters.length
}

// leaderOf leaves out a leader that is unreachable or has lost its quorum, since that can commit nothing.
export const leaderOf = members => hasQuorum(members) ? members.find(m => m.alive && m.role === 'leader') : undefined

// picture draws the leader above its followers, with a line for each along which entries flow.
export function picture(members, node) {
  const leader = leaderOf(members), others = members.filter(m => m !== leader)
  const width = Math.max(340, others.length * 150), x = i => width * (i + 0.5) / Math.max(1, others.length)
  const state = m => !m.alive ? 'gone' : !leader || m.lag > 1000 ? 'late' : 'good'
  const shape = (m, cx, cy) => h('g', { class: `node ${state(m)}`, 'data-key': m.id },
    h('circle', { cx, cy, r: m === leader ? 21 : 17 }),
    h('text', { x: cx, y: cy + 5, class: 'sign' }, !m.alive ? '!' : m === leader ? '★' : leader ? '✓' : '?'),
    h('text', { x: cx, y: cy + 37, class: 'name' }, short(m.name)),
    h('text', { x: cx, y: cy + 52, class: 'about' }, about(m, node, leader)))
  return h('svg', { viewBox: `0 0 ${width} 205`, class: 'picture', role: 'img', 'aria-label': words(members, leader) },
    leader && others.map((m, i) => h('path', {
      class: `link ${state(m)}`, 'data-key': `to-${m.id}`, d: `M${width / 2} 84 C ${width / 2} 112, ${x(i)} 100, ${x(i)} 128`,
    })),
    leader && shape(leader, width / 2, 26), others.map((m, i) => shape(m, x(i), 148)))
}

const short = name => name.length > 18 ? name.slice(0, 17) + '…' : name

function about(m, node, leader) {
  if (!m.alive) return 'unreachable'
  const what = !leader ? 'no leader' : m === leader ? 'leader' : !m.voter ? 'not a voter yet' : m.lag ? `${count(m.lag)} behind` : 'up to date'
  return m.id === node.id ? `${what} · this node` : what
}

const words = (members, leader) => (leader ? `${leader.name} is the leader. ` : 'There is no leader. ') +
  members.filter(m => m !== leader).map(m => `${m.name} ${!m.alive ? 'is unreachable' : leader ? 'is a follower' : 'is up'}.`).join(' ')
