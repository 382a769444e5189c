"""The census program of taskiq, which counts nothing itself. The setup is its broker."""

import asyncio

import taskiq_redis
from census import SETUP, URL, report
from taskiq import TaskiqResult

results = taskiq_redis.RedisAsyncResultBackend(URL, prefix_str='taskiq')
broker = getattr(taskiq_redis, SETUP)(URL).with_result_backend(results)


@broker.task
async def greet(name):
    return name


async def main():
    await broker.startup()
    tasks = [await greet.kiq('needle') for _ in range(3)]
    await results.set_result(tasks[0].task_id, TaskiqResult(is_err=False, return_value=1, execution_time=0))
    report('taskiq', waiting=len(tasks))


asyncio.run(main())
