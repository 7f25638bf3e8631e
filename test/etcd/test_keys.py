# SPDX-License-Identifier: Apache-2.0
"""Ranges in pages, and the disk space of deleted keys."""

import threading
from typing import Any

from client import Client, Message, Stream, lone_node, same, server
from harness import Group
from waiting import until


def fill(etcd: Client, prefix: bytes, count: int, value: bytes) -> None:
    """Puts `count` keys, a hundred at each revision."""
    for first in range(0, count, 100):
        etcd.call("Txn", success=[{"put": {"key": prefix + b"%05d" % number, "value": value}}
                                  for number in range(first, first + 100)])


def merged(stream: Stream, *pages: Message) -> Message:
    """All responses as one. Only the last may have more than keys."""
    kvs, last = [kv for page in pages for kv in page["range"]["kvs"]], {}
    while "end" not in (page := stream.take()):
        same(set(last) - {"kvs"}, set())
        last = page["range"]
        kvs += last.get("kvs", [])
    same(page["end"], ("OK", ""))
    return {**last, "kvs": kvs} if kvs else last


def test_range_stream(group: Group) -> None:
    """The pages together are the answer of Range, also when keys change meanwhile."""
    with server(group) as etcd:
        fill(etcd, b"a", 3000, b"x" * 4000)
        etcd.put(b"a00010" + b"long" * 200)
        everything: dict[str, Any] = {"key": b"a", "range_end": b"b"}
        more: dict[str, Any]
        for more in ({"keys_only": 1}, {"limit": 10}, {"limit": 11}, {"limit": 71, "revision": 2},
                     {"count_only": 1}, {"range_end": b""}, {"key": b"a02990", "limit": 10}):
            asked = {**everything, **more}
            same(merged(etcd.stream("RangeStream").send(**asked).close()),
                 etcd.call("Range", **asked))
        before = etcd.call("Range", **everything)
        stream = etcd.stream("RangeStream").send(**everything).close()
        first = stream.take()
        etcd.call("DeleteRange", **everything)
        same(merged(stream, first), before)
        for more, wanted in [({"sort_order": 2}, "UNIMPLEMENTED"),
                             ({"min_mod_revision": 1}, "UNIMPLEMENTED"),
                             ({"revision": 9999}, "OUT_OF_RANGE"),
                             ({"key": b""}, "INVALID_ARGUMENT")]:
            stream = etcd.stream("RangeStream").send(**{**everything, **more}).close()
            same(stream.take()["end"][0], wanted)


def test_defragment(group: Group) -> None:
    """The space of compacted keys is freed while a client writes, and no other key suffers."""
    node = lone_node(group)
    etcd = Client(node.api)
    fill(etcd, b"kept", 1000, b"k" * 1000)
    fill(etcd, b"gone", 4000, b"g" * 10000)
    revision = etcd.call("DeleteRange", key=b"gone", range_end=b"gonf")["header"]["revision"]
    etcd.call("Compact", revision=revision, physical=1)
    # A node that is busy answers with the sizes that it has seen last.
    until(lambda: etcd.call("Status").get("size", 0) > 40e6, "the keys take space")
    writer = threading.Thread(target=fill, args=(etcd, b"kept-later", 1000, b"k" * 1000))
    writer.start()
    while writer.is_alive():
        etcd.call("Defragment")
    etcd.call("Defragment")
    until(lambda: (now := etcd.call("Status"))["size"] < now["used"] + 4e6 < 20e6, "it is freed")
    node.kill()
    node.start()
    node.until_ready()
    kvs = Client(node.api).call("Range", key=b"a", range_end=b"z")["kvs"]
    same([each["value"] for each in kvs], [b"k" * 1000] * 2000)
