// The schedulers of a queue, which are read when their list is opened.

import { h } from '../../dom.js'
import { span } from '../../format.js'
import { table } from '../../table.js'
import { redraw } from '../../update.js'
import { getSchedulers } from './api.js'

/** @import { Queue, Scheduler } from './api.js' */

/** @type {{head: string, cell: (s: Scheduler) => unknown}[]} */
const columns = [
  { head: 'Scheduler', cell: s => h('code', {}, s.id) },
  { head: 'Job', cell: s => s.job },
  { head: 'Repeats', cell: s => s.every ? `every ${span(s.every)}` : `${s.cron ?? ''} ${s.zone ?? ''}` },
  { head: 'Next', cell: s => s.next ? new Date(1000 * s.next).toLocaleString() : '–' },
]

/** @type {{schedulers?: Scheduler[], empty: string}} */
let shown = { empty: 'Loading…' }

/** @param {Queue} queue */
export const schedulerList = queue => h('details', {
  class: 'workers', 'data-key': 'schedulers', ontoggle: async (/** @type {Event & {target: HTMLDetailsElement}} */ event) => {
    const next = shown = { empty: 'Loading…' }
    redraw()
    if (!event.target.open) return
    Object.assign(next, await getSchedulers(queue.id).then(found => ({ ...found, empty: 'No schedulers.' }), error => ({ empty: error.message })))
    redraw()
  },
}, h('summary', {}, 'Show schedulers'), table('Schedulers', columns, shown.schedulers ?? [], { empty: shown.empty }))

addEventListener('logout', () => { shown = { empty: 'Loading…' } })
