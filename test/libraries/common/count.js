// The census program of BullMQ, Bull and bee-queue. The setup is the library and its prefix. See ../conformance_test.go.

const { once } = require('events');
const { address, fail, until } = require('./driver');

const [library, prefix] = process.argv[2].split('+');
const hour = 3600_000;

// The first job completes, two fail, and the next occupies the worker.
const jobs = ['done', 'fail', 'fail', 'hang', 'needle', 'needle', 'needle'];
let occupied = false;

async function run(job) {
  await job.log?.('a line');
  if (job.data.what === 'fail') throw new Error('declined');
  if (job.data.what === 'hang') await new Promise(() => (occupied = true));
  return 'DONE';
}

const libraries = {
  async bullmq() {
    const { FlowProducer, Queue, Worker } = require('bullmq');
    const options = { connection: address, prefix };
    const queue = new Queue('mail', options);
    for (const [i, what] of jobs.entries()) await queue.add('greet', { what }, { priority: i > 3 ? 2 : 0 });
    await queue.add('greet', {}, { delay: hour });
    new Worker('mail', run, options).on('error', fail);
    await until(async () => occupied && (await queue.getFailedCount()));
    const step = (name, ...children) => ({ name, queueName: 'mail', data: { what: 'needle' }, children });
    const flow = await new FlowProducer(options).add(step('ship', step('pack', step('pick'))));
    await queue.upsertJobScheduler('leap', { pattern: '0 3 29 2 *' }, { name: 'report' });
    const name = `${prefix}:mail`;
    console.log(JSON.stringify({ name, job: flow.job.id, state: 'deferred', child: '"pick","state":"waiting"', scheduler: 'report' }));
    console.log(JSON.stringify({ name, job: '2', state: 'failed', edit: { what: 'needle' } }));
    await once(process.stdin, 'data');
    if ((await queue.getJob('2')).data.what !== 'needle') throw new Error('the job has its old data');
    return () => queue.getJobCounts();
  },
  async bull() {
    const queue = new (require('bull'))('mail', { redis: address, prefix });
    for (const what of jobs) await queue.add({ what });
    await queue.add({}, { delay: hour });
    await queue.add('report', {}, { repeat: { cron: '0 3 29 2 *' } });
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
  const { waiting, prioritized = 0, active, delayed, failed, completed, 'waiting-children': deferred } = await count();
  const name = prefix === 'bq' ? 'mail' : `${prefix}:mail`;
  console.log(JSON.stringify({ name, waiting: waiting + prioritized, running: active, delayed: delayed + (deferred ?? 0), deferred, failed, completed }));
  if (completed) console.log(JSON.stringify({ name, job: '1', state: 'completed', text: 'DONE', scheduler: 'report' }));
  process.exit(0);
}

main().catch(fail);
