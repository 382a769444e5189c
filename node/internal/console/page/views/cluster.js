import { h } from '../dom.js'
import { attempt, known, one, refusals } from '../api.js'
import { button } from '../action.js'
import { chart } from '../chart.js'
import { table } from '../table.js'
import { ago, bytes, count, micros, plural } from '../format.js'
import { gauge } from '../gauge.js'
import { numberOf, readInfo } from '../info.js'
import { panel } from '../panel.js'
import { leaderOf, picture } from './picture.js'
import { dataSize, storage } from './storage.js'
import { troubles } from './troubles.js'
import * as actions from './operate.js'

const names = {
  transfer: ['RAFT', 'TRANSFER', 'x'], remove: ['RAFT', 'REMOVE', 'x'], keep: ['RAFT', 'KEEP', 'x'], backup: ['RAFT', 'BACKUP'],
  pause: ['CLIENT', 'PAUSE', '1', 'WRITE'], resume: ['CLIENT', 'UNPAUSE'],
}

async function load() {
  const [status, history, info, refused] = await Promise.all([
    one('RAFT', 'STATUS'), attempt('RAFT', 'HISTORY'), readInfo('clients', 'memory'), refusals(names),
  ])
  const { node, members, problems } = JSON.parse(status)
  return { node, members: members ?? [], problems: problems ?? [], refused, info, history: known(history), pausedNodes: numberOf(info.paused_nodes) }
}

function render(data) {
  if (data.node.removed) return troubles(data) // it knows nothing of the cluster any more
  return [
    panel('The state', () => troubles(data)),
    h('div', { class: 'overview' }, panel('The nodes', () => overview(data)), panel('The load', () => plots(JSON.parse(data.history) ?? []))),
    panel('The members', () => memberList(data)),
    panel('The storage', () => storage(data.members)),
  ]
}

const keyCount = node => Object.values(node.keys ?? {}).reduce((sum, [n]) => sum + n, 0)

function overview({ node, members, info }) {
  const scripts = numberOf(info.used_memory_scripts)
  return h('section', { class: 'panel', 'aria-label': 'Nodes' },
    picture(members, node),
    h('dl', { class: 'facts' },
      fact('Keys', count(keyCount(node))), fact('Data', bytes(dataSize(node))), scripts ? fact('Scripts', bytes(scripts)) : null,
      fact('Clients', count(numberOf(info.connected_clients))),
      node.feed?.archive_age_seconds === undefined ? null : fact('Archived', ago(Date.now() / 1000 - node.feed.archive_age_seconds)),
      fact('Level', `${node.level}`), fact('Term', `${node.term}`)))
}

function memberList({ node, members, refused, pausedNodes }) {
  const blocked = leaderOf(members) ? '' : 'there is no leader'
  return h('section', { 'aria-labelledby': 'members' },
    h('div', { class: 'title' }, h('h2', { id: 'members' }, 'Members'), h('span', { class: 'grow' }),
      button('Take a backup', refused.backup || blocked, actions.backup(keyCount(node), dataSize(node))),
      !pausedNodes && button('Pause writes', refused.pause, actions.pause),
      pausedNodes !== 0 && button('Resume writes', refused.resume, actions.resume)),
    table('Cluster members', columns(members, refused, blocked), members, { key: m => m.id }))
}

const fact = (name, value) => h('div', {}, h('dt', {}, name), h('dd', {}, value))

function columns(members, refused, blocked) {
  const free = m => m.disk_bytes ? 1 - m.disk_free_bytes / m.disk_bytes : null
  const used = m => m.memory_limit_bytes ? m.memory_bytes / m.memory_limit_bytes : null
  return [
    { head: 'Node', cell: m => m.name },
    { head: 'Role', cell: m => h('span', { class: `badge ${m.alive ? m.role : 'gone'}` }, m.alive ? m.role : 'unreachable') },
    { head: 'Lag', number: true, cell: m => m.alive && !blocked ? plural(m.lag, 'entry', 'entries') : '–' },
    { head: 'Disk used', cell: m => gauge(`Disk of ${m.name}`, free(m), m.disk_bytes && `${bytes(m.disk_free_bytes)} free`) },
    { head: 'Memory', cell: m => gauge(`Memory of ${m.name}`, used(m), m.memory_bytes && bytes(m.memory_bytes)) },
    { head: 'Snapshot', cell: m => ago(m.snapshot_time, m.alive ? 'none' : '–') },
    { head: 'Backup', cell: m => ago(m.backup_time, m.alive ? 'none' : '–') },
    { head: 'Version', cell: m => m.version || '–' },
    {
      head: 'Actions', buttons: true, cell: m => h('div', { class: 'buttons' },
        m.alive && m.voter && m.role !== 'leader' && button('Make leader', refused.transfer || blocked, actions.transfer(m), { class: 'small' }),
        m.disputed && m.voter && button('Keep this copy', refused.keep, actions.keep(m), { class: 'small' }),
        members.length > 1 && button('Remove', refused.remove || blocked, actions.remove(m), { class: 'small' })),
    },
  ]
}

// plots draws what all nodes did together.
function plots(histories) {
  const history = histories.filter(node => node.commands?.length) // a node that has just started has no samples
  if (!history.length) return null
  const step = history[0].step, at = new Map()
  for (const node of history) {
    const end = Math.floor(node.end / step) * step
    node.commands.forEach((n, i) => {
      const t = end - (node.commands.length - 1 - i) * step
      const sum = at.get(t) ?? { commands: 0, weighed: 0, p99: 0 }
      sum.commands += n
      sum.weighed += n * (node.p50[i] ?? 0)
      sum.p99 = Math.max(sum.p99, node.p99[i] ?? 0)
      at.set(t, sum)
    })
  }
  const times = [...at.keys()].sort((a, b) => a - b), column = f => times.map(t => f(at.get(t)))
  return h('section', { class: 'plots', 'aria-label': 'The last hour' },
    chart('throughput', 'Commands per second', times, [{ label: 'All nodes', colour: '--accent', fill: true, values: column(s => s.commands) }], count),
    chart('latency', 'Latency', times, [
      { label: 'p99', colour: '--warm', values: column(s => s.commands ? s.p99 : null) },
      { label: 'Median', colour: '--accent', values: column(s => s.commands ? s.weighed / s.commands : null) },
    ], micros))
}

export default { title: 'Cluster', every: 2000, needs: ['RAFT', 'STATUS'], load, render }
