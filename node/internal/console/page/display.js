import { h, fill } from './dom.js'
import { Unavailable } from './api.js'
import { draw } from './chart.js'
import { span } from './format.js'
import { cannotShow, panel } from './panel.js'

/**
 * @typedef {object} View
 * @property {string} title
 * @property {number} every Milliseconds until it is loaded again; 0 for only on request.
 * @property {string[]} [needs] A command without which it can show nothing.
 * @property {(args: string[]) => Promise<any>} load Asks the node.
 * @property {(data: any) => unknown} render Makes elements of the answer.
 * @property {(args: string[]) => string} [pageOf] Is the same for addresses that are tabs of one page.
 */

const slow = 5000 // milliseconds that a load may take before the user is told
const old = 60000 // from which a view that is loaded only on request says its age

/** A Display shows what a view has loaded last, and says so if that is no longer current. */
export class Display {
  /** @type {{data: unknown} | null} */
  #loaded = null
  #loadedAt = Date.now()
  #askedAt = 0 // while a load is under way
  #failure = ''

  /**
   * @param {HTMLElement} main
   * @param {View} view
   */
  constructor(main, view) {
    this.main = main
    this.view = view
  }

  /** Whether nothing was loaded yet, as in a tab that was opened in the background. */
  get waiting() { return !this.#loaded }

  asking() { this.#askedAt ||= Date.now() }

  /** @param {unknown} data */
  succeeded(data) {
    this.#loaded = { data }
    this.#loadedAt = Date.now()
    this.#askedAt = 0
    this.#failure = ''
  }

  /**
   * In an outage the last data stays, since it may be all that there is to go on.
   * @param {Error} error
   */
  failed(error) {
    if (!(error instanceof Unavailable)) this.#loaded = null
    this.#askedAt = 0
    this.#failure = error.message
  }

  /** Says why what is shown may be wrong by now, or returns "". */
  get #doubt() {
    if (this.#failure || !this.#askedAt) return this.#failure
    if (Date.now() - this.#askedAt > slow) return 'This node is not responding, or is slow.'
    return this.#loaded && this.#age > this.view.every + 2 * slow ? 'Loading…' : ''
  }

  get #age() { return Date.now() - this.#loadedAt }

  /** Whether the passing of time changes what paint shows. */
  get aging() { return Boolean(this.#doubt) || !this.view.every && this.#age > old }

  paint() {
    const { main, view } = this, loaded = this.#loaded
    main.classList.toggle('stale', Boolean(loaded && this.#doubt))
    fill(main, h('h1', {}, view.title), loaded ? [this.#ageNotice(), panel(view.title, () => view.render(loaded.data))] : this.#placeholder())
    draw(main)
  }

  #placeholder() {
    return this.#failure ? cannotShow(this.view.title, this.#failure) : h('p', { class: 'dim' }, 'Loading… ', this.#doubt)
  }

  #ageNotice() {
    if (!this.aging) return null
    const doubt = this.#doubt, age = `What you see is ${span(Math.ceil(this.#age / 1000))} old. `
    if (doubt) return h('p', { class: 'notice bad age', 'data-key': 'age' }, h('strong', {}, age), h('span', { role: 'alert' }, doubt))
    return h('p', { class: 'notice age', 'data-key': 'age' }, age, h('button', { type: 'button', class: 'small', onclick: () => location.reload() }, 'Read again'))
  }
}
