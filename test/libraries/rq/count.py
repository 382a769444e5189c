"""The census program of RQ. The setup is its serializer."""

import os
from datetime import timedelta

from census import SETUP, URL, edit, report
from redis import Redis
from rq import Queue, SimpleWorker
from rq.cron import CronScheduler

options = {'connection': Redis.from_url(URL), 'serializer': 'rq.serializers.' + SETUP}
for name in 'mail', 'eu:mail':
    queue = Queue(name, **options)
    done = queue.enqueue('math.factorial', 25)
    failing = queue.enqueue('math.sqrt', -1)
    SimpleWorker([queue], **options).work(burst=True, logging_level='CRITICAL')
    if SETUP == 'JSONSerializer':
        mended = queue.enqueue('math.sqrt', -9)
        SimpleWorker([queue], **options).work(burst=True, logging_level='CRITICAL')
        edit(name, mended.id, [9])
        SimpleWorker([queue], **options).work(burst=True, logging_level='CRITICAL')
        assert mended.return_value() == 3
    cron = CronScheduler(options['connection'], logging_level='CRITICAL', name=name)
    cron.register(os.getpid, name, cron='0 3 29 2 *')
    cron.register_birth()
    parent = queue.enqueue('os.getpid', depends_on=failing)
    queue.enqueue_in(timedelta(hours=1), 'os.getpid')
    for size in 0, 1000, 100_000:
        queue.enqueue('os.getenv', '.' * size + 'needle')
    report(name, waiting=queue.count, running=queue.started_job_registry.count, failed=queue.failed_job_registry.count,
           delayed=queue.scheduled_job_registry.count + queue.deferred_job_registry.count, deferred=queue.deferred_job_registry.count,
           completed=queue.finished_job_registry.count)
    report(name, job=done.id, state='completed', text=str(done.return_value()))
    report(name, job=failing.id, state='failed', text='ValueError')
    report(name, job=parent.id, state='deferred', child='"math.sqrt","state":"failed"', scheduler='posix.getpid')
