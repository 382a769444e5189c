"""Restores chords of each shape after a release in which tasks failed. Usage: LIBRARY TRIVET ADDRESS."""
import collections
import subprocess
import sys
import time

import redis

library, trivet, address = sys.argv[1:]
url = f'redis://{address}'
client = redis.from_url(url)
ran = collections.Counter()
broken = False


def step(*args, name):
    if broken and name != 'ok':
        raise ValueError('a bad release')
    ran[name] += 1
    return 1


def two(make):
    return [make(), make()]


if library == 'huey':
    import huey

    app, queue, key = huey.RedisHuey('chords', url=url), 'chords', 'huey.redis.chords'
    task, chord, send = app.task()(step), huey.chord, app.enqueue

    def then(first, name):
        return first.then(task, name=name)

    def work():
        while job := len(app) and app.dequeue():
            app.execute(job)
else:
    import celery
    from celery.contrib.testing.worker import start_worker

    app, queue, key = celery.Celery(broker=url, backend=url + '/1'), 'celery', 'celery'
    task, chord = app.task(step), celery.chord

    def send(flow):
        flow.delay()

    def then(first, name):
        return first | task.s(name=name)

    def work():
        # With late acknowledgements, a task is in one of the two keys unless it is just being fetched.
        with start_worker(app, perform_ping_check=False, loglevel='critical', shutdown_timeout=60):
            idle = 0
            while idle < 10:
                idle = 0 if client.exists(key, 'unacked') else idle + 1
                time.sleep(.1)

    task.acks_late = True


def s(name):
    return task.s(name=name)


def run(*args, status=0):
    done = subprocess.run([trivet, *args, '--addr', address], capture_output=True, text=True, check=False)
    assert done.returncode == status, done
    return done.stdout


def restore(file, status=0):
    return run('restore', file, '--queue', queue, '--yes', status=status)


shapes = {
    'plain': lambda end: chord(two(lambda: s('x')), end),
    'callback': lambda end: chord(two(lambda: s('ok')), end),
    'chain start': lambda end: chord(two(lambda: then(s('x'), 'x')), end),
    'chain end': lambda end: chord(two(lambda: then(s('ok'), 'x')), end),
    'nested': lambda end: chord(two(lambda: chord(two(lambda: s('ok')), s('x'))), end),
}
if library == 'celery':
    shapes['later'] = lambda end: s('ok') | celery.group(two(lambda: s('x'))) | end

client.flushall()
for name, shape in shapes.items():
    send(shape(s(name)))
run('backup', '--output', 'shapes')
broken = True
work()
broken = False
restore('shapes')
work()
assert all(ran[name] == 1 for name in shapes), ran

send(shapes['plain'](s('held')))
run('backup', '--output', 'earlier')
client.rpop(key)
run('backup', '--output', 'later')
client.flushall()
assert 'lacks 1 of its 2 parts' in restore('later', status=1)
work()
restore('earlier')
work()
assert ran['held'] == 1, ran
