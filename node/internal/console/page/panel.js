import { h } from './dom.js'

/**
 * @param {string} title What is missing.
 * @param {string} why
 */
export const cannotShow = (title, why) => h('div', { class: 'notice bad wrap', role: 'alert' }, h('strong', {}, `${title} cannot be shown. `), why)

/**
 * Renders a part of a page. If that fails, a notice takes its place, and the other parts stay.
 * @param {string} title
 * @param {() => unknown} render
 */
export function panel(title, render) {
  try {
    return render()
  } catch (error) {
    reportError(error)
    return cannotShow(title, /** @type {Error} */ (error).message)
  }
}
