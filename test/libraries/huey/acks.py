"""Checks trivet's commands against huey with acks=True. Usage: CLASS[+OPTION] TRIVET ADDRESS."""

import json
import logging
import sys
import threading
import time

import huey
import redis
from cli import Trivet

setup, binary, address = sys.argv[1:]
trivet = Trivet(binary, address)
client = redis.from_url(f'redis://{address}')
kind, _, option = setup.partition('+')
options = {'': {}, 'gzip': {'compression': True}, 'zlib': {'compression': True, 'use_zlib': True}}[option]
app = getattr(huey, kind)('app', url=f'redis://{address}', acks=True, read_timeout=30, **options)
ran = []


@app.task()
def charge(order):
    ran.append(order)
    return 1 / order


logging.disable()  # the task that fails


def counts():
    own = [app.pending_count(), client.zcard(app.storage.lease_key), app.dlq_count()]
    [listed] = json.loads(trivet.run('queues', '--format', 'json'))
    assert [listed['waiting'], listed['running'], listed['failed']] == own, (listed, own)
    return own


def abandon(*orders, priority=None):
    """Leaves tasks as a consumer does that dies."""
    ids = [charge(order, priority=priority).id for order in orders]
    tasks = [app.dequeue() for _ in orders]
    for task in tasks:
        app.touch(task, 0.001)
        time.sleep(.01)  # the leases end in this order
    app.dlq_count()
    return ids


def work(tasks):
    for _ in range(tasks):
        task = app.dequeue()
        app.execute(task)
        app.ack(task)


# A task that has raised an error is listed beside the dead letters, but cannot be retried.
raised = charge(0).id
work(1)
urgent = app.storage.priority
dead = abandon(1, 2, 3, 4, priority=5 if urgent else None)
running = charge(5).id
app.dequeue()
charge(6)
assert counts() == [1, 1, 4]
failed = trivet.run('peek', 'app', '--state', 'failed')
assert all(job in failed for job in [raised, *dead]), failed
assert 'lease expired' in trivet.run('failures', 'app')
for job, state, args in (dead[0], 'failed', [1]), (running, 'running', [5]):
    shown = json.loads(trivet.run('job', 'app', job, '--format', 'json'))
    assert (shown['state'], shown['data']['args']) == (state, args), shown
assert 'not a dead letter' in trivet.run('retry', 'app', raised, '--yes', status=1)

# A restore queues the running task, and keeps the dead letters dead.
trivet.run('backup', '--output', 'all.backup')
assert '6 there already' in trivet.run('restore', 'all.backup', '--queue', 'app', '--yes')
for part in ['--db', '0'], ['--queue', 'app']:
    client.flushall()
    trivet.run('restore', 'all.backup', *part, '--yes')
    assert counts() == [2, 0, 4]
    assert client.hlen(app.storage.lease_item_key) == 4
assert [task.id for task in app.dlq()] == dead

trivet.run('delete', 'app', dead[0], '--yes')
trivet.run('retry', 'app', dead[1], '--yes')
assert counts() == [3, 0, 2]
trivet.run('retry', 'app', '--all', '--yes')
ran.clear()
work(5)
assert ran == ([2, 3, 4, 5, 6] if urgent else [6, 5, 2, 3, 4]), ran
assert not client.exists(app.storage.lease_item_key)

# A retry wakes a consumer long before its read_timeout.
abandon(7)
consumer = threading.Thread(target=work, args=[1])
consumer.start()
while not any('bzpopmin' in c['cmd'] for c in client.client_list()):
    time.sleep(.01)
assert json.loads(trivet.run('queues', '--format', 'json'))[0]['workers'] == 1
trivet.run('retry', 'app', '--all', '--yes')
consumer.join(20)
assert ran[-1] == 7, ran

# A limit counts only waiting tasks, and refuses a producer but not a consumer.
abandon(8, 9)
client.execute_command('CONFIG', 'SET', 'queue-limits', '*=1')
producer = getattr(huey, kind)('app', url=f'redis://{address}', acks=True).storage
producer.enqueue(app.serialize_task(charge.s(10)))
try:
    producer.enqueue(app.serialize_task(charge.s(11)))
    raise AssertionError('the limit does not hold')
except redis.ResponseError as error:
    assert 'QUEUEFULL' in str(error), error
charge(12)
trivet.run('retry', 'app', '--all', '--yes')
assert counts() == [4, 0, 0]
