"""A worker that uses trivet's leases, for TestActionsRelease. See ../release_test.go."""

import uuid

import hold


def work() -> None:
    while True:
        if taken := hold.redis.execute_command('QUEUE', 'TAKE', 1, 'pay', 'LEASE', 3600000, 'MAXTRIES', 1, 'BLOCK', 2000):
            lease, job, _ = taken[1][0]
            hold.run(job.decode())
            hold.redis.execute_command('QUEUE', 'DONE', 'pay', lease)


def add() -> str:
    job = str(uuid.uuid4())
    hold.redis.execute_command('QUEUE', 'ADD', 'pay', job)
    return job


hold.main(work, add)
