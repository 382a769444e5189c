"""The backlog driver of taskiq."""

from datetime import UTC, datetime

from driver import JOBS, TIMEOUT, URL, main, ready
from taskiq_redis import ListRedisScheduleSource, RedisStreamBroker

broker = RedisStreamBroker(URL, maxlen=100, approximate=False, socket_timeout=TIMEOUT)
source = ListRedisScheduleSource(URL, socket_timeout=TIMEOUT)


@broker.task
async def remind(user):
    pass


async def waiting():
    return (await remind.kiq(1)).task_id


async def due():
    return (await remind.schedule_by_time(source, datetime(2020, 1, 1, tzinfo=UTC), 1)).schedule_id


async def get_schedules():
    ready()
    schedules = await source.get_schedules()
    assert len(schedules) == JOBS, len(schedules)


async def trim():
    ready()
    await remind.kiq(1)


main(globals())
