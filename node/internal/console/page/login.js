import { h } from './dom.js'
import { login } from './api.js'

/**
 * @param {string} why The reason to show, if any.
 * @param {() => void} done Called once the user has logged in.
 */
export function loginForm(why, done) {
  const problem = h('p', { class: 'wrong', role: 'alert' }, why)

  /** @param {Event & {target: HTMLFormElement}} event */
  async function submit(event) {
    event.preventDefault()
    const { user, password } = event.target
    try {
      await login(user.value, password.value)
      done()
    } catch (error) {
      problem.textContent = /** @type {Error} */ (error).message
      password.select()
    }
  }

  return h('form', { class: 'login', 'data-key': 'login', onsubmit: submit },
    h('h1', {}, 'Log in'),
    h('p', { class: 'dim' }, 'Use a trivet user. You have the same permissions here as in any client.'),
    h('label', {}, 'User', h('input', { name: 'user', autocomplete: 'username', placeholder: 'default', autocapitalize: 'none' })),
    h('label', {}, 'Password', h('input', { name: 'password', type: 'password', autocomplete: 'current-password' })),
    problem,
    h('button', { class: 'main' }, 'Log in'))
}
