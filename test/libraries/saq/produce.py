"""Makes jobs of all kinds, and checks what they give."""

import asyncio
import os
import time

import ledger
from app import queue
from redis.exceptions import RedisError

loop = asyncio.new_event_loop()
loop.run_until_complete(queue.connect())
while ledger.MODE == 'url' and 'NO_RESULTS' not in os.environ and not loop.run_until_complete(queue.redis.exists(queue.namespace('sweep'))):
    time.sleep(0.1)


def enqueue(name, job, **options):
    # By default a job is tried once: one that was taken off the queue when a connection died would not run.
    handle = loop.run_until_complete(queue.enqueue(name, key=job, job=job, retries=100 if "SUPERVISED" in os.environ else 3, **options))
    if handle is None:
        raise LookupError('there is such a job')
    return handle


def result(job, handle, want):
    def get():
        loop.run_until_complete(handle.refresh(20))
        return handle.result
    ledger.await_result(job, get, want, RedisError)


def plain(job):
    ledger.make(job, lambda job: enqueue('double', job, n=1))


def with_result(job):
    job, handle = ledger.make(job, lambda job: enqueue('double', job, n=21))
    result(job, handle, 42)


def retried(job):
    job, handle = ledger.make(job, lambda job: enqueue('flaky', job))
    result(job, handle, 'at last')


def put_off(job):
    at = time.time() + 1.5
    ledger.make(job, lambda job: enqueue('later', job, at=at, scheduled=at))


def unique(job):
    """The same key twice: the second is refused, until the first has run."""
    at = time.time() + 1.5
    job, _ = ledger.make(job, lambda job: enqueue('later', job, at=at, scheduled=at))
    try:
        enqueue('later', job, at=at, scheduled=at)
        if time.time() < at:
            ledger.note('wrong', job, 'was taken twice')
    except LookupError:
        pass
    except RedisError:
        if ledger.MODE == 'url':
            raise


ledger.produce({3: retried, 7: put_off, 13: with_result, 17: unique, 23: retried, 27: put_off, 33: with_result}, plain)
