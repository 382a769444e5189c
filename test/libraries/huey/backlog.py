"""The backlog driver of huey."""

from driver import JOBS, TIMEOUT, URL, batches, main, ready
from huey import RedisHuey

huey = RedisHuey('q', url=f'{URL}?socket_timeout={TIMEOUT}')


@huey.task()
def remind(user):
    pass


def waiting():
    return remind(1).id


def due():
    task = remind.s(1)
    huey.add_schedule(task)
    return task.id


def read_schedule():
    ready()
    tasks = huey.read_schedule()
    assert len(tasks) == JOBS, len(tasks)


def flush():
    ready()
    huey.flush()


def map_tasks():
    ready()
    for users in batches():
        remind.map(users)


main(globals())
