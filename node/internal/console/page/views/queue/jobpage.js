// The page of one job, which follows it from state to state.

import { h } from '../../dom.js'
import { button } from '../../action.js'
import { jobAction, label } from './actions.js'
import { getJob, getQueue } from './api.js'
import { jobDetails, jobSummary } from './job.js'
import { recallResults, resultsChooser } from './results.js'
import { jobLink, link, stateNames } from './status.js'

/** @import { Job, Queue } from './api.js' */
/** @typedef {{of: Queue, name: string, job?: Job, problem?: string, until: number}} Followed */

/** @type {Followed | undefined} */
let last
const forget = () => { last = undefined }
addEventListener('hashchange', forget)
addEventListener('logout', forget)

/**
 * To find a job may take a walk over its whole queue, so a slow answer is used for longer.
 * @param {string} id The queue's.
 * @param {string} name
 * @returns {Promise<Followed>}
 */
export async function loadJob(id, name) {
  const of = await getQueue({ id }), began = Date.now()
  recallResults(of)
  if (last?.of.id === of.id && last.name === name && began < last.until) return last
  const found = await getJob(id, '', name).then(job => ({ job }), error => ({ problem: error.message }))
  return last = { of, name, ...found, until: began + 20 * (Date.now() - began) }
}

/** @param {Followed} followed */
export const renderJob = ({ of, job, problem }) => [
  h('h2', { class: 'wrap' }, job ? `${stateNames[job.state]} job of ` : 'Job of ', h('a', { href: link(of) }, of.name)),
  problem && h('p', { class: 'notice', role: 'status' }, problem),
  resultsChooser(of, forget),
  job && jobButtons(of, job),
  job && h('ol', { class: 'jobs', 'data-key': 'job' }, h('li', {}, h('details', { open: true }, jobSummary(job, job.state), jobDetails(job)))),
  jobFinder(of),
]

/**
 * @param {Queue} queue
 * @param {Job} job
 */
function jobButtons(queue, { state, ref, data, editable, refused, queue: home }) {
  const shared = Boolean(home) && state !== 'waiting' && queue.library === 'sidekiq'
  const act = (/** @type {string} */ text, /** @type {string} */ action, /** @type {unknown} */ edit) =>
    button(text, queue.denied || refused?.[action], jobAction(queue, { action, state, refs: [ref] }, forget, { shared, edit }))
  return h('p', { class: 'buttons', 'data-key': 'actions' }, (queue.actions[state] ?? []).map(action => act(label(action), action, undefined)),
    editable && act('Edit and retry', 'retry', data))
}

/** @param {Queue} queue */
export const jobFinder = queue => h('form', {
  class: 'filter', 'data-key': 'finder', onsubmit: (/** @type {Event & {target: HTMLFormElement}} */ event) => {
    event.preventDefault()
    location.hash = jobLink(queue, event.target.job.value.trim())
  },
}, h('label', {}, 'Job ID, in any state', h('input', { name: 'job', required: true, spellcheck: 'false', autocapitalize: 'none' })), h('button', {}, 'Find'))
