// Views and actions ask here for the page to be updated. app.js imports them and does the work, so
// they cannot import it.

/**
 * @typedef {object} Page
 * @property {() => Promise<void>} refresh
 * @property {() => void} redraw
 */

/** @type {Page} */
let page

/**
 * Names the page that is updated. It is called once, before any view is loaded.
 * @param {Page} shown
 */
export function attach(shown) {
  page = shown
}

/** Loads the current view again, and renders it. */
export const refresh = () => page.refresh()

/** Renders the current view again without loading it. */
export const redraw = () => page.redraw()
