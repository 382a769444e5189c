"""The census program of SAQ. The setup is its queue."""

import asyncio
import time

from census import SETUP, URL, report
from saq import Queue, Status


async def main():
    queue = Queue.from_url(URL, name=SETUP)
    for _ in range(6):
        await queue.enqueue('greet', whom='needle')
    await queue.enqueue('greet', scheduled=int(time.time()) + 3600)
    await (await queue.dequeue()).finish(Status.COMPLETE)
    await (await queue.dequeue()).abort('no')
    await queue.dequeue()
    info = await queue.info()
    report(SETUP, waiting=info['queued'], running=info['active'], delayed=info['scheduled'])


asyncio.run(main())
