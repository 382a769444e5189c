'use strict';
// A team's BullMQ: `work` runs a worker, and `produce` the producer. The test writes the module `connection`.

const fs = require('node:fs');
const {setTimeout: sleep} = require('node:timers/promises');
const {Queue, Worker} = require('bullmq');
const ledger = require('../common/ledger.js');

const {NAME, STOP, PAUSE} = process.env;
const connection = require(`${process.cwd()}/connection.js`).on('error', console.error);

async function shout(job) {
  ledger.run(job.name);
  return job.name.toUpperCase();
}

// produce sends jobs until the test says stop. Only then it reads their results, so that these have to last.
async function produce() {
  const queue = new Queue(NAME, {connection, defaultJobOptions: {attempts: 3}}).on('error', console.error);
  const sent = [];
  for (let n = 0; !fs.existsSync(STOP); n++) {
    sent.push(await ledger.make(`${NAME}-${n}`, (name) => queue.add(name, {})));
    await sleep(Number(PAUSE));
  }
  for (const [name, {id}] of sent) {
    while (['waiting', 'active', 'delayed'].includes(await queue.getJobState(id))) await sleep(50);
    ledger.expect(name, (await queue.getJob(id))?.returnvalue, name.toUpperCase());
  }
  process.exit(0);
}

if (process.argv[2] === 'work') {
  // A job whose reply died with a node runs after this time, which is 30 s by default.
  new Worker(NAME, shout, {connection, lockDuration: 10000, stalledInterval: 2000, maxStalledCount: 100}).on('error', console.error);
} else {
  produce();
}
