import { h } from './dom.js'

/**
 * Makes a bar with a text beside it.
 * @param {string} label For screen readers.
 * @param {number | null} share From 0 to 1, or null if it is not known.
 * @param {unknown} text
 */
export function gauge(label, share, text) {
  if (share == null) return '–'
  return h('span', { class: 'gauge' }, h('meter', { 'aria-label': label, value: share.toFixed(3), high: 0.9, low: 0.8, optimum: 0 }), text)
}
