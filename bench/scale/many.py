# SPDX-License-Identifier: Apache-2.0
"""A million tables beside a thousand: a commit, the bytes of the state, and a new follower."""

import contextlib
import http.client
import json
import os
import random
import re
import statistics
import subprocess
import sys
import tempfile
import threading
import time
import urllib.request
import uuid
from collections.abc import Iterator
from typing import Any

ROOT = os.path.dirname(os.path.dirname(os.path.dirname(os.path.abspath(__file__))))
sys.path.insert(0, os.path.join(ROOT, "test", "support"))

import node as nodes  # noqa: E402
from figures import planned, say  # noqa: E402

FEW = 1000
Json = dict[str, Any]


class Catalog:
    """A node that can get followers, and one connection to it."""

    def __init__(self, data: str, files: str, name: str, *flags: str) -> None:
        self.peer = f"127.0.0.1:{nodes.free_ports(1)[0]}"
        self.node = nodes.Node(nodes.TARN, f"{data}/{name}", arguments=[
            "--node-name", name, "--peer-listen", self.peer, "--maintenance", "off",
            "--warehouse", f"lake=file://{files},publish=async", *flags])
        self.connection = http.client.HTTPConnection("127.0.0.1", self.node.port, timeout=600)
        self.route = ""

    def call(self, method: str, path: str, body: Json | None = None) -> bytes:
        """The answer, which must be a success."""
        self.connection.request(method, path, body and json.dumps(body),
                                {"Content-Type": "application/json"})
        answer = self.connection.getresponse()
        text = answer.read()
        assert answer.status == 200, text
        return text

    def tarn(self, *words: str) -> str:
        """What a command prints."""
        return subprocess.run([nodes.TARN, *words], check=True, stdout=subprocess.PIPE, text=True,
                              env={**os.environ, "TARN_URI": self.node.uri,
                                   "TARN_ADMIN_URI": self.node.admin_uri}).stdout

    def metric(self, name: str) -> float:
        """The sum of its series."""
        with urllib.request.urlopen(f"{self.node.admin_uri}/metrics") as page:
            return sum(map(float, re.findall(rf"(?m)^{name}\S* (\S+)$", page.read().decode())))

    def state_bytes(self) -> float:
        """Once every metadata.json is written."""
        while self.metric("tarn_publish_pending") > 0:
            time.sleep(0.2)
        time.sleep(2)
        return self.metric('tarn_state_size_bytes{area="used"')

    def fill(self, count: int) -> list[str]:
        """Creates tables of 12 columns, and returns their names."""
        self.tarn("bench", "list", "--uri", self.node.uri, "--warehouse", "lake", "--json",
                  "--tables", str(count), "--repeat", "1")
        self.connection.close()
        (namespace,), = json.loads(self.call("GET", "/v1/lake/namespaces"))["namespaces"]
        self.route = f"/v1/lake/namespaces/{namespace}"
        listed = json.loads(self.call("GET", f"{self.route}/tables"))
        names = [each["name"] for each in listed["identifiers"]]
        assert len(names) == count
        return names

    def commit(self, table: str, added: Json) -> float:
        """The seconds of an append."""
        began = time.perf_counter()
        self.call("POST", f"{self.route}/tables/{table}", {"requirements": [], "updates": [
            {"action": "add-snapshot", "snapshot": added},
            {"action": "set-snapshot-ref", "ref-name": "main", "type": "branch",
             "snapshot-id": added["snapshot-id"]}]})
        return time.perf_counter() - began


@contextlib.contextmanager
def running(*arguments: str) -> Iterator[Catalog]:
    """A node for a while."""
    catalog = Catalog(*arguments)
    catalog.node.extra += ["--peers", f"{catalog.node.name}={catalog.peer}"]
    try:
        catalog.node.start()
        yield catalog
    finally:
        catalog.node.kill()


def snapshot(parent: Json | None = None) -> Json:
    """As Spark 4 writes one, with numbers that differ as real ones do."""
    number, before = random.getrandbits(63), parent["summary"] if parent else {}
    added = {"data-files": random.randint(1, 200), "records": random.randint(1, 10**8),
             "files-size": random.randint(1, 10**10)}
    application = f"application_1761000000000_{random.randint(0, 9999):04}"
    return {
        "sequence-number": parent["sequence-number"] + 1 if parent else 1, "snapshot-id": number,
        **({"parent-snapshot-id": parent["snapshot-id"]} if parent else {}),
        "timestamp-ms": int(time.time() * 1000), "schema-id": 0,
        "manifest-list": "s3://lake/warehouse/shop/orders/metadata/"
                         f"snap-{number}-1-{uuid.uuid4()}.avro",
        "summary": {
            "operation": "append", "spark.app.id": application,
            **{f"added-{key}": str(value) for key, value in added.items()},
            "changed-partition-count": str(random.randint(1, 20)),
            **{f"total-{key}": str(int(before.get(f"total-{key}", 0)) + value)
               for key, value in added.items()},
            "total-delete-files": "0", "total-position-deletes": "0",
            "total-equality-deletes": "0", "engine-version": "4.0.1", "app-id": application,
            "engine-name": "spark", "iceberg-version":
                "Apache Iceberg 1.10.0 (commit 2114bf631e49af532d66e2ce148ee49dd1dd1f1f)"}}


def histories(data: str, files: str, commits: int, tables: int, has_history: bool = True) -> float:
    """The bytes of state for a snapshot, where each table has so many, without a change feed."""
    node = f"h{commits}-{has_history:d}"
    with running(data, f"{files}/{node}", node, "--events.keep", "0") as catalog:
        if not has_history:
            catalog.tarn("warehouse", "update", "lake", "--history-seconds", "0")
        names = catalog.fill(tables)
        before, log = catalog.state_bytes(), catalog.metric("tarn_wal_bytes")
        heads: dict[str, Json] = {}
        for _ in range(commits):
            for name in names:
                heads[name] = snapshot(heads.get(name))
                catalog.commit(name, heads[name])
        each = (catalog.state_bytes() - before) / commits / tables
        case = f"tables of {commits} snapshots" + ("" if has_history else ", without history")
        say(case, "state_bytes_per_snapshot", each, "B")
        say(case, "over_formula", each * commits / (
            planned("new") * min(commits, 40) + planned("old") * max(commits - 40, 0)
            + planned("version") * min(commits, 100)
            + planned("history") * commits * has_history), "ratio")
        say(case, "log_bytes_per_commit",
            (catalog.metric("tarn_wal_bytes") - log) / commits / tables, "B")
    return each


def follower(leader: Catalog, data: str, files: str, unused: list[str]) -> None:
    """Adds a node while a client commits, until it votes."""
    new, times, ended = Catalog(data, files, "new"), list[float](), threading.Event()

    def write() -> None:
        while unused and not ended.wait(0.002):
            times.append(leader.commit(unused.pop(), snapshot()))
    writer = threading.Thread(target=write)
    new.node.launch()
    try:
        new.node.wait_until(new.node.listens)
        writer.start()
        began = time.monotonic()
        leader.tarn("cluster", "add", "new", new.peer)
        new.node.wait_until(lambda: leader.tarn("cluster", "members").count("voter") == 2, 3600)
        say("a new follower", "seconds", time.monotonic() - began, "s")
        assert writer.is_alive(), "the load has ended"
    finally:
        ended.set()
        writer.join()
        new.node.kill()
    say("a new follower", "commit_p50_ms", statistics.median(times) * 1000, "ms")
    say("a new follower", "commit_max_ms", max(times) * 1000, "ms")


def measure(folder: str, files_folder: str, count: int) -> None:
    """Prints the figures, and those of the goals last."""
    with tempfile.TemporaryDirectory(prefix="tarn-scale-", dir=folder) as data, \
            tempfile.TemporaryDirectory(prefix="tarn-scale-", dir=files_folder) as files:
        histories(data, files, 25, 400)
        packed = histories(data, files, 1000, 10)
        histories(data, files, 1000, 10, has_history=False)
        with running(data, f"{files}/few", "few") as few, \
                running(data, f"{files}/many", "many") as many:
            names = {few: few.fill(FEW), many: many.fill(count)}
            size = many.state_bytes()
            say(f"{count} tables", "state_bytes_per_table", size / count, "B")
            say(f"{count} tables", "over_formula",
                size / (planned("table") * count + planned("event") * min(count, 100_000)), "ratio")
            say(f"{count} tables", "resident_mib", many.node.rss_bytes() / 2**20, "MiB")
            times: dict[Catalog, list[float]] = {few: [], many: []}
            for catalog, unused in names.items():
                catalog.connection.close()
                random.shuffle(unused)
            for _ in range(FEW):
                for catalog, unused in names.items():
                    times[catalog].append(catalog.commit(unused.pop(), snapshot()))
            follower(many, data, f"{files}/many", names[many])
    say("goals", "state_bytes_per_snapshot", packed, "B")
    say("goals", "million_tables_commit_ratio",
        statistics.median(times[many]) / statistics.median(times[few]), "ratio")
