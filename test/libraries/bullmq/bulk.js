// BullMQ's part of the backlog benchmark. See ../../bench/backlog/library.go.

const { createHash } = require('node:crypto');
const { Queue, Worker } = require('bullmq');

const BATCH = 500;
const [host, port] = process.env.ADDRESS.split(':');
const connection = { host, port: Number(port), maxRetriesPerRequest: null };

/**
 * Returns 1 KiB of random text that depends only on the job's number.
 * @param {number} n
 * @returns {string}
 */
const payload = (n) => createHash('shake128', { outputLength: 768 }).update(String(n)).digest('base64');

/** @param {Error} error */
function fail(error) {
  console.error(error);
  process.exit(1);
}

/**
 * Prepares each batch while the server works on the previous one.
 * @param {number} from
 * @param {number} to
 */
async function add(from, to) {
  const queue = new Queue('backlog', { connection, defaultJobOptions: { removeOnComplete: true } }).on('error', fail);
  let previous;
  for (let first = from; first < to; first += BATCH) {
    const numbers = Array.from({ length: Math.min(BATCH, to - first) }, (_, i) => first + i);
    const added = queue.addBulk(numbers.map((n) => ({ name: 'check', data: { n, payload: payload(n) } })));
    await previous;
    previous = added;
  }
  await previous;
  await queue.close();
}

/** @param {import('bullmq').Job} job */
async function check({ data }) {
  process.stdout.write(data.payload === payload(data.n) ? `${data.n}\n` : `job ${data.n} is corrupt\n`);
}

if (process.argv[2] === 'add') {
  add(Number(process.argv[3]), Number(process.argv[4])).catch(fail);
} else {
  new Worker('backlog', check, { connection, concurrency: 200 }).on('error', fail).on('failed', (_, error) => fail(error));
}
