// What the page asks of its node. All requests go through send.

import { hex } from './binary.js'
import { sentence } from './format.js'

/** @import { Word } from './binary.js' */
/** @typedef {(Word | number)[]} Command */
/** @typedef {{signal?: AbortSignal, timeout?: number}} Options The timeout is in milliseconds. */
/** @typedef {{user: string, node: string, login: boolean}} Session */

export class LoginNeeded extends Error {}
/** The node cannot serve the request now, but may later. */
export class Unavailable extends Error {}
/** The node has not answered, so a request may or may not have had its effect. */
export class NoAnswer extends Unavailable {}
/** A request for fewer elements may work. */
export class TooLarge extends Error {}

const usualTimeout = 35000 // a node gives up on a command after 30 s
const noAnswer = 'This node is not responding. Wait for it to return, or open another node’s console.'

let user = '' // whom the page shows

/**
 * Has the node refuse all further requests that would run as another user. That causes a "loginneeded" event.
 * @param {string} name Empty while there is no session.
 */
export function actAs(name) {
  user = name
  knownRefusals.clear()
}

/**
 * Returns a successful response. The timeout ends once the caller's `read` has.
 * @template T
 * @param {string} method
 * @param {string} path
 * @param {unknown} body
 * @param {Options} options
 * @param {(response: Response) => Promise<T>} read
 * @returns {Promise<T>}
 */
async function send(method, path, body, { signal, timeout = usualTimeout }, read) {
  const late = new AbortController(), sender = user
  const timer = setTimeout(() => late.abort(), timeout)
  let response, failure
  try {
    response = await fetch(path, {
      method, body: JSON.stringify(body), headers: { 'Trivet-User': hex(sender) },
      signal: AbortSignal.any(signal ? [signal, late.signal] : [late.signal]),
    })
    if (response.ok) return await read(response)
    failure = await response.json().catch(() => null) // a proxy's page is no JSON
  } catch {
    signal?.throwIfAborted()
    throw new NoAnswer(noAnswer)
  } finally {
    clearTimeout(timer)
  }
  const why = sentence(failure?.error ?? `the request for ${path} failed with status ${response.status}`)
  if (response.status === 401) {
    if (sender && sender === user) dispatchEvent(new Event('loginneeded'))
    throw new LoginNeeded(why)
  }
  throw response.status >= 502 ? new Unavailable(why) : new Error(why)
}

/**
 * Keeps a number of a job as it is written, if JavaScript would round it or write it otherwise.
 * @param {string} _key
 * @param {unknown} value
 * @param {{source?: string}} [context] Older browsers have none.
 */
const keepDigits = (_key, value, context) =>
  typeof value === 'number' && context?.source && context.source !== `${value}` ? JSON.rawJSON(context.source) : value

/**
 * @param {string} method
 * @param {string} path
 * @param {unknown} [body]
 * @param {Options} [options]
 * @returns {Promise<any>} The answer's JSON.
 */
export const request = (method, path, body, options = {}) =>
  send(method, path, body, options, async response => JSON.parse(await response.text(), path.startsWith('/queues/job') ? keepDigits : undefined))

const downloadTimeout = 6 * 3600 * 1000

/**
 * Asks for a file.
 * @template T
 * @param {string} path
 * @param {unknown} body
 * @param {(content: ReadableStream<Uint8Array<ArrayBuffer>>) => Promise<T>} read
 * @param {AbortSignal} [signal]
 */
export const download = (path, body, read, signal) =>
  send('POST', path, body, { signal, timeout: downloadTimeout }, response => read(response.body ?? new Blob().stream()))

/** @type {() => Promise<Session>} */
export const session = () => request('GET', '/api/session', undefined, { timeout: 10000 })
/** @type {(user: string, password: string) => Promise<unknown>} */
export const login = (user, password) => request('POST', '/api/login', { user, password })
export const logout = () => request('POST', '/api/logout')

/** @param {Command} command */
export const words = command => command.map(word => typeof word === 'number' ? `${word}` : word)

/**
 * Runs commands in order.
 * @param {Command[]} commands
 * @param {number} [db]
 * @param {AbortSignal} [signal]
 * @returns {Promise<any[]>} Their replies; see plain in node/internal/console/command.go.
 */
export const run = (commands, db = 0, signal) => request('POST', '/api/command', { db, commands: commands.map(words) }, { signal })

/**
 * Runs one command, and throws its error.
 * @param {Command} command
 */
export async function one(...command) {
  return sound((await run([command]))[0])
}

/**
 * Returns a reply that is no error.
 * @param {any} reply
 */
export function sound(reply) {
  if (!reply?.error) return reply
  const why = sentence(reply.error)
  if (reply.too_large) throw new TooLarge(why)
  throw reply.error.startsWith('LOADING ') ? new Unavailable(why) : new Error(why)
}

/**
 * Returns a reply, or null for an error, which the page shows as unknown.
 * @param {any} reply
 */
export const known = reply => reply?.error ? null : reply

/**
 * Runs a command that a view can do without. One that the user may not run is not sent, so that it does not fill ACL LOG.
 * @param {string[]} command
 * @returns {Promise<any>} Its reply, which may be an error.
 */
export async function attempt(...command) {
  const { why } = await refusals({ why: command })
  return why ? { error: why } : (await run([command]))[0]
}

/** @type {Map<string, {at: number, why: string[]}>} */
const knownRefusals = new Map()

/**
 * Returns for each named command why the user may not run it, or "" if nothing forbids it.
 * @param {Record<string, string[]>} commands
 * @returns {Promise<Record<string, string>>}
 */
export async function refusals(commands) {
  const key = JSON.stringify(commands)
  let found = knownRefusals.get(key)
  if (!found || Date.now() - found.at > 30000) {
    found = { at: Date.now(), why: await request('POST', '/api/refusals', Object.values(commands)) }
    knownRefusals.set(key, found)
  }
  const { why } = found
  return Object.fromEntries(Object.keys(commands).map((name, i) => [name, why[i]]))
}
