"""Tasks of streaQ: streaq run app:worker."""

import os

import ledger
from streaq import StreaqRetry, Worker

TRIES = 100 if 'SUPERVISED' in os.environ else 3

# coredis loses a slot of its pool, 64 by default, whenever a connection dies in use, and hangs when none is left.
worker = Worker(redis_url='redis://%s:%d/0?max_connections=100000' % ledger.NODES[0], concurrency=4)


@worker.task(max_tries=TRIES)
async def double(job, n):
    ledger.run(job)
    return 2 * n


@worker.task(max_tries=TRIES)
async def flaky(job):
    if flaky.context.tries == 1:
        ledger.fail(job)
        raise StreaqRetry('as told', delay=0)
    ledger.run(job)
    return 'at last'


@worker.task(max_tries=TRIES)
async def later(job, at):
    ledger.due(job, at)
    ledger.run(job)


@worker.task(max_tries=TRIES)
async def add(n, job, m):
    ledger.run(job)
    return n + m
