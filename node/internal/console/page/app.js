// The frame of the page: the session, the header, and which view is loaded when.

import { h, fill } from './dom.js'
import * as api from './api.js'
import { say } from './action.js'
import { Display } from './display.js'
import { sentence } from './format.js'
import { loginForm } from './login.js'
import { cannotShow } from './panel.js'
import { route } from './route.js'
import { attach } from './update.js'
import cluster from './views/cluster.js'
import queues from './views/queues.js'
import databases from './views/databases.js'
import keys from './views/keys.js'
import clients from './views/clients.js'
import slowlog from './views/slowlog.js'
import scripts from './views/scripts.js'
import users from './views/users.js'

/** @import { View } from './display.js' */

/** @type {Record<string, View>} */
const views = { cluster, queues, databases, keys, clients, slowlog, scripts, users }
const needs = Object.fromEntries(Object.entries(views).flatMap(([name, view]) => view.needs ? [[name, view.needs]] : []))

/** @type {View} */
const brokenLink = {
  title: 'This page', every: 0, render: () => null,
  load: () => Promise.reject(new Error('The link is broken. It may have been cut short when it was copied.')),
}

/** @param {string} id */
const $ = id => /** @type {HTMLElement} */ (document.getElementById(id))

/** @type {api.Session | null} It is null while the user has to log in. */
let who = null
/** @type {Record<string, string>} Why the user may not see a view, by its name. */
let refused = {}
/** @type {Display | null} */
let display = null
let page = '' // of the display; see View.pageOf
let timer = 0
let turn = 0 // counts loads, so that a late answer does not replace a newer one

/** Without a name in the address, it is the first view that the user may see. */
function current() {
  const found = route()
  const name = found && (found.name || Object.keys(views).find(name => !refused[name]))
  return name && Object.hasOwn(views, name) ? { name, args: found.args, view: views[name] } : { name: '', args: [], view: brokenLink }
}

async function refresh() {
  clearTimeout(timer)
  if (!display || document.hidden) return
  const shown = display, { name, args } = current(), mine = ++turn
  shown.asking()
  try {
    refused = await api.refusals(needs)
    if (mine !== turn) return
    if (refused[name]) throw new Error(sentence(refused[name]))
    const data = await shown.view.load(args)
    if (mine !== turn) return
    shown.succeeded(data)
  } catch (error) {
    if (mine !== turn) return
    if (error instanceof TypeError) reportError(error) // a bug, and no failure of the node
    shown.failed(/** @type {Error} */ (error))
  }
  header()
  shown.paint()
  if (shown.view.every) timer = setTimeout(refresh, shown.view.every)
}

/** Shows the view of the address. */
function navigate() {
  const { name, args, view } = current(), before = page
  page = view.pageOf?.(args) ?? ''
  turn++
  if (!display || display.view !== view || !page || page !== before) {
    display = new Display($('main'), view)
    display.paint()
    scrollTo(0, 0)
  }
  document.title = name ? `${view.title} · trivet` : 'trivet'
  header()
  refresh()
}

function header() {
  const dark = matchMedia('(prefers-color-scheme: dark)').matches !== (localStorage.theme === 'other')
  const otherTheme = dark ? 'Light theme' : 'Dark theme'
  document.documentElement.dataset.theme = dark ? 'dark' : 'light'
  fill($('top'),
    h('a', { class: 'brand', href: '#/' }, h('img', { src: '/console/icon.svg', alt: '', width: 20, height: 20 }), 'trivet'),
    who && h('span', { class: 'where' }, `node ${who.node}`),
    h('span', { class: 'grow' }),
    who && h('span', { class: 'who' }, who.user),
    h('button', { class: 'quiet', 'aria-label': otherTheme, title: otherTheme, onclick: switchTheme }, dark ? '☀' : '☾'),
    who && h('button', { class: 'quiet', onclick: leave }, who.login ? 'Log out' : 'Log in'))
  const now = current().name
  $('nav').hidden = !who
  fill($('nav'), Object.entries(views).map(([name, view]) =>
    !refused[name] && h('a', { href: `#/${name}`, 'data-key': name, 'aria-current': name === now && 'page' }, view.title)))
}

function switchTheme() {
  localStorage.theme = localStorage.theme === 'other' ? '' : 'other'
  header()
  display?.paint()
}

async function leave() {
  try {
    if (who?.login) await api.logout()
    askForLogin('')
  } catch (error) {
    say(`You are still logged in. ${/** @type {Error} */ (error).message}`)
  }
}

/** @param {string} why */
function askForLogin(why) {
  who = display = null
  turn++
  api.actAs('')
  dispatchEvent(new Event('logout'))
  header()
  $('main').classList.remove('stale')
  $('main').replaceChildren(loginForm(why, begin))
  $('main').querySelector('input')?.focus()
}

async function begin() {
  try {
    const session = await api.session()
    api.actAs(session.user)
    refused = await api.refusals(needs)
    who = session
  } catch (error) {
    const { message } = /** @type {Error} */ (error)
    if (error instanceof api.LoginNeeded) return askForLogin(message.startsWith('Authentication required') ? '' : message)
    api.actAs('')
    fill($('main'), cannotShow('The console', message))
    timer = setTimeout(begin, 2000)
    return
  }
  navigate()
}

addEventListener('hashchange', () => {
  if (!who) return
  const before = display
  navigate()
  if (display !== before) $('main').focus({ preventScroll: true })
})
addEventListener('loginneeded', () => askForLogin('Your session has ended.'))
document.addEventListener('visibilitychange', () => {
  if (display?.view.every || display?.waiting) refresh()
})
$('skip').addEventListener('click', event => {
  event.preventDefault() // the address belongs to the view
  $('main').focus()
})
setInterval(() => display?.aging && display.paint(), 1000)
attach({ refresh, redraw: () => display?.paint() })
header()
begin()
