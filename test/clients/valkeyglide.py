"""A tour with valkey-glide: MODE PROTOCOL ADDRESS. It says nothing when all is well."""
import asyncio
import sys

from glide import GlideClient, GlideClientConfiguration, GlideClusterClient, GlideClusterClientConfiguration, NodeAddress
from glide import Logger, LogLevel, ProtocolVersion, Script

Logger.set_logger_config(LogLevel.ERROR)  # the Cluster client warns when it has to load a script


async def main(mode, protocol, addr):
    host, port = addr.rsplit(":", 1)
    make, config = {
        "plain": (GlideClient, GlideClientConfiguration),
        "cluster": (GlideClusterClient, GlideClusterClientConfiguration),
    }[mode]
    version = {"2": ProtocolVersion.RESP2, "3": ProtocolVersion.RESP3}[protocol]
    client = await make.create(config([NodeAddress(host, int(port))], request_timeout=10000, protocol=version))
    for i in range(100):
        await client.set("k%d" % i, str(i))
        got = await client.get("k%d" % i)
        assert got == str(i).encode(), (i, got)
    await client.lpush("list", ["a"])
    got = await client.brpop(["list"], 5)
    assert got == [b"list", b"a"], got
    got = await client.invoke_script(Script("return {KEYS[1], ARGV[1]}"), keys=["k"], args=["v"])
    assert got == [b"k", b"v"], got
    await client.close()


asyncio.run(main(*sys.argv[1:4]))
