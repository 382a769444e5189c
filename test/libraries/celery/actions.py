"""The client and the worker of Celery for TestActionsMove. See ../actions_move_test.go."""

import os
import sys

from celery import Celery, Task
from redis import Redis

URL = 'redis://' + os.environ['NODES']
app = Celery(broker=URL)


@app.task(bind=True, name='charge')
def charge(task: Task, cents: int) -> None:
    if task.request.retries == 0:
        raise task.retry(countdown=0)
    if cents == 2**70:
        Redis.from_url(URL).sadd('ran', task.request.id)


if sys.argv[1] == 'work':
    app.worker_main(['worker', '-Q', 'fast', '-P', 'solo', '--without-mingle', '--without-gossip'])
else:
    for priority, _ in enumerate(sys.stdin):
        print('done', charge.apply_async([2**70], queue='slow', priority=3 * priority % 9).id, flush=True)
