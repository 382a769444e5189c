"""Makes jobs of all kinds, and 200 tasks that are due at once."""

import os
import time

import ledger
from app import LATER, READY, connect, encode

connection = connect()


def maker(kind, parts=('',)):
    return lambda job: ledger.make(job, lambda job: connection.lpush(READY, encode(job, kind)), parts)


if 'STEADY' not in os.environ:
    due = [f'.{n}' for n in range(200)]
    ledger.make(ledger.NAME + '-due', lambda job: connection.zadd(LATER, {encode(job + n): time.time() for n in due}), due)

flaky, parent = maker('flaky'), maker('parent', ('', '.child'))
ledger.produce({3: flaky, 13: flaky, 17: parent, 23: flaky}, maker('plain'))
