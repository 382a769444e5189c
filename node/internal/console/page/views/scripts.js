import { h } from '../dom.js'
import { attempt } from '../api.js'
import { printable } from '../binary.js'
import { table } from '../table.js'
import { count, micros, sentence } from '../format.js'
import { numberOf, readInfo, subfields } from '../info.js'

/** @typedef {{library_name: string, library_code: import('../binary.js').Word, functions: [string, string][][]}} Library */

async function load() {
  const [libraries, info] = await Promise.all([attempt('FUNCTION', 'LIST', 'WITHCODE'), readInfo('memory', 'commandstats')])
  const calls = Object.keys(info).filter(name => /^cmdstat_(eval|fcall)/.test(name))
    .map(name => ({ name: name.slice('cmdstat_'.length), stats: subfields(info[name]) }))
  return { libraries, cached: numberOf(info.number_of_cached_scripts), calls }
}

/** @param {Awaited<ReturnType<typeof load>>} data */
const render = ({ libraries, cached, calls }) => [
  cached != null && h('p', { class: 'dim' }, `Scripts that are cached for EVALSHA: ${count(cached)}.`),
  h('h2', {}, 'Calls on this node'),
  table('Script calls', [
    { head: 'Command', cell: c => c.name.toUpperCase() },
    { head: 'Calls', number: true, cell: c => count(numberOf(c.stats.calls)) },
    { head: 'Average time', number: true, cell: c => micros(Number(c.stats.usec_per_call)) },
    { head: 'Failed', number: true, cell: c => count(numberOf(c.stats.failed_calls)) },
  ], calls, { key: c => c.name, empty: cached == null ? 'You need INFO to see them.' : 'No scripts have run on this node.' }),
  h('h2', {}, 'Function libraries'),
  libraries.error ? h('p', { class: 'notice' }, sentence(libraries.error)) : libraryList(libraries.map(Object.fromEntries)),
]

/** @param {Library[]} libraries */
function libraryList(libraries) {
  if (!libraries.length) return h('p', { class: 'dim empty' }, 'No functions are loaded.')
  return libraries.map(l => h('details', { 'data-key': l.library_name },
    h('summary', {}, h('code', {}, l.library_name), ` ${l.functions.map(f => Object.fromEntries(f).name).join(', ')}`),
    h('pre', { tabindex: '0' }, printable(l.library_code))))
}

export default { title: 'Scripts', every: 10000, load, render }
