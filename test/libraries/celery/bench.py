"""For test/bench: python bench.py ADDRESS JOBS adds the jobs one after the other, has a worker do
them 50 at a time, and prints the seconds of both."""

import itertools
import os
import sys
import time

from celery import Celery, signals

JOBS = int(sys.argv[2])
app = Celery('bench', broker='redis://' + sys.argv[1])
done = itertools.count(1)
times = []


@signals.worker_ready.connect
def note_time(**_):
    times.append(time.monotonic())


@app.task
def double(n):
    if next(done) == JOBS:
        print(times[1] - times[0], time.monotonic() - times[2], file=sys.__stdout__, flush=True)
        os._exit(0)
    return 2 * n


double.delay(0)  # loads most of Celery
note_time()
for n in range(JOBS):
    double.delay(n)
note_time()
# With a limit on what it fetches, a worker with threads rests for a second each time it is reached.
app.worker_main(['--quiet', 'worker', '-P', 'threads', '-c', '50', '--prefetch-multiplier', '0', '--without-mingle'])
