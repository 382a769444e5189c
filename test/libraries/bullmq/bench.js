'use strict';
// For test/bench: node bench.js ADDRESS JOBS [ADDERS] adds the jobs one at a time, or ADDERS at a
// time, has a worker do them 50 at a time, and prints the seconds of both.

const {Queue, Worker} = require('bullmq');
const IORedis = require('ioredis');

const connect = () => new IORedis(`redis://${process.argv[2]}`, {maxRetriesPerRequest: null});
const jobs = Number(process.argv[3]);

async function main() {
  const queue = new Queue('bench', {connection: connect()});
  await queue.waitUntilReady();
  const began = performance.now();
  let next = 0;
  await Promise.all(Array.from({length: Number(process.argv[4] ?? 1)}, async () => {
    while (next < jobs) await queue.add('double', {n: next++});
  }));
  const added = performance.now();
  let done = 0;
  new Worker('bench', async (job) => 2 * job.data.n, {connection: connect(), concurrency: 50}).on('completed', () => {
    if (++done < jobs) return;
    console.log((added - began) / 1000, (performance.now() - added) / 1000);
    process.exit(0);
  });
}

main();
