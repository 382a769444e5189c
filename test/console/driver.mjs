// What the browser tests share. console_test.go says in the environment where the nodes are.

import assert from 'node:assert/strict'
import { once } from 'node:events'
import { readFileSync } from 'node:fs'
import { createRequire } from 'node:module'
import { connect } from 'node:net'

export const env = process.env
export const nodes = JSON.parse(env.NODES) // their addresses, by name
const require = createRequire(`${env.MODULES}/`), base = `http://${nodes.n1.http}`

let browser
export const faults = [] // errors that the browser reports, failed requests among them
export const scriptErrors = []
const sockets = []

export async function launch() {
  return browser = await require('playwright-core').chromium.launch({ executablePath: env.BROWSER, args: ['--no-sandbox'] })
}

export async function open(options = {}) {
  const context = await browser.newContext({ viewport: { width: 1280, height: 800 }, colorScheme: 'light', baseURL: base, acceptDownloads: true, ...options })
  context.setDefaultTimeout(60000) // a machine may be busy
  context.on('weberror', thrown => {
    faults.push(thrown.error().message)
    scriptErrors.push(thrown.error().stack)
  })
  context.on('console', m => {
    if (m.type() === 'error' && !m.text().includes('401')) faults.push(m.text()) // 401 asks to log in
  })
  return context.newPage()
}

// visit opens an address in a new browser profile that has logged in. Other users than the default have their name as their password.
export async function visit(address, { node = 'n1', user = '' } = {}) {
  const page = await open({ baseURL: `http://${nodes[node].http}` })
  const reply = await page.request.post('/api/login', { data: { user, password: user || env.PASSWORD } })
  assert.ok(reply.ok(), await reply.text())
  await page.goto(address)
  return page
}

// closePages closes all pages, and the connections of client.
export async function closePages() {
  for (const socket of sockets.splice(0)) socket.destroy()
  for (const context of browser.contexts()) await context.close()
}

// control has console_test.go kill, restart or freeze nodes, or heal them all.
export async function control(action, ...names) {
  const reply = await fetch(`${env.CONTROL}/${action}?${names.map(name => `node=${name}`).join('&')}`)
  assert.ok(reply.ok, await reply.text())
}

// client connects to a node's Redis port. Its send returns the start of the reply to an inline command.
export async function client(node) {
  const [host, port] = nodes[node].redis.split(':'), socket = connect(+port, host)
  sockets.push(socket)
  const send = line => new Promise((resolve, reject) => {
    socket.once('data', data => resolve(`${data}`))
    socket.write(`${line}\r\n`, error => error && reject(error))
  })
  await once(socket, 'connect')
  await send(`AUTH ${env.PASSWORD}`)
  return { send, address: `${socket.localAddress}:${socket.localPort}` }
}

// run runs commands without the browser.
export async function run(...commands) {
  const headers = { Authorization: 'Basic ' + Buffer.from(`default:${env.PASSWORD}`).toString('base64') }
  const reply = await fetch(`${base}/api/command`, { method: 'POST', headers, body: JSON.stringify({ commands }) })
  const replies = await reply.json()
  for (const r of replies) assert.equal(r?.error, undefined)
  return replies
}

export async function login(page, user, password) {
  await page.goto('/')
  await submitLogin(page, user, password)
}

export async function submitLogin(page, user, password) {
  await page.getByLabel('User').fill(user)
  await page.getByLabel('Password').fill(password)
  await page.getByRole('button', { name: 'Log in' }).click()
}

export const button = (name, within) => within.getByRole('button', { name, exact: true })

export const see = (text, within) => within.getByText(text).first().waitFor()

export const show = (page, view) => page.getByRole('navigation', { name: 'Views' }).getByRole('link', { name: view }).click()

// act presses a button, fills in the dialog and confirms.
export async function act(page, button, verb, fields = {}) {
  await button.click()
  for (const [label, value] of Object.entries(fields)) await page.getByLabel(label).fill(value)
  await page.getByRole('dialog').getByRole('button', { name: verb, exact: true }).click()
}

export const said = (page, text) => page.getByRole('status').getByText(text).waitFor()

// inspect returns the page's accessibility violations, and whether it scrolls sideways.
export async function inspect(page) {
  if (!await page.evaluate(() => 'axe' in window)) await page.evaluate(readFileSync(require.resolve('axe-core/axe.min.js'), 'utf8'))
  return page.evaluate(async () => {
    const found = (await window.axe.run()).violations.map(v => `${v.id}: ${v.nodes.map(n => n.html).join(' ').slice(0, 500)}`)
    const excess = document.documentElement.scrollWidth - innerWidth
    return excess > 0 ? [...found, `${excess} pixels too wide`] : found
  })
}

// picture saves a screenshot if the run is to make pictures.
export async function picture(page, name, options = {}) {
  if (!env.PICTURES) return
  await page.locator('#said p').waitFor({ state: 'detached' })
  await page.screenshot({ path: `${env.PICTURES}/${name}.png`, ...options })
}
