import { h } from '../dom.js'
import { one, run, refusals } from '../api.js'
import { button } from '../action.js'
import { chart } from '../chart.js'
import { table } from '../table.js'
import { ago, bytes, count, micros, plural } from '../format.js'
import { picture } from './picture.js'
import { dataSize, storage } from './storage.js'
import { troubles } from './troubles.js'
import * as actions from './operate.js'

const names = {
  transfer: ['RAFT', 'TRANSFER', 'x'], remove: ['RAFT', 'REMOVE', 'x'], keep: ['RAFT', 'KEEP', 'x'], backup: ['RAFT', 'BACKUP'],
  pause: ['CLIENT', 'PAUSE', '1', 'WRITE'], resume: ['CLIENT', 'UNPAUSE'],
}

async function load() {
  const [status, [history, clients], refused] = await Promise.all([
    one('RAFT', 'STATUS'), run([['RAFT', 'HISTORY'], ['INFO', 'clients', 'memory']]), refusals(names),
  ])
  const info = typeof clients === 'string' ? Object.fromEntries(clients.split('\r\n').map(l => l.split(':'))) : {}
  return {
    ...JSON.parse(status), refused, clients: info.connected_clients, scripts: Number(info.used_memory_scripts ?? 0),
    paused: info.paused_actions && info.paused_actions !== 'none',
    history: typeof history === 'string' ? JSON.parse(history) : [],
  }
}

function render(data) {
  const { node, members, refused, paused } = data
  const keys = Object.values(node.keys ?? {}).reduce((sum, [n]) => sum + n, 0)
  return [
    troubles(data),
    h('div', { class: 'overview' }, h('section', { class: 'panel', 'aria-label': 'Nodes' },
      picture(members, node),
      h('dl', { class: 'facts' },
        fact('Keys', count(keys)), fact('Data', bytes(dataSize(node))), data.scripts ? fact('Scripts', bytes(data.scripts)) : null,
        data.clients && fact('Clients', count(+data.clients)),
        node.feed?.archive_age_seconds === undefined ? null : fact('Archived', ago(Date.now() / 1000 - node.feed.archive_age_seconds)),
        fact('Level', `${node.level}`), fact('Term', `${node.term}`))),
    plots(data.history)),
    h('section', { 'aria-labelledby': 'members' },
      h('div', { class: 'title' }, h('h2', { id: 'members' }, 'Members'), h('span', { class: 'grow' }),
        button('Take a backup', refused.backup, actions.backup(keys, dataSize(node))),
        paused ? button('Resume writes', refused.resume, actions.resume) : button('Pause writes', refused.pause, actions.pause)),
      table('Cluster members', columns(members, refused), members, { key: m => m.id })),
    storage(members),
  ]
}

const fact = (name, value) => h('div', {}, h('dt', {}, name), h('dd', {}, value))

function columns(members, refused) {
  const free = m => m.disk_bytes ? 1 - m.disk_free_bytes / m.disk_bytes : null
  const used = m => m.memory_limit_bytes ? m.memory_bytes / m.memory_limit_bytes : null
  return [
    { head: 'Node', cell: m => m.name },
    { head: 'Role', cell: m => h('span', { class: `badge ${m.alive ? m.role : 'gone'}` }, m.alive ? m.role : 'unreachable') },
    { head: 'Lag', number: true, cell: m => m.alive ? plural(m.lag, 'entry', 'entries') : '–' },
    { head: 'Disk used', cell: m => gauge(`Disk of ${m.name}`, free(m), m.disk_bytes && `${bytes(m.disk_free_bytes)} free`) },
    { head: 'Memory', cell: m => gauge(`Memory of ${m.name}`, used(m), m.memory_bytes && bytes(m.memory_bytes)) },
    { head: 'Snapshot', cell: m => ago(m.snapshot_time, 'none') },
    { head: 'Backup', cell: m => ago(m.backup_time, 'none') },
    { head: 'Version', cell: m => m.version },
    {
      head: 'Actions', buttons: true, cell: m => h('div', { class: 'buttons' },
        m.alive && m.voter && m.role !== 'leader' && button('Make leader', refused.transfer, actions.transfer(m), { class: 'small' }),
        m.disputed && m.voter && button('Keep this copy', refused.keep, actions.keep(m), { class: 'small' }),
        members.length > 1 && button('Remove', refused.remove, actions.remove(m), { class: 'small' })),
    },
  ]
}

function gauge(label, share, text) {
  if (share == null) return '–'
  return h('span', { class: 'gauge' }, h('meter', { 'aria-label': label, value: share.toFixed(3), high: 0.9, low: 0.8, optimum: 0 }), text)
}

// plots draws what all nodes did together.
function plots(history) {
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

export default { title: 'Cluster', every: 2000, load, render }
