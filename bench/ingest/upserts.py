#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Upserts from Kafka into a large table: rows for each CPU second of the worker, and its memory.

    bench/ingest/upserts.py [--json] [--quick] [--keys N] [--rows N] [--format-version 2|3] ...

DuckDB writes a table with `--keys` rows in files of a million. A pipeline first gets one message,
for which it must build its index. Then it gets `--rows` JSON messages with keys drawn evenly from
the whole table, so each commit deletes rows in every file. See docs/guides/upserts.md.
"""

import argparse
import contextlib
import json
import os
import random
import subprocess
import sys
import tempfile
import time
import urllib.request
from typing import Any

ROOT = os.path.dirname(os.path.dirname(os.path.dirname(os.path.abspath(__file__))))
sys.path += [os.path.join(ROOT, "demo"), os.path.join(ROOT, "test", "support")]

import duckdb  # noqa: E402
import engines  # noqa: E402
import pyarrow  # noqa: E402
from broker import Broker  # noqa: E402
from node import Node  # noqa: E402

MESSAGE_KEYS = {"none": None, "text": "%d", "json": '{"id":%d}'}
FILE_ROWS = 1_000_000
PATIENCE_S = 3600
PIPELINES = "/management/v1/warehouse/lake/pipelines"
COLUMNS = pyarrow.schema([("id", pyarrow.int64()), ("version", pyarrow.int64()),
                          ("amount", pyarrow.int64()), ("note", pyarrow.string())])


class Bench:
    """A node, a broker and one worker."""

    def __init__(self, options: argparse.Namespace, node: Node, broker: Broker) -> None:
        self.options, self.node, self.broker = options, node, broker
        self.catalog = engines.pyiceberg_catalog(node.uri, "lake")

    def call(self, path: str, body: Any = None) -> Any:
        request = urllib.request.Request(
            self.node.uri + path, data=None if body is None else json.dumps(body).encode(),
            headers={"Content-Type": "application/json"})
        with urllib.request.urlopen(request, timeout=60) as answer:
            return json.loads(answer.read() or "null")

    def tell(self, metric: str, value: float, unit: str) -> None:
        case = f"upserts-v{self.options.format_version}"
        row = {"bench": "ingest", "case": case, "metric": metric, "value": round(value, 2),
               "unit": unit}
        print(json.dumps(row) if self.options.json else f"{case}  {metric:24}{value:14,.2f} {unit}",
              flush=True)

    def make_table(self) -> None:
        self.catalog.create_namespace("db")
        table = self.catalog.create_table("db.t", COLUMNS)
        folder = table.location().removeprefix("file://") + "/data"
        os.makedirs(folder, exist_ok=True)
        paths = []
        for first in range(0, self.options.keys, FILE_ROWS):
            paths.append(f"{folder}/{first}.parquet")
            duckdb.sql(
                "COPY (SELECT i AS id, 0::BIGINT AS version, (hash(i) % 100000)::BIGINT AS amount, "
                f"'note ' || i % 1000 AS note FROM range({first}, "
                f"{min(first + FILE_ROWS, self.options.keys)}) r(i)) TO '{paths[-1]}' "
                "(COMPRESSION zstd)")
        table.add_files([f"file://{path}" for path in paths])
        self.call("/v1/namespaces/db/tables/t", {"requirements": [], "updates": [
            {"action": "upgrade-format-version", "format-version": self.options.format_version}]})

    def produce(self) -> int:
        """Returns the sum of the keys' last versions."""
        chance, last, form = random.Random(1), {}, MESSAGE_KEYS[self.options.message_key]
        producer = self.broker.producer(linger_ms=100, compression_type="lz4")
        for version in range(1, self.options.rows + 1):
            key = chance.randrange(self.options.keys)
            last[key] = version
            value = (f'{{"id":{key},"version":{version},"amount":{key % 99991},'
                     f'"note":"note {version % 1000}"}}')
            while len(producer) >= 50000:
                producer.poll(0.01)
            producer.produce("changes", value, None if form is None else form % key)
        assert producer.flush(PATIENCE_S) == 0
        return sum(last.values())

    def until_committed(self, offset: int) -> Any:
        deadline = time.monotonic() + PATIENCE_S
        while True:
            state = self.call(f"{PIPELINES}/t")
            if sum(each["next"] for each in state["partitions"]) == offset:
                return state
            is_well = "problem" not in state or any(
                words in state["problem"] for words in ("waits for a worker", "for its index"))
            assert is_well and time.monotonic() < deadline, state
            time.sleep(0.05)

    def measure(self, worker: subprocess.Popen[bytes]) -> None:
        options = self.options
        self.broker.produce("changes", ['{"id":0,"version":0}'])
        began = time.monotonic()
        self.call(PIPELINES, {"name": "t", "brokers": self.broker.address, "topics": ["changes"],
                              "namespace": ["db"], "table": "t", "key": ["id"],
                              "freshness-ms": options.freshness_ms})
        self.call(f"{PIPELINES}/t/resume", {"from": "same"})  # the table has rows already
        self.until_committed(1)
        built = cpu_seconds(worker.pid)
        self.tell("rebuild_seconds", time.monotonic() - began, "s")
        self.tell("rebuild_cpu_seconds", built, "s")
        versions = self.produce()
        state = self.until_committed(options.rows + 1)
        self.tell("upsert_rows_s_core", options.rows / max(cpu_seconds(worker.pid) - built, 0.01),
                  "rows/s")
        self.tell("rows_per_commit", options.rows / (state["commits"] - 1), "rows")
        self.tell("worker_peak_mib", peak_mib(worker.pid), "MiB")
        with contextlib.closing(engines.duckdb_connection(self.node.uri, "lake")) as reader:
            seen = reader.sql("SELECT count(*), sum(id), sum(version) FROM lake.db.t").fetchone()
        assert seen == (options.keys, options.keys * (options.keys - 1) // 2, versions), seen


def cpu_seconds(pid: int) -> float:
    with open(f"/proc/{pid}/stat", encoding="ascii", errors="replace") as file:
        ticks = sum(map(int, file.read().rsplit(")", 1)[1].split()[11:13]))
    return ticks / os.sysconf("SC_CLK_TCK")


def peak_mib(pid: int) -> float:
    with open(f"/proc/{pid}/status", encoding="ascii", errors="replace") as file:
        return next(int(line.split()[1]) for line in file if line.startswith("VmHWM")) / 1024


def run(options: argparse.Namespace, folder: str, ending: contextlib.ExitStack) -> None:
    broker = Broker(os.path.join(folder, "kafka"))
    node = Node(options.binary, os.path.join(folder, "data"),
                arguments=["--worker", "off", "--maintenance", "off"])
    ending.callback(broker.kill)
    broker.start()
    broker.create_topic("changes", options.partitions)
    node.start()
    ending.callback(node.kill)
    bench = Bench(options, node, broker)
    bench.make_table()
    with open(os.path.join(folder, "worker.log"), "wb") as log:
        worker = subprocess.Popen(
            [options.binary, "worker", "--uri", node.uri, "--queue", "streams", "--parallel", "1",
             "--memory", options.memory, "--scratch", os.path.join(folder, "scratch")],
            stdin=subprocess.DEVNULL, stdout=log, stderr=log)
    ending.callback(worker.wait)
    ending.callback(worker.kill)
    bench.measure(worker)


def main(arguments: list[str] | None = None) -> None:
    parser = argparse.ArgumentParser(description=__doc__,
                                     formatter_class=argparse.RawTextHelpFormatter)
    parser.add_argument("--binary", default=os.environ.get("TARN", f"{ROOT}/build/tarn"))
    parser.add_argument("--json", action="store_true", help="one object a line")
    parser.add_argument("--quick", action="store_true", help="a smoke run")
    parser.add_argument("--keys", type=int, default=10_000_000, help="rows of the table")
    parser.add_argument("--rows", type=int, default=5_000_000, help="messages")
    parser.add_argument("--format-version", type=int, choices=(2, 3), default=3)
    parser.add_argument("--message-key", choices=MESSAGE_KEYS, default="none",
                        help="the worker compares a message's key with the key of its row")
    parser.add_argument("--partitions", type=int, default=1,
                        help="with several, the worker remembers the order of keys")
    parser.add_argument("--freshness-ms", type=int, default=10000)
    parser.add_argument("--memory", default="512MiB", help="of the worker")
    parser.add_argument("--data", default=os.environ.get("TMPDIR", "/var/tmp"),
                        help="where the temporary folder is made")
    options = parser.parse_args(arguments)
    if options.quick:
        options.keys, options.rows, options.freshness_ms = 100_000, 50_000, 1000
    with tempfile.TemporaryDirectory(prefix="tarn-upserts-", dir=options.data) as folder, \
            contextlib.ExitStack() as ending:
        run(options, folder, ending)


if __name__ == "__main__":
    main()
