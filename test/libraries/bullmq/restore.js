'use strict';
// Restores jobs whose IDs newer jobs have taken after a flush, and checks that each job runs once.

const assert = require('node:assert');
const {execFileSync} = require('node:child_process');
const {setTimeout: sleep} = require('node:timers/promises');
const {Queue, Worker} = require('bullmq');
const Redis = require('ioredis');

const [binary, addr, file] = process.argv.slice(2);
const trivet = (...args) => execFileSync(binary, [...args, '--addr', addr], {encoding: 'utf8'});

async function main() {
  const connection = new Redis(`redis://${addr}`, {maxRetriesPerRequest: null});
  const queue = new Queue('numbered', {connection});
  const made = [], ran = [];
  const add = async (count) => {
    for (let i = 0; i < count; i++) await queue.add('job', made.push(made.length) - 1, [{}, {delay: 500}, {priority: 2}][i % 3]);
  };
  await add(30);
  trivet('backup', '--output', file);
  await connection.flushall();
  await add(10);
  assert.match(trivet('restore', file, '--queue', 'bull:numbered', '--yes'), /added; 10 of them with a new ID/);
  await add(10);
  assert.match(trivet('restore', file, '--queue', 'bull:numbered', '--yes', '--again'), /30 there already/);
  new Worker('numbered', async (job) => ran.push(job.data), {connection});
  for (let i = 0; i < 1200 && await queue.getJobCountByTypes('waiting', 'active', 'delayed', 'prioritized') > 0; i++) await sleep(100);
  assert.deepEqual(ran.sort((a, b) => a - b), made);
  process.exit(0);
}

main();
