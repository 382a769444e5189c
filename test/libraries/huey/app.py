"""Tasks of huey."""

import os
import random
import time

import ledger
from huey import RedisHuey
from redis.backoff import ExponentialBackoff
from redis.retry import Retry
from redis.sentinel import Sentinel


def connect():
    if ledger.MODE == 'sentinel':
        sentinel = Sentinel(ledger.NODES, socket_timeout=5, sentinel_kwargs={'socket_timeout': 5, **ledger.SENTINEL_LOGIN})
        pool = sentinel.master_for(ledger.GROUP, socket_timeout=10, password=ledger.PASSWORD).connection_pool
        return RedisHuey('trivet', connection_pool=pool)
    if ledger.MODE == 'service':
        host, port = ledger.NODES[0]
        return RedisHuey('trivet', host=host, port=port, retry=Retry(ExponentialBackoff(cap=0.5, base=0.02), 25))
    return RedisHuey('trivet', url='redis://%s:%d/0' % ledger.NODES[0])


huey = connect()

if 'RETRY' in os.environ:
    # A worker asks whether a task is revoked after taking it, and drops it if the question fails: see docs/import.md.
    # Some stall there, as on a busy machine, and all ask again, so a job that is lost was lost by a server.
    is_revoked = huey.is_revoked

    def ask_until_answered(*args):
        time.sleep(1 if random.random() < 0.1 else 0)
        return Retry(ExponentialBackoff(cap=0.5, base=0.02), 25).call_with_retry(lambda: is_revoked(*args), lambda _: None)

    huey.is_revoked = ask_until_answered


@huey.task()
def double(job, n):
    ledger.run(job)
    return 2 * n


@huey.task(retries=1, context=True)
def flaky(job, task=None):
    if task.retries:
        ledger.fail(job)
        raise ValueError('as told')
    ledger.run(job)
    return 'at last'


@huey.task()
def later(job, at):
    ledger.due(job, at)
    ledger.run(job)


@huey.task()
def add(job, m, n):
    ledger.run(job)
    return n + m


@huey.task()
def total(job, numbers):
    ledger.run(job)
    return sum(numbers)
