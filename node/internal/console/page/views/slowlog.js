import { h } from '../dom.js'
import { one } from '../api.js'
import { printable } from '../binary.js'
import { ago, micros } from '../format.js'
import { address } from '../route.js'
import { table } from '../table.js'
import { silentNodes, silentNotice } from './silent.js'

/** @import { Word } from '../binary.js' */
/** @typedef {[id: number, at: number, took: number, args: Word[], addr: string, name: Word, user: Word]} Entry */

const command = ['SLOWLOG', 'GET', '128', 'ALLNODES']

async function load() {
  /** @type {[[string, Entry[]][], number]} */
  const [logs, silent] = await Promise.all([one(...command), silentNodes()])
  const entries = logs.flatMap(([node, entries]) => entries.map(([id, at, took, args, addr, name, user]) => ({ node, id, at, took, args, addr, name, user })))
  return { silent, nodes: logs.map(([node]) => node).sort(), entries: entries.sort((a, b) => b.at - a.at || b.took - a.took) }
}

/** @param {Awaited<ReturnType<typeof load>>} data */
const render = ({ entries, nodes, silent }) => [
  silentNotice(silent, 'slow commands'),
  h('p', { class: 'dim' }, `From ${new Intl.ListFormat('en').format(nodes)}, newest first. A slow command makes others wait, so look for the longest at that time.`),
  table('Slow commands', [
    { head: 'When', cell: e => h('span', { class: 'label' }, ago(e.at)) },
    { head: 'Duration', number: true, cell: e => micros(e.took) },
    { head: 'Command', cell: e => h('code', { class: 'cut' }, e.args.map(printable).join(' ')) },
    { head: 'Node', cell: e => e.node },
    { head: 'Client', cell: e => h('a', { href: address(['clients'], { filter: e.addr }) }, h('code', { class: 'address' }, e.addr)) },
    { head: 'Name', cell: e => h('span', { class: 'label' }, printable(e.name) || '–') },
    { head: 'User', cell: e => h('span', { class: 'label' }, printable(e.user)) },
  ], entries, { key: e => `${e.node} ${e.id}`, empty: 'No command took longer than slowlog-log-slower-than.' }),
]

export default { title: 'Slow log', every: 5000, needs: command, load, render }
