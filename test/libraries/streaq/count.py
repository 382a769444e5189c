"""The census program of streaQ. The setup is its queue."""

import anyio
from census import SETUP, URL, report
from streaq import Worker

worker = Worker(redis_url=URL, queue_name=SETUP, priorities=['high'])


@worker.task
async def greet(name):
    return name


async def main():
    async with worker:
        for _ in range(3):
            await greet.enqueue('needle')
        await greet.enqueue('later').start(delay=3600)
        waiting = await worker.queue_size(include_scheduled=False)
        report(SETUP + ':high', waiting=waiting, delayed=await worker.queue_size() - waiting)


anyio.run(main)
