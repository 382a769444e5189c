"""The census program of huey. The setup is its class, and options."""

import os
import time

import huey
from census import SETUP, URL, report
from huey.serializer import SignedSerializer

os.environ['TZ'] = 'JST-9'  # the schedule's scores are then nine hours early
time.tzset()
kind, _, option = SETUP.partition('+')
options = {'': {}, 'gzip': {'compression': True}, 'zlib': {'compression': True, 'use_zlib': True},
           'signed': {'serializer': SignedSerializer(secret='s')}, 'notify': {'notify_result': True}}[option]
app = getattr(huey, kind)('my-shop', url=URL, **options)


@app.task()
def greet(name):
    return name.upper()


for _ in range(20):
    app.execute(greet.s('done'))
app.storage.incr('visits')
app.dequeue()
for _ in range(3):
    greet('needle')
for _ in range(2):
    app.add_schedule(greet.s('later', delay=3600))
report('myshop', waiting=app.pending_count(), delayed=app.scheduled_count())
for task, state, text in (greet.s('done'), 'completed', 'DONE'), (greet.s(1), 'failed', 'in greet'):
    app.execute(task)
    report('myshop', job=task.id, state=state, text=text, workers=1)
