"""The protocol of a backlog driver. See ../backlog_driver_test.go."""

import asyncio
import inspect
import os
import sys

URL = 'redis://' + os.environ['NODES']
JOBS = int(sys.argv[2])
TIMEOUT = 600  # seconds


def ready():
    """Waits until the test starts its clock."""
    print('ready', flush=True)
    input()


def batches(size=1000):
    """Splits the numbers of the jobs, for calls that prepare all their jobs before they send the first."""
    return (range(first, min(first + size, JOBS)) for first in range(0, JOBS, size))


def main(steps):
    result = steps[sys.argv[1]]()
    if inspect.iscoroutine(result):
        result = asyncio.run(result)
    print('done', result or '', flush=True)
