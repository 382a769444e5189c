"""The backlog driver of dramatiq."""

import dramatiq
from dramatiq.brokers.redis import MAINTENANCE_SCALE, RedisBroker
from driver import TIMEOUT, URL, batches, main, ready

broker = RedisBroker(url=f'{URL}?socket_timeout={TIMEOUT}', maintenance_chance=0)
dramatiq.set_broker(broker)


@dramatiq.actor
def remind(user):
    pass


def waiting():
    return remind.send(1).options['redis_message_id']


def abandoned():
    broker.broker_id = 'gone'
    message_id = waiting()
    next(broker.consume('default'))
    return message_id


def dead():
    message_id = waiting()
    consumer = broker.consume('default')
    consumer.nack(next(consumer))
    return message_id


def run_group():
    ready()
    for users in batches():
        dramatiq.group(remind.message(user) for user in users).run()


def maintain():
    """Sends one message, whose script also does the maintenance."""
    broker.maintenance_chance = MAINTENANCE_SCALE
    ready()
    remind.send(1)


def requeue_abandoned():
    broker.heartbeat_timeout = 1
    maintain()


def expire_dead():
    broker.dead_message_ttl = 1
    maintain()


def flush():
    ready()
    broker.flush('default')


main(globals())
