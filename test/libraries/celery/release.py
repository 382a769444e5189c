"""Celery for TestActionsRelease. See ../release_test.go."""

import os

import hold
from celery import Celery, Task
from kombu import Exchange, Queue

app = Celery(broker=hold.URL)
app.conf.update(task_acks_late=True, worker_prefetch_multiplier=1)
ROUTE: dict[str, object] = {'queue': 'pay', 'priority': 6}
app.conf.task_queues = [Queue('pay'), Queue('mail', routing_key='mail')]
if os.environ['EXCHANGE'] == 'topic':
    app.conf.broker_transport_options = {'global_keyprefix': 'shop:'}
    app.conf.task_queues = [Queue('pay', Exchange('money', 'topic'), 'card.#')]
    ROUTE = {'queue': 'pay', 'routing_key': 'card.charge'}


@app.task(bind=True, name='charge')
def charge(task: Task) -> None:
    hold.run(task.request.id)


hold.main(
    lambda: app.worker_main(['worker', '-c', '1', '--without-mingle', '--without-gossip']),
    lambda: charge.apply_async(**ROUTE).id,
)
