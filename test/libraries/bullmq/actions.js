// The client and the worker of BullMQ for TestActions. See ../actions_test.go.

const readline = require('node:readline');
const { FlowProducer, Queue, Worker } = require('bullmq');
const Redis = require('ioredis');

const [host, port] = String(process.env.NODES).split(':');
const connection = { host, port: Number(port), maxRetriesPerRequest: null };
const hour = 3600 * 1000;

function work() {
  const redis = new Redis(connection);
  /** @param {import('bullmq').Job} job */
  const charge = async (job) => {
    await job.log('charging');
    if (await redis.del('hold')) await redis.sadd('held', job.id).then(() => new Promise(() => {}));
    if (await redis.exists('broken')) throw new Error(`card ${job.id} declined`);
    await redis.sadd('ran', job.id);
  };
  // With so long a delay, an idle worker only takes a job if it is woken.
  new Worker('pay', charge, { connection, drainDelay: 3600 }).on('error', console.error);
}

async function serve() {
  const queue = new Queue('pay', { connection });
  const flows = new FlowProducer({ connection });
  /** @param {import('bullmq').JobsOptions} options */
  const add = async (options) => (await queue.add('charge', { cents: 5 }, options)).id;
  /** @param {Partial<import('bullmq').FlowChildJob>} child */
  const flow = async (child) => {
    const job = { name: 'charge', queueName: 'pay' };
    const tree = await flows.add({ ...job, children: [{ ...job, ...child }] });
    return `${tree.job.id} ${tree.children[0].job.id}`;
  };
  /** @type {Record<string, (id: string) => Promise<unknown>>} */
  const commands = {
    add: () => add({}),
    urgent: () => add({ priority: 3 }),
    delay: () => add({ delay: hour }),
    flaky: () => add({ attempts: 2, backoff: hour }),
    unique: () => add({ delay: hour, deduplication: { id: 'once' } }),
    flow: (queueName = 'pay') => flow({ queueName }),
    fragile: () => flow({ opts: { failParentOnFailure: true } }),
    exists: async (id) => Boolean(await queue.getJob(id)),
    pause: () => queue.pause(),
    resume: () => queue.resume(),
    counts: async () => {
      const n = await queue.getJobCounts();
      const waiting = n.waiting + n.prioritized + (n.paused ?? 0);
      return JSON.stringify({ waiting, delayed: n.delayed + n['waiting-children'], failed: n.failed, paused: await queue.isPaused() });
    },
  };
  for await (const line of readline.createInterface({ input: process.stdin })) {
    const [command, id] = line.split(' ');
    console.log('done', String(await commands[command](id)));
  }
}

if (process.argv[2] === 'work') work();
else serve();
