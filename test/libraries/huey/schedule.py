"""Moves due tasks with huey's scheduler, which runs no worker. With an argument, schedules that many tasks instead."""

import datetime
import sys
import threading

import app
from huey.consumer import Scheduler

if len(sys.argv) > 1:
    long_ago = datetime.datetime(2020, 1, 1)
    due = {app.huey.serialize_task(app.double.s(str(n), n, eta=long_ago)): 1 for n in range(int(sys.argv[1]))}
    app.huey.storage.conn.zadd(app.huey.storage.schedule_key, due)
else:
    scheduler = Scheduler(app.huey, interval=1, periodic=False, stop_flag=threading.Event())
    while True:
        scheduler.loop()
