"""dramatiq for TestActionsRelease. See ../release_test.go."""

import threading

import dramatiq
import hold
from dramatiq.brokers.redis import RedisBroker
from dramatiq.middleware import CurrentMessage

broker = RedisBroker(url=hold.URL, maintenance_chance=0)
broker.add_middleware(CurrentMessage())


@dramatiq.actor(broker=broker, queue_name='pay')
def charge() -> None:
    hold.run(CurrentMessage.get_current_message().message_id)


def work() -> None:
    dramatiq.Worker(broker, worker_threads=1).start()
    threading.Event().wait()


hold.main(work, lambda: charge.send().message_id)
