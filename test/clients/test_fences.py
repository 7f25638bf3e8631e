# SPDX-License-Identifier: Apache-2.0
"""Tarn-Fence: only the holder of a lock writes (docs/guides/lock-table.md)."""

import os
import subprocess
import time
from typing import Any, Callable

import etcd_wire
from harness import Response, Target, assert_error, needs_node, set_properties, snapshot
from pyiceberg.exceptions import ForbiddenError
from test_etcd import _need
from test_jobs import expire, numbers, submitted
from test_worker import ended, workers

DEMAND = "commit.fence.lock"
CHANGE = {"updates": [set_properties(a="b")]}


def enter(target: Target, lock: str, lease: str) -> str:
    """Makes a contender's key; returns its fence."""
    put = ("Put", {"key": f"{lock}/{lease}".encode()})
    ((_, said),) = etcd_wire.call_all(target.address, [put])
    return f"{lock}:{said['header']['revision']}"


def leave(target: Target, lock: str, lease: str) -> None:
    etcd_wire.call_all(target.address, [("DeleteRange", {"key": f"{lock}/{lease}".encode()})])


def fenced(fence: str) -> dict[str, str]:
    return {"Tarn-Fence": fence}


def refused(answer: Response, text: str) -> None:
    assert_error(answer, 403, "LockNotHeldException", text)


def forbidden(action: Callable[[], Any], text: str) -> None:
    try:
        action()
    except ForbiddenError as error:
        assert "LockNotHeldException" in str(error) and text in str(error), error
    else:
        raise AssertionError("it was not refused")


@needs_node
def test_pyiceberg_that_lost_its_lock(target: Target) -> None:
    """The second writer has its fence in the token. The appends of both could be rebased."""
    lock, name = target.name("/lock"), (target.namespace(), "t")
    plain = target.catalog().create_table(
        name, numbers(0).schema, properties={DEMAND: lock, "commit.append-rebase.enabled": "true",
                                             "commit.retry.num-retries": "0"})
    first = target.catalog(**{"header.Tarn-Fence": enter(target, lock, "b")}).load_table(name)
    catalog = target.catalog(token="tarn-fence:" + enter(target, lock, "a"))
    second = catalog.load_table(name)
    first.append(numbers(0))
    forbidden(lambda: plain.append(numbers(10)), "no fence")
    forbidden(lambda: catalog.load_table(name).append(numbers(20)), "was not created at")
    leave(target, lock, "b")
    second.append(numbers(30))  # it has not seen the first append
    forbidden(lambda: first.append(numbers(40)), "was not created at")
    rows = sorted(catalog.load_table(name).scan().to_arrow()["id"].to_pylist())
    assert rows == [*range(10), *range(30, 40)], rows


@needs_node
def test_under_etcdctl_lock(target: Target) -> None:
    """The first holder loses its lease while its command runs, and the second one takes over."""
    lock, name = target.name("lock"), (target.namespace(), "t")
    target.catalog().create_table(name, numbers(0).schema, properties={DEMAND: lock})
    etcdctl = [_need(target, "etcdctl"), "--endpoints", target.address]
    environment = {**os.environ, "ETCDCTL_API": "3"}

    def contend() -> subprocess.Popen[str]:
        return subprocess.Popen(
            [*etcdctl, "lock", lock, "--", "sh", "-c", "echo $ETCD_LOCK_KEY@$ETCD_LOCK_REV; "
             "while kill -0 $PPID 2>&-; do sleep 0.1; done"],
            stdout=subprocess.PIPE, text=True, env=environment)

    def append(fence: str, first: int) -> None:
        target.catalog(**{"header.Tarn-Fence": fence}).load_table(name).append(numbers(first))

    holders = [contend()]
    try:
        old = holders[0].stdout.readline().strip()
        holders.append(contend())
        append(old, 0)
        lease = old.rpartition("@")[0].rpartition("/")[2]
        subprocess.run([*etcdctl, "lease", "revoke", lease], env=environment, check=True,
                       capture_output=True, timeout=60)
        append(holders[1].stdout.readline().strip(), 10)
        forbidden(lambda: append(old, 20), "is gone")
    finally:
        for holder in holders:
            holder.kill()
            holder.wait()
            holder.stdout.close()
    assert len(target.catalog().load_table(name).scan().to_arrow()) == 20


@needs_node
def test_every_change_of_a_table_that_demands_a_lock(target: Target) -> None:
    lock, other, space = target.name("lock"), target.name("lock"), target.namespace()
    held, wrong = fenced(enter(target, lock, "1")), fenced(enter(target, other, "1"))
    tables = f"/namespaces/{space}/tables"
    target.table(space, "free")
    made = {name: target.table(space, name, properties={DEMAND: lock}) for name in "abcde"}

    def ident(name: str) -> dict[str, Any]:
        return {"namespace": [space], "name": name}

    for method, path, body in (
            ("POST", f"{tables}/a", CHANGE),
            ("POST", "/transactions/commit", {"table-changes": [
                {"identifier": ident(name), **CHANGE} for name in ("free", "a")]}),
            ("POST", f"{tables}/a", {"updates": [{"action": "remove-properties",
                                                  "removals": [DEMAND]}]}),
            ("POST", "/tables/rename", {"source": ident("b"), "destination": ident("moved")}),
            ("DELETE", f"{tables}/moved", None),
            ("DELETE", f"{tables}/c?force=true", None),
            ("POST", f"{tables}/d/unregister", None),
            ("POST", f"/namespaces/{space}/register",
             {"name": "e", "metadata-location": made["e"]["metadata-location"], "overwrite": True}),
            ("POST", f"{tables}/e", CHANGE)):
        free = target.v1("GET", f"{tables}/free").etag
        refused(target.v1(method, path, body), "no fence")
        refused(target.v1(method, path, body, wrong), "another lock")
        assert target.v1("GET", f"{tables}/free").etag == free
        answer = target.v1(method, path, body, held)
        assert answer.status in (200, 204), (path, answer)
    assert target.v1("DELETE", f"{tables}/a").status == 204
    assert_error(target.v1("POST", f"{tables}/free",
                           {"updates": [set_properties(**{DEMAND: "a b"})]}), 400, text=DEMAND)


@needs_node
def test_a_commit_that_has_happened_is_answered(target: Target) -> None:
    """Without an idempotency key. A client that is refused deletes the files of its commit."""
    lock, space = target.name("lock"), target.namespace()
    target.table(space, properties={DEMAND: lock})
    held = fenced(enter(target, lock, "1"))
    for number, path in ((1, f"/namespaces/{space}/tables/t"), (2, "/transactions/commit")):
        body: dict[str, Any] = {
            "identifier": {"namespace": [space], "name": "t"},
            "updates": [{"action": "add-snapshot", "snapshot": snapshot(number, number)}]}
        body = body if number == 1 else {"table-changes": [body]}
        assert target.v1("POST", path, body, held).status in (200, 204)
        leave(target, lock, "1")
        assert target.v1("POST", path, body, held).status in (200, 204)
        refused(target.v1("POST", f"/namespaces/{space}/tables/t", CHANGE, held), "nobody holds")
        held = fenced(enter(target, lock, "1"))


@needs_node
def test_other_writes_and_reads(target: Target) -> None:
    lock = target.name("lock")
    held = fenced(enter(target, lock, "1"))
    waits = fenced(enter(target, lock, "2"))
    for path, body in ((f"/v1{target.prefix}/namespaces", {"namespace": [target.name()]}),
                       ("/management/v1/tasks", {"kind": "x", "queue": target.name("queue")})):
        refused(target.send("POST", path, body, waits), lock)
        for bad in ("", lock, f"{lock}:x"):
            assert_error(target.send("POST", path, body, fenced(bad)), 400, text="NAME:REVISION")
        assert_error(target.send("POST", path, body, {
            **held, "Authorization": "Bearer tarn-fence:" + waits["Tarn-Fence"]}), 400, text="two")
        assert target.send("POST", path, body, held).status in (200, 201)
        assert target.send("GET", path, None, waits).status == 200


@needs_node
def test_maintenance_needs_no_lock(target: Target) -> None:
    space = target.namespace()
    table = target.catalog().create_table((space, "t"), numbers(0).schema)
    table.append(numbers(0))
    table.append(numbers(10))
    table.transaction().set_properties({DEMAND: target.name("lock")}).commit_transaction()
    queue = target.name("queue")
    with workers() as start:
        start(target, queue)
        task = ended(target, submitted(target, kind="rewrite-manifests", queue=queue, input={
            "warehouse": "lake", "namespace": [space], "table": "t"}))
    assert task["state"] == "done" and task["result"]["commits"] == 1, task
    task = expire(target, space, **{"older-than-ms": int(time.time() * 1000) + 1000, "keep": 1})
    assert task["state"] == "done" and task["result"]["removed-snapshots"] == 2, task
