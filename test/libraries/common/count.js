// The census program of BullMQ, Bull and bee-queue. The setup is the library and its prefix. See ../conformance_test.go.

const { address, fail, until } = require('./driver');

const [library, prefix] = process.argv[2].split('+');
const hour = 3600_000;

// The first job completes, the second fails, and the third occupies the worker.
const jobs = ['done', 'fail', 'hang', 'needle', 'needle', 'needle'];
let occupied = false;

async function run(job) {
  await job.log?.('a line');
  if (job.data.what === 'fail') throw new Error('declined');
  if (job.data.what === 'hang') await new Promise(() => (occupied = true));
  return 'DONE';
}

const libraries = {
  async bullmq() {
    const { Queue, Worker } = require('bullmq');
    const options = { connection: address, prefix };
    const queue = new Queue('mail', options);
    for (const [i, what] of jobs.entries()) await queue.add('greet', { what }, { priority: i > 3 ? 2 : 0 });
    await queue.add('greet', {}, { delay: hour });
    new Worker('mail', run, options).on('error', fail);
    return () => queue.getJobCounts();
  },
  async bull() {
    const queue = new (require('bull'))('mail', { redis: address, prefix });
    for (const what of jobs) await queue.add({ what });
    await queue.add({}, { delay: hour });
    queue.process(run);
    return () => queue.getJobCounts();
  },
  async bee() {
    const queue = new (require('bee-queue'))('mail', { redis: address, prefix });
    for (const what of jobs) await queue.createJob({ what }).save();
    await queue.createJob({}).delayUntil(Date.now() + hour).save();
    queue.process(run);
    return () => queue.checkHealth();
  },
};

async function main() {
  const count = await libraries[library]();
  await until(async () => occupied && (await count()).failed);
  const { waiting, prioritized = 0, active, delayed, failed, completed } = await count();
  const name = prefix === 'bq' ? 'mail' : `${prefix}:mail`;
  console.log(JSON.stringify({ name, waiting: waiting + prioritized, running: active, delayed, failed, completed }));
  if (completed) console.log(JSON.stringify({ name, job: '1', state: 'completed', text: 'DONE' }));
  process.exit(0);
}

main().catch(fail);
