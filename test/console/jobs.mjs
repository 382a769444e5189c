// Drives the pages of queues and jobs, with the data of seed.mjs.

import assert from 'node:assert/strict'
import { after, before, test } from 'node:test'
import { act, env, faults, inspect, launch, login, open, picture, run, said, show } from './driver.mjs'

let browser, page

const hostile = `<img src=x onerror="window.injected=1"><b>bold</b>/%zz#?&${'w'.repeat(200)}`

before(async () => {
  await run(['HSET', `${hostile}:meta`, 'version', 'bullmq:5.58.0'], ['ZADD', `${hostile}:failed`, '1', hostile], ['RPUSH', `${hostile}:${hostile}:logs`, hostile],
    ['HSET', `${hostile}:${hostile}`, 'name', hostile, 'data', JSON.stringify(hostile), 'failedReason', hostile, 'stacktrace', JSON.stringify([hostile])])
  browser = await launch()
  page = await open()
  await login(page, '', env.PASSWORD)
})
after(() => browser.close())

const button = (name, on = page) => on.getByRole('button', { name, exact: true })
const rows = () => page.getByRole('list', { name: 'Jobs' }).getByRole('listitem')
const see = (text, on = page) => on.getByText(text).first().waitFor()
const tab = name => page.getByRole('navigation', { name: 'States' }).getByRole('link', { name }).click()
const search = async text => {
  await page.getByLabel('Search jobs').fill(text)
  await page.keyboard.press('Enter')
}

// startsWith waits until the first job has an ID.
const startsWith = id => rows().first().locator('summary').getByText(id, { exact: true }).waitFor()

async function openQueue(filter, name, on = page) {
  await show(on, 'Queues')
  await on.getByLabel('Filter').fill(filter)
  await on.getByRole('table').getByRole('link', { name, exact: typeof name === 'string' }).click()
  await on.getByRole('navigation', { name: 'States' }).waitFor()
}

// confirm checks the dialog's question, agrees, and waits for the outcome.
async function confirm(question, verb, outcome) {
  await button(verb, page.getByRole('dialog', { name: question })).click()
  await said(page, outcome)
}

// atBothWidths checks the page on a phone and on a desktop.
async function atBothWidths(name) {
  for (const width of [400, 1280]) {
    await page.setViewportSize({ width, height: 800 })
    await page.waitForFunction(() => [...document.querySelectorAll('.uplot')].every(plot => Math.abs(plot.clientWidth - plot.parentNode.clientWidth) < 2))
    await picture(page, `${name}-${width}`, { clip: { x: 0, y: 0, width, height: 1200 }, fullPage: true })
    assert.deepEqual(await inspect(page), [], `at ${width} pixels`)
  }
}

test('the list has a filter, and no rows for job logs', async () => {
  await show(page, 'Queues')
  await page.getByLabel('Filter').fill('BULL:mail')
  await see(/^1 of \d+ queues, 1 with failed jobs$/)
  await page.getByRole('row').filter({ hasText: 'no workers' }).filter({ hasText: 'not draining' }).waitFor()
  await page.getByLabel('Filter').fill('sidekiq default')
  assert.equal(await page.getByRole('row').filter({ hasText: 'default' }).locator('[data-head=Oldest]').textContent(), '–')
})

test('the list says when it is cut', async () => {
  await page.route(/\/queues\?count=/, route => route.fulfill({ json: { queues: [], cut: 'only the first 200 lists are shown' } }))
  await page.reload()
  await see('Only the first 200 lists are shown.')
  await page.unrouteAll({ behavior: 'wait' })
  await page.reload()
})

test('the shared row of a library opens at a state that it has', async () => {
  await openQueue('celery', '*')
  await startsWith('c1')
  assert.equal(await page.locator('.tabs [aria-current]').textContent(), 'Running 1')
})

test('a queue leads to the running jobs that it shares with others', async () => {
  await openQueue('celery reports', 'reports')
  await tab('Running of all queues')
  await startsWith('c1')
})

test('a poison job is deleted among the running ones, and the others are released', async () => {
  const job = (id, name) => [['LPUSH', 'bull:crash:active', id], ['HSET', `bull:crash:${id}`, 'name', name, 'data', '{}']]
  await run(['HSET', 'bull:crash:meta', 'version', 'bullmq:6.7.0'], ...job('1', 'poison'), ...job('2', 'bystander'), ...job('3', 'healthy'), ['SET', 'bull:crash:3:lock', 'token'])
  await openQueue('bull:crash', 'bull:crash')
  await see('2 abandoned')
  await rows().filter({ hasText: 'worker is gone' }).filter({ hasText: 'poison' }).waitFor()
  assert.deepEqual(await inspect(page), [])
  await button('Delete: poison 1').click()
  await confirm('Delete 1 running job of bull:crash permanently?', 'Delete 1 job', 'Deleted 1 job.')
  await button('Release abandoned').click()
  await see('This leaves alone 1 running job whose worker may be alive.')
  await confirm('Release 1 abandoned job of bull:crash?', 'Release 1 job', 'Released 1 job.')
  assert.deepEqual(await run(['LRANGE', 'bull:crash:wait', '0', '-1'], ['LRANGE', 'bull:crash:active', '0', '-1'], ['EXISTS', 'bull:crash:1']), [['2'], ['3'], 0])
})

test('failed jobs are newest first, with error, attempts, stack and log', async () => {
  await openQueue('bull:mail', 'bull:mail')
  await startsWith('45')
  assert.match(await rows().first().locator('summary').innerText(), /3 attempts.*Mailbox of user 45 is full/s)
  await rows().first().locator('summary').click()
  await see('at sendMail', rows().first())
  await see('connecting for job 45', rows().first())
  await button('30 SMTP timeout after # ms').waitFor()
  await atBothWidths('jobs')
})

test('a chart labels each minute once', async () => {
  const labels = await page.evaluate(async () => {
    const { chart, draw } = await import('/console/chart.js'), drawn = []
    const { fillText } = CanvasRenderingContext2D.prototype, place = document.body.appendChild(document.createElement('div'))
    CanvasRenderingContext2D.prototype.fillText = function (text) {
      if (place.contains(this.canvas)) drawn.push(text)
    }
    place.style.width = '1000px'
    place.append(chart('test', 'Test', [600, 660, 720], [{ label: 'n', colour: '--accent', values: [1, 2, 3] }], String))
    draw(place)
    await Promise.resolve() // uPlot draws in a microtask
    CanvasRenderingContext2D.prototype.fillText = fillText
    place.remove()
    return drawn.filter(text => /^\d\d:\d\d$/.test(text))
  })
  assert.ok(labels.length > 1)
  assert.deepEqual(labels, [...new Set(labels)])
})

test('one job is retried by keyboard, after a question that can be declined', async () => {
  const question = page.getByRole('dialog', { name: 'Retry 1 failed job of bull:mail?' })
  await button('Retry: welcome 45').press('Enter')
  await question.waitFor()
  await page.keyboard.press('Escape')
  await question.waitFor({ state: 'detached' })
  assert.deepEqual(await run(['ZCARD', 'bull:mail:failed']), [45])
  await page.keyboard.press('Enter') // the focus is back on the button
  await question.waitFor()
  await page.keyboard.press('Tab')
  await page.keyboard.press('Enter')
  await said(page, 'Retried 1 job.')
  await startsWith('44')
  assert.deepEqual(await run(['LINDEX', 'bull:mail:wait', '0']), ['45'])
})

test('a selection over two pages is deleted', async () => {
  await page.getByLabel('Select receipt 44').check()
  await button('Next').click()
  await startsWith('24')
  await page.getByLabel('Select welcome 23').press('Space')
  await button('Delete 2 selected').click()
  await confirm('Delete 2 failed jobs of bull:mail', 'Delete 2 jobs', 'Deleted 2 jobs.')
  assert.deepEqual(await run(['ZCARD', 'bull:mail:failed'], ['EXISTS', 'bull:mail:44', 'bull:mail:23', 'bull:mail:23:logs']), [42, 0])
})

test('the jobs with one error are retried, but not one that fails after the question', async () => {
  await button('14 Mailbox of user # is full').click()
  await see('14 matches in 42 jobs')
  await button('Retry all matches').click()
  await page.getByRole('dialog', { name: 'Retry 14 failed jobs' }).waitFor()
  await run(['HSET', 'bull:mail:99', 'name', 'late', 'failedReason', 'Mailbox of user 99 is full'], ['ZADD', 'bull:mail:failed', `${Date.now()}`, '99'])
  await confirm('Retry 14 failed jobs', 'Retry 14 jobs', 'Retried 14 jobs.')
  await see('1 match in 29 jobs')
  await button('Show all errors').click()
  await button('Delete all').click()
  await confirm('Delete 29 failed jobs', 'Delete 29 jobs', 'Deleted 29 jobs.')
  await see('No failed jobs.')
})

test('delayed jobs are run now', async () => {
  await tab('Delayed')
  await button('Run now: reminder 52').click()
  await confirm('Run 1 delayed job', 'Run 1 job now', 'Queued 1 job.')
  await see('2 delayed jobs')
  await page.getByLabel('Select page').check()
  await button('Run 2 selected now').click()
  await confirm('Run 2 delayed jobs', 'Run 2 jobs now', 'Queued 2 jobs.')
  assert.deepEqual(await run(['ZCARD', 'bull:mail:delayed'], ['LRANGE', 'bull:mail:wait', '0', '2']), [0, ['53', '51', '52']])
})

test('a queue is paused and resumed', async () => {
  await button('Pause queue').click()
  await confirm('Pause bull:mail?', 'Pause', 'Paused bull:mail.')
  await page.getByRole('heading', { level: 2 }).getByText('paused').waitFor()
  assert.deepEqual(await run(['HGET', 'bull:mail:meta', 'paused']), ['1'])
  await button('Resume queue').click()
  await confirm('Resume bull:mail?', 'Resume', 'Resumed bull:mail.')
  await button('Pause queue').waitFor()
})

test('thousands of jobs are paged, searched, grouped and retried', async () => {
  await page.goto('/#/queues/sidekiq/0/*/failed')
  await startsWith('j11000')
  await page.getByText('Show workers').click()
  await page.getByRole('cell', { name: 'web-1', exact: true }).waitFor()
  await button('Last').click()
  await startsWith('j20')
  await button('Previous').click()
  await startsWith('j40')
  await page.getByRole('spinbutton', { name: 'Page' }).fill('300')
  await page.keyboard.press('Enter')
  await startsWith('j5020')
  await search('keyerror')
  await see('1 match in 11,000 jobs')
  await startsWith('j3')
  await search('j10999')
  await startsWith('j10999')
  await search('')
  await button('Group all jobs').click()
  await button('10,999 Timeout: order #').waitFor()
  await button('Retry all').click()
  await confirm(/^Retry 11,?000 failed jobs/, 'Retry 11,000 jobs', 'Retried 11,000 jobs.')
  assert.deepEqual(await run(['ZCARD', 'dead'], ['LLEN', 'queue:billing']), [0, 11000])
})

test('the first jobs of a list are moved and deleted, and the rest purged', async () => {
  await openQueue('uploads', 'uploads')
  await act(page, button('Move all'), 'Continue', { 'Destination queue': 'upload', 'Number of jobs': '10' })
  await see('No queue is called upload', page.getByRole('dialog'))
  await confirm('Move 10 waiting jobs of uploads to upload?', 'Move 10 jobs', 'Moved 10 jobs.')
  await act(page, button('Delete first…'), 'Continue', { 'Number of jobs': '5' })
  await confirm('Delete 5 waiting jobs', 'Delete 5 jobs', 'Deleted 5 jobs.')
  assert.deepEqual(await run(['LINDEX', 'upload', '-1'], ['LINDEX', 'uploads', '0']), ['{"job": 10}', '{"job": 16}'])
  await button('Delete all').click()
  await confirm('Delete 15 waiting jobs', 'Delete 15 jobs', 'Deleted 15 jobs.')
  await see('No waiting jobs.')
})

test('a name that is not UTF-8 opens, and equal jobs are selected one by one', async () => {
  await openQueue('caf', /^caf/)
  for (const row of [0, 2]) await rows().nth(row).getByRole('checkbox').check()
  await button('Delete 2 selected').click()
  await confirm('Delete 2 waiting jobs', 'Delete 2 jobs', 'Deleted 2 jobs.')
  await see('1 waiting job,')
})

test('markup in names, errors and logs stays text', async () => {
  await openQueue('onerror', hostile)
  await rows().first().locator('summary').click()
  await see('Log', rows().first())
  assert.deepEqual(await rows().first().locator('pre').allTextContents(), [hostile, hostile, hostile, JSON.stringify(hostile)])
  await button('Retry all').click()
  await see('Retry 1 job', page.getByRole('dialog'))
  await page.setViewportSize({ width: 400, height: 800 })
  assert.deepEqual(await inspect(page), [])
  assert.deepEqual(await page.evaluate(() => [window.injected, document.querySelectorAll('b, img[src=x]').length]), [undefined, 0])
  await page.setViewportSize({ width: 1280, height: 800 })
  await confirm('Retry 1 failed job', 'Retry 1 job', 'Retried 1 job.')
})

test('the parents of flows are named before they are started or deleted', async () => {
  await run(['HSET', 'bull:ship:meta', 'version', 'bullmq:5.58.0'], ...['1', '2'].flatMap(id => [
    ['HSET', `bull:mail:c${id}`, 'name', 'pay', 'parentKey', `bull:ship:p${id}`], ['ZADD', 'bull:mail:failed', id, `c${id}`],
    ['HSET', `bull:ship:p${id}`, 'name', 'ship'], ['SADD', `bull:ship:p${id}:dependencies`, `bull:mail:c${id}`], ['ZADD', 'bull:ship:waiting-children', id, `p${id}`],
  ]))
  await page.goto('/#/queues/bullmq/0/bull%3Amail/failed')
  await button('Delete: pay c1').click()
  await see('This starts 1 parent job in bull:ship', page.getByRole('dialog'))
  await button('Cancel').click()
  await button('Delete all').click()
  await see('This also deletes 2 parent jobs in bull:ship', page.getByRole('dialog'))
  await confirm('Delete 2 failed jobs', 'Delete 2 jobs', 'Deleted 2 jobs. Deleted 2 parent jobs.')
  assert.deepEqual(await run(['EXISTS', 'bull:ship:wait', 'bull:ship:waiting-children']), [0])
})

test('a long action shows its progress, and can be stopped', async () => {
  await page.route('/api/queues/plans/*', route => route.fulfill({ json: { done: 500, gone: 0, finished: false } }))
  await page.goto('/#/queues/sidekiq/0/billing/waiting')
  await act(page, button('Delete all'), 'Delete 11,000 jobs')
  await see('Deleted 500 of 11,000 jobs…')
  await button('Stop').click()
  await said(page, 'Stopped. Deleted 500 jobs.')
  await page.unrouteAll({ behavior: 'wait' })
})

test('a job is found by its data, and its link follows it until it is completed', async () => {
  await run(['HSET', 'bull:orders:meta', 'version', 'bullmq:6.7.0'], ['LPUSH', 'bull:orders:wait', 'a/1', 'other'],
    ['HSET', 'bull:orders:a/1', 'name', 'ship', 'data', '{"order":12345678901234567891,"city":"Z\\u00fcrich"}', 'opts', '{"attempts":3}'])
  await openQueue('bull:orders', 'bull:orders')
  await search('zürich')
  await see('1 match in 2 jobs')
  await rows().first().locator('summary').click()
  await atBothWidths('search-data')
  await page.getByRole('link', { name: 'Link to this job' }).click()
  await see('Waiting job of')
  await see('"order": 12345678901234567891')
  await run(['RPOP', 'bull:orders:wait'], ['ZADD', 'bull:orders:completed', '1', 'a/1'],
    ['HSET', 'bull:orders:a/1', 'returnvalue', '{"parcel":"P7"}', 'progress', '100', 'finishedOn', `${Date.now()}`])
  await see('Completed job of')
  await see('"parcel": "P7"')
  await atBothWidths('job')
  await page.getByLabel('Job ID').fill('other')
  await button('Find').click()
  await see('Waiting job of')
  await button('Delete').click()
  await confirm('Delete 1 waiting job of bull:orders permanently?', 'Delete 1 job', 'Deleted 1 job.')
  await page.getByRole('link', { name: 'bull:orders' }).click()
  await tab('Completed')
  await startsWith('a/1')
  for (const fault of faults.splice(0)) assert.match(fault, /404/) // the page went on asking for the deleted job
})

test('a dead letter of dramatiq is retried, and a delayed job of Laravel runs', async () => {
  await run(['ZADD', 'dramatiq:sms.XQ', '1', 'r1'], ['HSET', 'dramatiq:sms.XQ.msgs', 'r1', '{"message_id":"m1","actor_name":"text"}'],
    ['ZADD', 'queues:pdf:delayed', '9999999999', '{"uuid":"u1","displayName":"Render"}'])
  await openQueue('dramatiq sms', 'sms')
  await button('Retry: text m1').click()
  await confirm('Retry 1 failed job of sms?', 'Retry 1 job', 'Retried 1 job.')
  await tab('Waiting')
  await startsWith('m1')
  await openQueue('laravel', 'queues:pdf')
  await button('Run now: Render u1').click()
  await confirm('Run 1 delayed job of queues:pdf now?', 'Run 1 job now', 'Queued 1 job.')
  await tab('Waiting')
  await startsWith('u1')
})

test('a parent shows what it waits for, and its failed child is edited', async () => {
  await run(['HSET', 'bull:shop:meta', 'version', 'bullmq:6.7.0'], ['ZADD', 'bull:shop:waiting-children', '1', 'a', '2', 'b'], ['ZADD', 'bull:shop:failed', '1', 'c'],
    ['HSET', 'bull:shop:a', 'name', 'ship', 'data', '{}'], ['SADD', 'bull:shop:a:dependencies', 'bull:shop:b', `${hostile}:gone`],
    ['HSET', 'bull:shop:b', 'name', 'pack', 'parentKey', 'bull:shop:a'], ['SADD', 'bull:shop:b:dependencies', 'bull:shop:c'],
    ['HSET', 'bull:shop:c', 'name', 'pick', 'parentKey', 'bull:shop:b', 'data', '{"id":12345678901234567891,"shelf":"x"}'],
    ['ZADD', 'bull:shop:repeat', `${Date.now()}`, 'nightly'], ['HSET', 'bull:shop:repeat:nightly', 'name', 'count', 'pattern', '0 3 * * *'])
  await openQueue('bull:shop', 'bull:shop')
  await tab('Deferred')
  await startsWith('a')
  await page.getByText('Show schedulers').click()
  await see('0 3 * * *')
  await rows().first().locator('summary').click()
  await see('Depends on')
  await atBothWidths('flow')
  await page.getByRole('link', { name: 'pick c' }).click()
  await see('Needed by')
  await page.getByRole('link', { name: 'bull:shop' }).click()
  await page.getByRole('navigation', { name: 'States' }).waitFor()
  await rows().first().locator('summary').click()
  await button('Edit and retry').click()
  const field = page.getByLabel('Data, as JSON'), text = await field.inputValue()
  await field.fill(text.replace('"x"', 'y'))
  await button('Continue').click()
  await see('is not JSON')
  assert.match(faults.pop(), /400/)
  await atBothWidths('edit')
  await field.fill(text.replace('x', 'y'))
  await button('Continue').click()
  await confirm('Retry 1 failed job', 'Retry 1 job', 'Retried 1 job.')
  assert.deepEqual(await run(['HGET', 'bull:shop:c', 'data']), ['{"id":12345678901234567891,"shelf":"y"}'])
})

test('a limit is set and removed', async () => {
  await openQueue('bull:shop', 'bull:shop')
  for (const [jobs, outcome] of [['1', '100 % of 1 job'], ['', 'none']]) {
    await button('Limit').click()
    await page.getByRole('dialog').getByLabel('Waiting jobs').fill(jobs)
    await see('This limits only this bullmq queue in database 0.')
    await atBothWidths('limit')
    await confirm('Limit bull:shop', 'Set limit', `Limit: ${outcome}.`)
    if (jobs) await see('at limit')
  }
})

test('a failure of Celery is found in another database, and retried', async () => {
  const result = { status: 'FAILURE', name: 'resize', args: [7], kwargs: {}, queue: 'images', traceback: 'Traceback (most recent call last):\n  File "tasks.py"\nOSError: no such image' }
  await run(['SADD', '_kombu.binding.images', 'images\x06\x16\x06\x16images'], ['SET', 'celery-task-meta-t1', JSON.stringify(result)], ['MOVE', 'celery-task-meta-t1', '5'])
  await openQueue('celery images', 'images')
  await tab('Failed')
  await see('0 failed jobs among the stored results')
  await button('Change').click()
  await page.getByRole('spinbutton', { name: 'Database' }).fill('5')
  await button('Use it').click()
  await rows().first().locator('summary').click()
  await see('tasks.py')
  await atBothWidths('celery')
  await button('Retry: resize t1').click()
  await confirm('Retry 1 failed job', 'Retry 1 job', 'Retried 1 job.')
  await tab('Waiting')
  await startsWith('t1')
})

test('a long list of queues has pages, and the filter searches them all', async () => {
  const names = Array.from({ length: 450 }, (_, i) => `rq:queue:tenant${100 + i}`)
  await run(['SADD', 'rq:queues', ...names])
  await show(page, 'Queues')
  await page.getByLabel('Filter').fill('')
  await button('Next').click()
  await see('tenant400')
  await button('Previous').click()
  await see('tenant100')
  await page.getByLabel('Filter').fill('tenant549')
  await page.getByRole('link', { name: 'tenant549' }).waitFor()
  await run(['SREM', 'rq:queues', ...names])
  await page.reload()
})

test('an unknown layout is read-only', async () => {
  await openQueue('legacy', 'bull:legacy')
  await see(/No actions are available.*bullmq:99/)
  await startsWith('1')
  assert.equal(await page.getByRole('button', { name: /Retry|Delete|Pause/ }).count(), 0)
})

// This comes late, because the node takes up to 30 s to get a new queue's first sample.
test('a queue has a chart of its last hour', async () => {
  await page.getByRole('img', { name: /^Jobs in the last hour.*Failed: now 1, peak 1/ }).locator('canvas').waitFor()
  assert.deepEqual(await inspect(page), [])
})

test('a user who may only read is told so', async () => {
  await button('Log out').click()
  await page.getByLabel('Password').waitFor()
  await login(page, 'viewer', 'viewer')
  await openQueue('bull:mail', 'bull:mail')
  assert.equal(await button('Delete all').getAttribute('aria-disabled'), 'true')
  await button('Pause queue').press('Enter')
  await see('User viewer has no permissions', page.getByRole('dialog'))
})

test('the browser reports no errors', () => assert.deepEqual(faults, []))
