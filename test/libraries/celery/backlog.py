"""The backlog driver of Celery."""

from celery import Celery, group
from driver import JOBS, TIMEOUT, URL, batches, main, ready

app = Celery(broker=URL)
app.conf.broker_transport_options = {'visibility_timeout': 0, 'socket_timeout': TIMEOUT}


@app.task
def remind(user):
    pass


def waiting():
    return remind.delay(1).id


def unacked():
    waiting()
    message = app.connection().default_channel.basic_get('celery')
    print('done', message.delivery_tag, flush=True)
    input()  # it must be killed: Celery restores its messages when it exits


def send_group():
    ready()
    for users in batches():
        group(remind.s(user) for user in users).delay()


def purge():
    ready()
    purged = app.control.purge()
    assert purged == JOBS, purged


def restore_visible():
    channel = app.connection().default_channel
    ready()
    while channel.client.zcard(channel.unacked_index_key):
        channel.qos.restore_visible(interval=1)


main(globals())
