"""For test/bench: python bench.py ADDRESS JOBS adds the jobs one after the other, has a worker do
them one after the other, and prints the seconds of both. The worker is so much slower that it
does only a twentieth of them, and its time is multiplied."""

import sys
import time

from redis import Redis
from rq import Queue, Worker

JOBS = int(sys.argv[2])
SAMPLE = JOBS // 20 + 1
queue = Queue('bench', connection=Redis.from_url('redis://' + sys.argv[1]))
finished = queue.finished_job_registry.count
began = time.monotonic()
for n in range(JOBS):
    queue.enqueue('operator.mul', 2, n)
added = time.monotonic()
Worker([queue], connection=queue.connection).work(max_jobs=SAMPLE, logging_level='ERROR')
ended = time.monotonic()
if queue.finished_job_registry.count != finished + SAMPLE:
    sys.exit('not all jobs have finished')
queue.empty()
print(added - began, (ended - added) * JOBS / SAMPLE)
