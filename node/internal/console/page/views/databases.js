import { h } from '../dom.js'
import { refusals, run, sound } from '../api.js'
import { bytes, count } from '../format.js'
import { gauge } from '../gauge.js'
import { firstDatabase, readDatabases } from '../info.js'
import { address } from '../route.js'
import { table } from '../table.js'

/** @import { Database } from '../info.js' */

/** @param {Database} d */
function quota({ db, bytes: used, quota }) {
  if (quota == null || used == null) return '–'
  return quota ? gauge(`Quota of database ${db}`, used / quota, `${Math.round(100 * used / quota)} % of ${bytes(quota)}`) : 'none'
}

/** @type {import('../table.js').Column<Database>[]} */
const columns = [
  { head: 'Database', cell: d => [`Database ${d.db}`, d.full && [' ', h('span', { class: 'badge gone' }, 'full')]] },
  { head: 'Keys', number: true, cell: d => count(d.keys) },
  { head: 'Size', number: true, cell: d => bytes(d.bytes) },
  { head: 'Quota', cell: quota },
  { head: 'Eviction', cell: d => d.policy ?? '–' },
  { head: 'Evicted keys', number: true, cell: d => count(d.evicted) },
  {
    head: 'Contents', buttons: true, cell: ({ db }) => h('div', { class: 'buttons' },
      h('a', { href: address(['queues'], { db }), 'aria-label': `Queues of database ${db}` }, 'Queues'),
      h('a', { href: address(['keys', db]), 'aria-label': `Keys of database ${db}` }, 'Keys')),
  },
]

/** INFO answers even on a node that is cut off. A read does not, and so the page marks old figures. */
async function load() {
  const { refused } = await refusals({ refused: ['DBSIZE'] })
  if (!refused) sound((await run([['DBSIZE']], await firstDatabase()))[0])
  return readDatabases()
}

/** @param {Database[]} all */
const render = all => table('Databases', columns, all, { key: d => `${d.db}`, empty: 'None of your databases has keys or a quota.' })

export default { title: 'Databases', every: 5000, needs: ['INFO'], load, render }
