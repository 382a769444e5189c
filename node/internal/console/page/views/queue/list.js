// The list of all queues.

import { h } from '../../dom.js'
import { redraw, refresh } from '../../update.js'
import { sentence } from '../../api.js'
import { bytes, count, plural } from '../../format.js'
import { table } from '../../table.js'
import { listQueues } from './api.js'
import { badges, drain, firstState, flags, link, oldest, rate } from './status.js'

/** @import { Queue } from './api.js' */

const pageSize = 200
let filter = ''
let paged = false // the queues fill several pages, so the node has to search them
/** @type {string[]} The cursors of the pages that led here. */
let trail = []

export async function loadList() {
  const search = paged && !/paused|no workers/i.test(filter) ? filter.trim() : '', cursor = trail.at(-1)
  const listing = await listQueues({ count: pageSize, cursor, search })
  if (!search && !cursor) paged = Boolean(listing.next)
  return listing
}

/** @param {string[]} cursors */
function turnTo(cursors) {
  trail = cursors
  refresh()
}

/**
 * Ranks a queue: those at a limit first, then failed jobs, then queues that are stuck or falling behind, then by age.
 * @param {Queue} q
 */
function urgency(q) {
  const behind = q.waiting && (flags(q).length || (q.in ?? 0) > (q.out ?? 0))
  return ((q.limit?.used ?? 0) >= 1 ? 4e12 : 0) + (q.failed ? 2e12 : 0) + (behind ? 1e12 : 0) + (q.oldest ?? 0) * 1e3 + Math.min(q.waiting ?? 0, 999)
}

/** @param {Queue} q */
function matches(q) {
  const text = [q.name, q.library, ...flags(q)].join(' ').toLowerCase()
  return filter.toLowerCase().split(/\s+/).every(word => text.includes(word))
}

/** @type {{head: string, number?: boolean, cell: (q: Queue) => unknown}[]} */
const columns = [
  {
    head: 'Queue',
    cell: q => [h('a', { class: 'wrap', href: link(q, firstState(q)) }, q.name), !q.key && h('span', { class: 'dim' }, ' all queues'),
      q.db ? h('span', { class: 'dim' }, ` db ${q.db}`) : '', badges(q)],
  },
  { head: 'Library', cell: q => q.library },
  { head: 'Waiting', number: true, cell: q => count(q.waiting) },
  { head: 'Running', number: true, cell: q => count(q.running) },
  { head: 'Delayed', number: true, cell: q => count(q.delayed) },
  { head: 'Failed', number: true, cell: q => q.failed ? h('strong', { class: 'bad' }, count(q.failed)) : count(q.failed) },
  { head: 'Size', number: true, cell: q => bytes(q.bytes) },
  { head: 'Workers', number: true, cell: q => count(q.workers) },
  { head: 'In', number: true, cell: q => rate(q.in) },
  { head: 'Out', number: true, cell: q => rate(q.out) },
  { head: 'Oldest', number: true, cell: oldest },
  { head: 'Drains in', number: true, cell: drain },
]

/** @param {{queues: Queue[], next?: string, cut?: string}} listing */
export function renderList({ queues, next, cut }) {
  const shown = queues.filter(matches).sort((a, b) => urgency(b) - urgency(a))
  const failed = shown.filter(q => q.failed).length
  const options = {
    key: (/** @type {Queue} */ q) => q.id,
    empty: queues.length || paged ? 'No queues match.' : 'No queues yet. A queue appears here once a library adds a job to it.',
  }
  return [
    h('form', { class: 'filter', role: 'search', onsubmit: (/** @type {Event} */ event) => event.preventDefault() },
      h('label', {}, 'Filter', h('input', {
        type: 'search', placeholder: 'name, library, paused, no workers', value: filter, spellcheck: 'false', autocapitalize: 'none',
        oninput: (/** @type {Event & {target: HTMLInputElement}} */ event) => {
          filter = event.target.value
          redraw()
          if (paged) turnTo([])
        },
      })),
      h('p', { class: 'dim' }, shown.length < queues.length && `${count(shown.length)} of `, plural(queues.length, 'queue'),
        (next || trail.length > 0) && ' on this page',
        failed > 0 && `, ${count(failed)} with failed jobs`)),
    cut && h('p', { class: 'notice', 'data-key': 'cut' }, sentence(cut)),
    h('div', { class: 'queues', 'data-key': 'queues' }, table('Queues, problems first', columns, shown, options)),
    (next || trail.length > 0) && h('nav', { class: 'pages', 'aria-label': 'Pages', 'data-key': 'pages' },
      h('button', { disabled: !trail.length, onclick: () => turnTo(trail.slice(0, -1)) }, 'Previous'),
      h('span', { class: 'dim' }, `Page ${trail.length + 1}, by library and name`),
      h('button', { disabled: !next, onclick: () => next && next !== trail.at(-1) && turnTo([...trail, next]) }, 'Next')),
  ]
}
