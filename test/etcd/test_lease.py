# SPDX-License-Identifier: Apache-2.0
"""The Lease service."""

import time

from client import MINUS_ONE, Client, bare, lone_node, same, server
from harness import Group, expect

NOT_FOUND = ("NOT_FOUND", "etcdserver: requested lease not found")


def test_rules(group: Group) -> None:
    """Grants, their limits, keys that come and go, and a revocation at one revision."""
    with server(group) as etcd:
        same(bare(etcd.call("LeaseGrant", ttl=-5, id=7)), {"id": 7, "ttl": 2})
        same(etcd.refusal("LeaseGrant", ttl=9_000_000_001),
             ("OUT_OF_RANGE", "etcdserver: too large lease TTL"))
        later, sooner = etcd.lease(900), etcd.lease(600)
        same(etcd.refusal("LeaseGrant", ttl=5, id=later),
             ("FAILED_PRECONDITION", "etcdserver: lease already exists"))
        same([each["id"] for each in etcd.call("LeaseLeases")["leases"]][-2:], [sooner, later])
        same(etcd.refusal("Put", key=b"a", lease=8), NOT_FOUND)
        for key in (b"d", b"c", b"b", b"a"):
            etcd.put(key, lease=later)
        etcd.put(b"b")
        etcd.put(b"c", lease=sooner)
        revision = etcd.put(b"d", ignore_lease=1)
        left = etcd.call("LeaseTimeToLive", id=sooner, keys=1)
        expect(500 < left["ttl"] < 600 and (left["granted"], left["key"]) == (600, b"c"), left)
        watch = etcd.watch(key=b"\0", range_end=b"\0")
        same(etcd.call("LeaseRevoke", id=later)["header"]["revision"], revision + 1)
        same([each["kv"] for each in watch.take()["events"]],
             [{"key": key, "mod_revision": revision + 1} for key in (b"a", b"d")])
        same(etcd.refusal("LeaseRevoke", id=later), NOT_FOUND)
        same(bare(etcd.call("LeaseTimeToLive", id=later)), {"id": later, "ttl": MINUS_ONE})


def test_keep_alive_and_expiry(group: Group) -> None:
    """Answers come in order. A lease ends by itself, and not before its time."""
    with server(group) as etcd:
        long, short = etcd.lease(), etcd.lease(4)
        etcd.put(b"k", lease=short)
        watch, stream = etcd.watch(key=b"k"), etcd.stream("LeaseKeepAlive")
        time.sleep(1)
        sent = time.monotonic()
        stream.send(id=long).send(id=99).send(id=short).close()
        same([bare(stream.take()) for _ in range(4)],
             [{"id": long, "ttl": 300}, {"id": 99}, {"id": short, "ttl": 4}, {"end": ("OK", "")}])
        same(watch.events(1)[0]["type"], 1)
        expect(time.monotonic() - sent >= 4, "it has ended early")
        same(etcd.call("LeaseLeases")["leases"], [{"id": long}])


def test_renewals_of_a_busy_leader_survive_a_kill(group: Group) -> None:
    """The last renewal is in memory only. After a restart the lease has its whole time again."""
    node = lone_node(group)
    etcd = Client(node.api)
    lease, stream = etcd.lease(60), etcd.stream("LeaseKeepAlive")
    for _ in range(2):
        time.sleep(2)
        for _ in range(3000):
            stream.send(id=lease)
        same({stream.take()["ttl"] for _ in range(3000)}, {60})
    sent = time.monotonic()
    same(stream.send(id=lease).take()["ttl"], 60)
    node.kill()
    node.start()
    node.until_ready()
    left = Client(node.api).call("LeaseTimeToLive", id=lease)["ttl"]
    expect(left + 1 + time.monotonic() - sent >= 60, left)


def test_time_stands_without_a_leader(group: Group) -> None:
    """Neither a pause nor a restart uses up a lease, since its client could not renew it."""
    node = lone_node(group)
    lease = Client(node.api).lease(20)
    node.pause()
    time.sleep(10)
    node.resume()
    Client(node.api).put(b"k", lease=lease)
    node.kill()
    time.sleep(10)
    node.start()
    node.until_ready()
    left = Client(node.api).call("LeaseTimeToLive", id=lease, keys=1)
    same((left["granted"], left["key"]), (20, b"k"))
    expect(left["ttl"] > 10, left)
