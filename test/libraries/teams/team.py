"""What the Python programs of all teams share. The test writes the module `connection` for each."""

import itertools
import os
import time

import ledger

# A job's ballast, which makes a flood fill its database soon.
BALLAST = 'x' * int(os.environ['BALLAST'])


def work(job, _ballast):
    ledger.run(job)
    return job.upper()


def until_stopped():
    for n in itertools.count():
        if os.path.exists(os.environ['STOP']):
            return
        yield n
        time.sleep(int(os.environ['PAUSE']) / 1000)


def produce(send, result):
    """Sends jobs until the test says stop. Only then it reads their results, so that these have to last."""
    sent = [ledger.make(f'{ledger.NAME}-{n}', lambda job: send(job, BALLAST)) for n in until_stopped()]
    for job, handle in sent:
        ledger.expect(job, result(handle), job.upper())
