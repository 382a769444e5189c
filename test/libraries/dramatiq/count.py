"""The census program of dramatiq. The setup is its namespace."""

import dramatiq
from census import SETUP, URL, await_actions, edit, report
from dramatiq.brokers.redis import RedisBroker
from dramatiq.results import Results
from dramatiq.results.backends import RedisBackend

broker = RedisBroker(url=URL, namespace=SETUP)
broker.add_middleware(Results(backend=RedisBackend(url=URL)))
dramatiq.set_broker(broker)
name = 'mail' if SETUP == 'dramatiq' else SETUP + ':mail'
broken, ran = True, []


@dramatiq.actor(queue_name='mail', max_retries=0, store_results=True)
def greet(whom):
    if broken:
        raise ValueError(whom)
    ran.append(whom)


def work():
    worker = dramatiq.Worker(broker, worker_threads=1, worker_timeout=50)
    worker.start()
    broker.join('mail')
    worker.stop()


for _ in range(3):
    greet.send('again')
wrong = greet.send('wrong')
work()
edit(name, wrong.message_id, ['needle'])
for _ in range(3):
    greet.send('needle')
report(name, waiting=broker.do_qsize('mail'), failed=3)
await_actions()
broken = False
work()
assert sorted(ran) == ['again'] * 2 + ['needle'] * 4, ran
assert not broker.client.keys('*.XQ*')
greet.send_with_options(args=['later'], delay=3_600_000)
report(name, waiting=0, running=0, failed=0, delayed=broker.do_qsize('mail'))
