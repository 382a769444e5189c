import { h } from '../../dom.js'
import { redraw } from '../../update.js'
import { count, plural } from '../../format.js'
import { getErrors } from './api.js'

/** @import { ErrorGroup } from './api.js' */

const fewGroups = 5, manyGroups = 100

/** ErrorGroups shows a queue's failed jobs by error, the most frequent first. */
export class ErrorGroups {
  /** @type {Map<string, ErrorGroup>} */
  #groups = new Map()
  #scan = { next: '', total: 0, scanned: 0 }
  #loader = new AbortController()
  #loading = false
  #loadedAt = 0
  #complete = false // the user has asked for all jobs, not only the newest
  #shown = fewGroups
  #error = ''

  /** @param {string} queue */
  constructor(queue) { this.queue = queue }

  /** @param {string} id A group's. */
  textOf(id) { return this.#groups.get(id)?.error }

  stop() {
    this.#loader.abort()
    this.#loading = false
  }

  /**
   * Groups the jobs again if their number has changed. That reads thousands of them, so it is done rarely.
   * @param {number | null} failed
   */
  update(failed) {
    if (failed !== this.#scan.total && !this.#loading && !this.#complete && Date.now() - this.#loadedAt > 15000) this.load()
  }

  /** @param {boolean} [complete] Continues to the oldest job. */
  async load(complete = false) {
    this.stop()
    const { signal } = this.#loader = new AbortController()
    const groups = complete ? this.#groups : new Map()
    let scan = complete ? this.#scan : { next: '', total: 0, scanned: 0 }
    this.#loading = true
    this.#complete = complete
    try {
      do {
        const part = await getErrors(this.queue, scan.next, signal)
        signal.throwIfAborted()
        for (const { id, error, count } of part.groups) groups.set(id, { id, error, count: count + (groups.get(id)?.count ?? 0) })
        this.#scan = scan = { next: part.next, total: part.total, scanned: scan.scanned + part.scanned }
        this.#groups = groups
        this.#error = ''
        redraw()
      } while (complete && scan.next)
    } catch (error) {
      if (signal.aborted) return
      this.#error = /** @type {Error} */ (error).message
    }
    this.#loading = false
    this.#loadedAt = Date.now()
    redraw()
  }

  /**
   * @param {string} selected A group's ID.
   * @param {(id: string) => void} select
   */
  render(selected, select) {
    const groups = [...this.#groups.values()].sort((a, b) => b.count - a.count)
    if (!this.#error && !groups.some(g => g.error)) return null
    const { next, scanned, total } = this.#scan
    const more = Math.min(groups.length, manyGroups) > this.#shown
    return h('section', { class: 'panel errors', 'data-key': 'errors', 'aria-labelledby': 'errors' },
      h('div', { class: 'title' },
        h('h3', { id: 'errors' }, 'Failures by error'),
        h('span', { class: 'dim grow' }, total < 0 ? `${plural(groups.length, 'error')} in ${next ? 'some of ' : ''}the stored results`
          : `${plural(groups.length, 'error')} in ${next ? `the newest ${count(scanned)} of ` : ''}${plural(total, 'job')}`),
        more && h('button', { type: 'button', class: 'small', onclick: () => this.#showMore() }, 'Show more'),
        next && h('button', { type: 'button', class: 'small', onclick: () => this.#toggleScan() }, this.#scanning ? 'Stop grouping' : 'Group all jobs')),
      this.#error && h('p', { class: 'wrong', role: 'alert' }, this.#error),
      h('ul', {}, groups.slice(0, this.#shown).map(g => h('li', { 'data-key': g.id },
        h('button', { type: 'button', 'aria-pressed': `${g.id === selected}`, onclick: () => select(g.id === selected ? '' : g.id) },
          h('strong', {}, count(g.count)), ' ', h('span', { class: 'line' }, g.error || 'No error recorded'))))))
  }

  get #scanning() { return this.#loading && this.#complete }

  #toggleScan() {
    if (this.#scanning) this.stop()
    else this.load(true)
    redraw()
  }

  #showMore() {
    this.#shown = manyGroups
    redraw()
  }
}
