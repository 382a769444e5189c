"""redis-py with a password for the primary, and none for the Sentinels: PASSWORD ADDRESS... It says nothing when all is well."""

import sys

from redis.sentinel import Sentinel

password, *addresses = sys.argv[1:]
nodes = [(host, int(port)) for host, port in (address.split(':') for address in addresses)]
sentinel = Sentinel(nodes, socket_timeout=60)
sentinel.master_for('mymaster', password=password).rpush('jobs', 'redis-py')
assert len(sentinel.discover_slaves('mymaster')) == len(nodes) - 1
