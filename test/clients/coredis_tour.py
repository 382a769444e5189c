"""A tour with coredis and its default settings: MODE HOST:PORT... It says nothing when all is well."""

import asyncio
import sys
import time
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager
from typing import Any

import coredis
from coredis import PureToken
from coredis.connection import TCPLocation
from coredis.patterns.cache import LRUCache

MODE = sys.argv[1]
NODES = [(address.split(":")[0], int(address.split(":")[1])) for address in sys.argv[2:]]
LOCATIONS = [TCPLocation(*node) for node in NODES]


@asynccontextmanager
async def connect(**options: Any) -> AsyncIterator[Any]:
    if MODE == "cluster":
        async with coredis.RedisCluster(startup_nodes=LOCATIONS, **options) as client:
            yield client
    elif MODE == "sentinel":
        async with coredis.Sentinel(LOCATIONS, **options) as sentinel, sentinel.primary_for("mymaster") as client:
            yield client
    else:
        async with coredis.Redis(*NODES[0], **options) as client:
            yield client


def same(got: object, want: object) -> None:
    assert got == want, f"got {got!r}, want {want!r}"


async def strings(client: Any) -> None:
    same(await client.msetex({"{s}a": "1", "{s}b": "2"}, ex=100), True)
    same(await client.set("{s}a", "3", ifeq="1"), True)
    same(await client.set("{s}a", "4", ifeq="1"), False)
    same(await client.delex("{s}a", ifdeq=await client.digest("{s}a")), True)
    same(await client.increx("{s}b", increment=5, upperbound=4, saturate=True), (4, 2))


async def hashes(client: Any) -> None:
    same(await client.hset("h", {"a": "1", "b": "2"}), 2)
    same(await client.hexpire("h", 100, ["a", "none"]), (1, -2))
    same(await client.hgetdel("h", ["b", "none"]), (b"2", None))


async def streams(client: Any) -> None:
    same(await client.xgroup_create("x", "g", "0", mkstream=True), True)
    same(await client.xcfgset("x", idmp_duration=500), True)
    first = await client.xadd("x", {"f": "1"}, idmpauto="producer")
    same(await client.xadd("x", {"f": "1"}, idmpauto="producer"), first)
    second = await client.xadd("x", {"f": "2"})
    same(len((await client.xreadgroup("g", "a", {"x": ">"}))[b"x"]), 2)
    same(await client.xnack("x", "g", PureToken.FAIL, [first]), 1)
    claimed = await client.xreadgroup("g", "b", {"x": ">"}, claim=600_000)
    same([entry.identifier for entry in claimed[b"x"]], [first])
    same(await client.xackdel("x", "g", [first]), (1,))
    same(await client.xdelex("x", [second], PureToken.DELREF), (1,))
    same((await client.xinfo_stream("x"))["length"], 0)


async def descriptions(client: Any) -> None:
    same((await client.client_info())["db"], 0)
    same((await client.command_info("get"))["get"]["arity"], 2)
    same((await client.info())["redis_version"], "8.8.0")


async def caching(writer: Any) -> None:
    cache = LRUCache()
    async with connect(cache=cache) as client:
        deadline = time.monotonic() + 60
        for value in (b"first", b"second"):
            await writer.set("k", value)
            hits = cache.stats.hits.total()
            while await client.get("k") != value or cache.stats.hits.total() == hits:
                assert time.monotonic() < deadline, f"the cache does not get {value!r}"
                await asyncio.sleep(0.01)


async def main() -> None:
    async with connect() as client:
        await strings(client)
        await hashes(client)
        await streams(client)
        if MODE == "plain":
            await descriptions(client)
        await caching(client)


asyncio.run(main())
