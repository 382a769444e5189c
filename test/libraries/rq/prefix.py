"""Checks trivet's commands against RQ with RQ_KEY_PREFIX. Usage: PREFIX TRIVET ADDRESS."""

import importlib
import json
import os
import sys
from datetime import timedelta

import redis
from cli import Trivet

prefix, binary, address = sys.argv[1:]
os.environ['RQ_KEY_PREFIX'] = prefix
rq = importlib.import_module('rq')  # it reads the prefix now
trivet = Trivet(binary, address)
client = redis.from_url(f'redis://{address}')
queue, name = rq.Queue('eu:mail', connection=client), f'{prefix}:eu:mail'


class Worker(rq.SimpleWorker):
    def subscribe(self):
        """Takes no commands. A race in redis-py can make a worker that does wait a minute as it stops."""


def work():
    Worker([queue], connection=client).work(burst=True, logging_level='CRITICAL')


def listing():
    return {q['name']: q for q in json.loads(trivet.run('queues', '--format', 'json'))}


def counts():
    own = [queue.count, queue.scheduled_job_registry.count + queue.deferred_job_registry.count,
           queue.failed_job_registry.count, queue.finished_job_registry.count]
    listed = listing()
    assert {(q['library'], q['name']) for q in listed.values()} == {('rq', name), ('rq', 'eu:mail'), ('list', f'{prefix}:own')}, listed
    assert [listed[name][state] for state in ('waiting', 'delayed', 'failed', 'completed')] == own, (listed, own)
    assert listed['eu:mail']['waiting'] == 1
    return own


def add_neighbors():
    """Adds a queue of the same name with the default prefix, and a list of the application."""
    client.sadd('rq:queues', 'rq:queue:eu:mail')
    client.rpush('rq:queue:eu:mail', 'other')
    client.rpush(f'{prefix}:own', 'x')


add_neighbors()
queue.enqueue('math.sqrt', 4, job_id='done')
failed = [queue.enqueue('os.stat', path) for path in ('first', 'second')]
work()
parent = queue.enqueue('os.getpid', depends_on=failed[0])
later = queue.enqueue_in(timedelta(hours=1), 'os.getpid')
waiting = [queue.enqueue('math.sqrt', n) for n in (9, 16)]
assert counts() == [2, 2, 2, 1]
assert 'FileNotFoundError' in trivet.run('failures', queue.key)
[child] = json.loads(trivet.run('job', name, parent.id, '--format', 'json'))['flow']['children']
assert (child['id'], child['queue'], child['state']) == (failed[0].id, name, 'failed'), child
assert 'deferred forever' in trivet.run('delete', name, failed[0].id, status=1)

trivet.run('backup', '--output', 'all.backup')
client.flushall()
add_neighbors()
trivet.run('restore', 'all.backup', '--queue', name, '--yes')
assert counts() == [2, 2, 2, 1]

trivet.run('pause', name, '--yes')
assert [listing()[q]['paused'] for q in (name, 'eu:mail')] == [True, False]
work()
assert queue.count == 2
trivet.run('resume', name, '--yes')

os.mkdir('first')
trivet.run('delete', name, failed[1].id, '--yes')
trivet.run('retry', name, '--all', '--yes')
trivet.run('run-now', name, '--all', '--yes')
assert not client.keys(f'*{failed[1].id}*')
work()
assert all(job.get_status() == 'finished' for job in (failed[0], parent, later, *waiting))
assert counts() == [0, 0, 0, 6]

# A limit by name also counts the jobs' data.
client.execute_command('CONFIG', 'SET', 'queue-limits', f'{name}=0/100kb')
producer = rq.Queue(queue.name, connection=redis.from_url(f'redis://{address}'))
try:
    for _ in range(30):
        producer.enqueue('builtins.len', os.urandom(10_000))
except redis.ResponseError as error:
    assert 'QUEUEFULL' in str(error), error
assert 5 < queue.count < 15, queue.count
