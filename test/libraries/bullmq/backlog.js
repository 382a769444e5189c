// The backlog driver of BullMQ.

const assert = require('node:assert');
const { once } = require('node:events');
const { FlowProducer, Queue, Worker } = require('bullmq');
const Redis = require('ioredis');
const { address, jobs, lastID, fail, ready, until, times, main } = require('../common/driver');

const connection = { ...address, maxRetriesPerRequest: null };
const redis = new Redis(connection);
const queue = new Queue('q', { connection }).on('error', fail);
const work = (processor, options) => new Worker('q', processor, { connection, ...options }).on('error', fail);

async function first(options) {
  await redis.set('bull:q:id', lastID);
  return (await queue.add('remind', { user: 1 }, options)).id;
}

async function finished(event, processor) {
  const id = await first();
  await once(work(processor), event);
  return id;
}

const timed = (operation) => async () => {
  await queue.waitUntilReady();
  await ready();
  await operation();
};

const flow = (producer, children) =>
  producer.add({ name: 'report', queueName: 'q', children: times(children, (user) => ({ name: 'part', queueName: 'q', data: { user } })) });

main({
  waiting: () => first(),
  due: () => first({ delay: 1 }),
  completed: () => finished('completed', async () => {}),
  failed: () => finished('failed', () => Promise.reject(new Error('as told'))),

  add_bulk: timed(() => queue.addBulk(times(jobs, (user) => ({ name: 'remind', data: { user } })))),
  drain: timed(() => queue.drain()),
  clean: timed(() => queue.clean(0, 0)),
  clean_waiting: timed(() => queue.clean(0, 0, 'wait')),
  retry_jobs: timed(() => queue.retryJobs()),
  obliterate: timed(() => queue.obliterate()),

  flow: timed(async () => {
    await flow(new FlowProducer({ connection }), jobs);
    assert.equal(await queue.getWaitingChildrenCount(), 1);
  }),

  // A worker promotes 1,000 due jobs each time it takes one.
  scheduler: timed(async () => {
    work(async () => {});
    await until(async () => (await queue.getDelayedCount()) === 0);
  }),

  // The first of five new jobs removes the history. Each must run once and complete.
  async keep_count() {
    await queue.drain();
    const added = await queue.addBulk(times(5, (user) => ({ name: 'remind', data: { user } })));
    const ids = new Set(added.map((job) => job.id)); // an earlier step may have left a stalled job
    await ready();
    let runs = 0, completed = 0;
    work(async (job) => void (runs += Number(ids.has(job.id))), { removeOnComplete: { count: 100 } })
      .on('completed', (job) => (completed += Number(ids.has(job.id))))
      .on('failed', (job, error) => fail(error));
    await until(() => completed === 5);
    assert.equal(runs, 5);
  },

  // The first flow sends its scripts inside a MULTI. Even if that is refused, the client takes them for cached.
  flows_after_wide_flow: timed(async () => {
    // Redis has no such setting, and accepts the flow.
    const limited = await redis.config('SET', 'work-limit', 20_000_000).then(() => true, () => false);
    const producer = new FlowProducer({ connection });
    const wide = await flow(producer, jobs).then(() => jobs, () => 0);
    assert.equal(wide, limited ? 0 : jobs);
    for (let i = 0; i < 5; i++) await flow(producer, 2);
    assert.equal(await queue.getWaitingCount(), wide + 10);
  }),
});
