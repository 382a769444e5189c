// The protocol of a backlog driver. See ../backlog_driver_test.go.

const { once } = require('node:events');

const [host, port] = process.env.NODES.split(':');
const jobs = Number(process.argv[3]);

// For libraries that number their jobs. The copies of a job need an ID that is found nowhere else in its data.
const lastID = 12345677;

function fail(error) {
  console.error(error.stack); // the whole error may quote a script and all its arguments
  process.exit(1);
}

// Waits until the test starts its clock.
async function ready() {
  console.log('ready');
  await once(process.stdin, 'data');
}

async function until(condition) {
  while (!(await condition())) await new Promise((resolve) => setTimeout(resolve, 5));
}

const times = (n, make) => Array.from({ length: n }, (_, i) => make(i));

function main(steps) {
  steps[process.argv[2]]().then((id) => console.log('done', id ?? ''), fail);
}

module.exports = { address: { host, port: Number(port) }, jobs, lastID, fail, ready, until, times, main };
