"""Cuts 64 connections that wait for a result, and prints if one more task can be enqueued.

python cut.py URL SECONDS, which is how long that may take. See ../remedies_test.go.
"""

import os
import sys

import anyio
from coredis import PureToken, Redis
from streaq import Worker

SLOTS = 64  # of coredis's pool, by default

worker = Worker(redis_url=sys.argv[1])


@worker.task
async def never_run():
    pass


async def subscribers(admin):
    return {client['id'] for client in await admin.client_list(type_=PureToken.PUBSUB)}


async def new_subscriber(admin, others):
    while not (new := await subscribers(admin) - others):
        await anyio.sleep(0.01)
    return new.pop()


async def kill_subscriber(admin, others):
    victim = await new_subscriber(admin, others)
    await admin.client_kill(identifier=victim)
    return victim


async def gets(admin):
    return (await admin.info('commandstats')).get('cmdstat_get')


async def cut(admin):
    """Cuts the connection on which result() waits, after its GET, and gives up once it has subscribed again."""
    handle = await never_run.enqueue()
    before, others = await gets(admin), await subscribers(admin)
    async with anyio.create_task_group() as tasks:
        tasks.start_soon(handle.result)
        while await gets(admin) == before:
            await anyio.sleep(0.01)
        others.add(await kill_subscriber(admin, others))
        await new_subscriber(admin, others)
        tasks.cancel_scope.cancel()


async def main():
    async with worker, Redis.from_url(sys.argv[1]) as admin:
        for _ in range(SLOTS - 1):
            await cut(admin)
        # With one slot left, a subscription is the last thing that works.
        others = await subscribers(admin)
        async with worker.redis.pubsub(channels=['last']):
            await kill_subscriber(admin, others)
            with anyio.move_on_after(float(sys.argv[2])) as wait:
                await never_run.enqueue()
            print('hangs' if wait.cancelled_caught else 'enqueues', flush=True)
            os._exit(0)  # leaving the subscription would hang too


anyio.run(main)
