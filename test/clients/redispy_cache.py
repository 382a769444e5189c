"""Uses redis-py's client-side cache: MODE HOST:PORT... It says nothing when all is well."""

import sys
import time
from typing import Any

import redis
from redis.cache import CacheConfig
from redis.cluster import ClusterNode, RedisCluster

MODE = sys.argv[1]
NODES = [(address.split(":")[0], int(address.split(":")[1])) for address in sys.argv[2:]]


def connect(**options: Any) -> Any:
    if MODE == "cluster":
        return RedisCluster(startup_nodes=[ClusterNode(*node) for node in NODES], protocol=3, **options)
    return redis.Redis(*NODES[0], protocol=3, **options)


def gets(client: Any) -> int:
    """Returns how many GETs the client's server has answered."""
    return int(client.info("commandstats").get("cmdstat_get", {}).get("calls", 0))


def await_value(client: Any, want: bytes | None) -> None:
    deadline = time.monotonic() + 60
    while (got := client.get("k")) != want:
        assert time.monotonic() < deadline, f"the cache has {got!r}, and the server {want!r}"
        time.sleep(0.01)


def main() -> None:
    cached, writer = connect(cache_config=CacheConfig()), connect()
    stats = writer.get_redis_connection(writer.get_node_from_key("k")) if MODE == "cluster" else writer
    writer.set("k", "first")
    before = gets(stats)
    assert [cached.get("k") for _ in range(10)] == [b"first"] * 10
    assert gets(stats) == before + 1, "the value was not cached"

    writer.set("k", "second")
    await_value(cached, b"second")
    writer.eval("return redis.call('SET', KEYS[1], 'third')", 1, "k")
    await_value(cached, b"third")
    writer.pexpire("k", 50)
    await_value(cached, None)

    for n in range(100):
        cached.set("k", n)
        assert (got := cached.get("k")) == b"%d" % n, f"read {got!r} after writing {n}"
    writer.flushall()
    await_value(cached, None)


main()
