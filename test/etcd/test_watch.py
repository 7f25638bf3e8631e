# SPDX-License-Identifier: Apache-2.0
"""The Watch service, message by message."""

import socket
import struct

from client import MINUS_ONE, Client, bare, lone_node, same, server
from harness import Group, expect


def test_events(group: Group) -> None:
    """Order, previous values, one response for a revision, filters, and a half-closed stream."""
    with server(group) as etcd:
        everything = etcd.watch(key=b"a", range_end=b"c", prev_kv=1).close()
        deletions = etcd.watch(key=b"a", filters=b"\0")
        etcd.put(b"c")
        etcd.call("Txn", success=[{"put": {"key": b"b", "value": b"1"}},
                                  {"put": {"key": b"a", "value": b"2"}}])
        first = {"key": b"a", "create_revision": 3, "mod_revision": 3, "version": 1, "value": b"2"}
        answer = everything.take()
        same(answer["header"]["revision"], 3)
        same(answer["events"], [{"kv": {**first, "key": b"b", "value": b"1"}}, {"kv": first}])
        etcd.call("DeleteRange", key=b"a")
        gone = {"type": 1, "kv": {"key": b"a", "mod_revision": 4}}
        same(everything.take()["events"], [{**gone, "prev_kv": first}])
        same(deletions.take()["events"], [gone])


def test_watchers_of_one_stream(group: Group) -> None:
    """Each gets the same changes in its own form, also more of them than one response takes."""
    with server(group) as etcd:
        stream = etcd.stream("Watch")
        for value in range(300):
            etcd.put(b"a", b"%d" % value)
        for number in range(1, 21):
            stream.send(create={"key": b"a", "watch_id": number, "start_revision": 3,
                                "prev_kv": number // 3 % 2})
        found: dict[int, list[tuple[bytes, bytes | None]]] = {n: [] for n in range(1, 21)}
        while sum(map(len, found.values())) < 20 * 299:
            answer = stream.take()
            found[answer["watch_id"]] += [(e["kv"]["value"], e.get("prev_kv", {}).get("value"))
                                          for e in answer.get("events", [])]
        for number, events in found.items():
            same(events, [(b"%d" % value, b"%d" % (value - 1) if number // 3 % 2 else None)
                          for value in range(1, 300)])


def test_ids_and_refusals(group: Group) -> None:
    """A refusal does not end the stream. A cancelled watcher gets nothing more."""
    with server(group) as etcd:
        stream = etcd.stream("Watch")
        refused = {"watch_id": MINUS_ONE, "created": 1, "canceled": 1}
        for create, wanted in [
                ({"key": b"a", "watch_id": 1}, {"watch_id": 1, "created": 1}),
                ({"key": b"b"}, {"created": 1}),
                ({"key": b"c"}, {"watch_id": 2, "created": 1}),
                ({"key": b"a", "watch_id": 2}, {**refused, "cancel_reason":
                 b"mvcc: duplicate watch ID provided on the WatchStream"}),
                ({"key": b"b", "range_end": b"a"},
                 {**refused, "cancel_reason": b"mvcc: watcher range is empty"}),
                ({"key": b"a", "start_revision": -1}, {**refused, "cancel_reason":
                 b"etcdserver: mvcc: required revision has been compacted"})]:
            same(bare(stream.send(create=create).take()), wanted)
        stream.send().send(cancel={"watch_id": 77}).send(cancel={"watch_id": 1})
        same(bare(stream.take()), {"watch_id": 1, "canceled": 1})
        etcd.put(b"a")
        etcd.put(b"c")
        same(stream.take()["watch_id"], 2)


def test_history_and_compaction(group: Group) -> None:
    """The compacted revision itself is served, also if it is a deletion."""
    with server(group) as etcd:
        for value in (b"2", b"3"):
            etcd.put(b"a", value)
        etcd.call("DeleteRange", key=b"a")
        etcd.put(b"a", b"5")
        found = etcd.watch(key=b"a", start_revision=2).events(4)
        same([each["kv"]["mod_revision"] for each in found], [2, 3, 4, 5])
        current, future = etcd.watch(key=b"a"), etcd.watch(key=b"a", start_revision=7)
        etcd.call("Compact", revision=4, physical=1)
        same(etcd.watch(key=b"a", start_revision=4, prev_kv=1).events(2)[0],
             {"type": 1, "kv": {"key": b"a", "mod_revision": 4}})
        late = etcd.watch(key=b"a", start_revision=3).take()
        same(bare(late), {"canceled": 1, "compact_revision": 4})
        expect("revision" not in late["header"], late)
        for value in (b"6", b"7"):
            etcd.put(b"a", value)
        same([each["kv"]["value"] for each in current.events(2)], [b"6", b"7"])
        same(future.events(1)[0]["kv"]["value"], b"7")


def test_progress(group: Group) -> None:
    """On request for a stream, and regularly for a watcher."""
    with server(group) as etcd:
        stream = etcd.watch(key=b"a")
        revision = etcd.put(b"other")
        answer = stream.send(progress={}).take()
        same((bare(answer), answer["header"]["revision"]), ({"watch_id": MINUS_ONE}, revision))
        stream.send(create={"key": b"a", "start_revision": 100}).take()
        stream.send(progress={}).send(create={"key": b"b", "progress_notify": 1})
        same(bare(stream.take()), {"watch_id": 2, "created": 1})
        answer = stream.take()
        same((bare(answer), answer["header"]["revision"]), ({"watch_id": 2}, revision))


def test_fragments(group: Group) -> None:
    """A large revision is cut only for those who ask."""
    with server(group) as etcd:
        for i in range(5):
            etcd.put(b"k%d" % i, bytes(900_000))
        whole, cut = (etcd.watch(key=b"k", range_end=b"l", prev_kv=1, fragment=each)
                      for each in (0, 1))
        etcd.call("DeleteRange", key=b"k", range_end=b"l")
        same(len(whole.take()["events"]), 5)
        same([(len(each["events"]), each.get("fragment")) for each in
              (cut.take(), cut.take(), cut.take())], [(2, 1), (2, 1), (1, None)])


def test_slow_reader(group: Group) -> None:
    """It loses nothing, stops nobody, and has no queue in the node: 50 watchers wait for 1 GB."""
    node = lone_node(group)
    etcd, slow = Client(node.api), Client(node.api).stream("Watch")
    for _ in range(50):
        slow.send(create={"key": b"k"}).take()
    quick, before = etcd.watch(key=b"k"), node.rss_bytes() >> 20
    for _ in range(200):
        revision = etcd.put(b"k", bytes(100_000))
        same(quick.events(1)[0]["kv"]["mod_revision"], revision)
    after = node.rss_bytes() >> 20
    expect(after - before < 400, f"from {before} to {after} MiB")
    for watch_id in range(1, 50):
        slow.send(cancel={"watch_id": watch_id})
    seen: list[int] = []
    while len(seen) < 200:
        answer = slow.take()
        if "watch_id" not in answer:
            seen += [each["kv"]["mod_revision"] for each in answer["events"]]
    same(seen, list(range(2, 202)))


def test_limit_of_memory(group: Group) -> None:
    """Watchers beyond the limit are refused, and closed streams give their memory back."""
    etcd = Client(lone_node(group, "--limits.watch-memory", "64KiB").api)
    stream = etcd.stream("Watch")
    answers = [stream.send(create={"key": b"%d" % i + bytes(10_000)}).take() for i in range(8)]
    same([each.get("cancel_reason") for each in answers],
         [None] * 6 + [b"etcdserver: too many requests"] * 2)
    stream.call.cancel()
    stream = etcd.stream("Watch")
    while stream.send(create={"key": bytes(60_000)}).take().get("canceled"):
        continue


def frame(kind: int, flags: int, stream: int, payload: bytes) -> bytes:
    """One frame of HTTP/2."""
    return len(payload).to_bytes(3, "big") + struct.pack(">BBI", kind, flags, stream) + payload


def test_many_streams_end_by_resets(group: Group) -> None:
    """That is how clients end a stream. It is no flood, so their connection stays."""
    data, headers, reset, settings, goaway, window = 0, 1, 3, 4, 7, 8
    head = (b"\x83\x86\x01\x01a\x04\x19/etcdserverpb.Watch/Watch"
            b"\x0f\x10\x10application/grpc")
    with socket.create_connection(("127.0.0.1", lone_node(group).api), 60) as connection:
        file = connection.makefile("rb")
        connection.sendall(b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n" + frame(settings, 0, 0, b"")
                           + frame(window, 0, 0, struct.pack(">I", 1 << 30)))
        for first in range(1, 10_000, 1000):
            ids = range(first, first + 1000, 2)
            connection.sendall(b"".join(frame(headers, 4, each, head) + frame(
                data, 0, each, b"\0\0\0\0\5\x0a\x03\x0a\x01k") for each in ids))
            kinds: list[int] = []
            while kinds.count(data) < len(ids):
                start = file.read(9)
                file.read(int.from_bytes(start[:3], "big"))
                kinds.append(start[3])
                expect(start[3] != goaway, f"the connection ends after stream {first}")
            connection.sendall(b"".join(frame(reset, 0, each, b"\0\0\0\x08") for each in ids))
