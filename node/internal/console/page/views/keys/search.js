import { run, sound } from '../../api.js'
import { parseEscapes, printable } from '../../binary.js'
import { redraw } from '../../update.js'
import { readFacts } from './facts.js'
import { fit } from './pages.js'

/** @import { Word } from '../../binary.js' */
/** @import { Facts, Where } from './facts.js' */

const pageSize = 100
const scanCount = 5000

/** A KeySearch scans a database until it has a page of matches, and can go on from there to the end. */
export class KeySearch {
  /** @type {Facts[]} */
  rows = []
  scanned = 0 // an estimate
  loading = false
  error = ''

  /** @type {Word[]} Matches that are not among the rows yet. */
  #found = []
  /** @type {Set<string>} SCAN can return a key twice. */
  #seen = new Set()
  #cursor = '0'
  #ended = false
  #loader = new AbortController()

  /** @param {Where} where */
  constructor({ db, pattern }) {
    this.db = db
    this.pattern = pattern
  }

  get complete() { return this.#ended && !this.#found.length }

  stop() {
    this.#loader.abort()
    this.loading = false
  }

  /** Adds a page of rows, and draws them as they come. */
  async more() {
    this.stop()
    const { signal } = this.#loader = new AbortController()
    const wanted = this.rows.length + pageSize
    this.loading = true
    this.error = ''
    try {
      while (this.rows.length < wanted && !this.complete) {
        redraw()
        await (this.#found.length ? this.#describe(wanted - this.rows.length, signal) : this.#scan(signal))
      }
    } catch (error) {
      if (signal.aborted) return
      this.error = /** @type {Error} */ (error).message
    }
    this.loading = false
    redraw()
  }

  /** @param {AbortSignal} signal */
  async #scan(signal) {
    const match = parseEscapes(this.pattern)
    const whole = !/[*?[\\]/.test(this.pattern)
    if (!this.scanned && (whole || /[[\\]/.test(this.pattern))) { // a name such as a[1] does not match itself
      const allowed = await this.#lookUp(match, signal)
      this.#ended = allowed && whole
      if (this.#ended) return
    }
    const step = await fit(scanCount, async count => {
      const [reply] = await run([['SCAN', this.#cursor, 'MATCH', match, 'COUNT', count]], this.db, signal)
      return { count, reply: /** @type {[string, Word[]]} */ (sound(reply)) }
    })
    signal.throwIfAborted()
    if (!step) throw new Error('The next key’s name is too long to show.')
    const [cursor, keys] = step.reply
    this.#cursor = cursor
    this.#ended = cursor === '0'
    this.scanned += step.count
    for (const key of keys) this.#add(key)
    this.#found.sort((a, b) => printable(a) < printable(b) ? -1 : 1)
  }

  /**
   * Finds a whole name without a scan. It reports false if the user may not ask for that key.
   * @param {Word} key
   * @param {AbortSignal} signal
   */
  async #lookUp(key, signal) {
    const [type] = await run([['TYPE', key]], this.db, signal)
    signal.throwIfAborted()
    if (type.error) return false
    if (type !== 'none') this.#add(key)
    return true
  }

  /** @param {Word} key */
  #add(key) {
    const id = JSON.stringify(key)
    if (!this.#seen.has(id)) this.#found.push(key)
    this.#seen.add(id)
  }

  /**
   * @param {number} most
   * @param {AbortSignal} signal
   */
  async #describe(most, signal) {
    const facts = await readFacts(this.db, this.#found.slice(0, most), signal)
    signal.throwIfAborted()
    this.#found.splice(0, most)
    this.rows.push(...facts.filter(({ type }) => type !== 'none'))
  }
}
