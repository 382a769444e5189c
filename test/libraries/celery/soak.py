"""The tasks of TestSoak, and their producer."""

import ledger
import payload
from app import app


@app.task(bind=True, ignore_result=True)
def work(self, job, data, flaky=False):
    if flaky and not self.request.retries:
        ledger.fail(job)
        raise self.retry(countdown=0)
    payload.check(job, data)
    ledger.run(job)


def main():
    ledger.produce({
        3: lambda job: ledger.make(job, lambda job: work.delay(job, payload.new(), flaky=True)),
        7: lambda job: ledger.make(job, lambda job: work.apply_async((job, payload.new()), countdown=5)),
    }, lambda job: ledger.make(job, lambda job: work.delay(job, payload.new())))
