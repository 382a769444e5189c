"""The census program of Celery. The setup is its options."""

import time

import redis
from celery import Celery
from celery.contrib.testing.worker import start_worker
from census import SETUP, URL, edit, report
from kombu import Exchange, Queue

prefix = 'shop_' if 'prefix' in SETUP else ''
options = {'global_keyprefix': prefix}
if 'colon' in SETUP:
    options |= {'sep': ':', 'priority_steps': list(range(10))}
results = 3 if 'apart' in SETUP else 0
app = Celery(broker=URL, backend='rpc://' if 'rpc' in SETUP else f'{URL}/{results}', broker_transport_options=options,
             result_extended=True, result_backend_transport_options={'global_keyprefix': prefix})
app.conf.task_queues = [Queue('celery'), Queue('video', Exchange('media', 'topic'), 'video')]


@app.task
def shout(name):
    return name.upper()


def await_ack() -> None:
    """The worker stores a task's result before it acknowledges the task."""
    while redis.from_url(URL).exists(prefix + 'unacked'):
        time.sleep(.05)


if 'rpc' not in SETUP:
    with start_worker(app, perform_ping_check=False):
        task = shout.delay(1)
        task.get(timeout=60, propagate=False)
        await_ack()
        edit(prefix + 'celery', task.id, ['done'], text='in shout', results=results, workers=1)
        assert app.AsyncResult(task.id).get(timeout=60) == 'DONE'
        await_ack()
    report(prefix + 'celery', job=task.id, state='completed', text='DONE', results=results)
for name in 'celery', 'video':
    sent = [app.send_task('greet', ['needle'], queue=name, **options)
            for options in ({}, {'priority': 4, 'compression': 'gzip'}, {'priority': 9, 'serializer': 'pickle'})]
    request = type('Request', (), {'reply_to': app.thread_oid, 'correlation_id': sent[0].id, 'children': []})
    app.backend.store_result(sent[0].id, 'done', 'SUCCESS', request=request)
    with app.connection() as connection:
        report(prefix + name, waiting=connection.default_channel.queue_declare(name).message_count)
report(prefix + '*', running=0)
