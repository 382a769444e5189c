"""The tasks of TestSoak, and their producer."""

import ledger
import payload
from huey import RedisHuey
from redis.backoff import ExponentialBackoff
from redis.retry import Retry

host, port = ledger.NODES[0]
huey = RedisHuey('soak', results=False, host=host, port=port, socket_timeout=None,
                 retry=Retry(ExponentialBackoff(cap=0.5, base=0.02), 25))


@huey.task(retries=1, context=True)
def work(job, data, flaky=False, task=None):
    if flaky and task.retries:
        ledger.fail(job)
        raise ValueError('as told')
    payload.check(job, data)
    ledger.run(job)


def main():
    ledger.produce({
        3: lambda job: ledger.make(job, lambda job: work(job, payload.new(), flaky=True)),
        7: lambda job: ledger.make(job, lambda job: work.schedule((job, payload.new()), delay=5)),
    }, lambda job: ledger.make(job, lambda job: work(job, payload.new())))
