"""A queue library that trivet cannot know: python app.py work, python app.py schedule.

Its payloads are opaque, and a retry looks like a new job. Like many small libraries, it only logs
a write that fails, so a refusal loses the job.
"""

import os
import sys
import time
import traceback
import zlib

import ledger
import redis

READY, LATER = 'k7', 'k8'


def connect():
    return redis.Redis.from_url('redis://{}:{}/0'.format(*ledger.NODES[0]), single_connection_client=True)


def encode(job, kind='plain'):
    return zlib.compress(f'{job} {kind} '.encode() + os.urandom(32))


def push(connection, payload):
    try:
        connection.lpush(READY, payload)
    except redis.RedisError:
        traceback.print_exc()


def work():
    """Takes jobs on one connection, and adds retries and subtasks on another, which never pops."""
    taker, sender = connect(), connect()
    while True:
        popped = taker.brpop(READY, 1)
        if not popped:
            continue
        job, kind = (word.decode() for word in zlib.decompress(popped[1]).split(b' ')[:2])
        if kind == 'flaky':
            ledger.fail(job)
            push(sender, encode(job))
            continue
        if kind == 'parent':
            push(sender, encode(job + '.child'))
        ledger.run(job)


def schedule():
    """Moves each due task in two steps, with no transaction."""
    connection = connect()
    while True:
        for payload in connection.zrangebyscore(LATER, 0, time.time()):
            if connection.zrem(LATER, payload):
                push(connection, payload)
        time.sleep(0.1)


if __name__ == '__main__':
    {'work': work, 'schedule': schedule}[sys.argv[1]]()
