// The list of all queues.

import { h } from '../../dom.js'
import { redraw, refresh } from '../../update.js'
import { bytes, count, plural, sentence } from '../../format.js'
import { param, setParams, withParams } from '../../route.js'
import { table } from '../../table.js'
import { listQueues } from './api.js'
import { badges, drain, firstState, flagWords, flags, link, oldest, rate } from './status.js'

/** @import { Queue } from './api.js' */

const pageSize = 200
const maxSearched = 10 * pageSize // for one page, by flags, which only this page can match
let paged = false // the queues fill several pages, so the node has to search them
/** @type {string[]} The cursors of the pages that led here. */
let trail = []
let typing = 0 // timer
addEventListener('hashchange', () => {
  trail = []
  clearTimeout(typing)
})

const filterWords = () => param('filter').toLowerCase().split(/\s+/).filter(Boolean)

export async function loadList() {
  const db = param('db'), cursor = param('cursor'), words = filterWords()
  if (!cursor && (!paged || !words.length)) {
    const first = await listQueues({ count: pageSize, db, search: '' })
    paged = Boolean(first.next)
    if (!paged || !filterWords().length) return first
  }
  paged = true
  return search(db, cursor)
}

/**
 * Reads pages until they have a page of matches.
 * @param {string} db
 * @param {string} cursor
 */
async function search(db, cursor) {
  const query = { count: pageSize, db, search: filterWords().filter(word => !flagWords.has(word) && word !== 'failed').join(' ') }
  const listing = await listQueues({ ...query, cursor })
  while (listing.next && listing.queues.length < maxSearched && listing.queues.filter(matches).length < pageSize) {
    const more = await listQueues({ ...query, cursor: listing.next })
    listing.queues.push(...more.queues)
    listing.next = more.next
  }
  return listing
}

/** @param {string} filter */
function setFilter(filter) {
  trail = []
  setParams({ filter, cursor: '' })
  redraw()
  clearTimeout(typing)
  if (paged) typing = setTimeout(refresh, 200)
}

/** @param {string} next */
function forward(next) {
  if (next === param('cursor')) return // that page is being loaded
  trail.push(param('cursor'))
  setParams({ cursor: next })
  refresh()
}

/** After a reload the trail is lost, and this leads to the first page. */
function back() {
  setParams({ cursor: trail.pop() })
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
  const text = [q.name, q.library, ...flags(q), q.failed ? 'failed' : ''].join(' ').toLowerCase()
  return filterWords().every(word => text.includes(word))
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
  const failed = shown.filter(q => q.failed).length, db = param('db'), cursor = param('cursor')
  const none = next ? 'No queues on this page match. Next searches on.' : 'No queues match.'
  const options = {
    key: (/** @type {Queue} */ q) => q.id,
    empty: queues.length || paged ? none : 'No queues yet. A queue appears here once a library adds a job to it, if you may read its keys.',
  }
  return [
    h('form', { class: 'filter', role: 'search', 'data-key': 'filter', onsubmit: (/** @type {Event} */ event) => event.preventDefault() },
      h('label', {}, 'Filter', h('input', {
        type: 'search', placeholder: 'name, library, failed, paused, no workers, at limit', value: param('filter'), spellcheck: 'false', autocapitalize: 'none',
        oninput: (/** @type {Event & {target: HTMLInputElement}} */ event) => setFilter(event.target.value),
      })),
      h('p', { class: 'dim' }, shown.length < queues.length && `${count(shown.length)} of `, plural(queues.length, 'queue'),
        db && ` in database ${db}`, (next || cursor) && ' on this page',
        failed > 0 && `, ${count(failed)} with failed jobs`),
      db && h('p', {}, h('a', { href: withParams({ db: '', cursor: '' }) }, 'All databases'))),
    cut && h('p', { class: 'notice', 'data-key': 'cut' }, sentence(cut)),
    h('div', { class: 'queues', 'data-key': 'queues' }, table('Queues, problems first', columns, shown, options)),
    (next || cursor) && h('nav', { class: 'pages', 'aria-label': 'Pages', 'data-key': 'pages' },
      h('button', { disabled: !cursor, onclick: back }, 'Previous'),
      h('span', { class: 'dim' }, 'Pages are by library and name'),
      h('button', { disabled: !next, onclick: () => next && forward(next) }, 'Next')),
  ]
}
