import { h } from '../dom.js'
import { one, run } from '../api.js'
import { table } from '../table.js'
import { span } from '../format.js'

async function load() {
  const names = await one('ACL', 'USERS')
  const [log, ...users] = await run([['ACL', 'LOG', '50'], ...names.map(name => ['ACL', 'GETUSER', name])])
  return {
    users: names.map((name, i) => ({ name, ...Object.fromEntries(users[i]?.error ? [] : users[i] ?? []) })),
    log: log?.error ? [] : log.map(Object.fromEntries),
  }
}

const rules = text => h('code', { class: 'cut' }, text || 'none')

const render = ({ users, log }) => [
  table('Users', [
    { head: 'User', cell: u => u.name },
    { head: 'State', cell: u => state(u.flags ?? []) },
    { head: 'Commands', cell: u => rules(u.commands) },
    { head: 'Keys', cell: u => rules(u.keys) },
    { head: 'Channels', cell: u => rules(u.channels) },
  ], users, { key: u => u.name }),
  h('h2', {}, 'Denials on this node'),
  table('Denied requests', [
    { head: 'When', cell: e => `${span(+e['age-seconds'])} ago` },
    { head: 'User', cell: e => e.username },
    { head: 'Reason', cell: e => reasons[e.reason] ?? e.reason },
    { head: 'Object', cell: e => h('code', { class: 'cut' }, e.object) },
    { head: 'Count', number: true, cell: e => e.count },
    { head: 'From', cell: e => e['client-info'].match(/addr=(\S+)/)?.[1] ?? '–' },
  ], log, { key: e => `${e['entry-id']}`, empty: 'No requests were denied.' }),
]

const reasons = { auth: 'wrong password', command: 'command not allowed', key: 'key not allowed', channel: 'channel not allowed' }

function state(flags) {
  if (flags.includes('off')) return h('span', { class: 'badge gone' }, 'off')
  return h('span', { class: `badge ${flags.includes('nopass') ? 'candidate' : 'follower'}` }, flags.includes('nopass') ? 'no password' : 'on')
}

export default { title: 'Users', every: 0, load, render }
