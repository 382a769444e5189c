import { h } from '../dom.js'
import { ago, bytes, plural, span } from '../format.js'
import { hasQuorum, leaderOf } from './picture.js'

// troubles says what is wrong, the worst first, and what to do.
export function troubles(data) {
  const found = data.node.removed ? [removed] : [...cluster(data), ...data.members.flatMap(m => [...node(m)])]
  const voters = data.members.filter(m => m.voter), spare = Math.ceil(voters.length / 2) - 1
  if (!found.some(([kind]) => kind === 'bad')) {
    found.push(['good', data.members.length === 1 ? 'The node is up.' : `All ${data.members.length} nodes are up.`,
      spare ? `The cluster can lose any ${spare === 1 ? 'one' : spare} of them.` : 'The cluster cannot survive a node failure. That takes three nodes: add more with --join.'])
  }
  const order = ['bad', 'late', 'good', 'hint']
  found.sort((a, b) => order.indexOf(a[0]) - order.indexOf(b[0]))
  announce(found.filter(([kind]) => kind === 'bad' || kind === 'late').map(([, what]) => what).join(' '))
  return h('ul', { class: 'troubles', 'aria-label': 'State' }, found.map(([kind, what, todo]) =>
    h('li', { class: `notice ${kind}`, 'data-key': what }, h('strong', {}, what), ' ', todo)))
}

const removed = ['bad', 'This node was removed from the cluster.', 'Open another node’s console, or restart this one to rejoin.']

let last = null

// announce has screen readers tell what has changed, and not what stays as it was.
function announce(now) {
  if (last !== null && now !== last) document.getElementById('news').textContent = now || 'All is well again.'
  last = now
}

/**
 * @param {string} clause
 * @param {{name: string}[]} members A name of theirs keeps its case.
 */
const sentence = (clause, members) => members.some(m => clause.startsWith(m.name)) ? `${clause}.` : `${clause[0].toUpperCase()}${clause.slice(1)}.`

function* cluster({ members, node, pausedNodes, problems }) {
  const voters = members.filter(m => m.voter), alive = voters.filter(m => m.alive), need = Math.floor(voters.length / 2) + 1
  if (!hasQuorum(members)) {
    yield ['bad', 'This node cannot reach a quorum, so writes are blocked.',
      `Start ${plural(need - alive.length, 'more node')}, or check the network if they run. If their data is lost, see docs/backup.md.`]
  } else if (!leaderOf(members)) {
    yield ['bad', 'There is no leader, so writes are blocked.', 'An election takes a second or two. If this lasts, check the network between the nodes.']
  }
  const missing = voters.filter(m => !m.alive)
  if (leaderOf(members) && missing.length && alive.length === need) yield ['late', 'The cluster is available, but cannot lose another node.', `Bring ${missing.map(m => m.name).join(' and ')} back soon.`]
  const disputed = members.filter(m => m.disputed)
  if (disputed.length) {
    yield ['bad', `The data on ${disputed.map(m => m.name).join(', ')} differs, and no copy has a majority.`,
      'Clients may get different answers. Start any voter that is down, or choose the copy to keep below.']
  }
  for (const p of problems) yield [p.failure ? 'bad' : 'hint', sentence(p.what, members), sentence(p.advice, members)]
  if (node.pinned_bytes > node.pinned_limit_bytes * 0.8 && node.pinned_bytes <= node.pinned_limit_bytes) {
    yield ['late', 'Keys are close to filling the memory.', 'At the limit, writes that add data fail. Drain queues, delete finished jobs, or give every node more memory.']
  }
  if (node.link) yield link(node.link)
  for (const r of node.feed?.replicas ?? []) {
    yield ['hint', `${r.standby ? 'A standby' : 'A Redis'} at ${r.addr} follows this node.`, r.online ? `It is ${bytes(r.lag_bytes)} behind.` : 'It is getting a full sync.']
  }
  if (pausedNodes) {
    const some = pausedNodes < members.filter(m => m.alive).length ? ` That holds on ${pausedNodes} of ${members.length} nodes, since one that restarts forgets a pause.` : ''
    yield ['late', 'Writes are paused.', `Clients wait until you resume writes below, or until the pause expires.${some}`]
  }
  if (new Set(members.filter(m => m.alive).map(m => m.version)).size > 1) {
    yield ['late', 'The nodes run different versions.', 'Finish the upgrade. New features stay off until then.']
  }
  const last = Math.max(...members.map(m => m.backup_time ?? 0))
  if (last && node.feed?.archive_age_seconds === undefined && Date.now() / 1000 - last > 7 * 86400) {
    yield ['hint', `The last backup was taken ${ago(last)}.`, 'Take another below.']
  }
}

/**
 * link describes how the cluster follows its primary.
 * @param {{primary: string, state: string, detail: string, lag_ms: number}} l
 */
function link(l) {
  const kind = l.state === 'stopped' ? 'bad' : l.state === 'up' && l.lag_ms < 60000 ? 'hint' : 'late'
  const lag = l.lag_ms < 0 ? '' : ` It is at most ${span(Math.ceil(l.lag_ms / 1000))} behind.`
  return [kind, `The cluster is read-only and follows ${l.primary}: ${l.state}.`, `${l.detail && `${l.detail}.`}${lag}`]
}

const scarce = 5 * 2 ** 30 // bytes of disk space
const soon = 4 * 3600 // seconds

function* node(m) {
  if (!m.alive) {
    yield ['bad', `${m.name} is unreachable.`, 'Restart it, and it will catch up. If it is gone for good, remove it and start another with --join.']
    return
  }
  if (m.damaged) yield ['bad', `The data on ${m.name} is damaged.`, 'It serves no clients, and gets a fresh copy once an intact node leads. If this lasts, start any voter that is down, and check its disk.']
  if (m.diverged) {
    yield ['bad', `The data on ${m.name} differs from the majority's.`, 'It serves no clients, and gets a fresh copy automatically. If this lasts, its log says why.']
  } else if (m.evidence_time) {
    yield ['late', `${m.name} was replaced because its data differed.`,
      `That was ${ago(m.evidence_time)}. Check its hardware and report it, then delete the evidence folder in its data directory.`]
  }
  if (m.stranded) yield ['bad', `${m.name} has no disk space to catch up.`, 'Enlarge its volume.']
  if (!m.disk_full && m.disk_seconds_to_full && m.disk_seconds_to_full < soon) {
    yield ['late', `The disk on ${m.name} is filling up.`, `At this rate it is full in ${span(m.disk_seconds_to_full)}. Add workers or disk space.`]
  } else if (!m.disk_full && m.disk_bytes && m.disk_free_bytes < Math.min(m.disk_bytes / 10, scarce)) {
    yield ['late', `${m.name} has ${bytes(m.disk_free_bytes)} of disk space left.`, 'Add disk space. A node with a full disk rejects writes that add data.']
  }
  if (m.memory_limit_bytes && m.memory_bytes > m.memory_limit_bytes * 0.9) {
    yield ['late', `${m.name} uses ${bytes(m.memory_bytes)} of ${bytes(m.memory_limit_bytes)} of memory.`, 'Add memory, or the system may kill it.']
  }
  if (m.lag > 1000) yield ['late', `${m.name} is ${plural(m.lag, 'entry', 'entries')} behind.`, 'It should catch up. If it does not, its disk or network is too slow.']
  if (!m.voter) yield ['late', `${m.name} is not a voter yet.`, 'It becomes one once it has caught up.']
}
