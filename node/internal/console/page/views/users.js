import { h } from '../dom.js'
import { attempt, known, one, refusals, run } from '../api.js'
import { printable } from '../binary.js'
import { table } from '../table.js'
import { sentence, span } from '../format.js'

/** @import { Word } from '../binary.js' */
/** @typedef {{name: Word, flags?: string[], commands?: Word, keys?: Word, channels?: Word, databases?: Word}} User Only the name may be known. */
/** @typedef {Record<'age-seconds' | 'reason' | 'count' | 'entry-id', string> & Record<'username' | 'object' | 'client-info', Word>} Denial */

async function load() {
  /** @type {Word[]} */
  const names = await one('ACL', 'USERS')
  const { hidden } = await refusals({ hidden: ['ACL', 'GETUSER', 'default'] })
  const rules = hidden ? [] : await run(names.map(name => ['ACL', 'GETUSER', name]))
  /** @type {User[]} */
  const users = names.map((name, i) => ({ name, ...Object.fromEntries(known(rules[i]) ?? []) }))
  return { users, hidden, log: await attempt('ACL', 'LOG', '50') }
}

/** @param {Word | undefined} text */
const rules = text => text === undefined ? '–' : h('code', { class: 'cut' }, printable(text) || 'none')

/** @param {Awaited<ReturnType<typeof load>>} data */
const render = ({ users, hidden, log }) => [
  hidden && h('p', { class: 'notice' }, sentence(hidden)),
  table('Users', [
    { head: 'User', cell: u => printable(u.name) },
    { head: 'State', cell: u => u.flags ? state(u.flags) : '–' },
    { head: 'Databases', cell: u => u.flags ? rules(u.databases ?? 'alldbs') : '–' },
    { head: 'Commands', cell: u => rules(u.commands) },
    { head: 'Keys', cell: u => rules(u.keys) },
    { head: 'Channels', cell: u => rules(u.channels) },
  ], users, { key: u => printable(u.name) }),
  h('h2', {}, 'Denials on this node'),
  log.error ? h('p', { class: 'notice' }, sentence(log.error)) : denials(log.map(Object.fromEntries)),
]

/** @type {Record<string, string>} */
const reasons = { auth: 'wrong password', command: 'command not allowed', key: 'key not allowed', channel: 'channel not allowed', database: 'database not allowed' }

/** @param {Denial[]} log */
const denials = log => table('Denied requests', [
  { head: 'When', cell: e => `${span(+e['age-seconds'])} ago` },
  { head: 'User', cell: e => h('span', { class: 'label' }, printable(e.username)) },
  { head: 'Reason', cell: e => reasons[e.reason] ?? e.reason },
  { head: 'Object', cell: e => h('code', { class: 'cut' }, printable(e.object)) },
  { head: 'Count', number: true, cell: e => e.count },
  { head: 'From', cell: e => printable(e['client-info']).match(/addr=(\S+)/)?.[1] ?? '–' },
], log, { key: e => `${e['entry-id']}`, empty: 'No requests were denied.' })

/** @param {string[]} flags */
function state(flags) {
  if (flags.includes('off')) return h('span', { class: 'badge gone' }, 'off')
  return h('span', { class: `badge ${flags.includes('nopass') ? 'candidate' : 'follower'}` }, flags.includes('nopass') ? 'no password' : 'on')
}

export default { title: 'Users', every: 10000, needs: ['ACL', 'USERS'], load, render }
