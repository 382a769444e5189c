import { h } from '../dom.js'
import { one } from '../api.js'
import { table } from '../table.js'
import { count, micros } from '../format.js'

async function load() {
  const [libraries, info] = await Promise.all([one('FUNCTION', 'LIST', 'WITHCODE'), one('INFO', 'memory', 'commandstats').catch(() => '')])
  const calls = [...info.matchAll(/cmdstat_((?:eval|fcall)\w*):calls=(\d+),usec=\d+,usec_per_call=([\d.]+),rejected_calls=\d+,failed_calls=(\d+)/g)]
    .map(([, name, calls, each, failed]) => ({ name, calls: +calls, each: +each, failed: +failed }))
  return { libraries: libraries.map(Object.fromEntries), cached: info.match(/number_of_cached_scripts:(\d+)/)?.[1], calls }
}

const render = ({ libraries, cached, calls }) => [
  cached && h('p', { class: 'dim' }, `${count(+cached)} scripts are cached for EVALSHA.`),
  h('h2', {}, 'Calls on this node'),
  table('Script calls', [
    { head: 'Command', cell: c => c.name.toUpperCase() },
    { head: 'Calls', number: true, cell: c => count(c.calls) },
    { head: 'Average time', number: true, cell: c => micros(c.each) },
    { head: 'Failed', number: true, cell: c => count(c.failed) },
  ], calls, { key: c => c.name, empty: 'No scripts have run on this node.' }),
  h('h2', {}, 'Function libraries'),
  libraries.length ? libraries.map(l => h('details', { 'data-key': l.library_name },
    h('summary', {}, h('code', {}, l.library_name), ` ${l.functions.map(f => Object.fromEntries(f).name).join(', ')}`),
    h('pre', { tabindex: '0' }, l.library_code))) : h('p', { class: 'dim empty' }, 'No functions are loaded.'),
]

export default { title: 'Scripts', every: 0, load, render }
