import { h } from '../dom.js'
import { one } from '../api.js'
import { table } from '../table.js'
import { ago, micros, text } from '../format.js'

const load = () => one('SLOWLOG', 'GET', '128')

const render = entries => [
  h('p', { class: 'dim' }, 'Slow commands from this node’s clients, newest first. Time spent blocked does not count.'),
  table('Slow commands', [
    { head: 'When', cell: e => ago(e[1]) },
    { head: 'Duration', number: true, cell: e => micros(e[2]) },
    { head: 'Command', cell: e => h('code', { class: 'cut' }, e[3].map(text).join(' ')) },
    { head: 'Client', cell: e => e[5] || e[4] },
  ], entries, { key: e => `${e[0]}`, empty: 'No command took longer than slowlog-log-slower-than.' }),
]

export default { title: 'Slow log', every: 5000, load, render }
