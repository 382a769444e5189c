"""The client and the worker of huey for TestActionsMove. See ../actions_move_test.go."""

import os
import sys

from huey import RedisHuey
from huey.api import Task
from redis import Redis

URL = 'redis://' + os.environ['NODES']
WORKS = sys.argv[1] == 'work'
huey = RedisHuey('fast' if WORKS else 'slow', url=URL, results=False)


@huey.task(retries=1, context=True)
def charge(cents: int, task: Task) -> None:
    if task.retries:
        raise ValueError('declined')
    if cents == 2**70:
        Redis.from_url(URL).sadd('ran', task.id)


if WORKS:
    huey.create_consumer(periodic=False).run()
else:
    for _ in sys.stdin:
        call = charge.s(2**70)
        huey.enqueue(call)
        print('done', call.id, flush=True)
