"""For test/bench: python bench.py ADDRESS JOBS adds the jobs one after the other, has a consumer do
them 50 at a time, and prints the seconds of both."""

import itertools
import os
import sys
import time

from huey import RedisHuey, signals

JOBS = int(sys.argv[2])
huey = RedisHuey('bench', url='redis://' + sys.argv[1])
done = itertools.count(1)


@huey.task()
def double(n):
    return 2 * n


@huey.signal(signals.SIGNAL_COMPLETE)
def count(*_):
    if next(done) == JOBS:
        print(added - began, time.monotonic() - added, flush=True)
        os._exit(0)


began = time.monotonic()
for n in range(JOBS):
    double(n)
added = time.monotonic()
huey.create_consumer(workers=50, periodic=False).run()
