"""A worker that is back at once after it has ended at an error: streaQ is loaded only once."""

import logging
import os
import signal

import streaq  # noqa: F401

stop = False


def terminate(*_):
    global stop
    stop = True
    os.kill(child, signal.SIGTERM)


while not stop:
    child = os.fork()
    if child == 0:
        signal.signal(signal.SIGTERM, signal.SIG_DFL)
        from app import worker
        try:
            worker.run_sync()
        except Exception as e:
            logging.error('the worker has ended: %r', e)
        os._exit(0)
    signal.signal(signal.SIGTERM, terminate)
    os.waitpid(child, 0)
