"""Runs many RQ 1 workers in one PyPy process, for the backlog benchmark.

Usage: bulk_greenlets.py WORKERS JOBS

Greenlets share one compiled copy of RQ, and keep enough requests in flight for the server to
batch them. That takes far less CPU than a process for each worker. gevent would do the same, but
has no build for PyPy.
"""

import os
import select
import socket
import sys

from greenlet import getcurrent, greenlet
from redis import Connection, ConnectionPool, Redis
from rq import Queue, SimpleWorker

scheduler = getcurrent()
sockets = select.epoll()
waiting: dict[int, greenlet] = {}  # by file descriptor


class YieldingSocket(socket.socket):
    """Lets the other workers run until there is something to read."""

    def recv(self, size: int, flags: int = 0) -> bytes:
        waiting[self.fileno()] = getcurrent()
        scheduler.switch()
        return super().recv(size, flags)


class YieldingConnection(Connection):
    def _connect(self) -> socket.socket:
        sock = YieldingSocket(fileno=super()._connect().detach())
        sockets.register(sock, select.EPOLLIN)
        return sock

    def can_read(self, timeout: float = 0) -> bool:
        """The pool asks this of idle connections, for which recv would wait forever."""
        return False


class GreenletWorker(SimpleWorker):
    def subscribe(self) -> None:
        """Takes no remote commands, which would need a thread for each worker."""


def work(jobs: int) -> None:
    pool = ConnectionPool.from_url(f'redis://{os.environ["ADDRESS"]}', connection_class=YieldingConnection)
    redis = Redis(connection_pool=pool)
    worker = GreenletWorker([Queue('backlog', connection=redis)], connection=redis)
    worker.work(max_jobs=jobs, logging_level='ERROR')
    redis.delete(worker.key)  # it would stay for a minute
    pool.disconnect()


def main() -> None:
    workers, jobs = int(sys.argv[1]), int(sys.argv[2])
    for i in range(workers):
        if share := (jobs + i) // workers:
            greenlet(work).switch(share)
    while waiting:
        for fd, _ in sockets.poll():
            waiting.pop(fd).switch()


if __name__ == '__main__':
    main()
