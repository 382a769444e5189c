"""The census program of Celery. The setup is its options."""

from celery import Celery
from census import SETUP, URL, report
from kombu import Exchange, Queue

prefix = 'shop_' if 'prefix' in SETUP else ''
options = {'global_keyprefix': prefix}
if 'colon' in SETUP:
    options |= {'sep': ':', 'priority_steps': list(range(10))}
app = Celery(broker=URL, backend='rpc://' if 'rpc' in SETUP else URL, broker_transport_options=options,
             result_backend_transport_options={'global_keyprefix': prefix})
app.conf.task_queues = [Queue('celery'), Queue('video', Exchange('media', 'topic'), 'video')]
for name in 'celery', 'video':
    sent = [app.send_task('greet', ['needle'], queue=name, **options)
            for options in ({}, {'priority': 4, 'compression': 'gzip'}, {'priority': 9, 'serializer': 'pickle'})]
    request = type('Request', (), {'reply_to': app.thread_oid, 'correlation_id': sent[0].id, 'children': []})
    app.backend.store_result(sent[0].id, 'done', 'SUCCESS', request=request)
    with app.connection() as connection:
        report(prefix + name, waiting=connection.default_channel.queue_declare(name).message_count)
report(prefix + '*', running=0)


@app.task(store_eager_result=True)
def shout(name):
    return name.upper()


if 'rpc' not in SETUP:
    report(prefix + 'celery', job=shout.apply(['done']).id, state='completed', text='DONE')
    report(prefix + 'celery', job=shout.apply([1]).id, state='failed', text='in shout')
