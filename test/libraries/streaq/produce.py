"""Makes jobs of all kinds, and checks what they give."""

import time

import anyio
import ledger
from anyio.from_thread import run
from app import add, double, flaky, later, worker
from coredis.exceptions import RedisError


def enqueue(task):
    async def enqueued():
        return await task
    return run(enqueued)


def result(job, handle, want):
    async def get():
        return (await handle.result(20)).result
    ledger.await_result(job, lambda: run(get), want, RedisError)


def plain(job):
    ledger.make(job, lambda job: enqueue(double.enqueue(job, 1)))


def with_result(job):
    job, handle = ledger.make(job, lambda job: enqueue(double.enqueue(job, 21)))
    result(job, handle, 42)


def retried(job):
    job, handle = ledger.make(job, lambda job: enqueue(flaky.enqueue(job)))
    result(job, handle, 'at last')


def put_off(job):
    at = time.time() + 1
    ledger.make(job, lambda job: enqueue(later.enqueue(job, at).start(delay=1)))


def chained(job):
    """A task, and one that takes its result."""
    def enqueue_both(job):
        return enqueue(double.enqueue(job + '.0', 5).then(add, job=job + '.1', m=7))
    job, handle = ledger.make(job, enqueue_both, ('.0', '.1'))
    result(job, handle, 17)


async def main():
    async with worker:
        await anyio.to_thread.run_sync(ledger.produce, {
            3: retried, 7: put_off, 13: with_result, 19: chained, 23: retried, 27: put_off, 33: with_result}, plain)


anyio.run(main)
