// Files for the user. They are fetched, and not navigated to, so that a failure shows on the page.

import { h } from './dom.js'
import { download } from './api.js'
import { bytes } from './format.js'

/**
 * @param {Blob} content
 * @param {string} name
 */
export function save(content, name) {
  const href = URL.createObjectURL(content)
  h('a', { href, download: name }).click()
  setTimeout(() => URL.revokeObjectURL(href), 60000)
}

/**
 * Saves the answer to a request once it is complete, and returns a message for the user.
 * @param {string} path
 * @param {unknown} body
 * @param {string} name
 * @param {import('./action.js').Task} task
 */
export async function saveDownload(path, body, name, { signal, report }) {
  let received = 0
  const counter = new TransformStream({
    transform(part, next) {
      received += part.length
      report(`Received ${bytes(received)}…`)
      next.enqueue(part)
    },
  })
  const headers = { 'Content-Type': 'application/octet-stream' }
  save(await download(path, body, content => new Response(content.pipeThrough(counter), { headers }).blob(), signal), name)
  return `Downloaded ${name}, ${bytes(received)}.`
}
