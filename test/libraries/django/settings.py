"""The settings of a Django project: those of docs/recipes.md, then those of a test."""

import os
import pathlib

page = (pathlib.Path(__file__).parents[3] / 'docs' / 'recipes.md').read_text()
recipe = page.split('## Django')[1].split('```python')[1].split('```')[0]
exec(recipe.replace('trivet:6379', os.environ['NODES'].split(',')[0]))

# Longer than any job takes: what a worker had reserved when its connection died runs
# again after it.
CELERY_BROKER_TRANSPORT_OPTIONS = {'visibility_timeout': 60}

SECRET_KEY = 'of a test'
ALLOWED_HOSTS = ['127.0.0.1']
ROOT_URLCONF = 'app'
MIDDLEWARE = ['django.contrib.sessions.middleware.SessionMiddleware']
INSTALLED_APPS = ['channels']
CELERY_WORKER_HIJACK_ROOT_LOGGER = False
