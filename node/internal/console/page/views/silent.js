import { h } from '../dom.js'
import { plural } from '../format.js'
import { readInfo } from '../info.js'

/** Returns how many nodes may be running, but do not answer. */
export const silentNodes = async () => Number((await readInfo('clients')).silent_nodes ?? 0)

/**
 * Says that a list of the whole cluster is incomplete.
 * @param {number} nodes
 * @param {string} what
 */
export const silentNotice = (nodes, what) => nodes > 0 &&
  h('p', { class: 'notice late', 'data-key': 'silent' }, `The ${what} of ${plural(nodes, 'node')} that did not answer are missing.`)
