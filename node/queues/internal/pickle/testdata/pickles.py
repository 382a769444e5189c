"""Prints pickles.txt: each line has a pickle in hex, and a text that its JSON must contain."""

import collections
import dataclasses
import datetime
import decimal
import enum
import pickle
import uuid
import zoneinfo


@dataclasses.dataclass
class Order:
    n: int


class Color(enum.Enum):
    RED = "red"


cycle: list[object] = []
cycle.append(cycle)
ID = "12345678-aaaa-bbbb-cccc-123456789012"
for protocol in range(3, 6):
    for value, text in [
        (uuid.UUID(ID), ID),
        (Order(5), '[{"n":5}]'),
        (Color.RED, "Color"),
        ({7}, "[7]"),
        (frozenset([7]), "[7]"),
        (collections.OrderedDict(a=1), '{"a":1}'),
        (collections.deque([1, 2]), "[1,2]"),
        (decimal.Decimal("1.50"), "1.50"),
        (datetime.datetime(2026, 5, 1, tzinfo=zoneinfo.ZoneInfo("UTC")), "2026-05-01 00:00:00"),
        ((-1, -(2**70), 0.5, float("nan")), '[-1,-1180591620717411303424,0.5,"NaN"]'),
        ({1: None, "a": True}, '{"1":null,"a":true}'),
        (bytearray(b"raw"), "raw"),
        (ValueError("why"), "why"),
        (cycle, '["..."]'),
    ]:
        print(pickle.dumps((value, 987654321), protocol).hex(), text)
