import { firstDatabase } from '../info.js'
import { param } from '../route.js'
import { loadKey, renderKey } from './keys/key.js'
import { loadList, renderList } from './keys/list.js'

/**
 * The address is #/keys/DB/PATTERN, or #/keys/DB/PATTERN/KEY to look at one. With ?name=base64 that is encoded.
 * @param {string[]} args
 */
async function load([number, pattern, key]) {
  if (number && !/^\d+$/.test(number)) throw new Error('The link is broken: its database is not a number.')
  const where = { db: number ? Number(number) : await firstDatabase(), pattern: pattern || '*' }
  if (key === undefined) return loadList(where)
  return loadKey(where, param('name') === 'base64' ? { base64: key } : key)
}

/** @param {Awaited<ReturnType<typeof load>>} data */
const render = data => 'search' in data ? renderList(data) : renderKey(data)

export default { title: 'Keys', every: 0, load, render }
