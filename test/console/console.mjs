// Drives the console in a browser. console_test.go starts it, and says where the nodes are.

import assert from 'node:assert/strict'
import { readFileSync } from 'node:fs'
import { connect } from 'node:net'
import { after, before, test } from 'node:test'
import { act, control, env, faults, inspect, launch, login, nodes, open, picture, run, said, show } from './driver.mjs'

const views = ['Cluster', 'Queues', 'Databases', 'Keys', 'Clients', 'Slow log', 'Scripts', 'Users']

let browser, page

before(async () => {
  browser = await launch()
  page = await open()
  await run(['SET', 'greeting', 'hello', 'EX', '3600'], ['HSET', 'user:1', 'name', 'joe'], ['XADD', 'events', '*', 'kind', 'signup'],
    ['ACL', 'SETUSER', 'reader', 'on', '>reader', '~*', '+@read', '+info', '+raft|status', '+raft|history', '+client|list'],
    ['CONFIG', 'SET', 'slowlog-log-slower-than', '2000'], ['EVAL', 'return 1', '0'])
})
after(() => browser.close())

// state finds a sentence of what the Cluster view says first.
const state = (page, text) => page.getByRole('list', { name: 'State' }).getByText(text)

test('a wrong password is refused, the right one lets in', async () => {
  await login(page, '', 'wrong')
  await page.getByRole('alert').getByText('Invalid username-password pair').waitFor()
  await login(page, '', env.PASSWORD)
  await page.getByRole('heading', { name: 'Cluster' }).waitFor()
  await state(page, 'All 3 nodes are up.').waitFor()
})

test('each view, in both colours and on a phone, can be used by everybody', async () => {
  const found = []
  const storageState = await page.context().storageState()
  for (const [name, options] of Object.entries({
    light: {}, dark: { colorScheme: 'dark' }, phone: { viewport: { width: 400, height: 800 } },
  })) {
    const other = await open({ ...options, storageState })
    await other.goto('/')
    for (const view of views) {
      await show(other, view)
      await other.getByRole('heading', { name: view, level: 1 }).waitFor()
      await other.getByText('Loading…').waitFor({ state: 'detached' })
      assert.equal(await other.getByText('cannot be shown').count(), 0, `${view} is shown`)
      found.push(...(await inspect(other)).map(v => `${view}, ${name}: ${v}`))
      if (['Cluster', 'Queues'].includes(view)) await picture(other, `${view.toLowerCase()}-${name}`)
    }
    await other.context().close()
  }
  assert.deepEqual(found, [])
})

test('by keyboard, with the focus kept while the view changes', async () => {
  await show(page, 'Cluster')
  await page.reload()
  await state(page, 'All 3 nodes are up.').waitFor()
  await page.keyboard.press('Tab')
  assert.equal(await page.evaluate(() => document.activeElement.textContent), 'Skip to content')
  const button = page.getByRole('button', { name: 'Pause writes' })
  await button.focus()
  await page.waitForTimeout(4500)
  assert.ok(await button.evaluate(b => b === document.activeElement), 'the button has the focus')
  await page.keyboard.press('Enter')
  await page.getByRole('dialog').waitFor()
  await page.keyboard.press('Escape')
  await page.getByRole('dialog').waitFor({ state: 'detached' })
})

test('keys are found, and shown from their beginning', async () => {
  await show(page, 'Keys')
  await page.getByLabel('Pattern').fill('gree*')
  await page.getByRole('button', { name: 'Find' }).click()
  await page.getByRole('link', { name: 'greeting' }).click()
  await page.getByRole('region', { name: 'Value' }).getByText('hello').waitFor()
})

test('a client is seen at what it waits for, and closed', async () => {
  const [host, port] = nodes.n2.redis.split(':'), victim = connect(+port, host)
  victim.write(`AUTH ${env.PASSWORD}\r\nCLIENT SETNAME victim\r\nBLPOP nothing 0\r\n`)
  const closed = new Promise(resolve => victim.on('close', resolve).on('error', () => {}).resume())
  await show(page, 'Clients')
  await page.getByLabel('Filter').fill('victim')
  const row = page.getByRole('row').filter({ hasText: 'victim' })
  await row.getByText('nothing').waitFor()
  assert.equal(await row.getByRole('rowheader').locator('code').evaluate(el => getComputedStyle(el).whiteSpace), 'nowrap', 'an address stays on one line')
  await act(page, row.getByRole('button'), 'Disconnect')
  await closed
  await page.getByText('No clients match.').waitFor()
})

test('writes are paused and resumed', async () => {
  await show(page, 'Cluster')
  await act(page, page.getByRole('button', { name: 'Pause writes' }), 'Pause writes')
  await state(page, 'Writes are paused.').waitFor()
  const write = run(['INCR', 'n'])
  await act(page, page.getByRole('button', { name: 'Resume writes' }), 'Resume')
  assert.deepEqual(await write, [1])
  await page.getByRole('button', { name: 'Pause writes' }).waitFor()
})

test('a backup is downloaded', async () => {
  const download = page.waitForEvent('download')
  await act(page, page.getByRole('button', { name: 'Take a backup' }), 'Download')
  const file = await download
  assert.match(file.suggestedFilename(), /^trivet-\d{8}T\d{6}Z\.backup$/)
  assert.ok(readFileSync(await file.path()).length > 500)
  await state(page, 'No backup has been recorded.').waitFor({ state: 'detached' })
})

test('another node is made the leader', async () => {
  const row = page.getByRole('row').filter({ hasText: 'n2' }) // n1 leads
  await act(page, row.getByRole('button', { name: 'Make leader' }), 'Make leader')
  await said(page, 'n2 is now the leader.')
  await row.getByText('leader', { exact: true }).waitFor()
})

test('replicas that differ are shown, and a copy is kept', async () => {
  const other = await open({ storageState: await page.context().storageState() })
  const findings = { n1: { disputed: true }, n2: { disputed: true, evidence_time: 1 }, n3: { diverged: true } }
  await other.route('/api/command', async route => {
    if (route.request().postDataJSON().commands[0].join(' ') !== 'RAFT STATUS') return route.continue()
    const status = JSON.parse((await run(['RAFT', 'STATUS']))[0])
    for (const m of status.members) Object.assign(m, findings[m.name])
    return route.fulfill({ json: [JSON.stringify(status)] })
  })
  await other.goto('/')
  await state(other, 'differs, and no copy has a majority.').waitFor()
  await state(other, 'n2 was replaced because its data differed.').waitFor()
  await state(other, "The data on n3 differs from the majority's.").waitFor()
  await act(other, other.getByRole('row').filter({ hasText: 'n2' }).getByRole('button', { name: 'Keep this copy' }), 'Keep this copy')
  await said(other, 'n2 is now the leader, and the members that differ are being replaced.')
  await other.unrouteAll({ behavior: 'wait' })
  await other.context().close()
})

test('a backlog on disk is shown, with the limits that it nears', async () => {
  const other = await open({ storageState: await page.context().storageState() }), mb = 2 ** 20
  await other.route('/api/command', async route => {
    if (route.request().postDataJSON().commands[0].join(' ') !== 'RAFT STATUS') return route.continue()
    const status = JSON.parse((await run(['RAFT', 'STATUS']))[0])
    for (const m of [status.node, ...status.members]) {
      Object.assign(m, { resident_bytes: 400 * mb, cold_bytes: 3072 * mb, pinned_bytes: 350 * mb, pinned_limit_bytes: 410 * mb, disk_seconds_to_full: 2400 })
    }
    return route.fulfill({ json: [JSON.stringify(status)] })
  })
  await other.goto('/')
  await state(other, 'Keys are close to filling the memory.').waitFor()
  await state(other, 'The disk on n2 is filling up.').waitFor()
  const row = other.getByRole('region', { name: 'Storage' }).getByRole('row').filter({ hasText: 'n2' })
  assert.match(await row.innerText(), /400 MB\s+3.0 GB\s+350 MB of 410 MB\s+40 min/)
  assert.match(await other.getByRole('region', { name: 'Nodes' }).innerText(), /Data\s+3.4 GB\s+Scripts\s+\d/)
  assert.deepEqual(await inspect(other), [])
  await other.unrouteAll({ behavior: 'wait' })
  await other.context().close()
})

test('who may only read is told so', async () => {
  const reader = await open()
  await login(reader, 'reader', 'reader')
  await state(reader, 'All 3 nodes are up.').waitFor()
  const button = reader.getByRole('button', { name: 'Take a backup' })
  assert.equal(await button.getAttribute('aria-disabled'), 'true')
  await button.press('Enter')
  await reader.getByRole('dialog').getByText("User reader has no permissions to run the 'raft|backup' command").waitFor()
  await reader.keyboard.press('Escape')
  assert.equal(await reader.getByRole('link', { name: 'Users' }).count(), 0)
  await reader.goto('/#/users')
  await reader.getByRole('alert').getByText("no permissions to run the 'acl|users' command").waitFor()
  await reader.getByRole('button', { name: 'Log out' }).click()
  await reader.getByLabel('Password').waitFor()
})

test('a node that dies is seen, and removed', async () => {
  await show(page, 'Cluster')
  await control('kill', 'n3')
  await state(page, 'n3 is unreachable.').waitFor()
  await picture(page, 'down')
  await state(page, 'There is no leader').waitFor({ state: 'detached' })
  await act(page, page.getByRole('row').filter({ hasText: 'n3' }).getByRole('button', { name: 'Remove' }), 'Remove')
  await page.getByRole('button', { name: 'Remove anyway' }).click()
  await said(page, 'Removed n3.')
  await state(page, 'All 2 nodes are up.').waitFor()
})

test('a connection that was ended asks to log in again', async () => {
  await run(['CLIENT', 'KILL', 'USER', 'default', 'SKIPME', 'yes'])
  await page.getByLabel('Password').waitFor()
})

test('the browser has nothing to complain of', () => assert.deepEqual(faults, []))
