"""huey with acks for TestActionsRelease. See ../release_test.go."""

import os

import hold
import huey
from huey.api import Task

# With so long a read_timeout, an idle consumer only takes a task if it is woken.
app = getattr(huey, os.environ['CLASS'])('pay', url=hold.URL, acks=True, lease_timeout=45, read_timeout=3600)


@app.task(context=True)
def charge(task: Task) -> None:
    hold.run(task.id)


hold.main(lambda: app.create_consumer(periodic=False).run(), lambda: charge().id)
