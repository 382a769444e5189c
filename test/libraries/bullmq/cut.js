'use strict';
// Cuts a worker's connection as it reports that a flow's child is complete, and prints what becomes of the flow:
// node cut.js ADDRESS SETUP. See ../remedies_test.go.

const {once} = require('node:events');
const net = require('node:net');
const {FlowProducer, Worker} = require('bullmq');
const IORedis = require('ioredis');
const {createClient} = require('redis');
const {resend} = require('./resend.js');

const [address, setup] = process.argv.slice(2);
const RESULT = 'the result of the child';

/** Returns the URL of a proxy that drops the first request with the result, and its connection. */
async function proxy() {
  const [host, port] = address.split(':');
  let cut = false;
  const listener = net.createServer((client) => {
    const server = net.connect(Number(port), host).on('error', () => client.destroy());
    server.pipe(client);
    client.on('error', () => {}).on('close', () => server.destroy()).on('data', (data) => {
      if (cut || !data.includes(RESULT)) return server.write(data);
      cut = true;
      client.destroy();
    });
  });
  await once(listener.listen(0, '127.0.0.1'), 'listening');
  return `redis://127.0.0.1:${listener.address().port}`;
}

/** @param {string} url */
function connect(url) {
  if (setup === 'ioredis') return new IORedis(url, {maxRetriesPerRequest: null});
  return setup === 'resend' ? resend(createClient({url})) : createClient({url});
}

async function main() {
  const opts = {attempts: {attempts: 2}, failParentOnFailure: {failParentOnFailure: true}}[setup];
  const flows = new FlowProducer({connection: new IORedis(`redis://${address}`)});
  const flow = await flows.add({name: 'parent', queueName: setup, children: [{name: 'child', queueName: setup, opts}]});
  let runs = 0, reason = '';
  const worker = new Worker(setup, async (job) => {
    if (job.name === 'parent') return null;
    runs++;
    return RESULT;
  }, {connection: connect(await proxy())});
  worker.on('error', (error) => console.error(error.message));
  worker.on('failed', (_, error) => reason ||= error.message);
  await new Promise((resolve) => worker.on('drained', () => runs > 0 && resolve()));
  const [child, parent] = [await flow.children[0].job.getState(), await flow.job.getState()];
  console.log(`child ${child}, parent ${parent}, runs ${runs}, error "${reason}"`);
  process.exit(0);
}

main();
