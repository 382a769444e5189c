"""The job and the client of TestActionsRelease. See ../release_test.go."""

import os
import sys
import threading
from collections.abc import Callable

from redis import Redis

URL = 'redis://' + os.environ['NODES']
redis = Redis.from_url(URL)


def hold(job_id: str) -> None:
    """Never returns if the test has asked for that."""
    if redis.delete('hold'):
        redis.sadd('held', job_id)
        threading.Event().wait()


def run(job_id: str) -> None:
    hold(job_id)
    redis.sadd('ran', job_id)


def main(work: Callable[[], object], add: Callable[[], str]) -> None:
    if sys.argv[1] == 'work':
        work()
        return
    for _ in sys.stdin:
        print('done', add(), flush=True)
