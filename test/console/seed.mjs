// Fills the cluster with queues in the layouts of several libraries. test/libraries checks those
// layouts, and the effect of each action, with the libraries themselves.

import { run } from './driver.mjs'

const now = Date.now(), times = (n, f) => Array.from({ length: n }, (_, i) => f(i + 1))

const bullJob = (id, name, ...fields) =>
  ['HSET', `bull:mail:${id}`, 'name', name, 'data', `{"user":${id},"template":"${name}"}`, 'opts', '{}', 'timestamp', `${now - 600000}`, ...fields]

function failedBullJob(id) {
  const error = id % 3 ? `SMTP timeout after ${3000 + id} ms` : `Mailbox of user ${id} is full`, at = `${now - (46 - id) * 9000}`
  const stack = `Error: ${error}\n    at sendMail (/app/mail.js:41:11)\n    at Worker.processJob (/app/worker.js:12:3)`
  return [
    bullJob(id, id % 2 ? 'welcome' : 'receipt', 'failedReason', error, 'stacktrace', JSON.stringify([stack]), 'atm', '3', 'finishedOn', at),
    ['RPUSH', `bull:mail:${id}:logs`, 'rendered the template', `connecting for job ${id}`], ['ZADD', 'bull:mail:failed', at, `${id}`],
  ]
}

await run(
  ['HSET', 'bull:mail:meta', 'version', 'bullmq:5.58.0'], ...times(45, failedBullJob).flat(),
  ...[51, 52, 53].flatMap(id => [bullJob(id, 'reminder', 'delay', '3600000'), ['ZADD', 'bull:mail:delayed', `${(now + 3600000 + id) * 4096}`, `${id}`]]),
  ...[61, 62].flatMap(id => [bullJob(id, 'welcome'), ['LPUSH', 'bull:mail:wait', `${id}`]]),

  ['HSET', 'bull:legacy:meta', 'version', 'bullmq:99.0.0'], ['HSET', 'bull:legacy:1', 'name', 'export', 'failedReason', 'disk full'], ['ZADD', 'bull:legacy:failed', '1', '1'],

  // Sidekiq has more dead jobs than one request searches.
  ['SADD', 'queues', 'default', 'billing'], ['SADD', 'processes', 'web-1:7:abc'],
  ['HSET', 'web-1:7:abc', 'info', '{"hostname":"web-1","queues":["default","billing"]}', 'busy', '0', 'beat', `${now / 1000}`],
  ['EVAL', `for i = 1, 11000 do
    redis.call('ZADD', 'dead', ARGV[1] - 11000 + i, cjson.encode({class = 'ChargeJob', jid = 'j' .. i, queue = 'billing', args = {i},
      error_class = i == 3 and 'KeyError' or 'Timeout', error_message = 'order ' .. i}))
  end`, '0', `${Math.floor(now / 1000)}`],

  ['SADD', '_kombu.binding.celery', 'celery\x06\x16\x06\x16celery', 'reports\x06\x16\x06\x16reports'],
  ['HSET', 'unacked', 'tag', '[{"headers":{"task":"tasks.report","id":"c1"},"body":""},"","reports"]'], ['ZADD', 'unacked_index', '1', 'tag'],

  ['RPUSH', 'uploads', ...times(30, i => `{"job": ${i}}`)],
  ['RPUSH', { base64: Buffer.from('caf\xe9', 'latin1').toString('base64') }, 'twin', 'twin', 'twin'],
  ['ACL', 'SETUSER', 'viewer', 'on', '>viewer', '~*', '+@read'],
)
