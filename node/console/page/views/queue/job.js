// One job: the line in the list, and what is below it when it is open.

import { h } from '../../dom.js'
import { ago, plural, span } from '../../format.js'

/** @import { Job, State } from './api.js' */

/** @param {unknown} value */
const json = value => JSON.stringify(value, null, 2)

/** @param {Job} job */
export const jobTitle = job => [job.name, job.id].filter(Boolean).join(' ') || job.raw.slice(0, 60) || 'empty job'

/**
 * @param {Job} job
 * @param {State} state
 */
function when(job, state) {
  const left = job.at - Date.now() / 1000
  if (state === 'failed' && job.failed_at) return `failed ${ago(job.failed_at)}`
  if (job.finished_at) return `finished ${ago(job.finished_at)}`
  if (!job.at) return ''
  if (state === 'delayed') return left > 0 ? `due in ${span(left)}` : `due ${ago(job.at)}`
  return left > 1 ? `in ${span(left)}` : ago(job.at)
}

/**
 * @param {Job} job
 * @param {State} state
 */
export function jobSummary(job, state) {
  const notes = [job.queue && `queue ${job.queue}`, job.attempts && plural(job.attempts, 'attempt'), when(job, state)].filter(Boolean)
  return h('summary', {},
    job.name && h('strong', { class: 'line' }, job.name),
    job.id && h('code', { class: 'line' }, job.id),
    !job.name && h('code', { class: 'line preview' }, job.raw.slice(0, 200) || '(empty)'),
    h('span', { class: 'dim' }, notes.join(' · ')),
    job.error && h('span', { class: 'line bad error' }, job.error.slice(0, 300)))
}

/**
 * @param {Job} job
 * @param {string} [problem] Why its log could not be loaded.
 */
export function jobDetails(job, problem) {
  const parts = [
    ['Error', job.error],
    ['Stack trace', job.stack],
    ['Log', job.log?.join('\n')],
    job.data != null ? ['Data', json(job.data)] : ['Stored value', job.raw],
    ['Result', json(job.result)],
    ['Progress', json(job.progress)],
    ['Options', json(job.options)],
  ]
  return [
    problem && h('p', { class: 'wrong' }, problem),
    h('dl', {}, parts.filter(([, text]) => text).map(([name, text]) =>
      h('div', { 'data-key': name }, h('dt', {}, name), h('dd', {}, h('pre', { tabindex: '0' }, text))))),
  ]
}
