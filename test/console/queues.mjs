// Checks that the pages of queues offer only what can work, count as the libraries do, and keep their view in the address.

import assert from 'node:assert/strict'
import { after, afterEach, before, test } from 'node:test'
import { deflateSync } from 'node:zlib'
import { act, button, closePages, launch, run, said, scriptErrors, see, visit } from './driver.mjs'

let browser
before(async () => { browser = await launch() })
afterEach(async () => {
  await closePages()
  assert.deepEqual(scriptErrors.splice(0), [])
})
after(() => browser.close())

const binary = text => ({ base64: Buffer.from(text, 'latin1').toString('base64') })
const queuePage = (library, name, state, db = 0) => visit(`/#/queues/${library}/${db}/${encodeURIComponent(name)}/${state}`)
const rows = page => page.getByRole('list', { name: 'Jobs' }).getByRole('listitem')
const tab = (page, name) => page.getByRole('navigation', { name: 'States' }).getByRole('link', { name })
const dialog = page => page.getByRole('dialog')
const future = `${2 ** 32}`

const bullFailures = (queue, jobs) => run(['HSET', `${queue}:meta`, 'version', 'bullmq:6.7.0'], ...jobs.flatMap(([error, data = {}], i) =>
  [['HSET', `${queue}:${i}`, 'name', 'job', 'data', JSON.stringify(data), 'failedReason', error], ['ZADD', `${queue}:failed`, `${i}`, `${i}`]]))

const celeryQueue = name => ['SADD', `_kombu.binding.${name}`, `${name}\x06\x16\x06\x16${name}`]
const celeryFailure = (id, error, more) => ['SET', `celery-task-meta-${id}`, JSON.stringify({ status: 'FAILURE', traceback: error, ...more })]

async function refusal(page, name) {
  await button(name, page).press('Enter')
  const text = await dialog(page).getByText(/^Not possible/).textContent()
  await page.keyboard.press('Escape')
  return text
}

test('the list has the size of each queue', async () => {
  await run(['RPUSH', 'videos', 'x'.repeat(200 * 1024)])
  const page = await visit('/#/queues')
  assert.match(await page.getByRole('row').filter({ hasText: 'videos' }).locator('[data-head=Size]').textContent(), /^2\d\d KB$/)
})

test('a limit holds for one queue, and its dialog says who is exempt', async () => {
  await run(...['0', '1'].flatMap(db => [['SELECT', db], ['SADD', 'rq:queues', 'rq:queue:twin'], ['RPUSH', 'rq:queue:twin', 'a', 'b']]))
  const page = await queuePage('rq', 'twin', 'waiting')
  await button('Limit', page).click()
  await see('shares a worker’s address is slowed down instead of refused', dialog(page))
  await page.getByLabel('Waiting jobs').fill('2')
  await button('Set limit', page).click()
  await said(page, 'Limit: 100 % of 2 jobs.')
  assert.deepEqual(await run(['SELECT', '1'], ['RPUSH', 'rq:queue:twin', 'c']), ['OK', 3])
})

test('the size of a limit is written as people do', async () => {
  const page = await queuePage('list', 'uploads', 'waiting')
  await act(page, button('Limit', page), 'Set limit', { 'Their size': 'lots' })
  await see('“lots” is not a size.', dialog(page))
  await page.getByLabel('Their size').fill('1.5 GB')
  await button('Set limit', page).click()
  await see('0 % of 1.5 GB', page.locator('.facts'))
  await button('Limit', page).click()
  assert.equal(await page.getByLabel('Their size').inputValue(), '1.5 GB')
})

test('a task of huey that is not due cannot be run', async () => {
  const in2100 = '\x8c\x08datetime\x94\x8c\x08datetime\x94\x93\x94C\n\x08\x34\x01\x01\x00\x00\x00\x00\x00\x00'
  await run(['ZADD', 'huey.schedule.app', '4102444800', binary(`\x80\x05\x8c\rhuey.registry\x94\x8c\x07Message\x94\x93\x94(\x8c\x01i\x94\x8c\x01n\x94${in2100}`)])
  const page = await queuePage('huey', 'app', 'delayed')
  assert.match(await refusal(page, 'Run now: n i'), /it is not due/)
  await button('Run all now', page).click()
  await see('This is not possible for any of these jobs: it is not due', dialog(page))
})

test('a queue of huey with priorities is called that', async () => {
  await run(['ZADD', 'huey.redis.ranked', '0', 'task'])
  await see('ranked has priorities', await queuePage('huey', 'ranked', 'waiting'))
})

test('expired jobs of RQ are neither counted nor listed', async () => {
  const past = `${Math.floor(Date.now() / 1000) - 30}`
  await run(['SADD', 'rq:queues', 'rq:queue:brief'], ['ZADD', 'rq:failed:brief', past, 'gone', future, 'kept'], ['ZADD', 'rq:finished:brief', past, 'done'])
  const page = await queuePage('rq', 'brief', 'failed')
  await tab(page, 'Failed 1').waitFor()
  await tab(page, 'Completed 0').waitFor()
  assert.equal(await rows(page).count(), 1)
})

test('a pickled job of RQ cannot be edited, nor a deferred one run', async () => {
  const pickle = Buffer.from('\x80\x04(\x8c\x04workN)}t.', 'latin1')
  await run(['SADD', 'rq:queues', 'rq:queue:pickled'], ['ZADD', 'rq:failed:pickled', future, 'p'], ['ZADD', 'rq:deferred:pickled', '1', 'd'],
    ['HSET', 'rq:job:p', 'origin', 'pickled', 'data', { base64: deflateSync(pickle).toString('base64') }])
  const page = await queuePage('rq', 'pickled', 'failed')
  await rows(page).locator('summary').click()
  await page.getByRole('link', { name: 'Link to this job' }).click()
  await see('Failed job of', page)
  await see('"kwargs"', page)
  assert.equal(await button('Edit and retry', page).count(), 0)
  assert.match(await refusal(await queuePage('rq', 'pickled', 'delayed'), 'Run now: d'), /it waits for other jobs/)
})

test('a failure of Celery without its arguments is not offered for a retry', async () => {
  await run(['SELECT', '6'], celeryQueue('bare'), celeryFailure('b1', 'KeyError'))
  const page = await queuePage('celery', 'bare', 'failed', 6)
  await button('Retry all', page).click()
  await see(/^This is not possible for any of these jobs: .*result_extended/, dialog(page))
  await page.keyboard.press('Escape')
  assert.match(await refusal(page, 'Retry: b1'), /result_extended/)
})

test('the link to a task of Celery works in another browser', async () => {
  await run(['SELECT', '2'], celeryQueue('billing'), ['SELECT', '3'], celeryFailure('t7', 'OSError: no invoice'))
  const page = await queuePage('celery', 'billing', 'failed', 2)
  await button('Change', page).click()
  await page.getByRole('spinbutton', { name: 'Database' }).fill('3')
  await button('Use it', page).click()
  await rows(page).locator('summary').click()
  const link = await page.getByRole('link', { name: 'Link to this job' }).getAttribute('href')
  await see('OSError: no invoice', await visit(`/${link}`))
})

test('"Read again" also groups the errors again', async () => {
  await run(['SELECT', '7'], celeryQueue('sync'), celeryFailure('s1', 'KeyError'))
  const page = await queuePage('celery', 'sync', 'failed', 7)
  await button('1 KeyError', page).waitFor()
  await run(['SELECT', '7'], celeryFailure('s2', 'OSError'))
  await button('Read again', page).click()
  await button('1 OSError', page).waitFor()
})

test('data is found as it is displayed', async () => {
  await bullFailures('bull:crm', [['x', { customer: 'cust-5' }], ['x', { customer: 'cust-53' }]])
  const page = await queuePage('bullmq', 'bull:crm', 'failed')
  await page.getByLabel('Search jobs').fill('"customer": "cust-5"')
  await see('1 match in 2 jobs', page)
})

test('status codes make their own groups, which a confirmation names', async () => {
  await bullFailures('bull:hooks', [['upstream returned 503'], ['upstream returned 404'], ['upstream returned 404']])
  const page = await queuePage('bullmq', 'bull:hooks', 'failed')
  await button('2 upstream returned 404', page).click()
  await see('2 matches in 3 jobs', page)
  await page.reload()
  await button('1 upstream returned 503', page).waitFor()
  await button('Delete all matches', page).click()
  await see('These have the error "upstream returned 404".', dialog(page))
})

test('Back and a reload keep the search and the page', async () => {
  const page = await queuePage('bullmq', 'bull:mail', 'failed')
  await button('Next', page).click()
  await rows(page).first().getByText('25', { exact: true }).waitFor()
  await page.reload()
  await rows(page).first().getByText('25', { exact: true }).waitFor()
  await page.getByLabel('Search jobs').fill('Mailbox')
  await see('15 matches in 45 jobs', page)
  await rows(page).first().locator('summary').click()
  await page.getByRole('link', { name: 'Link to this job' }).click()
  await see('Failed job of', page)
  await page.goBack()
  await see('15 matches in 45 jobs', page)
  assert.equal(await page.getByLabel('Search jobs').inputValue(), 'Mailbox')
})

test('a tab leaves the page where it is', async () => {
  const page = await visit('/#/queues')
  await page.setViewportSize({ width: 1280, height: 400 })
  await page.getByRole('link', { name: 'bull:mail', exact: true }).click()
  await rows(page).first().waitFor()
  await page.evaluate(() => scrollTo(0, 150))
  await tab(page, 'Delayed').click()
  await see('3 delayed jobs', page)
  assert.ok(await page.evaluate(() => scrollY) > 0)
})

test('an edit that is too large is called that', async () => {
  await bullFailures('bull:big', [['x', { a: 1 }]])
  const page = await queuePage('bullmq', 'bull:big', 'failed')
  await rows(page).locator('summary').click()
  await button('Edit and retry', page).click()
  await page.getByLabel('Data, as JSON').evaluate(field => { field.value = `[${'1,\n'.repeat(10)}"${'long text '.repeat(120000)}"]` })
  await button('Continue', page).click()
  await see('The request is larger than 1 MiB', dialog(page))
})

test('an error keeps the case of a name', async () => {
  const page = await queuePage('bullmq', 'bull:mail', 'failed')
  await page.getByLabel('Job ID').fill('none')
  await button('Find', page).click()
  await see(/^bull:mail has no job none/, page)
})

test('the filter finds a queue in trouble on any page, with its words in any order', async () => {
  await run(['SADD', 'rq:queues', 'rq:queue:zz-last', ...Array.from({ length: 450 }, (_, i) => `rq:queue:tenant${i}`)],
    ['RPUSH', 'rq:queue:zz-last', 'a'], ['CONFIG', 'SET', 'queue-limits', '+ zz-last=1'])
  for (const filter of ['at limit', 'no workers', 'zz rq']) {
    const page = await visit('/#/queues'), found = page.getByRole('link', { name: 'zz-last' })
    await page.getByLabel('Filter').fill(filter)
    await found.waitFor()
    await page.reload()
    await found.waitFor()
  }
})

test('the question about one job names it, and the list can be filtered for failures', async () => {
  await bullFailures('bull:named', [['first'], ['second']])
  const page = await visit('/#/queues?filter=named+failed')
  await page.getByRole('link', { name: 'bull:named' }).click()
  await button('Delete: job 1', page).click()
  await see('The job is "job 1".', dialog(page))
})
