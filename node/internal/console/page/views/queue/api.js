// The JSON API for queues and jobs. docs/console.md describes it, and node/queues has the Go types.

import { request } from '../../api.js'
import { param } from '../../route.js'

/** @typedef {'waiting' | 'running' | 'delayed' | 'deferred' | 'failed' | 'completed'} State */

/**
 * @typedef {object} Queue A null number is not tracked by the library, or hidden from the user.
 * @property {string} id
 * @property {string} library
 * @property {string} name
 * @property {string} [namespace]
 * @property {number} db
 * @property {string} key Empty in the row for all queues of a library.
 * @property {State[]} states
 * @property {State[]} [shared_states] Their jobs are in the row for all queues of the library.
 * @property {string} [shared_id] Of that row.
 * @property {Partial<Record<State, string[]>>} actions
 * @property {string} [read_only] Why the queue has no actions.
 * @property {string} [denied] Why the user may not run its actions.
 * @property {{pattern: string, max_jobs: number, max_bytes: number, used: number}} [limit]
 * @property {string} [limit_name] What a limit for this queue alone is called.
 * @property {boolean} editable
 * @property {boolean} schedules
 * @property {boolean} pausable
 * @property {boolean | null} paused
 * @property {number | null} workers
 * @property {number | null} waiting
 * @property {number | null} running
 * @property {number | null} abandoned Running jobs whose worker is gone.
 * @property {number | null} delayed
 * @property {number | null} deferred
 * @property {number | null} failed
 * @property {number | null} completed
 * @property {number | null} bytes
 * @property {number | null} in
 * @property {number | null} out
 * @property {number | null} oldest
 * @property {number | null} drain
 */

/**
 * @typedef {object} Job
 * @property {string} ref
 * @property {string} id
 * @property {string} name
 * @property {number} at
 * @property {unknown} data
 * @property {string} raw
 * @property {string} [queue]
 * @property {boolean} [abandoned]
 * @property {Record<string, string>} [refused] Why an action cannot work for it.
 * @property {boolean} [editable] Only known for a job that was read by itself.
 * @property {string} [error]
 * @property {string} [stack]
 * @property {number} [failed_at]
 * @property {number} [attempts]
 * @property {string[]} [log]
 * @property {State} state
 * @property {number} [finished_at]
 * @property {unknown} [result]
 * @property {unknown} [progress]
 * @property {unknown} [options]
 * @property {Flow} [flow]
 */

/** @typedef {{parents?: Relative[], children?: Relative[], more?: number}} Flow */
/** @typedef {{queue: string, queue_id: string, id: string, name: string, state: string} & Flow} Relative */
/** @typedef {{id: string, job: string, cron?: string, zone?: string, every?: number, next: number}} Scheduler */
/** @typedef {{search: string, group: string}} Filter */
/** @typedef {{cursor?: string, offset?: number}} Position */
/** @typedef {{next: string, total: number, scanned: number}} Scan */
/** @typedef {{id: string, error: string, count: number}} ErrorGroup */
/** @typedef {{name: string, host?: string, busy: number | null, seen: number}} Worker */
/** @typedef {{times: number[]} & Record<State | 'in' | 'out', (number | null)[] | null>} History */
/** @typedef {{plan: string, count: number, question: string, warning?: string, missing?: string[], refused?: Record<string, number>}} Plan */
/** @typedef {{parents_deleted?: number, parents_started?: number, children_deleted?: number}} Relatives */
/** @typedef {{done: number, gone: number, refused?: Record<string, number>, finished: boolean} & Relatives} Progress */

/** Returns the database of the results as a parameter, if the address names one. */
const results = () => param('results_db') ? { results_db: param('results_db') } : undefined

/**
 * @param {string} path
 * @param {Record<string, string | number | undefined>} params Empty ones are left out.
 * @param {AbortSignal} [signal]
 */
function get(path, params, signal) {
  const given = Object.entries({ ...params, ...results() }).filter(([, value]) => value).map(([name, value]) => [name, `${value}`])
  return request('GET', `${path}?${new URLSearchParams(given)}`, undefined, { signal })
}

/** @type {(query: {count: number, cursor?: string, search: string, db: string}) => Promise<{queues: Queue[], next?: string, cut?: string}>} */
export const listQueues = query => get('/queues', query)

/** @type {(which: Record<string, string>) => Promise<Queue>} */
export const getQueue = which => get('/queues', which)

/** @type {(id: string) => Promise<History>} */
export const getHistory = id => get('/queues/history', { id })

/** @type {(id: string) => Promise<{workers: Worker[]}>} */
export const getWorkers = id => get('/queues/workers', { id })

/** @type {(id: string, state: State, query: Filter & Position & {count: number}, signal: AbortSignal) => Promise<Scan & {jobs: Job[]}>} */
export const getJobs = (id, state, query, signal) => get('/queues/jobs', { id, state, ...query, in_data: query.search && 'true' }, signal)

/** @type {(id: string, state: State | '', job: string) => Promise<Job>} */
export const getJob = (id, state, job) => get('/queues/job', { id, state, job })

/** @type {(id: string, cursor: string, signal: AbortSignal) => Promise<Scan & {groups: ErrorGroup[]}>} */
export const getErrors = (id, cursor, signal) => get('/queues/errors', { id, cursor }, signal)

const countingTimeout = 600000 // millions of jobs take minutes

/** @type {(queue: Record<string, string>, what: object, signal: AbortSignal) => Promise<Plan>} */
export const makePlan = (queue, what, signal) =>
  request('POST', `/api/queues/plans?${new URLSearchParams({ ...queue, ...results() })}`, what, { signal, timeout: countingTimeout })

/** @type {(plan: Plan) => Promise<Progress>} */
export const runPlan = plan => request('POST', `/api/queues/plans/${plan.plan}`)

/** @type {(id: string) => Promise<{schedulers: Scheduler[]}>} */
export const getSchedulers = id => get('/queues/schedulers', { id })
