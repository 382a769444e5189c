// The dialogs of job actions. The node counts the jobs first, and after the user has confirmed
// that count it touches no others.

import { say } from '../../action.js'
import { count, plural } from '../../format.js'
import { makePlan, runPlan } from './api.js'

/** @import { Action } from '../../action.js' */
/** @import { Plan, Progress, Queue, State } from './api.js' */

/** @typedef {{refs: string[]} | {all: true, abandoned?: boolean, search?: string, group?: string}} Selection */
/** @typedef {{action: string, state?: State, limit?: number, to?: string}} Request */

/** @type {Record<string, {verb: string, suffix?: string, done: string, text: string}>} */
const wording = {
  retry: { verb: 'Retry', done: 'Retried', text: 'The jobs go back to their queue, and workers run them again.' },
  release: { verb: 'Release', done: 'Released', text: 'The jobs go back to the head of their queue, without using up an attempt.' },
  run: { verb: 'Run', suffix: ' now', done: 'Queued', text: 'The jobs join those that wait for a worker.' },
  move: { verb: 'Move', done: 'Moved', text: 'The jobs keep their order, and go to the end of the other queue, whose workers may take them at once.' },
  delete: { verb: 'Delete', done: 'Deleted', text: 'The jobs and their data are removed. This cannot be undone.' },
  pause: { verb: 'Pause', done: 'Paused', text: 'Workers finish their current jobs and take no new ones. Producers can still add jobs.' },
  resume: { verb: 'Resume', done: 'Resumed', text: 'Workers start taking jobs again.' },
}

/**
 * Returns a label such as "Run 3 jobs now".
 * @param {string} action
 * @param {string} [what]
 */
export function label(action, what) {
  const { verb, suffix = '' } = wording[action]
  return verb + (what ? ` ${what}` : '') + suffix
}

const limitField = { label: 'Number of jobs, from the first', name: 'limit', type: 'number', min: 1, step: 1 }
const targetField = { label: 'Destination queue', name: 'to', spellcheck: 'false', autocapitalize: 'none' }

/**
 * @param {Queue} queue
 * @param {Request & Selection} request
 * @param {() => void} changed Called when jobs may have changed.
 * @param {{limited?: boolean, shared?: boolean, edit?: unknown, error?: string, job?: string}} [options] `limited` asks how many of the jobs to take.
 *   `shared` is for jobs of other queues, which Sidekiq keeps together with this one's. `edit` is data to change first.
 *   `error` is the text of the request's group. `job` is the title of its only job.
 * @returns {Action}
 */
export function jobAction(queue, request, changed, { limited = false, shared = false, edit, error, job } = {}) {
  /** @type {Record<string, string>} */
  const where = shared ? { name: `${queue.namespace ?? ''}*`, library: queue.library, db: `${queue.db}` } : { id: queue.id }
  const title = `${edit === undefined ? label(request.action, 'jobs') : 'Edit a job'} in ${queue.name}`
  const fields = []
  if (request.action === 'move') fields.push(targetField)
  if (edit !== undefined) fields.push({ label: 'Data, as JSON', name: 'data', rows: 12, spellcheck: 'false', value: JSON.stringify(edit, null, 2) })
  if (limited) fields.push(limitField)
  else if (request.action === 'move' && 'all' in request) fields.push({ ...limitField, required: false, placeholder: 'all' })
  return {
    title, fields, immediate: !fields.length, verb: fields.length ? 'Continue' : undefined,
    text: `Nothing changes until you confirm the ${edit === undefined ? 'number of jobs' : 'retry'}.`,
    run: async ({ to, limit, data }, { signal, report }) => {
      report('Counting jobs…')
      const plan = await makePlan(where, { ...request, ...defaults(request), to, data, limit: limit ? Number(limit) : undefined }, signal)
      if ('all' in request && request.search) plan.warning = `These have "${request.search}" in their ID, name, error, data or result. ${plan.warning ?? ''}`
      if ('all' in request && request.group) plan.warning = `These have ${error ? `the error "${error}"` : 'the selected error'}. ${plan.warning ?? ''}`
      if (job && plan.count) plan.warning = `The job is "${job}". ${plan.warning ?? ''}`
      if (!plan.count) return { title, text: `There are no such jobs. ${plan.warning ?? ''}`.trim() }
      const reasons = Object.keys(plan.refused ?? {})
      return feasible(plan) ? confirmJobs(request.action, plan, changed) : { title, text: `This is not possible for any of these jobs: ${reasons.join('; ')}.` }
    },
  }
}

/**
 * Returns how many of a plan's jobs are not known to be skipped.
 * @param {Plan} plan
 */
const feasible = plan => Object.values(plan.refused ?? {}).reduce((left, n) => left - n, plan.count)

/**
 * Returns the fields that a bulk action adds or leaves out. The node refuses an empty filter. The
 * dialog says how many parents of flows are deleted, so those in other queues can go too.
 * @param {Request & Selection} request
 */
function defaults(request) {
  const bulk = 'all' in request || request.refs.length > 1
  const filter = 'all' in request && { search: request.search || undefined, in_data: Boolean(request.search), group: request.group || undefined }
  return { ...filter, parents: bulk && request.action === 'delete' ? 'delete' : undefined }
}

/**
 * @param {string} action
 * @param {Plan} plan
 * @param {() => void} changed
 * @returns {Action}
 */
function confirmJobs(action, plan, changed) {
  const missing = plan.missing?.length
  return {
    title: plan.question, text: wording[action].text, verb: label(action, plural(feasible(plan), 'job')),
    warnings: [plan.warning ?? '', missing ? `${count(missing)} of the selected jobs left this state, and will be skipped.` : ''].filter(Boolean),
    danger: action === 'delete', stoppable: true,
    run: async (_, { signal, report }) => {
      const stopping = () => say('Stopping. The jobs that the node has already been sent will still be changed.')
      signal.addEventListener('abort', stopping)
      try {
        for (;;) {
          const progress = await runPlan(plan) // not aborted, so that the totals are right
          if (progress.finished || signal.aborted) return outcome(action, progress)
          report(`${wording[action].done} ${count(progress.done)} of ${plural(plan.count, 'job')}…`)
        }
      } finally {
        signal.removeEventListener('abort', stopping)
        changed()
      }
    },
  }
}

/**
 * @param {string} action
 * @param {Progress} progress
 * @returns {string | Action} A dialog if the user should not miss it.
 */
function outcome(action, { done, gone, refused = {}, finished, ...relatives }) {
  const text = [
    finished ? '' : 'Stopped.', `${wording[action].done} ${plural(done, 'job')}.`,
    gone ? `${count(gone)} had already left this state.` : '',
    relatives.parents_deleted ? `Deleted ${plural(relatives.parents_deleted, 'parent job')}.` : '',
    relatives.parents_started ? `Started ${plural(relatives.parents_started, 'parent job')}.` : '',
    relatives.children_deleted ? `Deleted ${plural(relatives.children_deleted, 'finished child job')}.` : '',
  ].filter(Boolean).join(' ')
  const warnings = Object.entries(refused).map(([why, n]) => `Skipped ${plural(n, 'job')}: ${why}`)
  return warnings.length && finished ? { title: 'Some jobs were skipped', text, warnings } : [text, ...warnings].join(' ')
}

/**
 * @param {Queue} queue
 * @param {'pause' | 'resume'} action
 * @returns {Action}
 */
export function queueAction(queue, action) {
  const { verb, done, text } = wording[action]
  return {
    title: label(action, queue.name), text: 'Checking the queue…', immediate: true,
    run: async (_, { signal }) => {
      const plan = await makePlan({ id: queue.id }, { action }, signal)
      return {
        title: plan.question, text, verb, warnings: plan.warning ? [plan.warning] : [],
        run: async () => {
          while (!(await runPlan(plan)).finished);
          return `${done} ${queue.name}.`
        },
      }
    },
  }
}
