"""The producer of a team's RQ."""

import time

import connection
import ledger
import team
from rq import Queue, Worker
from rq.cli.helpers import get_redis_from_config
from rq.command import send_shutdown_command


def result(job):
    while (value := job.return_value(refresh=True)) is None:
        time.sleep(0.05)
    return value


if __name__ == '__main__':
    redis = get_redis_from_config(vars(connection))
    queue = Queue(ledger.NAME, connection=redis)
    team.produce(lambda *args: queue.enqueue(team.work, *args, result_ttl=3600), result)
    # Commands reach a worker on its channel.
    for worker in Worker.all(redis):
        send_shutdown_command(redis, worker.name)
    while Worker.count(redis):
        time.sleep(0.05)
