// The page of one queue.

import { h } from '../../dom.js'
import { refusals } from '../../api.js'
import { button } from '../../action.js'
import { refresh } from '../../update.js'
import { ago, bytes, count } from '../../format.js'
import { panel } from '../../panel.js'
import { table } from '../../table.js'
import { label, queueAction } from './actions.js'
import { getHistory, getQueue, getWorkers } from './api.js'
import { charts } from './charts.js'
import { JobList } from './joblist.js'
import { jobFinder } from './jobpage.js'
import { limitAction, limitText } from './limit.js'
import { recallResults, resultsChooser } from './results.js'
import { schedulerList } from './schedulers.js'
import { badges, drain, firstState, link, oldest, rate, stateNames } from './status.js'

/** @import { History, Queue, Worker } from './api.js' */
/** @typedef {{queue: Queue, history: History | null, workers: Worker[], jobs: JobList | null, refused: Record<string, string>}} QueuePage */

/** @type {JobList | null} It outlives a refresh, with its search and selection. */
let current = null
let visit = 0 // counts the changes of page

// Ends searches, and forgets the jobs, which the next user may not be allowed to see.
function leave() {
  current?.close()
  current = null
  visit++
}
addEventListener('hashchange', leave)
addEventListener('logout', leave)

/**
 * @param {Record<string, string>} which Parameters that name the queue.
 * @param {string} [wanted] A state.
 * @returns {Promise<QueuePage>}
 */
export async function loadQueue(which, wanted) {
  const mine = visit, queue = await getQueue(which)
  if (mine !== visit) throw new Error('The page has changed.') // nobody sees this, and current stays the new page's
  recallResults(queue)
  const showWorkers = Boolean(document.querySelector('[data-key=workers][open]'))
  const state = queue.states.find(s => s === wanted) ?? firstState(queue)
  const jobs = current ??= state ? new JobList(queue.id, state) : null
  const [refused, history, { workers }] = await Promise.all([
    refusals({ limit: ['CONFIG', 'SET', 'queue-limits', '+'] }),
    getHistory(queue.id).catch(() => null), showWorkers && queue.workers ? getWorkers(queue.id) : { workers: [] }, jobs?.update(queue),
  ])
  return { queue, history, workers, jobs, refused }
}

/** @param {QueuePage} page */
export function renderQueue({ queue, history, workers, jobs, refused }) {
  const toggle = queue.paused ? 'resume' : 'pause', state = jobs?.pager.state
  const facts = [['Workers', count(queue.workers)], ['Size', bytes(queue.bytes)], ['In', rate(queue.in)], ['Out', rate(queue.out)], ['Oldest', oldest(queue)], ['Drains in', drain(queue)]]
  if (queue.limit) facts.push(['Limit', limitText(queue)])
  return h('div', { class: 'queue', 'data-key': queue.id },
    h('p', {}, h('a', { href: '#/queues' }, '← All queues')),
    h('div', { class: 'title' },
      h('h2', { class: 'wrap grow' }, h('bdi', {}, queue.name), h('span', { class: 'dim' }, ` ${queue.library}${queue.db ? `, db ${queue.db}` : ''}`), badges(queue),
        queue.read_only && [' ', h('span', { class: 'badge' }, 'read-only')]),
      Boolean(queue.key) && button('Limit', refused.limit, limitAction(queue)),
      queue.pausable && button(label(toggle, 'queue'), queue.denied, queueAction(queue, toggle))),
    queue.read_only && h('p', { class: 'notice wrap', 'data-key': 'read-only' },
      Object.keys(queue.actions).length === 0 && !queue.pausable && h('strong', {}, 'No actions are available. '), `${queue.read_only}.`),
    h('dl', { class: 'facts', 'data-key': 'facts' }, facts.map(([name, value]) => h('div', {}, h('dt', {}, name), h('dd', {}, value)))),
    panel('The history', () => charts(queue, history)),
    Boolean(queue.workers) && workerList(workers),
    queue.schedules && schedulerList(queue),
    jobFinder(queue),
    h('nav', { class: 'tabs', 'data-key': 'tabs', 'aria-label': 'States' }, queue.states.map(s =>
      h('a', { href: link(queue, s), 'aria-current': s === state && 'true' }, `${stateNames[s]} `, h('span', { class: 'dim' }, count(queue[s])))),
      queue.shared_states?.map(s => h('a', { href: link({ id: queue.shared_id ?? '' }, s) }, `${stateNames[s]} `, h('span', { class: 'dim' }, 'of all queues →')))),
    (state === 'failed' || state === 'completed') && resultsChooser(queue, leave),
    h('div', { 'data-key': 'state' }, jobs ? panel('The jobs', () => jobs.render(queue)) : h('p', { class: 'dim empty' }, 'The jobs of this queue cannot be listed.')))
}

/** @param {Worker[]} workers */
function workerList(workers) {
  /** @type {{head: string, number?: boolean, cell: (w: Worker) => unknown}[]} */
  const columns = [
    { head: 'Worker', cell: w => h('code', {}, w.name) },
    { head: 'Host', cell: w => w.host || '–' },
    { head: 'Running jobs', number: true, cell: w => count(w.busy) },
    { head: 'Last seen', number: true, cell: w => ago(w.seen, '–') },
  ]
  return h('details', {
    class: 'workers', 'data-key': 'workers', ontoggle: refresh,
  }, h('summary', {}, 'Show workers'), table('Workers', columns, workers, { empty: 'Loading…' }))
}
