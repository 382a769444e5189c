import { pauseNotice, writesPaused } from './paused.js'
import { loadJob, renderJob } from './queue/jobpage.js'
import { loadList, renderList } from './queue/list.js'
import { loadQueue, renderQueue } from './queue/page.js'

/**
 * The address is #/queues, #/queues/ID/STATE, #/queues/job/ID/JOB, or #/queues/LIBRARY/DB/NAME/STATE.
 * @param {string[]} args
 */
async function loadPage(args) {
  const [library, db, name, state] = args
  if (library === 'job') return loadJob(args[1] ?? '', args[2] ?? '')
  if (args.length > 2) return loadQueue({ library, db, name }, state)
  return args[0] ? loadQueue({ id: args[0] }, args[1]) : loadList()
}

/** @param {Awaited<ReturnType<typeof loadPage>>} data */
const renderPage = data => 'queue' in data ? renderQueue(data) : 'of' in data ? renderJob(data) : renderList(data)

/** @param {string[]} args */
async function load(args) {
  const [page, paused] = await Promise.all([loadPage(args), writesPaused()])
  return { page, paused }
}

/** @param {Awaited<ReturnType<typeof load>>} data */
const render = ({ page, paused }) => [pauseNotice(paused), renderPage(page)]

/**
 * The states of a queue are tabs of its page.
 * @param {string[]} args
 */
const pageOf = args => args[0] === 'job' ? '' : args.slice(0, args.length > 2 ? 3 : 1).join('/')

export default { title: 'Queues', every: 3000, load, render, pageOf }
