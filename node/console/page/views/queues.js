import { listQueues } from './queue/api.js'
import { renderList } from './queue/list.js'
import { loadQueue, renderQueue } from './queue/page.js'

/**
 * The address is #/queues, #/queues/ID/STATE, or #/queues/LIBRARY/DB/NAME/STATE.
 * @param {string[]} args
 */
async function load(args) {
  const [library, db, name, state] = args
  if (args.length > 2) return loadQueue({ library, db, name }, state)
  return args[0] ? loadQueue({ id: args[0] }, args[1]) : listQueues()
}

/** @param {Awaited<ReturnType<typeof load>>} data */
const render = data => 'queue' in data ? renderQueue(data) : renderList(data)

export default { title: 'Queues', every: 3000, load, render }
