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
    { label: 'Their size, such as 500mb', name: 'size', required: false, value: queue.limit?.max_bytes || '' },
  ],
  async run({ jobs, size }) {
    await one('CONFIG', 'SET', 'queue-limits', `+ ${queue.limit_name}=${jobs || size ? `${jobs || 0}/${size.replace(/\s/g, '') || 0}` : ''}`)
    return `Limit: ${limitText(await getQueue({ id: queue.id }))}.`
  },
})
