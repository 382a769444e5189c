// The keys that match a pattern.

import { h } from '../../dom.js'
import { known, run } from '../../api.js'
import { printable } from '../../binary.js'
import { bytes, count, plural } from '../../format.js'
import { readDatabases } from '../../info.js'
import { table } from '../../table.js'
import { redraw, refresh } from '../../update.js'
import { expiry, keyLink, listLink } from './facts.js'
import { KeySearch } from './search.js'

/** @import { Where } from './facts.js' */
/** @typedef {{search: KeySearch, total: number | null, others: {db: number, keys: number | null}[]}} KeyList */

/** @type {KeySearch | undefined} */
let current
const leave = () => current?.stop()
addEventListener('hashchange', leave)
addEventListener('logout', leave)

/**
 * @param {Where} where
 * @returns {Promise<KeyList>}
 */
export async function loadList(where) {
  leave()
  const search = current = new KeySearch(where)
  search.more()
  const [[total], databases] = await Promise.all([run([['DBSIZE']], where.db), readDatabases()])
  return { search, total: known(total), others: databases.filter(d => d.db !== where.db) }
}

/** @param {KeyList} list */
export function renderList(list) {
  const { search } = list
  const small = (/** @type {string} */ text, /** @type {() => void} */ act) => h('button', { type: 'button', 'data-key': 'more', onclick: act }, text)
  const stop = () => {
    search.stop()
    redraw()
  }
  return [
    form(list),
    search.error && h('p', { class: 'notice bad', role: 'alert' }, search.error),
    (search.rows.length > 0 || search.complete) && table('Keys', [
      { head: 'Key', cell: r => h('code', {}, printable(r.key)) },
      { head: 'Type', cell: r => r.type ?? '–' },
      { head: 'Size', number: true, cell: r => bytes(r.size) },
      { head: 'Expires', cell: expiry },
    ], search.rows, { key: r => JSON.stringify(r.key), href: r => keyLink(search, r.key), empty: 'No keys match.' }),
    h('div', { class: 'pages', 'data-key': 'progress' }, h('span', { class: 'dim' }, progress(list)),
      !search.complete && (search.loading ? small('Stop searching', stop) : small('More keys', () => search.more()))),
  ]
}

/** @param {KeyList} list */
function progress({ search: { rows, scanned, complete, loading }, total }) {
  if (complete) return rows.length ? `${plural(rows.length, 'match', 'matches')} in the whole database.` : ''
  const covered = total == null ? `about ${plural(scanned, 'key')}` : `about ${count(Math.min(scanned, total))} of ${plural(total, 'key')}`
  return `${loading ? 'Searching… ' : ''}${plural(rows.length, 'match', 'matches')} so far, from ${covered}.`
}

/** @param {KeyList} list */
function form({ search: { db, pattern }, total, others }) {
  /** @param {Event & {target: HTMLFormElement}} event */
  function find(event) {
    event.preventDefault()
    const next = listLink({ db: Number(event.target.db.value), pattern: event.target.pattern.value || '*' })
    if (next === location.hash) refresh()
    else location.hash = next
  }
  const databases = [{ db, keys: total }, ...others].sort((a, b) => a.db - b.db)
  // The search redraws the page, which must not undo what the user has entered meanwhile.
  return h('form', { class: 'filter', role: 'search', 'data-key': 'find', 'data-static': true, onsubmit: find },
    h('label', {}, 'Pattern', h('input', { name: 'pattern', value: pattern, placeholder: '*', spellcheck: 'false', autocapitalize: 'none' })),
    h('label', {}, 'Database', h('select', { name: 'db' }, databases.map(d =>
      h('option', { value: d.db, selected: d.db === db }, d.keys == null ? `${d.db}` : `${d.db}: ${plural(d.keys, 'key')}`)))),
    h('button', { class: 'main' }, 'Find'))
}
