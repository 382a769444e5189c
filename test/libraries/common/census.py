"""The protocol of a census program. See ../conformance_test.go."""

import json
import os
import sys

URL = 'redis://' + os.environ['NODES']
SETUP = sys.argv[1]


def report(name, **counts):
    print(json.dumps({'name': name, **counts}), flush=True)


def await_actions():
    """Lets the test check the reports so far, and act on the jobs."""
    print('ready', flush=True)
    input()


def edit(name, job, args, **more):
    """Has the test retry a failed job with other arguments."""
    report(name, job=job, state='failed', edit={'args': args, 'kwargs': {}}, **more)
    input()
