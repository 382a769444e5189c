"""The backlog driver of SAQ."""

from driver import JOBS, URL, main, ready
from saq import Queue

queue = Queue.from_url(URL, name='q')


async def due():
    return (await queue.enqueue('remind', user=1, scheduled=1)).key


async def schedule():
    ready()
    jobs = await queue.schedule()
    assert len(jobs) == JOBS, len(jobs)


main(globals())
