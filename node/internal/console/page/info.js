// What INFO says.

import { attempt, known, refusals } from './api.js'

/**
 * Returns the fields of some sections, or none if the user may not read them.
 * @param {string[]} sections
 * @returns {Promise<Record<string, string | undefined>>}
 */
export async function readInfo(...sections) {
  /** @type {string} */
  const text = known(await attempt('INFO', ...sections)) ?? ''
  return Object.fromEntries([...text.matchAll(/^([^#:\r\n]+):(.*)$/gm)].map(([, name, value]) => [name, value]))
}

/**
 * Splits a field such as keys=10,bytes=4096.
 * @param {string} [value]
 * @returns {Record<string, string | undefined>}
 */
export const subfields = (value = '') => Object.fromEntries(value.split(',').map(pair => pair.split('=')))

/** @param {string | undefined} field */
export const numberOf = field => field === undefined ? null : Number(field)

/**
 * @typedef {object} Database A null is not known.
 * @property {number} db
 * @property {number | null} keys
 * @property {number | null} bytes
 * @property {number | null} quota 0 for none.
 * @property {string | null} policy
 * @property {number | null} evicted
 * @property {boolean} full
 */

/**
 * Returns the user's databases that have keys, a quota or a policy.
 * @returns {Promise<Database[]>}
 */
export async function readDatabases() {
  const info = await readInfo('keyspace', 'databases')
  const numbers = Object.keys(info).flatMap(name => name.match(/^(?:db|database_)(\d+)$/)?.[1] ?? []).map(Number)
  return [...new Set(numbers)].sort((a, b) => a - b).map(db => {
    const f = subfields(info[`database_${db}`] ?? info[`db${db}`])
    return {
      db, keys: numberOf(f.keys), bytes: numberOf(f.bytes), quota: numberOf(f.maxmemory), policy: f.policy ?? null,
      evicted: numberOf(f.evicted_keys), full: f.full === '1',
    }
  })
}

export const maxDatabases = 256

const selects = Object.fromEntries(Array.from({ length: maxDatabases }, (_, db) => [db, ['SELECT', `${db}`]]))

/** Returns the first database that the user may select. One who may select none stays in 0. */
export async function firstDatabase() {
  return Math.max(0, Object.values(await refusals(selects)).indexOf(''))
}
