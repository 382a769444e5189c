import { h } from './dom.js'

/**
 * @template Row
 * @typedef {object} Column
 * @property {string} head
 * @property {(row: Row) => unknown} cell Makes the content of a row's cell.
 * @property {boolean} [number]
 * @property {boolean} [buttons]
 */

/**
 * Makes a table. On a narrow screen each row becomes a card, where a cell has its head before it.
 * @template Row
 * @param {string} caption
 * @param {Column<Row>[]} columns
 * @param {Row[]} rows
 * @param {{key?: (row: Row) => string, empty?: string, href?: (row: Row) => string}} [options]
 */
export function table(caption, columns, rows, { key, empty = 'None.', href } = {}) {
  if (!rows.length) return h('p', { class: 'dim empty' }, empty)
  return h('table', { class: 'list' },
    h('caption', { class: 'unseen' }, caption),
    h('thead', {}, h('tr', {}, columns.map(c => h('th', { scope: 'col', class: c.number && 'number' }, c.buttons ? h('span', { class: 'unseen' }, c.head) : c.head)))),
    h('tbody', {}, rows.map(row => h('tr', { 'data-key': key?.(row) }, columns.map((c, i) => {
      const content = c.cell(row)
      return h(i ? 'td' : 'th', { scope: i ? null : 'row', class: c.number && 'number', 'data-head': !c.buttons && c.head },
        i === 0 && href ? h('a', { href: href(row) }, content) : content)
    })))))
}
