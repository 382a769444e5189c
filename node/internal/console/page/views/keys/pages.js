// Reads a value of any type and size, a page at a time.

import { TooLarge, download, run, sound, words } from '../../api.js'
import { parseEscapes, printable, toBytes, toWord } from '../../binary.js'
import { count } from '../../format.js'

/** @import { Command } from '../../api.js' */
/** @import { Word } from '../../binary.js' */

/**
 * @typedef {object} Row It has a value, or else the command that downloads one that is too large to show.
 * @property {string} [name]
 * @property {Word} [value]
 * @property {Command} [command]
 * @property {number} [size]
 */
/** @typedef {{rows: Row[], next: string, range?: string}} Page Next is where the following page starts, or "". */
/** @typedef {{db: number, key: Word, length: number, from: string, match: string}} Request */

const pageRows = 50
const pageBytes = 16 * 1024 // of a string
const maxField = 64 * 1024 // bytes of a hash's value that is read for display

/**
 * Reads as many elements as fit into a reply. It returns null if not even one does.
 * @template T
 * @param {number} most
 * @param {(count: number) => Promise<T>} read
 * @returns {Promise<T | null>}
 */
export async function fit(most, read) {
  try {
    return await read(most)
  } catch (error) {
    if (!(error instanceof TooLarge)) throw error
    return most > 1 ? fit(Math.ceil(most / 4), read) : null
  }
}

/**
 * @param {number} db
 * @param {Command} command
 */
const read = async (db, ...command) => sound((await run([command], db))[0])

/**
 * Returns the ID or cursor that starts a reply which is too large to read.
 * @param {number} db
 * @param {Command} command
 */
const firstElement = (db, command) => download('/api/download', { db, command: words(command) }, async content => {
  let text = ''
  const reader = content.pipeThrough(new TextDecoderStream()).getReader()
  for (let part = await reader.read(); !part.done; part = await reader.read()) {
    text += part.value
    if (text.includes('\n')) break
  }
  await reader.cancel()
  return text.split('\n')[0]
})

/** @param {string} from */
function offsetOf(from) {
  if (!/^\d*$/.test(from)) throw new Error('The link is broken: its position is not a number.')
  return Number(from)
}

/**
 * Pages start and end between the characters of UTF-8.
 * @param {Request} request
 * @returns {Promise<Page>}
 */
async function string({ db, key, length, from }) {
  const start = offsetOf(from), longestCharacter = 4
  const all = toBytes(await read(db, 'GETRANGE', key, start, start + pageBytes + longestCharacter - 1))
  let end = Math.min(all.length, pageBytes)
  while (end < Math.min(all.length, pageBytes + longestCharacter - 1) && (all[end] & 0xc0) === 0x80) end++
  const next = start + end < length ? `${start + end}` : ''
  return { rows: [{ value: toWord(all.subarray(0, end)) }], next, range: start || next ? `Bytes ${count(start + 1)} to ${count(start + end)}` : '' }
}

/**
 * @param {Request} request
 * @param {(first: number, last: number) => Promise<Row[]>} readRange
 * @param {(index: number) => Command} commandFor
 * @returns {Promise<Page>}
 */
async function byIndex({ length, from }, readRange, commandFor) {
  const start = offsetOf(from)
  const rows = await fit(pageRows, n => readRange(start, start + n - 1)) ?? [{ command: commandFor(start) }]
  const end = start + rows.length
  return { rows, next: rows.length && end < length ? `${end}` : '', range: rows.length ? `Elements ${count(start + 1)} to ${count(end)}` : '' }
}

/** @param {Request} request */
function list(request) {
  const { db, key } = request
  return byIndex(request, async (first, last) => {
    /** @type {Word[]} */
    const values = await read(db, 'LRANGE', key, first, last)
    return values.map((value, i) => ({ name: `${first + i}`, value }))
  }, index => ['LINDEX', key, index])
}

/** @param {Request} request */
function zset(request) {
  const { db, key } = request
  return byIndex(request, async (first, last) => {
    /** @type {[Word, number][]} */
    const members = await read(db, 'ZRANGE', key, first, last, 'WITHSCORES')
    return members.map(([value, score]) => ({ name: `${score}`, value }))
  }, index => ['ZRANGE', key, index, index])
}

/**
 * @param {Request} request
 * @returns {Promise<Page>}
 */
async function stream({ db, key, from }) {
  const command = ['XRANGE', key, from ? `(${from}` : '-', '+', 'COUNT']
  const page = await fit(pageRows, async n => {
    /** @type {[string, Word[]][]} */
    const entries = await read(db, ...command, n)
    const rows = entries.map(([name, fields]) => ({ name, value: fields.map((f, i) => printable(f) + (i % 2 ? '\n' : ' = ')).join('').slice(0, -1) }))
    return { rows, next: rows[n - 1]?.name ?? '' }
  })
  if (page) return page
  const id = await firstElement(db, [...command, 1])
  return { rows: [{ name: id, command: ['XRANGE', key, id, id] }], next: id }
}

/**
 * Scans until something matches, or for a while. If the next elements are too large, it returns their command instead.
 * @param {Request} request
 * @param {string} name Of the command.
 * @param {string[]} options
 * @returns {Promise<{found: Word[], next: string, command?: Command}>}
 */
async function scan({ db, key, from, match }, name, ...options) {
  const maxCalls = 100
  let cursor = from || '0', found = [], command
  for (let calls = 0; !found.length && !command && calls < maxCalls && (calls === 0 || cursor !== '0'); calls++) {
    const start = [name, key, cursor, 'MATCH', parseEscapes(match || '*'), ...options, 'COUNT']
    const reply = await fit(match ? 20 * pageRows : pageRows, n => read(db, ...start, n))
    command = reply ? undefined : [...start, 1]
    cursor = command ? await firstElement(db, command) : reply[0]
    found = reply?.[1] ?? []
  }
  return { found, command, next: cursor === '0' ? '' : cursor }
}

/**
 * @param {Request} request
 * @returns {Promise<Page>}
 */
async function set(request) {
  const { found, next, command } = await scan(request, 'SSCAN')
  return { rows: command ? [{ command }] : found.map(value => ({ value })), next }
}

/**
 * @param {Request} request
 * @returns {Promise<Page>}
 */
async function hash(request) {
  const { db, key } = request, { found, next, command } = await scan(request, 'HSCAN', 'NOVALUES')
  /** @type {Row[]} */
  const rows = command ? [{ command }] : []
  for (let at = 0; at < found.length; at += pageRows) {
    const fields = found.slice(at, at + pageRows)
    const sizes = (await run(fields.map(field => ['HSTRLEN', key, field]), db)).map(sound)
    const small = fields.filter((_, i) => sizes[i] <= maxField)
    const values = small.length ? await read(db, 'HMGET', key, ...small) : []
    rows.push(...fields.map((field, i) => sizes[i] <= maxField
      ? { name: printable(field), value: values.shift() ?? '' }
      : { name: printable(field), size: sizes[i], command: ['HGET', key, field] }))
  }
  return { rows, next }
}

/** @type {Record<string, {length: string, read: (request: Request) => Promise<Page>, searched?: string} | undefined>} */
export const readers = {
  string: { length: 'STRLEN', read: string },
  list: { length: 'LLEN', read: list },
  zset: { length: 'ZCARD', read: zset },
  stream: { length: 'XLEN', read: stream },
  set: { length: 'SCARD', read: set, searched: 'Members' },
  hash: { length: 'HLEN', read: hash, searched: 'Fields' },
}
