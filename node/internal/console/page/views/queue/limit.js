// The limit of a queue.

import { one } from '../../api.js'
import { bytes, plural } from '../../format.js'
import { getQueue } from './api.js'

/** @import { Queue } from './api.js' */

/** @param {Queue} queue */
export function limitText({ limit }) {
  if (!limit) return 'none'
  const parts = [limit.max_jobs && plural(limit.max_jobs, 'job'), limit.max_bytes && bytes(limit.max_bytes)]
  return `${Math.round(100 * limit.used)} % of ${parts.filter(Boolean).join(' or ')}`
}

/** @param {Queue} queue */
function inherited({ limit, limit_name }) {
  return limit && limit.pattern !== limit_name ? ` Without one, the pattern “${limit.pattern}” applies.` : ''
}

const units = ['', 'k', 'm', 'g', 't']

/**
 * Returns the bytes of a size such as "1.5 GB". As in Redis, a unit without its b is decimal.
 * @param {string} text
 */
function parseSize(text) {
  const found = (text.trim() || '0').toLowerCase().match(/^(\d+(?:\.\d+)?)\s*([kmgt]?)(i?b)?$/)
  if (!found) throw new Error(`“${text}” is not a size. Use one such as 500 MB or 1.5 GB.`)
  const [, amount, unit, binary] = found
  return Math.ceil(Number(amount) * (binary ? 1024 : 1000) ** units.indexOf(unit))
}

/**
 * Writes a size exactly, in the largest unit that allows it.
 * @param {number} size
 */
function exactSize(size) {
  const power = units.findLastIndex((_, i) => size >= 1024 ** i && 2 * size % 1024 ** i === 0)
  return size ? `${size / 1024 ** power} ${units[power].toUpperCase()}B` : ''
}

/**
 * @param {Queue} queue
 * @returns {import('../../action.js').Action}
 */
export const limitAction = queue => ({
  title: `Limit ${queue.name}`, verb: 'Set limit',
  text: `This limits only this ${queue.library} queue in database ${queue.db}. At the limit, producers get an error. Workers go on, and no job is dropped. ` +
    'A client that shares a worker’s address is slowed down instead of refused, unless worker-users is set. ' +
    `0 means any amount. Leave both fields empty to remove the queue’s own limit.${inherited(queue)}`,
  fields: [
    { label: 'Waiting jobs', name: 'jobs', required: false, inputmode: 'numeric', pattern: '[0-9]*', value: queue.limit?.max_jobs || '' },
    { label: 'Their size, such as 500 MB', name: 'size', required: false, value: exactSize(queue.limit?.max_bytes ?? 0) },
  ],
  async run({ jobs, size }) {
    await one('CONFIG', 'SET', 'queue-limits', `+ ${queue.limit_name}=${jobs || size ? `${jobs || 0}/${parseSize(size)}` : ''}`)
    return `Limit: ${limitText(await getQueue({ id: queue.id }))}.`
  },
})
