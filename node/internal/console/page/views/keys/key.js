// The page of one key.

import { h } from '../../dom.js'
import { button } from '../../action.js'
import { run, sound, words } from '../../api.js'
import { printable, toBytes } from '../../binary.js'
import { bytes, count } from '../../format.js'
import { cannotShow } from '../../panel.js'
import { param, withParams } from '../../route.js'
import { save, saveDownload } from '../../save.js'
import { expiry, listLink, readFacts } from './facts.js'
import { readers } from './pages.js'

/** @import { Command } from '../../api.js' */
/** @import { Word } from '../../binary.js' */
/** @import { Facts, Where } from './facts.js' */
/** @import { Page, Row } from './pages.js' */
/** @typedef {{where: Where, facts: Facts, length?: number, page?: Page, problem?: string}} KeyPage */

// Characters that are shown of an element. One that is alone can be a page of a string, with every byte escaped.
const maxShown = 2048, maxShownAlone = 80 * 1024

/**
 * @param {Where} where
 * @param {Word} key
 * @returns {Promise<KeyPage>}
 */
export async function loadKey(where, key) {
  const { db } = where, [facts] = await readFacts(db, [key])
  /** @type {KeyPage} */
  const loaded = { where, facts }
  try {
    const reader = readers[facts.type ?? sound((await run([['TYPE', key]], db))[0])] // which throws the reason
    if (!reader) return loaded
    const length = loaded.length = sound((await run([[reader.length, key]], db))[0])
    loaded.page = await reader.read({ db, key, length, from: param('from'), match: param('match') })
  } catch (error) {
    loaded.problem = /** @type {Error} */ (error).message
  }
  return loaded
}

/** @param {KeyPage} loaded */
export function renderKey({ where, facts, length, page, problem }) {
  const { key, type, size } = facts, searched = readers[type ?? '']?.searched
  const heading = [h('p', {}, h('a', { href: listLink(where) }, '← All keys')), h('h2', { class: 'wrap' }, h('code', {}, printable(key)))]
  if (type === 'none') return [heading, h('p', { class: 'dim' }, 'This key does not exist.')]
  return [
    heading,
    h('dl', { class: 'facts' }, [['Type', type ?? '–'], ['Length', count(length)], ['Size', bytes(size)], ['Expires', expiry(facts)]]
      .map(([name, value]) => h('div', {}, h('dt', {}, name), h('dd', {}, value)))),
    searched && matchForm(searched),
    page ? [rows(where.db, page), pages(page, type === 'string' && downloadButton(where.db, ['GET', key]))]
      : cannotShow('The value', problem ?? `The console does not know the type ${type}.`),
  ]
}

/** @param {string} what */
const matchForm = what => h('form', {
  class: 'filter', role: 'search', 'data-key': 'match', 'data-static': true, onsubmit: (/** @type {Event & {target: HTMLFormElement}} */ event) => {
    event.preventDefault()
    location.hash = withParams({ match: event.target.match.value, from: '' })
  },
}, h('label', {}, `${what} that match`, h('input', { name: 'match', value: param('match'), placeholder: '*', spellcheck: 'false', autocapitalize: 'none' })),
h('button', {}, 'Find'))

/**
 * @param {number} db
 * @param {Page} page
 */
function rows(db, { rows, next }) {
  if (!rows.length) return h('p', { class: 'dim empty' }, next ? 'Nothing matches in this part. Next searches on.' : `Nothing ${param('from') ? 'more ' : ''}was found.`)
  return h('div', { class: 'values', tabindex: '0', role: 'region', 'aria-label': 'Value' }, rows.map(row =>
    h('div', {}, row.name !== undefined && h('span', { class: 'dim name' }, row.name), h('div', {}, element(db, row, rows.length === 1)))))
}

/**
 * @param {number} db
 * @param {Row} row
 * @param {boolean} alone
 */
function element(db, { value = '', command, size }, alone) {
  if (command) return h('p', { class: 'buttons dim' }, `Too large to show${size ? `: ${bytes(size)}` : ''}.`, downloadButton(db, command))
  const text = printable(value), most = alone ? maxShownAlone : maxShown
  if (text.length <= most) return h('pre', {}, text)
  const content = toBytes(value)
  return [h('pre', {}, `${text.slice(0, most).toWellFormed()}…`), h('p', { class: 'buttons dim' }, `The start of ${bytes(content.length)}.`,
    h('button', { type: 'button', class: 'small', onclick: () => save(new Blob([content]), 'value.bin') }, 'Download'))]
}

/**
 * @param {number} db
 * @param {Command} command
 */
const downloadButton = (db, command) => button('Download', undefined, {
  title: 'Download', text: 'The file has the whole value.', immediate: true, stoppable: true,
  run: (_, task) => saveDownload('/api/download', { db, command: words(command) }, 'value.bin', task),
}, { class: 'small' })

/**
 * @param {Page} page
 * @param {unknown} download
 */
const pages = ({ next, range }, download) => h('nav', { class: 'pages', 'aria-label': 'Pages' },
  param('from') && h('a', { href: withParams({ from: '' }) }, 'First'),
  h('span', { class: 'dim' }, range),
  next && h('a', { href: withParams({ from: next }) }, 'Next'),
  download)
