"""A Django site that caches pages until the test says stop. It clears the cache at the end, and when it finds the file `clear`."""

import os

import ledger
import team
from connection import CACHES
from django.conf import settings
from django.core.cache import cache

settings.configure(CACHES=CACHES)


def clear(page):
    cache.clear()
    ledger.expect(page, cache.get(page), None)


for n in team.until_stopped():
    page = f'{ledger.NAME}-{n}'
    cache.set(page, page + team.BALLAST, timeout=None)
    ledger.expect(page, cache.get(page), page + team.BALLAST)
    ledger.note('made', page, 0)
    ledger.run(page)
    if os.path.exists('clear'):
        clear(page)
        os.remove('clear')
clear(page)
