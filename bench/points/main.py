#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""What history costs a commit and a load, how long a point takes, and how long a restore.

bench/README.md has the method. Standard output is one JSON object for each line.
"""

import argparse
import concurrent.futures
import contextlib
import ctypes
import http.client
import importlib.util
import json
import pathlib
import re
import statistics
import sys
import tempfile
import threading
import time
from collections.abc import Callable, Iterator
from typing import Any

ROOT = pathlib.Path(__file__).resolve().parents[2]
sys.path += [str(ROOT / each) for each in ("bench", "bench/scale", "test/support")]

import many  # noqa: E402
from lake import Lake  # noqa: E402
from node import STEADY_LEADER  # noqa: E402
from world import World  # noqa: E402

Json = dict[str, Any]
MANAGE = "/management/v1/warehouse/lake"
QUIET = ("--maintenance", "off", "--measure-every", "0s", "--worker", "off")
SCHEMA = {"type": "struct", "fields": [
    {"id": number, "name": f"c{number}", "type": "long", "required": False}
    for number in range(1, 13)]}


def say(case: str, metric: str, value: float, unit: str) -> None:
    """One line of the result."""
    print(json.dumps({"bench": "points", "case": case, "metric": metric,
                      "value": float(f"{value:.4g}"), "unit": unit}), flush=True)


def now_ms() -> int:
    """A time after every answered change, and before every later one."""
    time.sleep(0.002)
    found = time.time_ns() // 10**6
    time.sleep(0.25)  # the time of a cluster's log lags behind the clocks
    return found


class Client:
    """One connection to a node, and the tables of the namespace `ns`."""

    def __init__(self, port: int, token: str = "") -> None:
        self.connection = http.client.HTTPConnection("127.0.0.1", port, timeout=600)
        self.headers = {"Content-Type": "application/json",
                        **({"Authorization": f"Bearer {token}"} if token else {})}
        self.heads: dict[str, Json] = {}

    def send(self, method: str, path: str, body: Json | None = None) -> tuple[int, bytes]:
        """The status and the answer."""
        self.connection.request(method, path, body and json.dumps(body).encode(), self.headers)
        answer = self.connection.getresponse()
        return answer.status, answer.read()

    def call(self, method: str, path: str, body: Json | None = None) -> bytes:
        """The answer, which must be a success."""
        status, answer = self.send(method, path, body)
        assert status // 100 == 2, answer
        return answer

    def create(self, name: str, namespace: str = "ns") -> None:
        """A table of 12 columns."""
        self.call("POST", f"/v1/lake/namespaces/{namespace}/tables",
                  {"name": name, "schema": SCHEMA})

    def append(self, name: str) -> None:
        """A snapshot as Spark writes one."""
        added = self.heads[name] = many.snapshot(self.heads.get(name))
        self.call("POST", f"/v1/lake/namespaces/ns/tables/{name}", {"requirements": [], "updates": [
            {"action": "add-snapshot", "snapshot": added},
            {"action": "set-snapshot-ref", "ref-name": "main", "type": "branch",
             "snapshot-id": added["snapshot-id"]}]})


def metric(world: World, name: str) -> float:
    """The sum of its series on all nodes."""
    return sum(float(value) for node in world.nodes
               for value in re.findall(rf"(?m)^{name}\S* (\S+)$", world.look(node, "/metrics")))


def until_published(world: World, left: int = 0) -> None:
    """Every metadata.json but `left` is written, and the log has noted that."""
    time.sleep(1)
    while metric(world, "tarn_publish_pending") > left:
        time.sleep(0.2)
    time.sleep(1)


def seconds(work: Callable[..., object], *arguments: Any) -> float:
    """Of one call."""
    began = time.perf_counter()
    work(*arguments)
    return time.perf_counter() - began


@contextlib.contextmanager
def new_world(data: str, **options: Any) -> Iterator[World]:
    """With the namespace `ns`."""
    with tempfile.TemporaryDirectory(prefix="tarn-points-", dir=data) as folder, \
            World(*QUIET, is_production=False, folder=folder, **options) as world:
        Client(world.port).call("POST", "/v1/lake/namespaces", {"namespace": ["ns"]})
        yield world


def set_history(world: World, is_kept: bool) -> None:
    """The default window, or none."""
    if not is_kept:
        Lake(world).tarn("warehouse", "update", "lake", "--history-seconds", "0")
    assert ("history-begins-ms" in Lake(world).call("GET", f"{MANAGE}/points")) == is_kept


def overhead(options: argparse.Namespace) -> None:
    """The commit of test/counts, with and without history."""
    spec = importlib.util.spec_from_file_location("counts", ROOT / "test/counts/main.py")
    assert spec and spec.loader
    spec.loader.exec_module(counts := importlib.util.module_from_spec(spec))
    found = {}
    for is_kept in False, True:
        with tempfile.TemporaryDirectory(prefix="tarn-points-", dir=options.data) as folder, \
                counts.Compactions(*QUIET, "--threads", "1", is_production=False,
                                   folder=folder) as lake:
            set_history(lake.world, is_kept)
            node = counts.Counted(lake)
            found[is_kept], _ = node.count(counts.repeated(node.commit), counts.COMMITS)
        say(f"a commit {'with' if is_kept else 'without'} history", "instructions",
            found[is_kept], "1")
    say("goals", "commit_overhead", found[True] / found[False], "ratio")


def row_bytes(world: World) -> int:
    """The keys and values of the state. The size of its file would move by whole pages."""
    class Value(ctypes.Structure):
        _fields_ = (("size", ctypes.c_size_t), ("data", ctypes.c_void_p))
    until_published(world)
    world.stop()
    lmdb, read_only, next_row = ctypes.CDLL("liblmdb.so.0"), 0x20000, 8
    one_unlocked_file = 0x4000 | 0x400000
    env, transaction, cursor = (ctypes.c_void_p() for _ in range(3))
    database, key, value, total = ctypes.c_uint(), Value(), Value(), 0
    file, = pathlib.Path(world.nodes[0].data).glob("state*/data.mdb")
    out = ctypes.byref
    assert not (lmdb.mdb_env_create(out(env)) or lmdb.mdb_env_set_maxdbs(env, 4)
                or lmdb.mdb_env_open(env, bytes(file), read_only | one_unlocked_file, 0)
                or lmdb.mdb_txn_begin(env, None, read_only, out(transaction))
                or lmdb.mdb_dbi_open(transaction, b"state", 0, out(database))
                or lmdb.mdb_cursor_open(transaction, database, out(cursor)))
    while lmdb.mdb_cursor_get(cursor, out(key), out(value), next_row) == 0:
        total += key.size + value.size
    lmdb.mdb_cursor_close(cursor)
    lmdb.mdb_txn_abort(transaction)
    lmdb.mdb_env_close(env)
    world.start()
    return total


def state_growth(data: str, tables: int, commits: int, is_kept: bool) -> float:
    """The bytes for each commit of a user, whose name history keeps too."""
    with new_world(data) as world:
        set_history(world, is_kept)
        token = Lake(world).guarded().token
        client = Client(world.port, token)
        for number in range(tables):
            client.create(f"t{number}")
        before, client = row_bytes(world), Client(world.port, token)
        many.random.seed(1)  # both runs get the same summaries
        for number in range(tables * commits):
            client.append(f"t{number % tables}")
        return (row_bytes(world) - before) / tables / commits


def state_bytes(options: argparse.Namespace) -> None:
    """Short tables, and those that have more versions than their metadata log lists."""
    added = []
    for tables, commits in (40, 25), (2, 1000):
        without, kept = (state_growth(options.data, tables, commits, is_kept)
                         for is_kept in (False, True))
        added.append(kept - without)
        say(f"tables of {commits} commits", "bytes_without_history", without, "B")
        say(f"tables of {commits} commits", "bytes_of_history", added[-1], "B")
    say("goals", "bytes_per_commit", max(added), "B")


def loads(options: argparse.Namespace) -> None:
    """A table at a point, in turn with a twin that has not changed since."""
    ratios = []
    with new_world(options.data) as world:
        client = Client(world.port)
        for snapshots, since in (10, 10), (10, 1000), (2000, 10), (2000, 1000):
            name = f"t{snapshots}_{since}"
            for table in name, f"{name}_twin":
                client.create(table)
                for _ in range(snapshots):
                    client.append(table)
            client.call("POST", f"{MANAGE}/points", {"name": name})
            for _ in range(since):
                client.append(name)
            until_published(world)
            prefix = json.loads(client.call("GET", f"/v1/config?warehouse=lake@{name}"))
            paths = (f"/v1/{(prefix['defaults'] | prefix['overrides'])['prefix']}"
                     f"/namespaces/ns/tables/{name}", f"/v1/lake/namespaces/ns/tables/{name}_twin")
            assert all(client.call("GET", path).count(b'"manifest-list"') == snapshots
                       for path in paths)
            past, present = map(statistics.median, zip(*(
                [seconds(client.call, "GET", path) for path in paths] for _ in range(500))))
            ratios.append(past / present)
            case = f"{snapshots} snapshots, {since} commits since"
            say(case, "present_p50", present * 1e6, "us")
            say(case, "point_p50", past * 1e6, "us")
            say(case, "load_ratio", ratios[-1], "ratio")
    say("goals", "load_ratio", max(ratios), "ratio")


def creation(options: argparse.Namespace) -> None:
    """Two nodes get their points in turn."""
    with tempfile.TemporaryDirectory(prefix="tarn-points-", dir=options.data) as data, \
            tempfile.TemporaryDirectory(dir=options.table_files or data) as files, \
            many.running(data, f"{files}/few", "few", *QUIET[2:]) as few, \
            many.running(data, f"{files}/many", "many", *QUIET[2:]) as large:
        counts = {few: many.FEW, large: options.tables}
        for catalog, count in counts.items():
            catalog.fill(count)
            catalog.state_bytes()
        clients = [Client(catalog.node.port) for catalog in counts]
        medians = [statistics.median(each) for each in zip(*(
            [seconds(client.call, "POST", f"{MANAGE}/points", {"name": f"p{number}"})
             for client in clients] for number in range(100)))]
    for count, median in zip(counts.values(), medians):
        say(f"a point of {count} tables", "create_p50", median * 1e6, "us")
    say("goals", "create_growth", medians[1] / medians[0], "ratio")


def damage(world: World, count: int) -> int:
    """Tables with a snapshot, and then a second one; the time between."""
    clients = [Client(world.leader().port) for _ in range(8)]

    def work(at: int, step: Callable[[Client, str], None]) -> None:
        for number in range(at, count, len(clients)):
            step(clients[at], f"t{number}")
    with concurrent.futures.ThreadPoolExecutor(len(clients)) as pool:
        for step in Client.create, Client.append, Client.append:
            began_ms = now_ms()
            list(pool.map(work, range(len(clients)), [step] * len(clients)))
    until_published(world)
    return began_ms


def restore(options: argparse.Namespace) -> None:
    """Beside a client that commits to a table in another namespace."""
    with new_world(options.data, is_cluster=True) as world:
        good_ms = damage(world, options.restored)
        world.stop()
        for node in world.nodes:  # the tests' long timeout would hide an election
            for flag in STEADY_LEADER[::2]:
                node.drop(flag)
        world.start()
        other, restorer = Client(world.leader().port), Client(world.leader().port)
        other.call("POST", "/v1/lake/namespaces", {"namespace": ["other"]})
        other.create("t", "other")
        ended, commits = threading.Event(), list[tuple[int, float]]()

        def write() -> None:
            while not ended.wait(0.005):
                began = time.perf_counter()
                status, _ = other.send("POST", "/v1/lake/namespaces/other/tables/t", {
                    "requirements": [], "updates": [
                        {"action": "set-properties", "updates": {"n": str(len(commits))}}]})
                commits.append((status, time.perf_counter() - began))
        terms = metric(world, "tarn_raft_term")
        with concurrent.futures.ThreadPoolExecutor(1) as pool:
            writer, began = pool.submit(write), time.perf_counter()
            try:
                answer = restorer.call("POST", f"{MANAGE}/restore",
                                       {"to": str(good_ms), "namespace": ["ns"]})
                took = time.perf_counter() - began
                until_published(world, left=100)  # those of the other client
            finally:
                ended.set()
            writer.result()
        assert len(json.loads(answer)["steps"]) == options.restored
        case = f"a restore of {options.restored} tables"
        say(case, "seconds", took, "s")
        say(case, "elections", (metric(world, "tarn_raft_term") - terms) / len(world.nodes), "1")
        say(case, "other_commits", len(commits), "1")
        say(case, "other_commits_refused", sum(status != 200 for status, _ in commits), "1")
        say("goals", "restore_pause_s", max(waited for _, waited in commits), "s")


def main() -> None:
    """Measures; each part prints the figure of its goal last."""
    parts = {"overhead": overhead, "bytes": state_bytes, "load": loads, "create": creation,
             "restore": restore}
    parser = argparse.ArgumentParser(description=__doc__.split("\n", 1)[0])
    parser.add_argument("--only", choices=parts)
    parser.add_argument("--tables", type=int, default=1_000_000, help="under a new point")
    parser.add_argument("--restored", type=int, default=10_000, help="tables of the restore")
    parser.add_argument("--data", default="/var/tmp", help="where the nodes keep their state")
    parser.add_argument("--table-files", help="another place for the files of --tables")
    parser.add_argument("--json", action="store_true", help="the only form there is")
    options = parser.parse_args()
    for name, part in parts.items():
        if options.only in (None, name):
            part(options)


if __name__ == "__main__":
    main()
