// What the list of keys and a key's page both say of a key.

import { known, run } from '../../api.js'
import { span } from '../../format.js'
import { address } from '../../route.js'

/** @import { Word } from '../../binary.js' */
/** @typedef {{db: number, pattern: string}} Where */
/** @typedef {{key: Word, type: string | null, ttl: number | null, size: number | null}} Facts A null is not known. */

/**
 * @param {number} db
 * @param {Word[]} keys
 * @param {AbortSignal} [signal]
 * @returns {Promise<Facts[]>}
 */
export async function readFacts(db, keys, signal) {
  const replies = await run(keys.flatMap(key => [['TYPE', key], ['PTTL', key], ['MEMORY', 'USAGE', key]]), db, signal)
  return keys.map((key, i) => {
    const [type, ttl, size] = replies.slice(3 * i, 3 * i + 3).map(known)
    return { key, type, ttl, size }
  })
}

/** @param {Facts} facts */
export function expiry({ ttl }) {
  if (ttl === -1) return 'never'
  return ttl == null || ttl < 0 ? '–' : `in ${span(ttl / 1000)}`
}

/** @param {Where} where */
export const listLink = ({ db, pattern }) => address(['keys', db, pattern])

/**
 * @param {Where} where
 * @param {Word} key
 */
export const keyLink = ({ db, pattern }, key) =>
  typeof key === 'string' ? address(['keys', db, pattern, key]) : address(['keys', db, pattern, key.base64], { name: 'base64' })
