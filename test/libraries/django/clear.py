"""Enqueues jobs and opens a session, then clears the cache."""

import os

from app import fulfil
from django.contrib.sessions.backends.cache import SessionStore
from django.core.cache import cache

for n in range(int(os.environ['JOBS'])):
    fulfil.delay(f'job{n}', 'user')
session = SessionStore()
session.create()
cache.set('page', 'text')

cache.clear()

assert cache.get('page') is None, 'the cache was not cleared'
assert session.exists(session.session_key), 'the session is gone'
