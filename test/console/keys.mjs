// Drives the views of keys, databases, clients and users, with large, binary and forbidden data.

import assert from 'node:assert/strict'
import { readFileSync } from 'node:fs'
import { after, afterEach, before, test } from 'node:test'
import { act, button, client, closePages, env, inspect, launch, run, scriptErrors, see, show, visit } from './driver.mjs'

const binary = text => ({ base64: Buffer.from(text, 'latin1').toString('base64') })
const script = (lua, ...args) => ['EVAL', lua, '0', ...args.map(String)]
const manyKeys = 150000, large = 9_000_000

let browser
before(async () => {
  for (let first = 0; first < manyKeys; first += 10000) {
    await run(['SELECT', '3'], script("for i = ARGV[1], ARGV[1] + 9999 do redis.call('SET', 'user:' .. i, 1) end", first))
  }
  await run(['SELECT', '4'], ['SET', 't:ttl', 'x', 'EX', '3600'], ['SET', binary('name\xff\x00'), 'found'], ['SET', 'controls', 'a\x00\x01b'],
    ['SET', 'russian', `x${'Привет'.repeat(3000)}end`], ['HSET', 'wide', 'f'.repeat(300), 'value'],
    script(`for i = 0, 59 do redis.call('RPUSH', 'heavy', 'item' .. i .. string.rep('x', 200000)) end`),
    script(`for i = 1, 1200 do
      redis.call('HSET', 'fields', 'f' .. i, 'v' .. i) redis.call('SADD', 'set', 'm' .. i) redis.call('ZADD', 'ranks', i, 'm' .. i)
      if i <= 120 then redis.call('XADD', 'stream', i .. '-0', 'n', 'm' .. i) end
    end`),
    ...[['HSET', 'giant-hash', 'field'], ['RPUSH', 'giant-list'], ['SADD', 'giant-set'], ['ZADD', 'giant-zset', 1], ['XADD', 'giant-stream', '1-0', 'f']].map(words =>
      script(`local words = {unpack(ARGV)} words[#words + 1] = string.rep('x', ${large}) redis.call(unpack(words))`, ...words)),
    ['XADD', 'giant-stream', '2-0', 'f', 'small'])
  browser = await launch()
})
afterEach(async () => {
  await closePages()
  assert.deepEqual(scriptErrors.splice(0), [])
})
after(() => browser.close())

const value = page => page.getByRole('region', { name: 'Value' })
const next = page => page.getByRole('link', { name: 'Next', exact: true })
const keyPage = key => visit(`/#/keys/4/*/${key}`)

async function downloaded(page) {
  const download = page.waitForEvent('download')
  await button('Download', page).first().click()
  return readFileSync(await (await download).path(), 'latin1')
}

// allPages returns the texts of a value, from its first page to its last.
async function allPages(page) {
  const texts = []
  for (;;) {
    await page.getByRole('navigation', { name: 'Pages' }).waitFor({ state: 'attached' })
    texts.push(...await value(page).locator('pre').allTextContents())
    if (!await next(page).count()) return texts
    await page.goto(`/${await next(page).getAttribute('href')}`)
    await page.reload()
  }
}

test('a search reaches the last key of a large database', async () => {
  let last
  for (let cursor = '0', keys; !last || cursor !== '0'; last = keys.at(-1) ?? last) {
    [cursor, keys] = (await run(['SELECT', '3'], ['SCAN', cursor, 'COUNT', '20000']))[1]
  }
  for (const pattern of [last, `[u]${last.slice(1)}`]) {
    const page = await visit(`/#/keys/3/${encodeURIComponent(pattern)}`)
    await page.getByRole('link', { name: last, exact: true }).waitFor()
    await see('1 match in the whole database.', page)
  }
})

test('a search says how far it got, and goes on', async () => {
  const page = await visit('/#/keys/3/*')
  await see('100 matches so far, from about 5,000 of 150,000 keys.', page)
  await button('More keys', page).click()
  await see('200 matches so far', page)
  assert.equal(new Set(await page.getByRole('rowheader').allTextContents()).size, 200)
})

test('a list of large elements is read to its end', async () => {
  const page = await keyPage('heavy')
  await see(/^item0x/, value(page))
  assert.equal(await downloaded(page), `item0${'x'.repeat(200000)}`)
  assert.deepEqual((await allPages(page)).map(text => text.match(/\d+/)[0]), Array.from({ length: 60 }, (_, i) => `${i}`))
})

test('an element that is too large to show is downloaded', async () => {
  for (const type of ['hash', 'list', 'set', 'zset', 'stream']) {
    const page = await keyPage(`giant-${type}`)
    await see('Too large to show', page)
    await page.getByRole('link', { name: 'All keys' }).waitFor()
    assert.ok((await downloaded(page)).endsWith('x'.repeat(large)), type)
    if (type !== 'stream') continue
    await next(page).click()
    await see('f = small', page)
  }
})

test('collections have pages, and fields a search', async () => {
  assert.equal((await allPages(await keyPage('stream'))).length, 120)
  const ranks = await visit('/#/keys/4/*/ranks?from=1150')
  await see('Elements 1,151 to 1,200', ranks)
  for (const [key, match, found] of [['fields', 'f1199', 'v1199'], ['set', 'm119?', 'm1199']]) {
    const page = await keyPage(key)
    await next(page).waitFor()
    await page.getByLabel('that match').fill(match)
    await button('Find', page).click()
    await page.waitForURL(/match=/)
    await page.reload()
    assert.ok((await allPages(page)).includes(found), key)
  }
})

test('the pages of a text end between its characters', async () => {
  assert.equal((await allPages(await keyPage('russian'))).join(''), `x${'Привет'.repeat(3000)}end`)
})

test('a binary name opens, and control characters show', async () => {
  const page = await visit('/#/keys/4/name*')
  await page.getByRole('link', { name: 'name\\xff\\x00' }).click()
  await see('found', value(page))
  await page.goto(`/#/keys/4/${encodeURIComponent('name\\xff\\x00')}`)
  await see('1 match in the whole database.', page)
  await page.goto('/#/keys/4/*/controls')
  await see('a\\x00\\x01b', value(page))
})

test('a long field stays beside its value', async () => {
  const page = await keyPage('wide')
  await see('value', value(page))
  assert.equal(await value(page).locator('span').evaluate(name => name.scrollWidth > name.clientWidth), false)
  await page.setViewportSize({ width: 400, height: 800 })
  assert.deepEqual(await inspect(page), [])
})

test('what a user may not read is unknown', async () => {
  await run(['ACL', 'SETUSER', 'narrow', 'on', '>narrow', '~user:1*', '+@read', '+select'])
  const page = await visit('/#/keys/4/t:*', { user: 'narrow' })
  assert.equal(await page.getByRole('row').filter({ hasText: 't:ttl' }).locator('[data-head=Expires]').textContent(), '–')
  await page.goto('/#/keys/3/user:1')
  await page.getByRole('option', { name: '3: 150,000 keys' }).waitFor({ state: 'attached' })
})

test('each database has its usage, and a full one is marked', async () => {
  await run(['SELECT', '9'], ['SETRANGE', 'filler', '3000000', 'x'], ['CONFIG', 'SET', 'db-maxmemory', '9=1mb 10=8mb'], ['CONFIG', 'SET', 'db-maxmemory-policy', '10=allkeys-lrm'])
  const page = await visit('/#/databases'), row = db => page.getByRole('row').filter({ hasText: `Database ${db}` })
  await see('full', row(9))
  assert.match(await row(9).innerText(), /1\s+\d\.\d MB\s+\d+ % of 1\.0 MB\s+noeviction\s+0/)
  assert.match(await row(10).innerText(), /0 % of 8\.0 MB\s+allkeys-lrm/)
  await page.getByRole('link', { name: 'Keys of database 9' }).click()
  await page.getByRole('link', { name: 'filler' }).waitFor()
  await run(['SELECT', '9'], ['DEL', 'filler'])
})

test('a user who is confined to some databases starts in the first, and sees no other', async () => {
  await run(['CONFIG', 'SET', 'databases', '256'], ['SELECT', '200'], ['RPUSH', 'theirs', 'job'],
    ['ACL', 'SETUSER', 'team', 'on', '>team', '~*', '+@all', '-@admin', 'db=200,201'], ['ACL', 'LOG', 'RESET'])
  const page = await visit('/', { user: 'team' })
  await see(/^1 queue$/, page)
  await show(page, 'Databases')
  await see('Database 200', page)
  assert.deepEqual(await page.getByRole('rowheader').allTextContents(), ['Database 200'])
  await show(page, 'Keys')
  await page.getByRole('link', { name: 'theirs' }).click()
  await see('job', value(page))
  assert.deepEqual(await run(['ACL', 'LOG']), [[]])
  await show(page, 'Queues')
  await page.getByRole('table').getByRole('link', { name: 'theirs' }).click()
  await act(page, button('Delete all', page), 'Delete 1 job')
  await see('No waiting jobs.', page)
  await page.goto('/#/keys/4')
  await page.getByRole('alert').getByText(/permissions.*database/i).waitFor()
})

test('the read-only user of the docs gets no errors, and causes no denials', async () => {
  const line = readFileSync('../../docs/console.md', 'utf8').match(/ACL SETUSER watcher .*/)[0]
  await run(line.replace('>secret', '>watcher').split(' '), ['ACL', 'LOG', 'RESET'])
  const page = await visit('/', { user: 'watcher' })
  await see('The node is up.', page)
  for (const view of await page.getByRole('navigation', { name: 'Views' }).getByRole('link').allTextContents()) {
    await show(page, view)
    await page.getByRole('heading', { name: view, level: 1 }).waitFor()
    await page.getByText('Loading…').waitFor({ state: 'detached' })
    assert.doesNotMatch(await page.locator('main').innerText(), /cannot be shown|no permissions/, view)
  }
  assert.deepEqual(await run(['ACL', 'LOG']), [[]])
})

test('the page of a deleted user does not go on as the default user', async () => {
  await run(['ACL', 'SETUSER', 'leaver', 'on', '>leaver', '+raft|status'], ['ACL', 'SETUSER', 'default', 'nopass'])
  try {
    const page = await visit('/', { user: 'leaver' })
    await see('The node is up.', page)
    await run(['ACL', 'DELUSER', 'leaver'])
    await page.getByLabel('Password').waitFor()
  } finally {
    await run(['ACL', 'SETUSER', 'default', 'resetpass', `>${env.PASSWORD}`])
  }
})

test('the filter of the clients is in the address, and nowhere else', async () => {
  const web = await client('n1')
  await web.send('CLIENT SETNAME web')
  const page = await visit('/#/clients')
  await page.getByLabel('Filter').fill('web')
  await show(page, 'Cluster')
  await see('The node is up.', page)
  await page.goBack()
  await page.getByRole('rowheader', { name: web.address }).waitFor()
  assert.equal(await page.getByLabel('Filter').inputValue(), 'web')
  await show(page, 'Clients')
  await page.getByRole('rowheader').nth(1).waitFor()
})

test('a writer that a pause holds is not waiting for jobs', async () => {
  const writer = await client('n1')
  await run(['CLIENT', 'PAUSE', '600000', 'WRITE'])
  const written = writer.send('INCR n')
  try {
    await see('0 waiting for jobs, 1 held up', await visit('/#/clients'))
  } finally {
    await run(['CLIENT', 'UNPAUSE'])
    await written
  }
})

test('"Skip to content" stays in the view', async () => {
  const page = await keyPage('controls')
  await value(page).waitFor()
  await page.getByRole('link', { name: 'Skip to content' }).press('Enter')
  assert.deepEqual(await page.evaluate(() => [location.hash, document.activeElement.id]), ['#/keys/4/*/controls', 'main'])
})

test('a broken link gives a message', async () => {
  for (const link of ['keys/0/50%', 'queues/abc%', 'keys/x', 'keys/4/*/heavy?from=x', 'nowhere']) await see('The link is broken', await visit(`/#/${link}`))
})

test('a name with brackets is found, beside the keys that match it as a pattern', async () => {
  await run(['SELECT', '4'], ['SET', 'cell[1]', 'x'], ['SET', 'cell1', 'y'])
  const page = await visit(`/#/keys/4/${encodeURIComponent('cell[1]')}`)
  for (const name of ['cell[1]', 'cell1']) await page.getByRole('link', { name, exact: true }).waitFor()
})

test('the list of users has their databases', async () => {
  await run(['ACL', 'SETUSER', 'confined', 'db=2,3'])
  const page = await visit('/#/users')
  const databases = user => page.getByRole('table', { name: 'Users' }).getByRole('row').filter({ hasText: user }).locator('[data-head=Databases]').textContent()
  assert.equal(await databases('confined'), 'db=2,3')
  assert.equal(await databases('default'), 'alldbs')
})
