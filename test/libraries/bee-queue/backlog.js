// The backlog driver of bee-queue.

const assert = require('node:assert');
const { once } = require('node:events');
const Queue = require('bee-queue');
const { address, jobs, lastID, fail, ready, times, main } = require('../common/driver');

const activateDelayedJobs = process.argv[2] === 'scheduler';
const queue = new Queue('q', { redis: address, storeJobs: false, activateDelayedJobs }).on('error', fail);
const first = () => queue.createJob({ user: 1 }).setId(String(lastID + 1));

const timed = (operation) => async () => {
  await queue.ready();
  await ready();
  await operation();
};

main({
  waiting: async () => (await first().save()).id,

  // bee-queue ignores a time that has passed.
  async due() {
    await queue.ready();
    const job = await first().delayUntil(Date.now() + 100).save();
    await new Promise((resolve) => setTimeout(resolve, 100));
    return job.id;
  },

  async stalled() {
    const job = await first().save();
    await new Promise((started) => queue.process(() => new Promise(() => started())));
    await queue.client.del(queue.toKey('stallBlock')); // or the next check would do nothing for five seconds
    await queue.checkStalledJobs();
    return job.id;
  },

  save_all: timed(async () => {
    const errors = await queue.saveAll(times(jobs, (user) => queue.createJob({ user })));
    assert.equal(errors.size, 0);
  }),
  scheduler: timed(() => {
    queue._activateDelayed(); // as process() does, which would also take jobs
    return once(queue, 'raised jobs');
  }),
  check_stalled: timed(() => queue.checkStalledJobs()),
  destroy: timed(() => queue.destroy()),
});
