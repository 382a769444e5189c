import { h } from '../dom.js'
import { readInfo } from '../info.js'
import { address } from '../route.js'

/** Reports whether any node is known to hold back writes. */
export const writesPaused = async () => Number((await readInfo('clients')).paused_nodes) > 0

/** @param {boolean} paused */
export const pauseNotice = paused => paused && h('p', { class: 'notice late', 'data-key': 'paused' },
  'Writes are paused, so workers and actions wait. ', h('a', { href: address(['cluster']) }, 'Resume them in the Cluster view.'))
