import { h } from '../dom.js'
import { bytes, span } from '../format.js'
import { table } from '../table.js'

/**
 * @typedef {object} Member A node's figures are missing if its version does not report them.
 * @property {string} name
 * @property {number} [resident_bytes]
 * @property {number} [cold_bytes]
 * @property {number} [pinned_bytes]
 * @property {number} [pinned_limit_bytes]
 * @property {number} [disk_seconds_to_full]
 */

/** @param {Member} m */
const reports = m => Boolean(m.resident_bytes || m.pinned_limit_bytes)

/**
 * Returns the size of a node's keys and values, as the sum of the table's columns. Its data_bytes
 * is another estimate, which includes cached scripts.
 * @param {Member & {data_bytes: number}} node
 */
export const dataSize = node => reports(node) ? (node.resident_bytes ?? 0) + (node.cold_bytes ?? 0) : node.data_bytes

/** @type {{head: string, number?: boolean, cell: (m: Member) => string}[]} */
const columns = [
  { head: 'Node', cell: m => m.name },
  { head: 'Resident', number: true, cell: m => reports(m) ? bytes(m.resident_bytes) : '–' },
  { head: 'Cold', number: true, cell: m => reports(m) ? bytes(m.cold_bytes) : '–' },
  {
    head: 'Pinned', number: true,
    cell: m => reports(m) ? bytes(m.pinned_bytes) + (m.pinned_limit_bytes ? ` of ${bytes(m.pinned_limit_bytes)}` : '') : '–',
  },
  { head: 'Disk full in', number: true, cell: m => span(m.disk_seconds_to_full || null) },
]

/**
 * Shows where each member keeps its data, and how long its disk will last.
 * @param {Member[]} members
 */
export function storage(members) {
  return h('section', { 'aria-labelledby': 'storage' },
    h('div', { class: 'title' }, h('h2', { id: 'storage' }, 'Storage')),
    table('Data of each node', columns, members))
}
