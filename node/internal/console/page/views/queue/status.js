// What the list of queues and a queue's page both say of a queue.

import { h } from '../../dom.js'
import { count, span } from '../../format.js'
import { address, param } from '../../route.js'

/** @import { Queue, State } from './api.js' */

/** @type {Record<State, string>} */
export const stateNames = { waiting: 'Waiting', running: 'Running', delayed: 'Delayed', deferred: 'Deferred', failed: 'Failed', completed: 'Completed' }

/** Links between the pages of a queue keep the database of its results. */
const kept = () => ({ results_db: param('results_db') })

/**
 * @param {{id: string}} queue
 * @param {State} [state]
 */
export const link = (queue, state) => address(state ? ['queues', queue.id, state] : ['queues', queue.id], kept())

/**
 * @param {{id: string}} queue
 * @param {string} job Its ID or ref.
 */
export const jobLink = (queue, job) => address(['queues', 'job', queue.id, job], kept())

/**
 * Returns the state to open: failed jobs if there are any, or else the first state that has jobs.
 * @param {Queue} queue
 * @returns {State | undefined}
 */
export function firstState(queue) {
  const used = queue.states.filter(state => queue[state] && state !== 'completed')
  return used.includes('failed') ? 'failed' : used[0] ?? queue.states[0]
}

/**
 * Returns why a queue's jobs are not being worked on.
 * @param {Queue} queue
 */
export const flags = queue => [
  fullness(queue.limit?.used ?? 0), queue.paused ? 'paused' : '', queue.workers === 0 && queue.waiting ? 'no workers' : '',
  queue.abandoned ? `${count(queue.abandoned)} abandoned` : '',
].filter(Boolean)

/** The words of those flags. */
export const flagWords = new Set(['at', 'near', 'limit', 'paused', 'no', 'workers', 'abandoned'])

/** @param {Queue} queue */
export const badges = queue => flags(queue).map(flag => [' ', h('span', { class: 'badge candidate' }, flag)])

/** @param {number | null} n */
export const rate = n => n == null ? '–' : `${count(n)}/s`

/** @param {Queue} queue */
export const oldest = queue => queue.waiting || queue.oldest ? span(queue.oldest) : '–'

/** @param {Queue} queue */
export const drain = queue => !queue.waiting ? '–' : queue.drain == null ? 'not draining' : span(Math.max(1, queue.drain))

/** @param {number} used the fraction of its limit */
function fullness(used) {
  if (used >= 1) return 'at limit'
  return used > 0.8 ? 'near limit' : ''
}
