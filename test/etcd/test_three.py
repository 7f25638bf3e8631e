# SPDX-License-Identifier: Apache-2.0
"""Watches, leases and locks on three nodes, while nodes fail."""

import re
import threading
import time
import urllib.request

from client import HAS_LEADER, Client, bare, lone_node, same
from harness import Group, Node, expect
from waiting import until

NO_LEADER = ("UNAVAILABLE", "etcdserver: no leader")


def test_a_watch_goes_on_at_any_node(group: Group) -> None:
    """The node of a watcher is killed under writes. It sees each revision once, in order."""
    nodes, done = group.three(), threading.Event()

    def write() -> None:
        while not done.is_set():
            for each in nodes:
                Client(each.api).begin("Put", key=b"k").exception(60)

    writer = threading.Thread(target=write)
    writer.start()
    seen = [1]
    try:
        for turn in range(4):
            node = group.leader() if turn % 2 == 0 else group.followers()[0]
            stream = Client(node.api).watch(key=b"k", start_revision=seen[-1] + 1)
            seen += [each["kv"]["mod_revision"] for each in stream.events(30)]
            node.kill()
            while "end" not in (answer := stream.take()):
                seen += [each["kv"]["mod_revision"] for each in answer["events"]]
            node.start()
            group.whole()
    finally:
        done.set()
        writer.join()
    same(seen, list(range(1, len(seen) + 1)))


def test_a_watch_from_now_on(group: Group) -> None:
    """A follower that lags does not send a change that was answered before the watch began."""
    group.three()
    leader, follower = Client(group.leader().api), Client(group.followers()[0].api)
    stream = follower.stream("Watch")
    for _ in range(50):
        while (put := leader.begin("Put", key=b"k")).exception(60):
            continue
        stream.send(create={"key": b"k", "filters": b"\0"})
        created = stream.take()["header"]["revision"]
        expect(created >= put.result()["header"]["revision"], created)


def test_leases_and_locks_outlive_the_leader(group: Group) -> None:
    """A renewed lease and its lock stay. A new leader does not begin a lease's time again."""
    group.three()
    leader, etcd = group.leader(), Client(group.followers()[0].api)
    lease, idle = etcd.lease(6), etcd.lease(600)
    etcd.call("Lock", name=b"l", lease=lease)
    waiting = etcd.begin("Lock", name=b"l", lease=idle)
    until(lambda: len(etcd.keys(b"l/")) == 2, "it waits")
    stream = etcd.stream("LeaseKeepAlive")
    for turn in range(16):
        time.sleep(0.5)
        if turn == 10:
            leader.kill()
        sent = time.monotonic()
        same(bare(stream.send(id=lease).take()), {"id": lease, "ttl": 6})
    expect(etcd.call("LeaseTimeToLive", id=idle)["ttl"] < 596, "its time began again")
    waiting.result(60)
    expect(time.monotonic() - sent >= 6, "the lock was lost early")


def test_without_a_quorum(group: Group) -> None:
    """Those who demand a leader are told. The others wait, or read what the node has."""
    nodes = group.three()
    etcd = Client(nodes[0].api)
    etcd.put(b"k")
    strict, patient = etcd.watch(HAS_LEADER, key=b"k"), etcd.watch(key=b"k")
    for each in nodes[1:]:
        each.kill()
    same(strict.take(), {"end": NO_LEADER})
    same(etcd.refusal("Range", HAS_LEADER, key=b"k", serializable=1), NO_LEADER)
    same(etcd.stream("Watch", HAS_LEADER).take(), {"end": NO_LEADER})
    same(etcd.watch(key=b"k", start_revision=2).events(1)[0]["kv"]["mod_revision"], 2)
    same(etcd.refusal("Put", key=b"k"), ("DEADLINE_EXCEEDED", "context deadline exceeded"))
    nodes[1].start()
    until(lambda: not etcd.begin("Put", key=b"k").exception(60), "a write")
    same(patient.events(1)[0]["kv"]["mod_revision"], 3)


def syncs_of(node: Node) -> int:
    """How often its log was made durable."""
    with urllib.request.urlopen(f"http://127.0.0.1:{node.admin}/metrics", timeout=60) as answer:
        text = answer.read().decode()
    found = re.search(r"^tarn_wal_fsync_duration_seconds_count (\d+)", text, re.M)
    expect(found, "no such metric")
    return int(found[1]) if found else 0


def test_writes_of_one_connection_share_syncs(group: Group) -> None:
    """The node finds 500 puts in one connection when its pause ends."""
    node = lone_node(group)
    etcd = Client(node.api)
    etcd.put(b"k")
    before = syncs_of(node)
    node.pause()
    puts = [etcd.begin("Put", key=b"k") for _ in range(500)]
    time.sleep(1)
    node.resume()
    for each in puts:
        each.result(60)
    expect(syncs_of(node) - before < 250, f"{syncs_of(node) - before} syncs")
