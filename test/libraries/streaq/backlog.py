"""The backlog driver of streaQ."""

import anyio
from driver import JOBS, URL, main, ready
from streaq import Worker

worker = Worker(redis_url=URL)


@worker.task
async def remind(user):
    pass


async def due():
    async with worker:
        return (await remind.enqueue(1).start(delay=1)).id


async def enqueue_many():
    async with worker:
        tasks = [remind.enqueue(user) for user in range(JOBS)]
        ready()
        await worker.enqueue_many(tasks)


async def scheduler():
    async with worker, anyio.create_task_group() as tasks:
        ready()
        tasks.start_soon(worker.schedule_delayed_tasks)
        while await worker.queue_size(include_scheduled=False) < JOBS:
            await anyio.sleep(0.005)
        tasks.cancel_scope.cancel()


main(globals())
