"""A worker that goes on at once after an error. That of taskiq's command takes three seconds to be back."""

import asyncio

from app import broker
from taskiq.api import run_receiver_task


async def main():
    broker.is_worker_process = True
    broker.connection_pool.max_connections = 1 << 30  # some errors leave one taken
    await broker.startup()
    await run_receiver_task(broker, max_async_tasks=4)


asyncio.run(main())
