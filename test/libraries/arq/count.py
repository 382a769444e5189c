"""The census program of arq. The setup is its queue."""

import asyncio

from arq import Worker, create_pool
from arq.connections import RedisSettings
from census import SETUP, URL, report


async def greet(_, name):
    return name


async def main():
    pool = await create_pool(RedisSettings.from_dsn(URL), default_queue_name=SETUP)
    await pool.enqueue_job('greet', 'done')
    await Worker([greet], redis_pool=pool, queue_name=SETUP, burst=True, poll_delay=0.05).main()
    jobs = [await pool.enqueue_job('greet', 'needle', _defer_by=delay) for delay in (None, None, None, 3600)]
    states = [(await job.status()).value for job in jobs]
    report(SETUP, waiting=states.count('queued'), delayed=states.count('deferred'), running=states.count('in_progress'))


asyncio.run(main())
