// The backlog driver of Bull.

const assert = require('node:assert');
const { once } = require('node:events');
const Queue = require('bull');
const { address, jobs, lastID, fail, ready, until, times, main } = require('../common/driver');

const queue = new Queue('q', { redis: address }).on('error', fail);

async function first(options) {
  await queue.client.set('bull:q:id', lastID);
  return (await queue.add({ user: 1 }, options)).id;
}

async function finished(event, processor) {
  const id = await first();
  queue.process(processor);
  await once(queue, event);
  return id;
}

const timed = (operation) => async () => {
  await queue.client.ping();
  await ready();
  await operation();
};

// Starts the timer that each worker has, without taking jobs.
async function promote() {
  await queue.updateDelayTimer();
  await until(async () => (await queue.getDelayedCount()) === 0);
}

main({
  waiting: () => first(),
  prioritized: () => first({ priority: 5 }),
  due: () => first({ delay: 1 }),
  completed: () => finished('completed', async () => {}),
  failed: () => finished('failed', () => Promise.reject(new Error('as told'))),

  add_bulk: timed(() => queue.addBulk(times(jobs, (user) => ({ data: { user } })))),
  empty: timed(() => queue.empty()),
  clean: timed(() => queue.clean(0)),
  clean_waiting: timed(() => queue.clean(0, 'wait')),
  retry_jobs: timed(() => queue.retryJobs()),
  obliterate: timed(() => queue.obliterate()),
  scheduler: timed(promote),

  async promote_with_priority() {
    await queue.addBulk(times(1000, (user) => ({ data: { user }, opts: { priority: 1, delay: 1, timestamp: Date.now() - 1000 } })));
    await ready();
    await promote();
  },

  // The first of five new jobs removes the history. Each must run once and complete.
  async keep_count() {
    await queue.addBulk(times(5, (user) => ({ data: { user }, opts: { removeOnComplete: 100 } })));
    await ready();
    let runs = 0, completed = 0;
    queue.on('completed', () => completed++).on('failed', (job, error) => fail(error));
    queue.process(async () => void runs++);
    await until(() => completed === 5);
    assert.equal(runs, 5);
  },
});
