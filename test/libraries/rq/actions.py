"""The client and the worker of RQ for TestActions. See ../actions_test.go."""

import json
import os
import sys
from collections.abc import Callable
from datetime import timedelta

from hold import hold
from redis import Redis
from rq import Queue, Retry, SimpleWorker, get_current_job, suspension
from rq.job import Job

redis = Redis.from_url('redis://' + os.environ['NODES'])
queue = Queue('pay', connection=redis)


def charge(cents: int) -> None:
    job = get_current_job()
    hold(job.id)
    if redis.exists('broken'):
        raise ValueError(f'card {job.id} declined')
    redis.sadd('ran', job.id)


def counts() -> str:
    return json.dumps(
        {
            'waiting': queue.count,
            'delayed': queue.scheduled_job_registry.count,
            'failed': queue.failed_job_registry.count,
            'paused': bool(suspension.is_suspended(redis)),
        }
    )


COMMANDS: dict[str, Callable[..., object]] = {
    'add': lambda: queue.enqueue('actions.charge', 5).id,
    'delay': lambda: queue.enqueue_in(timedelta(hours=1), 'actions.charge', 5).id,
    'flaky': lambda: queue.enqueue('actions.charge', 5, retry=Retry(max=1, interval=3600)).id,
    'exists': lambda job_id: json.dumps(Job.exists(job_id, redis)),
    'pause': lambda: suspension.suspend(redis),
    'counts': counts,
}

if __name__ == '__main__':
    if sys.argv[1] == 'work':
        SimpleWorker([queue], connection=redis).work()
    else:
        for line in sys.stdin:
            command, *args = line.split()
            print('done', COMMANDS[command](*args), flush=True)
