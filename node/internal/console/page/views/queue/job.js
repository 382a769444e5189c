// One job: the line in the list, and what is below it when it is open.

import { h } from '../../dom.js'
import { ago, plural, span } from '../../format.js'
import { jobLink } from './status.js'

/** @import { Job, Relative, State } from './api.js' */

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
    !job.name && job.ref !== job.id && h('code', { class: 'line preview' }, job.raw.slice(0, 200) || '(empty)'),
    job.abandoned && h('span', { class: 'badge candidate' }, 'worker is gone'),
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
    h('dl', {}, job.flow?.parents && h('div', { 'data-key': 'parents' }, h('dt', {}, 'Needed by'), h('dd', {}, tree(job.flow.parents))),
      job.flow?.children && h('div', { 'data-key': 'children' }, h('dt', {}, 'Depends on'), h('dd', {}, tree(job.flow.children, job.flow.more))),
      parts.filter(([, text]) => text).map(([name, text]) =>
      h('div', { 'data-key': name }, h('dt', {}, name), h('dd', {}, h('pre', { tabindex: '0' }, text))))),
  ]
}

/**
 * @param {Relative[]} [jobs]
 * @param {number} [more]
 * @returns {unknown}
 */
const tree = (jobs = [], more = 0) => jobs.length + more > 0 && h('ul', { class: 'tree' },
  jobs.map(({ state, name, id, queue, queue_id, children, more }) => h('li', {},
    h('span', { class: `badge ${state}` }, state || 'gone'), ' ',
    state ? h('a', { href: jobLink({ id: queue_id }, id) }, `${name} ${id}`) : id, h('span', { class: 'dim' }, ` ${queue}`), tree(children, more))),
  more > 0 && h('li', { class: 'dim' }, plural(more, 'more job')))
