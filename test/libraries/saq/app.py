"""Jobs of SAQ: saq app.settings."""

import functools
import os

import ledger
from saq import Queue

queue = Queue.from_url('redis://%s:%d/0' % ledger.NODES[0])
if 'SUPERVISED' in os.environ:  # a sweep waits five seconds for each job, and there are hundreds
    queue.sweep = functools.partial(queue.sweep, abort=0.02)


async def double(ctx, *, job, n):
    ledger.run(job)
    return 2 * n


async def flaky(ctx, *, job):
    if ctx['job'].attempts == 1:
        ledger.fail(job)
        raise ValueError('as told')
    ledger.run(job)
    return 'at last'


async def later(ctx, *, job, at):
    ledger.due(job, at)
    ledger.run(job)


# A sweep gives back jobs whose worker is gone, but also those that were taken a moment
# ago: they run twice, with Redis too. Where no connection dies, one before all jobs is
# enough.
settings = {'queue': queue, 'functions': [double, flaky, later], 'concurrency': 4,
            'timers': {'sweep': 3600 if ledger.MODE == 'url' else 60}}
