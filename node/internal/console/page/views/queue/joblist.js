import { h } from '../../dom.js'
import { button } from '../../action.js'
import { redraw } from '../../update.js'
import { count, plural, span } from '../../format.js'
import { jobAction, label } from './actions.js'
import { getJob } from './api.js'
import { ErrorGroups } from './errors.js'
import { jobDetails, jobSummary, jobTitle } from './job.js'
import { Pager } from './pager.js'
import { jobLink } from './status.js'

/** @import { Filter, Job, Queue, State } from './api.js' */
/** @import { Row } from './pager.js' */
/** @typedef {Event & {target: HTMLInputElement}} InputChange */

/** A JobList shows the jobs of one state, with search, pages, a selection and actions. */
export class JobList {
  /** @type {Map<string, string>} Refs by row key. The selection lasts across pages. */
  #selected = new Map()
  /** @type {Map<string, {job?: Job, problem?: string}>} The open jobs by row key, with their logs once they are loaded. */
  #open = new Map()
  #typed // in the search field
  #typing = 0 // timer
  #stale = true
  #generation = 0 // a new one replaces the rows' details elements, and so closes them

  /**
   * @param {string} id The queue's.
   * @param {State} state
   */
  constructor(id, state) {
    this.pager = new Pager(id, state)
    this.#typed = this.pager.filter.search
    this.errors = state === 'failed' ? new ErrorGroups(id) : null
  }

  close() {
    clearTimeout(this.#typing)
    this.pager.stop()
    this.errors?.stop()
  }

  /**
   * Follows the queue, except while the user works on the jobs: rows must not move then.
   * @param {Queue} queue
   */
  async update(queue) {
    const { pager } = this, stale = this.#stale
    this.#stale = false
    if (stale) this.errors?.load()
    const inUse = pager.loading || pager.total < 0 || pager.filtered || pager.number > 1 || this.#selected.size || this.#open.size ||
      document.querySelector('dialog, .jobs:hover, .jobs:focus-within')
    if (!stale && inUse && (pager.loading || !pager.error)) return
    this.errors?.update(queue.failed)
    const loaded = pager.load()
    if (!pager.filtered && queue[pager.state] != null) await loaded // a search can take long, and draws itself
  }

  #closeAll() {
    this.#open.clear()
    this.#generation++
  }

  #changed = () => {
    this.#selected.clear()
    this.#closeAll()
    this.#stale = true
  }

  /** @param {Partial<Filter>} change */
  #filter(change) {
    clearTimeout(this.#typing)
    this.#selected.clear()
    this.#closeAll()
    this.pager.setFilter(change)
    redraw()
  }

  /**
   * @param {Queue} queue
   */
  render(queue) {
    const { jobs, state, error, filter } = this.pager, actions = queue.actions[state] ?? []
    return [
      this.errors?.render(filter.group, group => this.#filter({ group })),
      h('div', { class: 'toolbar', 'data-key': 'toolbar' }, this.#search(), actions.length > 0 && this.#bulkActions(queue, actions)),
      error && h('p', { class: 'notice bad', role: 'alert' }, error),
      h('div', { class: 'toolbar', 'data-key': 'position' }, actions.length > 0 && jobs.length > 0 && this.#selectAll(), this.#position()),
      jobs.length > 0 && h('ol', { class: 'jobs', 'data-key': 'jobs', 'aria-label': 'Jobs' },
        jobs.map(job => h('li', { 'data-key': job.key }, this.#row(queue, job, actions)))),
      this.#pages(),
    ]
  }

  #search() {
    const search = () => this.#filter({ search: this.#typed.trim() })
    return h('form', {
      role: 'search', onsubmit: (/** @type {Event} */ event) => {
        event.preventDefault()
        search()
      },
    }, h('input', {
      type: 'search', 'aria-label': 'Search jobs', placeholder: 'Search by ID, name, error or data', value: this.#typed, spellcheck: 'false', autocapitalize: 'none',
      onblur: () => this.#typed.trim() !== this.pager.filter.search && search(), // before a click on an action
      oninput: (/** @type {InputChange} */ event) => {
        this.#typed = event.target.value
        clearTimeout(this.#typing)
        this.#typing = setTimeout(search, 300)
      },
    }))
  }

  /**
   * @param {Queue} queue
   * @param {string[]} actions
   */
  #bulkActions(queue, actions) {
    const { state, filter, filtered, total } = this.pager, refs = [...this.#selected.values()]
    if (!total || total < 0 && !this.pager.jobs.length) return null
    const selection = refs.length ? { refs } : { all: /** @type {const} */ (true), ...filter }
    const error = this.errors?.textOf(filter.group)
    const what = refs.length ? `${count(refs.length)} selected` : filtered ? 'all matches' : 'all'
    return h('div', { class: 'buttons' },
      what === 'all' && actions.includes('release') &&
        button('Release abandoned', queue.denied, jobAction(queue, { action: 'release', state, all: true, abandoned: true }, this.#changed)),
      actions.map(action => button(label(action, what), queue.denied, jobAction(queue, { action, state, ...selection }, this.#changed, { error }))),
      what === 'all' && state === 'waiting' && actions.includes('delete') &&
        button('Delete first…', queue.denied, jobAction(queue, { action: 'delete', state, all: true }, this.#changed, { limited: true })))
  }

  /**
   * @param {Row[]} jobs
   * @param {string} [name] For screen readers.
   */
  #checkbox(jobs, name) {
    return h('input', {
      type: 'checkbox', 'aria-label': name, checked: jobs.every(job => this.#selected.has(job.key)),
      onchange: (/** @type {InputChange} */ event) => {
        for (const { key, ref } of jobs) {
          if (event.target.checked) this.#selected.set(key, ref)
          else this.#selected.delete(key)
        }
        redraw()
      },
    })
  }

  #selectAll() { return h('label', { class: 'check' }, this.#checkbox(this.pager.jobs), 'Select page') }

  #readAgain() {
    this.pager.load()
    this.errors?.load()
  }

  /** Says what the list shows, and how far a search is. */
  #position() {
    const { jobs, state, total, scanned, next, loading, filtered, filter, number, error } = this.pager
    const small = (/** @type {string} */ text, /** @type {() => void} */ act) => h('button', {
      type: 'button', class: 'small', 'data-key': text, onclick: () => {
        act()
        redraw()
      },
    }, text)
    let text = total ? `${plural(total, `${state} job`)}, ${state === 'failed' || state === 'completed' ? 'newest' : 'next'} first` : `No ${state} jobs.`
    if (total < 0) text = loading ? 'Reading the stored results…' : `${plural(jobs.length, `${state} job`)} ${next || number > 1 ? 'on this page' : 'among the stored results'}, in no order`
    else if (filtered && loading) text = `Searching… ${count(scanned)} of ${plural(total, 'job')}`
    else if (filtered && (next || number > 1)) text = `${plural(jobs.length, 'match', 'matches')} on this page`
    else if (filtered) text = `${plural(jobs.length, 'match', 'matches')} in ${plural(total, 'job')}`
    const age = (Date.now() - this.pager.loadedAt) / 1000, old = !loading && !error && age > 15
    return h('div', { class: 'buttons', 'data-key': 'status' },
      h('span', { class: 'dim', 'aria-live': filtered && !loading ? 'polite' : 'off' }, error ? '' : text),
      old && h('span', { class: 'dim', 'data-key': 'age' }, `Read ${span(age)} ago.`),
      (old || total < 0 && !loading) && small('Read again', () => this.#readAgain()),
      this.pager.searches && loading && small('Stop searching', () => this.pager.stop()),
      filter.group && small('Show all errors', () => this.#filter({ group: '' })),
      this.#selected.size > 0 && small('Clear selection', () => this.#selected.clear()))
  }

  /**
   * @param {Queue} queue
   * @param {Row} job
   * @param {string[]} actions
   */
  #row(queue, job, actions) {
    const { state } = this.pager, open = this.#open.get(job.key), title = jobTitle(job)
    const shared = Boolean(job.queue) && state !== 'waiting' && this.pager.total >= 0
    return [
      actions.length > 0 && this.#checkbox([job], `Select ${title}`),
      h('details', { 'data-key': `${this.#generation}`, ontoggle: (/** @type {Event & {target: HTMLDetailsElement}} */ event) => this.#toggle(job, event.target.open) },
        jobSummary(job, state), open && [jobDetails(open.job ?? job, open.problem), h('p', {}, h('a', { href: jobLink(queue, job.id || job.ref) }, 'Link to this job'), ' ',
          open.job?.editable && button('Edit and retry', queue.denied,
            jobAction(queue, { action: 'retry', state, refs: [job.ref] }, this.#changed, { shared, edit: job.data, job: title }), { class: 'small' }))]),
      h('div', { class: 'buttons' }, actions.map(action => button(label(action), queue.denied || job.refused?.[action],
        jobAction(queue, { action, state, refs: [job.ref] }, this.#changed, { shared, job: title }),
        { class: 'small', 'aria-label': `${label(action)}: ${title}` }))),
    ]
  }

  /**
   * @param {Row} job
   * @param {boolean} open
   */
  async #toggle({ key, ref }, open) {
    if (!open) return void this.#open.delete(key)
    /** @type {{job?: Job, problem?: string}} */
    const details = {}
    this.#open.set(key, details)
    redraw()
    const { queue, state } = this.pager
    try {
      details.job = await getJob(queue, state, ref)
    } catch (error) {
      details.problem = /** @type {Error} */ (error).message
    }
    redraw()
  }

  #pages() {
    const { pager } = this
    if (pager.number === 1 && (!pager.next || pager.loading && pager.searches)) return null
    const turn = (/** @type {() => void} */ go) => {
      if (pager.loading && pager.number > 1) return // the next cursor is not known yet
      this.#closeAll()
      go()
    }
    // aria-disabled keeps the focus on a button that has just reached the first or last page.
    const step = (/** @type {string} */ text, /** @type {unknown} */ possible, /** @type {() => void} */ go) =>
      h('button', { type: 'button', 'data-key': text, 'aria-disabled': !possible && 'true', onclick: () => possible && turn(go) }, text)
    return h('nav', { class: 'pages', 'data-key': 'pages', 'aria-label': 'Pages' },
      step('First', pager.number > 1, () => pager.jump(1)),
      step('Previous', pager.number > 1, () => pager.back()),
      pager.searches ? h('span', {}, `Page ${count(pager.number)}`) : h('form', {
        onsubmit: (/** @type {Event & {target: HTMLFormElement}} */ event) => {
          event.preventDefault()
          turn(() => pager.jump(Number(event.target.page.value)))
        },
      }, h('label', {}, 'Page', h('input', { name: 'page', type: 'number', required: true, min: 1, max: pager.pages, value: pager.number }), `of ${count(pager.pages)}`)),
      step('Next', pager.next, () => pager.forward()),
      !pager.searches && step('Last', pager.next, () => pager.jump(pager.pages)))
  }
}
