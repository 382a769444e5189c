"""For test/bench: python bench.py ADDRESS JOBS adds the jobs one after the other, has a worker do
them one after the other, and prints the seconds of both."""

import sys
import time

from redis import Redis
from rq import Queue, Worker

JOBS = int(sys.argv[2])
queue = Queue('bench', connection=Redis.from_url('redis://' + sys.argv[1]))
finished = queue.finished_job_registry.count
began = time.monotonic()
for n in range(JOBS):
    queue.enqueue('operator.mul', 2, n)
added = time.monotonic()
Worker([queue], connection=queue.connection).work(burst=True, logging_level='ERROR')
ended = time.monotonic()
if queue.finished_job_registry.count != finished + JOBS:
    sys.exit('not all jobs have finished')
print(added - began, ended - added)
