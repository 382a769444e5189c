import { h, fill } from './dom.js'
import * as api from './api.js'
import { draw } from './chart.js'
import { attach } from './update.js'
import cluster from './views/cluster.js'
import queues from './views/queues.js'
import keys from './views/keys.js'
import clients from './views/clients.js'
import slowlog from './views/slowlog.js'
import scripts from './views/scripts.js'
import users from './views/users.js'

// A view has a title, load, which asks the node, and render, which makes elements of the
// answer. Every is how often it is loaded again, in milliseconds; 0 for only on request.
const views = { cluster, queues, keys, clients, slowlog, scripts, users }
const $ = id => document.getElementById(id)

let who = null // the session; null while the user has to log in
let timer = 0
let shown = null // renders what was loaded last
let turn = 0 // counts loads, so that a late answer does not replace a newer one

// route reads the address: #/view/argument/argument.
function route() {
  const [name, ...args] = location.hash.replace(/^#\/?/, '').split('/').map(decodeURIComponent)
  return views[name] ? { name, args } : { name: 'cluster', args: [] }
}

async function refresh() {
  clearTimeout(timer)
  if (!who || document.hidden) return
  const { name, args } = route(), view = views[name], mine = ++turn
  try {
    const data = await view.load(args)
    if (mine !== turn) return
    shown = () => show(view, view.render(data, args))
    shown()
  } catch (error) {
    if (mine !== turn) return
    if (error instanceof api.LoginNeeded) return enter(error.message)
    shown = null
    show(view, h('div', { class: 'notice bad', role: 'alert' }, h('strong', {}, `${view.title} cannot be shown. `), error.message))
  }
  if (view.every) timer = setTimeout(refresh, view.every)
}

function show(view, content) {
  fill($('main'), h('h1', {}, view.title), content)
  draw($('main'))
}

function header() {
  const dark = matchMedia('(prefers-color-scheme: dark)').matches !== (localStorage.theme === 'other')
  document.documentElement.dataset.theme = dark ? 'dark' : 'light'
  fill($('top'),
    h('a', { class: 'brand', href: '#/cluster' }, h('img', { src: '/console/icon.svg', alt: '', width: 20, height: 20 }), 'trivet'),
    who && h('span', { class: 'where' }, `node ${who.node}`),
    h('span', { class: 'grow' }),
    who && h('span', { class: 'who' }, who.user),
    h('button', {
      class: 'quiet', 'aria-label': dark ? 'Light theme' : 'Dark theme', title: dark ? 'Light theme' : 'Dark theme',
      onclick: () => {
        localStorage.theme = localStorage.theme === 'other' ? '' : 'other'
        header()
        refresh()
      },
    }, dark ? '☀' : '☾'),
    who && h('button', { class: 'quiet', onclick: leave }, who.login ? 'Log out' : 'Log in'))
  const now = route().name
  $('nav').hidden = !who
  fill($('nav'), Object.entries(views).map(([name, view]) =>
    h('a', { href: `#/${name}`, 'aria-current': name === now && 'page' }, view.title)))
}

async function leave() {
  if (who.login) await api.logout()
  enter()
}

// enter asks for a user and a password.
function enter(why) {
  who = shown = null
  turn++
  api.forget()
  dispatchEvent(new Event('logout'))
  header()
  const needed = !why || /^Authentication required/.test(api.sentence(why))
  fill($('main'), h('form', { class: 'login', onsubmit: submit },
    h('h1', {}, 'Log in'),
    h('p', { class: 'dim' }, 'Use a trivet user. You have the same permissions here as in any client.'),
    h('label', {}, 'User', h('input', { name: 'user', autocomplete: 'username', placeholder: 'default', autocapitalize: 'none' })),
    h('label', {}, 'Password', h('input', { name: 'password', type: 'password', autocomplete: 'current-password' })),
    h('p', { class: 'wrong', role: 'alert' }, needed ? '' : api.sentence(why)),
    h('button', { class: 'main' }, 'Log in')))
  $('main').querySelector('input').focus()
}

async function submit(event) {
  event.preventDefault()
  const form = event.target
  try {
    await api.login(form.user.value, form.password.value)
    await begin()
  } catch (error) {
    form.querySelector('.wrong').textContent = api.sentence(error.message)
    form.password.select()
  }
}

async function begin() {
  try {
    who = await api.session()
  } catch (error) {
    if (error instanceof api.LoginNeeded) return enter(error.message)
    fill($('main'), h('div', { class: 'notice bad', role: 'alert' }, error.message))
    timer = setTimeout(begin, 2000)
    return
  }
  header()
  refresh()
}

addEventListener('hashchange', () => {
  if (!who) return
  shown = null
  header()
  fill($('main'), h('h1', {}, views[route().name].title), h('p', { class: 'dim' }, 'Loading…'))
  $('main').focus({ preventScroll: true })
  scrollTo(0, 0)
  refresh()
})
document.addEventListener('visibilitychange', refresh)
attach({ refresh, redraw: () => shown?.() })
header()
begin()
