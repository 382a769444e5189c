// What the page asks of its node.

export class LoginNeeded extends Error {}

/**
 * Keeps a number of a job as it is written, if JavaScript would round it or write it otherwise.
 * @param {string} _key
 * @param {unknown} value
 * @param {{source?: string}} [context] Older browsers have none.
 */
const keepDigits = (_key, value, context) =>
  typeof value === 'number' && context?.source && context.source !== `${value}` ? JSON.rawJSON(context.source) : value

export async function request(method, path, body, signal) {
  let reply
  try {
    reply = await fetch(path, { method, signal, body: body === undefined ? undefined : JSON.stringify(body) })
  } catch {
    signal?.throwIfAborted()
    throw new Error('This node is not responding. Wait for it to return, or open another node’s console.')
  }
  const answer = await reply.text().then(text => JSON.parse(text, path.startsWith('/queues/job') ? keepDigits : undefined)).catch(() => null)
  if (reply.status === 401) throw new LoginNeeded(answer?.error ?? '')
  if (!reply.ok) throw new Error(sentence(answer?.error ?? `The request for ${path} failed with status ${reply.status}`))
  return answer
}

export const session = () => request('GET', '/api/session')
export const login = (user, password) => request('POST', '/api/login', { user, password })
export const logout = () => request('POST', '/api/logout')

// run runs commands in order, and returns their replies; see plain in node/internal/console/command.go.
export const run = (commands, db = 0) => request('POST', '/api/command', { db, commands })

// one runs one command, and throws its error.
export async function one(...args) {
  return sound((await run([args]))[0])
}

// sound returns a reply that is no error.
export function sound(reply) {
  if (reply?.error) throw new Error(sentence(reply.error))
  return reply
}

// sentence makes one of an error of the server: without its code, and with a capital.
export function sentence(text) {
  text = text.replace(/^(ERR|NOPERM|WRONGPASS|NOAUTH|DENIED) /, '')
  return text[0].toUpperCase() + text.slice(1) + (/[.!?]$/.test(text) ? '' : '.')
}

const known = new Map()

// refusals returns for each named command why the user may not run it, "" where nothing forbids it.
export async function refusals(commands) {
  const names = Object.keys(commands)
  const key = JSON.stringify(commands)
  let found = known.get(key)
  if (!found || Date.now() - found.at > 30000) {
    found = { at: Date.now(), why: await request('POST', '/api/refusals', Object.values(commands)) }
    known.set(key, found)
  }
  return Object.fromEntries(names.map((name, i) => [name, found.why[i]]))
}

export const forget = () => known.clear()
