"""RQ's part of the backlog benchmark. See ../../bench/backlog/library.go."""

import hashlib
import os
import sys

from redis import Redis
from rq import Queue, SimpleWorker
from rq.job import Job

BATCH = 500


def payload(n: int) -> bytes:
    """Returns 1 KiB of random bytes that depend only on the job's number."""
    return hashlib.shake_128(b'%d' % n).digest(1024)


def check(n: int, data: bytes) -> None:
    os.write(1, b'%d\n' % n if data == payload(n) else b'job %d is corrupt\n' % n)


def add(queue: Queue, start: int, end: int) -> None:
    for first in range(start, end, BATCH):
        numbers = range(first, min(first + BATCH, end))
        queue.enqueue_many([Queue.prepare_data('bulk.check', (n, payload(n)), result_ttl=0) for n in numbers])


def sweep(queue: Queue) -> None:
    """Loads and calls the remaining jobs in batches. A worker needs 27 round trips for each job."""
    while ids := queue.connection.lpop(queue.key, BATCH):
        jobs = Job.fetch_many([job_id.decode() for job_id in ids], connection=queue.connection)
        for job in jobs:
            job.func(*job.args)
        queue.connection.delete(*(job.key for job in jobs))


def main() -> None:
    redis = Redis.from_url(f'redis://{os.environ["ADDRESS"]}', socket_timeout=600)
    queue = Queue('backlog', connection=redis)
    if sys.argv[1] == 'add':
        add(queue, int(sys.argv[2]), int(sys.argv[3]))
    elif sys.argv[1] == 'sweep':
        sweep(queue)
    else:
        # The default worker forks for each job, which would take most of the time.
        SimpleWorker([queue], connection=redis).work(max_jobs=int(sys.argv[2]), logging_level='ERROR')


if __name__ == '__main__':
    main()
