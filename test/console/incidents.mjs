// Keeps the console open while nodes restart, freeze, are cut off and are removed.

import assert from 'node:assert/strict'
import { after, afterEach, before, test } from 'node:test'
import { setTimeout } from 'node:timers/promises'
import { act, button, client, closePages, control, env, inspect, launch, nodes, open, run, said, scriptErrors, see, submitLogin, visit } from './driver.mjs'

let browser
before(async () => { browser = await launch() })
afterEach(async () => {
  await closePages()
  await control('heal')
  assert.deepEqual(scriptErrors.splice(0), [])
})
after(() => browser.close())

const state = (page, text) => page.getByRole('list', { name: 'State' }).getByText(text)
const allUp = page => state(page, 'All 3 nodes are up.')
const age = page => page.getByText(/^What you see is \d+ (s|min) old/)

// withHistory opens the Cluster view with another reply to RAFT HISTORY.
async function withHistory(history) {
  const page = await visit('/#/users')
  await page.route('/api/command', async route => {
    const { commands } = route.request().postDataJSON()
    if (commands[0].join(' ') !== 'RAFT HISTORY') return route.fallback()
    return route.fulfill({ json: [JSON.stringify(history), ...await run(...commands.slice(1))] })
  })
  await page.goto('/#/cluster')
  return page
}

test('a node without samples leaves the Cluster view whole', async () => {
  const page = await withHistory([{ node: 'n1', step: 10, end: 0, commands: null }])
  await allUp(page).waitFor()
  assert.equal(await page.getByText('cannot be shown').count(), 0)
})

test('a panel that fails leaves the others', async () => {
  const page = await withHistory([{ node: 'n1', step: 10, end: 10, commands: [1] }])
  await see('The load cannot be shown.', page)
  await allUp(page).waitFor()
  await page.close()
  assert.ok(scriptErrors.splice(0).length > 0, 'the error is reported')
})

test('the slow log has the commands of all nodes, and leads to their clients', async () => {
  await run(['CONFIG', 'SET', 'slowlog-log-slower-than', '1000'])
  const worker = await client('n3'), twin = await client('n3')
  for (const c of [worker, twin]) await c.send('CLIENT SETNAME worker')
  await worker.send('EVAL "for culprit = 1, 1e6 do end return 1" 0')
  await run(['CONFIG', 'SET', 'slowlog-log-slower-than', '-1'])
  const page = await visit('/#/slowlog'), row = page.getByRole('row').filter({ hasText: 'culprit' })
  assert.match(await row.innerText(), /n3\s+127\.0\.0\.1:\d+\s+worker\s+default/)
  await row.getByRole('link', { name: worker.address }).click()
  await see(/^1 of \d+ clients/, page)
  await page.getByRole('rowheader', { name: worker.address }).waitFor()
})

test('a pause shows on a node that has restarted since', async () => {
  await run(['CLIENT', 'PAUSE', '600000', 'WRITE'])
  try {
    await control('restart', 'n3')
    const page = await visit('/', { node: 'n3' })
    await state(page, 'Writes are paused.').waitFor()
    await act(page, button('Resume writes', page), 'Resume')
    await button('Pause writes', page).waitFor()
  } finally {
    await run(['CLIENT', 'UNPAUSE'])
  }
})

test('the pages of queues show a pause, and that Stop cannot take back what waits', async () => {
  await run(['RPUSH', 'held', 'a', 'b'])
  const page = await visit('/#/queues')
  await page.getByRole('link', { name: 'held' }).click()
  await button('Delete all', page).click()
  await button('Delete 2 jobs', page).waitFor()
  await run(['CLIENT', 'PAUSE', '600000', 'WRITE'])
  try {
    await button('Delete 2 jobs', page).click()
    await button('Stop', page).click()
    await said(page, 'will still be changed')
    await see('Writes are paused', await visit('/#/queues'))
  } finally {
    await run(['CLIENT', 'UNPAUSE'])
  }
  await said(page, 'Deleted 2 jobs.')
})

test('the Databases view of a node without a quorum shows its age', async () => {
  const page = await visit('/#/databases')
  await see('Database 0', page)
  await control('kill', 'n2', 'n3')
  await age(page).waitFor()
})

test('the console of a frozen node stops saying that all is well', async () => {
  const page = await visit('/', { node: 'n2' })
  await allUp(page).waitFor()
  await control('freeze', 'n2')
  await age(page).waitFor()
  await see('This node is not responding', page)
  assert.equal(await page.getByText('All 3 nodes are up.').isVisible(), false)
  assert.deepEqual(await inspect(page), [])
  await control('heal')
  await allUp(page).waitFor()
})

test('lists say that a node is missing from them', async () => {
  const page = await visit('/#/clients')
  await control('freeze', 'n3')
  await see('The clients of 1 node that did not answer are missing.', page)
})

test('a node without a quorum is not drawn as healthy', async () => {
  const page = await visit('/')
  await allUp(page).waitFor()
  await control('kill', 'n2', 'n3')
  await state(page, 'quorum, so writes are blocked.').waitFor()
  assert.equal(await page.locator('.picture .node.good').count(), 0)
  assert.doesNotMatch(await page.locator('.picture').textContent(), /up to date/)
})

test('a cluster without a leader is not called available', async () => {
  const page = await visit('/#/users'), status = JSON.parse((await run(['RAFT', 'STATUS']))[0])
  for (const m of status.members) Object.assign(m, { role: 'follower', alive: m.name !== 'n3' })
  await page.route('/api/command', route =>
    route.request().postDataJSON().commands[0].join(' ') === 'RAFT STATUS' ? route.fulfill({ json: [JSON.stringify(status)] }) : route.fallback())
  await page.goto('/#/cluster')
  await state(page, 'There is no leader').waitFor()
  assert.equal(await page.getByText('The cluster is available').count(), 0)
})

test('a backup that fails says so in its dialog', async () => {
  const page = await visit('/'), watcher = await visit('/')
  await allUp(page).waitFor()
  await button('Take a backup', page).click()
  await control('kill', 'n2', 'n3')
  await state(watcher, 'quorum').waitFor()
  await button('Download', page).click()
  await see('Cannot take a backup', page.getByRole('dialog'))
})

test('the end of a session closes its dialogs', async () => {
  const page = await visit('/')
  await allUp(page).waitFor()
  await button('Take a backup', page).click()
  await run(['CLIENT', 'KILL', 'USER', 'default', 'SKIPME', 'yes'])
  await page.getByLabel('Password').waitFor()
  await page.getByRole('dialog').waitFor({ state: 'detached' })
})

test('the question before a removal keeps the case of a name', async () => {
  const page = await visit('/')
  await page.route('/api/command', route => route.request().postDataJSON().commands[0][1] === 'REMOVE'
    ? route.fulfill({ json: [{ error: 'ERR unconfirmed', consequences: 'n2 is running' }] }) : route.fallback())
  await allUp(page).waitFor()
  await act(page, page.getByRole('row').filter({ hasText: 'n2' }).getByRole('button', { name: 'Remove' }), 'Remove')
  await see(/^n2 is running\.$/, page.getByRole('dialog'))
})

// Each view, and what it shows once it has loaded.
const views = {
  cluster: 'All 3 nodes are up.', queues: 'bull:mail', 'queues/bullmq/0/bull%3Amail/failed': 'Failures by error', databases: 'Database 0',
  clients: 'on all nodes', slowlog: 'newest first', scripts: 'Function libraries', users: 'Denials on this node', 'keys/0/uploads': 'in the whole database',
}

test('every view outlives every incident', async t => {
  const first = await visit('/', { node: 'n3' })
  const pages = new Map()
  for (const view of Object.keys(views)) {
    const page = await first.context().newPage()
    await page.goto(`/#/${view}`)
    pages.set(view, page)
  }
  await first.close()
  const polling = [...pages].filter(([view]) => !view.startsWith('keys')).map(([, page]) => page)
  const recovered = () => Promise.all([...pages].map(([view, page]) => page.locator('main:not(.stale)').getByText(views[view]).first().waitFor()))
  const loggedOut = () => Promise.all(polling.map(page => see('Your session has ended.', page)))
  const logIn = async () => {
    for (const page of polling) await submitLogin(page, '', env.PASSWORD)
  }
  const incident = async (name, happen) => {
    await happen()
    await recovered()
    t.diagnostic(`outlived: ${name}`)
  }
  await recovered()

  await incident('another node restarts', () => control('restart', 'n2'))
  await incident('its node freezes', async () => {
    await control('freeze', 'n3')
    await Promise.all(polling.map(page => age(page).waitFor()))
    await control('heal')
  })
  await incident('its node is cut off from the others', async () => {
    await control('freeze', 'n1', 'n2')
    await state(pages.get('cluster'), 'This node cannot reach a quorum').waitFor()
    await age(pages.get('queues')).waitFor()
    await control('heal')
  })
  await incident('its node restarts', async () => {
    await control('kill', 'n3')
    await Promise.all(polling.map(page => age(page).waitFor()))
    await control('heal')
    await loggedOut()
    await logIn()
  })
  await incident('the login ends', async () => {
    await pages.get('cluster').context().clearCookies() // as when it expires
    await loggedOut()
    await logIn()
  })

  await run(['RAFT', 'REMOVE', 'n3', 'YES'])
  await loggedOut()
  await logIn()
  await state(pages.get('cluster'), 'This node was removed from the cluster.').waitFor()
  await see('This node was removed from the cluster', pages.get('queues'))
})

test('a login at a removed node says that it was removed', async () => {
  const { members } = JSON.parse((await run(['RAFT', 'STATUS']))[0])
  if (members.some(m => m.name === 'n3')) await run(['RAFT', 'REMOVE', 'n3', 'YES'])
  while ((await fetch(`http://${nodes.n3.http}/readyz`)).ok) await setTimeout(100)
  const page = await open({ baseURL: `http://${nodes.n3.http}` })
  await page.goto('/')
  await submitLogin(page, '', env.PASSWORD)
  await state(page, 'This node was removed from the cluster.').waitFor()
})
