"""The backlog driver of arq, which has no operation on many jobs. Its workers poll one sorted set."""

from arq import Worker, create_pool
from arq.connections import RedisSettings
from driver import URL, main, ready

settings = RedisSettings.from_dsn(URL)


async def remind(context, user):
    pass


async def due():
    pool = await create_pool(settings)
    return (await pool.enqueue_job('remind', 1)).job_id


async def work():
    worker = Worker([remind], redis_settings=settings, burst=True, poll_delay=0)
    ready()
    await worker.main()


main(globals())
