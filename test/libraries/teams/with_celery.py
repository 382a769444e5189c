"""A team's Celery: the worker's module, and as a program the producer."""

import ledger
import team
from connection import app

app.conf.task_default_queue = ledger.NAME
shout = app.task(team.work)

if __name__ == '__main__':
    team.produce(shout.delay, lambda handle: handle.get())
    while not app.control.ping(limit=1):  # remote control has a channel of its own
        pass
