"""The backlog driver of RQ."""

from datetime import UTC, datetime

from driver import JOBS, TIMEOUT, URL, main, ready
from redis import Redis
from redis.exceptions import OutOfMemoryError
from rq import Queue, SimpleWorker
from rq.scheduler import RQScheduler

redis = Redis.from_url(URL, socket_timeout=TIMEOUT)
queue = Queue('q', connection=redis)


def queued():
    return queue.enqueue('math.sqrt', 1).id


def due():
    return queue.enqueue_at(datetime(2020, 1, 1, tzinfo=UTC), 'math.sqrt', 1).id


def failed():
    job = queue.enqueue('math.sqrt', -1)
    SimpleWorker([queue], connection=redis).work(burst=True)
    return job.id


def enqueue_many():
    jobs = [Queue.prepare_data('math.sqrt', (i,)) for i in range(JOBS)]
    ready()
    queue.enqueue_many(jobs)


def empty():
    ready()
    queue.empty()


def empty_when_full():
    ready()
    redis.script_flush()
    redis.config_set('maxmemory', '12mb')
    try:
        redis.set('probe', 1)
    except OutOfMemoryError:
        queue.empty()
    else:
        raise AssertionError('the memory is not full')
    queued()
    queue.empty()


def scheduler():
    process = RQScheduler([queue], connection=redis)
    process.acquire_locks()
    ready()
    while queue.scheduled_job_registry.count:
        process.enqueue_scheduled_jobs()


def requeue_all():
    """Does what `rq requeue --all` does."""
    registry = queue.failed_job_registry
    ready()
    for job_id in registry.get_job_ids():
        registry.requeue(job_id)


def cleanup():
    ready()
    queue.failed_job_registry.cleanup(timestamp=2**40)


main(globals())
