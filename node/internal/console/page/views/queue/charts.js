// The charts of a queue's last hour.

import { h } from '../../dom.js'
import { chart } from '../../chart.js'
import { count } from '../../format.js'

/** @import { History, Queue, State } from './api.js' */
/** @typedef {[State | 'in' | 'out', string, string]} Series Field, label and colour. */

/** @type {Series[]} */
const counts = [['waiting', 'Waiting', '--accent'], ['running', 'Running', '--blue'], ['delayed', 'Delayed', '--warm'], ['failed', 'Failed', '--bad']]
/** @type {Series[]} */
const rates = [['in', 'In', '--warm'], ['out', 'Out', '--accent']]

const compact = new Intl.NumberFormat('en', { notation: 'compact', maximumSignificantDigits: 3 })

/**
 * @param {Queue} queue
 * @param {History | null} history
 */
export function charts(queue, history) {
  if (!history) return h('p', { class: 'dim empty charts', 'data-key': 'no-charts' }, 'The history could not be read.')
  const last = history.times.at(-1)
  if (!last) return h('p', { class: 'dim empty charts', 'data-key': 'no-charts' }, 'No history yet. This node takes a sample every 15 seconds.')
  // The lines end at the current numbers. The browser's clock may differ from the node's.
  const times = [...history.times, Math.min(Math.max(Date.now() / 1000, last + 1), last + 15)]
  const lines = (/** @type {Series[]} */ series) => series.flatMap(([field, label, colour]) => {
    const values = history[field]
    return values ? [{ label, colour, values: [...values, queue[field]], fill: field === 'waiting' }] : []
  })
  return h('section', { class: 'overview charts', 'data-key': 'charts', 'aria-label': 'The last hour' },
    chart('queue-jobs', 'Jobs', times, lines(counts), count, (/** @type {number} */ n) => Number.isInteger(n) ? compact.format(n) : ''),
    lines(rates).length > 0 && chart('queue-rates', 'Jobs per second', times, lines(rates), count, compact.format))
}
