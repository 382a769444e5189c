// What the browser tests share. console_test.go says in the environment where the nodes are.

import assert from 'node:assert/strict'
import { readFileSync } from 'node:fs'
import { createRequire } from 'node:module'

export const env = process.env
const require = createRequire(`${env.MODULES}/`), base = `http://${env.HTTP}`

let browser
export const faults = [] // errors that the browser reports

export async function launch() {
  return browser = await require('playwright-core').chromium.launch({ executablePath: env.BROWSER, args: ['--no-sandbox'] })
}

export async function open(options = {}) {
  const context = await browser.newContext({ viewport: { width: 1280, height: 800 }, colorScheme: 'light', baseURL: base, acceptDownloads: true, ...options })
  context.setDefaultTimeout(60000) // a machine may be busy
  const page = await context.newPage()
  page.on('pageerror', error => faults.push(error.message))
  page.on('console', m => {
    if (m.type() === 'error' && !m.text().includes('401')) faults.push(m.text()) // 401 asks to log in
  })
  return page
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
  await page.getByLabel('User').fill(user)
  await page.getByLabel('Password').fill(password)
  await page.getByRole('button', { name: 'Log in' }).click()
}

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
  if (env.PICTURES) await page.screenshot({ path: `${env.PICTURES}/${name}.png`, ...options })
}
