import { h } from '../dom.js'
import { one, refusals } from '../api.js'
import { printable, toBytes } from '../binary.js'
import { button } from '../action.js'
import { table } from '../table.js'
import { bytes, plural, span } from '../format.js'
import { param, setParams } from '../route.js'
import { redraw } from '../update.js'
import { silentNodes, silentNotice } from './silent.js'

const most = 200 // rows

async function load() {
  const [list, silent, refused] = await Promise.all([one('CLIENT', 'LIST'), silentNodes(), refusals({ kill: ['CLIENT', 'KILL', 'ID', '1'] })])
  const clients = new TextDecoder().decode(toBytes(list)).trim().split('\n').map(line => Object.fromEntries(line.split(' ').map(f => {
    const at = f.indexOf('=')
    return [f.slice(0, at), f.slice(at + 1)]
  })))
  return { clients, silent, refused }
}

function unescape(key) {
  try {
    return decodeURIComponent(key.replaceAll('+', ' '))
  } catch { // it is not UTF-8
    return key
  }
}

// does says what a client is at: its flags are those of Redis.
function does(c) {
  const command = c.cmd.replace('|', ' ').toUpperCase()
  if (c.flags.includes('b')) {
    const keys = (c['waits-for'] ?? '').split(',').map(unescape).map(printable).join(', ')
    return [h('span', { class: 'badge' }, keys ? 'blocked' : 'held up'), ' ', command, ' ', h('code', {}, keys)]
  }
  const listens = +c.sub + +c.psub + +c.ssub
  if (listens) return `subscribed to ${plural(listens, 'channel')}`
  return command === 'NULL' ? 'no command yet' : command
}

function render({ clients, silent, refused }) {
  const filter = param('filter'), words = filter.toLowerCase().split(/\s+/)
  const shown = clients.filter(c => words.every(w => `${c.addr} ${c.name} ${c.user} ${c.node} ${c.cmd} ${c['lib-name']}`.toLowerCase().includes(w)))
  const blocked = clients.filter(c => c.flags.includes('b')), waiting = blocked.filter(c => c['waits-for']).length
  return [
    silentNotice(silent, 'clients'),
    h('form', { class: 'filter', role: 'search', 'data-key': 'filter', onsubmit: event => event.preventDefault() },
      h('label', {}, 'Filter', h('input', {
        type: 'search', placeholder: 'address, name, user, node, command', value: filter, oninput: event => {
          setParams({ filter: event.target.value })
          redraw()
        },
      })),
      h('p', { class: 'dim' }, shown.length < clients.length && `${shown.length} of `, plural(clients.length, 'client'), !silent && ' on all nodes',
        `, ${waiting} waiting for jobs`, blocked.length > waiting && `, ${blocked.length - waiting} held up by a pause or WAIT`)),
    table('Clients', [
      { head: 'Address', cell: c => h('code', { class: 'address' }, c.addr) },
      { head: 'Name', cell: c => c.name || c['lib-name'] || '–' },
      { head: 'User', cell: c => c.user },
      { head: 'Node', cell: c => c.node },
      { head: 'Activity', cell: does },
      { head: 'Idle', number: true, cell: c => span(+c.idle) },
      { head: 'Connected', number: true, cell: c => span(+c.age) },
      { head: 'Memory', number: true, cell: c => bytes(+c['tot-mem']) },
      { head: 'Actions', buttons: true, cell: c => button('Disconnect', refused.kill, kill(c), { class: 'small', 'aria-label': `Disconnect ${c.addr}` }) },
    ], shown.slice(0, most), { key: c => c.id, empty: 'No clients match.' }),
    shown.length > most && h('p', { class: 'dim' }, `${shown.length - most} more. Use the filter to find them.`),
  ]
}

const kill = c => ({
  title: `Disconnect ${c.addr}`, verb: 'Disconnect', danger: true,
  text: `${c.name || c['lib-name'] || 'The client'}, user ${c.user}, on ${c.node}. Its pending commands will fail. Most libraries reconnect immediately.`,
  run: async () => {
    const n = await one('CLIENT', 'KILL', 'ID', c.id)
    return n ? `Disconnected ${c.addr}.` : 'The client had already disconnected.'
  },
})

export default { title: 'Clients', every: 3000, needs: ['CLIENT', 'LIST'], load, render }
