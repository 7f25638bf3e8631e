# SPDX-License-Identifier: Apache-2.0
"""The Lock and Election services, also against the keys that etcd's own client makes."""

import shutil
import subprocess

from client import Client, bare, same, server
from harness import Group, Skip, expect
from waiting import until


def until_count(etcd: Client, name: bytes, count: int) -> None:
    """Waits until a lock has so many contenders."""
    until(lambda: len(etcd.keys(name + b"/")) == count, f"{count} contenders")


def test_lock(group: Group) -> None:
    """Contenders get it in order. One that gives up deletes its key."""
    with server(group) as etcd:
        leases = [etcd.lease() for _ in range(4)]
        held = etcd.call("Lock", name=b"l", lease=leases[0])["key"]
        same(held, b"l/%x" % leases[0])
        same(etcd.call("Lock", name=b"l", lease=leases[0])["key"], held)
        waiting = []
        for lease in leases[1:]:
            waiting.append(etcd.begin("Lock", name=b"l", lease=lease))
            until_count(etcd, b"l", len(waiting) + 1)
        waiting[0].cancel()
        until_count(etcd, b"l", 3)
        expect(not waiting[1].done(), "the lock is held twice")
        etcd.call("Unlock", key=held)
        same(waiting[1].result(60)["key"], b"l/%x" % leases[2])
        expect(not waiting[2].done(), "the lock is held twice")
        etcd.call("LeaseRevoke", id=leases[3])
        etcd.call("LeaseRevoke", id=leases[2])
        same(waiting[2].exception(60).details(), "mutex: session is expired")
        same(etcd.refusal("Lock", name=b"l", lease=5),
             ("UNKNOWN", "etcdserver: requested lease not found"))
        expect(etcd.call("Lock", name=b"l")["key"].startswith(b"l/"), "without a lease")


def test_lock_of_etcdctl(group: Group) -> None:
    """etcdctl locks by transactions and watches. It and the service exclude each other."""
    if shutil.which("etcdctl") is None:
        raise Skip("etcdctl is not installed")
    with server(group) as etcd:
        held = etcd.call("Lock", name=b"l", lease=etcd.lease())["key"]
        with subprocess.Popen(["etcdctl", f"--endpoints=127.0.0.1:{etcd.port}", "lock", "l",
                               "--dial-timeout=60s"], stdout=subprocess.PIPE) as other:
            try:
                until_count(etcd, b"l", 2)
                waiting = etcd.begin("Lock", name=b"l", lease=etcd.lease())
                until_count(etcd, b"l", 3)
                etcd.call("Unlock", key=held)
                expect(other.stdout and other.stdout.readline().startswith(b"l/"), "it has no lock")
                expect(not waiting.done(), "the lock is held twice")
            finally:
                other.terminate()
        waiting.result(60)


def test_election(group: Group) -> None:
    """An observer sees each leader and each of its values."""
    with server(group) as etcd:
        same(etcd.refusal("Leader", name=b"e"), ("UNKNOWN", "election: no leader"))
        lease = etcd.lease()
        observer = etcd.stream("Observe").send(name=b"e").close()
        first = etcd.call("Campaign", name=b"e", lease=lease, value=b"1")["leader"]
        same(first, {"name": b"e", "key": b"e/%x" % lease, "rev": 2, "lease": lease})
        same(observer.take()["kv"]["value"], b"1")
        second = etcd.begin("Campaign", name=b"e", lease=etcd.lease(), value=b"other")
        until_count(etcd, b"e", 2)
        etcd.call("Proclaim", leader=first, value=b"2")
        same(etcd.call("Campaign", name=b"e", lease=lease, value=b"3")["leader"], first)
        same(etcd.call("Leader", name=b"e")["kv"]["value"], b"3")
        same(bare(etcd.call("Resign", leader=first)), {})
        same(second.result(60)["leader"]["rev"], 3)
        same([observer.take()["kv"]["value"] for _ in range(3)], [b"2", b"3", b"other"])
        same(etcd.refusal("Proclaim", leader=first), ("UNKNOWN", "election: not leader"))
        same(etcd.refusal("Resign"), ("UNKNOWN", '"leader" field must be provided'))
