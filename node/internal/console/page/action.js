// Buttons and dialogs for actions. Each action says what it will do, and asks first.

import { h } from './dom.js'
import { LoginNeeded, NoAnswer } from './api.js'
import { refresh } from './update.js'

/**
 * @typedef {object} Task What a running action gets from its dialog.
 * @property {AbortSignal} signal Aborted when the user closes the dialog.
 * @property {(text: string) => void} report Shows progress.
 */

/**
 * @typedef {object} Action
 * @property {string} title
 * @property {string} text Says what will happen.
 * @property {string[]} [warnings]
 * @property {({label: string} & Record<string, unknown>)[]} [fields] Labels and attributes of inputs.
 * @property {string} [verb] The label of the button that runs the action.
 * @property {boolean} [danger]
 * @property {boolean} [immediate] Runs without confirmation. Only for steps that change nothing.
 * @property {boolean} [stoppable] Stops early if its task's signal is aborted.
 * @property {(values: Record<string, string>, task: Task) => Promise<string | Action> | string} [run]
 *   Returns a message for the user, or the next action to confirm.
 */

let sayTimer = 0

// The next user must not confirm what this one has begun.
addEventListener('logout', () => document.querySelectorAll('dialog').forEach(dialog => dialog.close()))

/**
 * Tells the user, and screen readers, how something went.
 * @param {string} text
 */
export function say(text) {
  const said = document.getElementById('said')
  said?.replaceChildren(h('p', {}, text))
  clearTimeout(sayTimer)
  sayTimer = setTimeout(() => said?.replaceChildren(), 8000)
}

/**
 * Makes an action's button. If the action cannot work, the button stays and says why.
 * @param {string} label
 * @param {string | undefined} refused Why it cannot work.
 * @param {Action} action
 * @param {Record<string, unknown>} [props]
 */
export function button(label, refused, action, props = {}) {
  return h('button', {
    ...props, type: 'button', 'aria-disabled': refused ? 'true' : null, title: refused || props.title,
    onclick: () => ask(refused ? { title: label, text: `Not possible: ${refused}.` } : action),
  }, label)
}

/**
 * Shows an action's dialog.
 * @param {Action} action
 */
export function ask({ title, text, warnings = [], fields = [], verb, danger, immediate, stoppable, run }) {
  const closed = new AbortController()
  const progress = h('p', { class: 'dim progress', 'aria-live': 'polite' })
  const problem = h('p', { class: 'wrong', role: 'alert' })
  const cancel = h('button', { type: 'button', autofocus: !fields.length, onclick: () => dialog.close() }, run ? 'Cancel' : 'Close')
  const confirm = verb && h('button', { class: danger ? 'danger' : 'main' }, verb)
  const form = h('form', { onsubmit: submit },
    h('h2', { id: 'asked' }, title), h('p', {}, text),
    warnings.map(warning => h('p', { class: 'notice late' }, warning)),
    fields.map(({ label, ...field }) => h('label', {}, label, field.rows ? h('textarea', { required: true, ...field }, field.value) : h('input', { required: true, autocomplete: 'off', ...field }))),
    progress, problem, h('div', { class: 'buttons' }, cancel, confirm))
  const dialog = h('dialog', {
    'aria-labelledby': 'asked',
    onclose: () => {
      closed.abort()
      dialog.remove()
    },
  }, form)

  /** @param {Event} [event] */
  async function submit(event) {
    event?.preventDefault()
    if (!run) return
    problem.textContent = ''
    if (stoppable) cancel.textContent = 'Stop'
    cancel.focus() // a disabled button would lose the focus
    if (confirm) confirm.disabled = true
    try {
      const values = /** @type {Record<string, string>} */ (Object.fromEntries(new FormData(form)))
      const result = await run(values, { signal: closed.signal, report: text => { progress.textContent = text } })
      const cancelled = !dialog.open
      dialog.close()
      if (typeof result === 'object') return cancelled ? undefined : ask(result)
      say(result)
      await refresh()
      // The action's button may be gone with its row.
      if (document.activeElement === document.body) document.getElementById('main')?.focus({ preventScroll: true })
    } catch (error) {
      const { name, message } = /** @type {Error} */ (error)
      if (!dialog.open && name !== 'AbortError' && !(error instanceof LoginNeeded)) say(message)
      if (!stoppable) progress.textContent = ''
      problem.textContent = error instanceof NoAnswer && !immediate ? `${message} The action may not have finished.` : message
      cancel.textContent = 'Close'
      if (confirm) confirm.disabled = false
    }
  }

  document.body.append(dialog)
  dialog.showModal()
  if (immediate) submit()
}
