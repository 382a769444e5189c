'use strict';
// The programs of TestSoak: node soak.js work, or node soak.js produce.

const {createHash, randomBytes} = require('node:crypto');
const {Queue, Worker} = require('bullmq');
const ledger = require('../common/ledger.js');
const {connect, prefix} = require('./connect.js');

const checksum = (text) => createHash('md5').update(text).digest('hex');

function work() {
  const worker = new Worker('soak', async (job) => {
    if (job.name === 'flaky' && job.attemptsMade === 0) {
      ledger.fail(job.id);
      throw new Error('as told');
    }
    ledger.expect(job.id, checksum(job.data.text), job.data.sum);
    ledger.run(job.id);
  }, {connection: connect(true), prefix, concurrency: 8});
  worker.on('error', (e) => console.error('worker:', e.message));
  process.on('SIGTERM', () => worker.close().then(() => process.exit(0)));
}

async function produce() {
  const queue = new Queue('soak', {connection: connect(), prefix});
  queue.on('error', (e) => console.error('queue:', e.message));
  const add = (name, options) => (job) => ledger.make(job, (jobId) => {
    const text = randomBytes(Math.floor(Number(process.env.SIZE) * 3 / 4)).toString('base64');
    return queue.add(name, {text, sum: checksum(text)}, {...options, jobId, removeOnComplete: true});
  });
  await ledger.produce({3: add('flaky', {attempts: 3}), 7: add('later', {delay: 5000})}, add('plain', {}));
  process.exit(0);
}

({work, produce})[process.argv[2]]();
