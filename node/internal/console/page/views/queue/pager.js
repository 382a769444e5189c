import { param, setParams } from '../../route.js'
import { redraw } from '../../update.js'
import { getJobs } from './api.js'

/** @import { Filter, Job, Position, State } from './api.js' */
/** @typedef {Job & {key: string}} Row A list can hold equal jobs, which have the same ref but not the same key. */

const pageSize = 20

/** A Pager loads the jobs of one state, a page at a time. The address has its filter, and its page if that has a fixed position. */
export class Pager {
  /** @type {Row[]} */
  jobs = []
  /** @type {Filter} */
  filter = { search: param('search'), group: param('group') }
  number = Math.max(parseInt(param('page')) || 1, 1) // of the page
  total = 0 // jobs in the state, without the filter
  scanned = 0 // for this page
  next = '' // cursor
  loading = false
  loadedAt = Date.now()
  error = ''

  /** @type {Position[]} Where the pages that led here start. The last is this page. */
  #trail = [{ offset: (this.number - 1) * pageSize }]
  #loader = new AbortController()

  /**
   * @param {string} queue
   * @param {State} state
   */
  constructor(queue, state) {
    this.queue = queue
    this.state = state
  }

  get filtered() { return Boolean(this.filter.search || this.filter.group) }

  /** Whether the number of pages is unknown. */
  get searches() { return this.filtered || this.total < 0 }

  get pages() { return Math.max(this.number, Math.ceil(this.total / pageSize)) }

  /** @param {Partial<Filter>} change */
  setFilter(change) {
    this.filter = { ...this.filter, ...change }
    return this.jump(1)
  }

  /** @param {number} number Only 1 while there is a filter. */
  jump(number) { return this.#go(number, [{ offset: (number - 1) * pageSize }]) }

  // Cursors keep the pages from overlapping while new jobs arrive.
  forward() { return this.#go(this.number + 1, [...this.#trail, { cursor: this.next }]) }

  back() { return this.#trail.length > 1 ? this.#go(this.number - 1, this.#trail.slice(0, -1)) : this.jump(this.number - 1) }

  /**
   * @param {number} number
   * @param {Position[]} trail
   */
  #go(number, trail) {
    this.number = number
    this.#trail = trail
    setParams({ ...this.filter, page: this.searches || number === 1 ? '' : number })
    return this.load()
  }

  /** Ends a search. The next page continues it. */
  stop() {
    this.#loader.abort()
    this.loading = false
  }

  /**
   * Loads the current page. One request searches only some thousands of jobs, so a filtered page
   * can take many, and is drawn as it fills.
   * @returns {Promise<void>}
   */
  async load() {
    this.stop()
    const { signal } = this.#loader = new AbortController()
    let position = this.#trail.at(-1), jobs = /** @type {Row[]} */ ([]), scanned = 0
    this.loading = true
    try {
      do {
        const page = await getJobs(this.queue, this.state, { ...this.filter, ...position, count: pageSize - jobs.length }, signal)
        signal.throwIfAborted()
        for (const job of page.jobs) {
          const equal = jobs.filter(other => other.ref === job.ref).length
          jobs = [...jobs, { ...job, key: `${this.number} ${equal} ${job.ref}` }]
        }
        scanned += page.scanned
        position = { cursor: page.next }
        Object.assign(this, { jobs, scanned, total: page.total, next: page.next, error: '', loadedAt: Date.now() })
        if (this.searches) redraw()
      } while (this.next && jobs.length < pageSize)
      if (!jobs.length && this.number > 1 && !this.searches) return this.jump(1) // its jobs are gone
    } catch (error) {
      if (signal.aborted) return
      Object.assign(this, { jobs: [], next: '', error: /** @type {Error} */ (error).message })
    }
    this.loading = false
    redraw()
  }
}
