// The database in which a Celery queue's results are. The address has it, and the browser remembers it for the next visit.

import { h } from '../../dom.js'
import { button } from '../../action.js'
import { maxDatabases } from '../../info.js'
import { param, setParams } from '../../route.js'

/** @import { Queue } from './api.js' */

/** @param {Queue} queue */
export function recallResults(queue) {
  const remembered = localStorage.getItem(`results ${queue.id}`)
  if (remembered && !param('results_db')) setParams({ results_db: remembered })
}

/**
 * @param {Queue} queue
 * @param {() => void} changed
 */
export function resultsChooser(queue, changed) {
  if (queue.library !== 'celery') return null
  const db = param('results_db') || queue.db
  return h('p', { class: 'dim', 'data-key': 'results' }, `From Celery’s results in database ${db}. `, button('Change', undefined, {
    title: 'Database of the results', text: 'It is the number at the end of Celery’s result_backend. Links to this page will have it.', verb: 'Use it',
    fields: [{ label: 'Database', name: 'db', type: 'number', min: 0, max: maxDatabases - 1, value: db }],
    run({ db }) {
      localStorage.setItem(`results ${queue.id}`, `${Number(db)}`)
      setParams({ results_db: Number(db) })
      changed()
      return `Reading results in database ${db}.`
    },
  }, { class: 'small' }))
}
