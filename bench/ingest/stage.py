# SPDX-License-Identifier: Apache-2.0
"""What the measurements of ingest share: a broker, a node, the messages, and tarn's side."""

import contextlib
import os
import subprocess
import sys
import tempfile
import time
from collections.abc import Callable, Iterator
from typing import Any

import pyarrow

ROOT = os.path.dirname(os.path.dirname(os.path.dirname(os.path.abspath(__file__))))
sys.path += [os.path.join(ROOT, each) for each in ("bench", "demo", "test/support")]

from broker import Broker  # noqa: E402
from engines import duckdb_connection, pyiceberg_catalog  # noqa: E402
from node import Node  # noqa: E402
from rounds import Lines  # noqa: E402

PARTITIONS = 4
PATIENCE_S = 900
EVENTS = ("page_view", "add_to_cart", "purchase", "search", "log_in")
COUNTRIES = ("NO", "SE", "DK", "DE", "FR", "US", "JP", "BR")
SCHEMA = pyarrow.schema([
    ("id", pyarrow.int64()), ("ts", pyarrow.timestamp("us", "UTC")), ("user_id", pyarrow.int64()),
    ("session", pyarrow.string()), ("event", pyarrow.string()), ("url", pyarrow.string()),
    ("country", pyarrow.string()), ("amount", pyarrow.float64()), ("quantity", pyarrow.int32()),
    ("mobile", pyarrow.bool_()), ("_kafka_partition", pyarrow.int32()),
    ("_kafka_offset", pyarrow.int64())])
LINES = Lines("ingest")
report = LINES.value


def say(text: str) -> None:
    print(time.strftime("%H:%M:%S"), text, file=sys.stderr, flush=True)


def cpu_seconds(pid: int) -> float:
    """Of all threads, in the kernel and outside."""
    with open(f"/proc/{pid}/stat", encoding="ascii") as file:
        fields = file.read().rsplit(")", 1)[1].split()
    return (int(fields[11]) + int(fields[12])) / os.sysconf("SC_CLK_TCK")


def peak_mib(pid: int) -> float:
    with open(f"/proc/{pid}/status", encoding="ascii") as file:
        return next(int(line.split()[1]) / 1024 for line in file if line.startswith("VmHWM"))


def click(number: int, now: str) -> str:
    """A message of some 195 bytes with ten fields."""
    h = number * 0x9E3779B97F4A7C15 & 0xFFFFFFFFFFFFFFFF
    return (f'{{"id":{number},"ts":"{now}","user_id":{h >> 42},"session":"{h:016x}",'
            f'"event":"{EVENTS[h % 5]}","url":"/shop/item/{h >> 47}",'
            f'"country":"{COUNTRIES[h >> 61]}","amount":{h >> 54}.{h % 100:02},'
            f'"quantity":{1 + h % 7},"mobile":{"true" if h & 8 else "false"}}}')


class Stage:
    """A broker and a node; tables are in the namespace `db`."""

    def __init__(self, binary: str, folder: str) -> None:
        self.binary, self.folder = binary, folder
        self.broker = Broker(os.path.join(folder, "kafka"), java=())
        self.node = Node(binary, os.path.join(folder, "tarn"),
                         arguments=["--maintenance", "off", "--worker", "off"])
        self.children: list[subprocess.Popen[bytes]] = []

    def spawn(self, name: str, command: list[str]) -> subprocess.Popen[bytes]:
        with open(os.path.join(self.folder, f"{name}.log"), "ab") as log:
            self.children.append(subprocess.Popen(command, stdin=subprocess.DEVNULL, stdout=log,
                                                  stderr=log))
        return self.children[-1]

    def tarn(self, *words: str) -> None:
        subprocess.run([self.binary, *words, "--uri", self.node.uri], check=True,
                       capture_output=True)

    def worker(self, queue: str = "streams") -> subprocess.Popen[bytes]:
        name = f"w{len(self.children)}"
        return self.spawn(name, [self.binary, "worker", "--uri", self.node.uri, "--queue", queue,
                                 "--name", name, "--scratch", os.path.join(self.folder, "scratch")])

    def pipeline(self, table: str, topic: str, freshness_s: int, *columns: str,
                 source: tuple[str, ...] = ()) -> None:
        """`source` has the flags of another broker than Kafka."""
        self.tarn("pipeline", "create", table, *(source or ("--brokers", self.broker.address)),
                  "--topic", topic,
                  "--table", f"db.{table}", "--freshness", f"{freshness_s}s",
                  "--columns", ",".join(("partition", "offset", *columns)))

    def make_table(self, name: str) -> Any:
        catalog = pyiceberg_catalog(self.node.uri, "lake")
        catalog.create_namespace_if_not_exists("db")
        return catalog.create_table(("db", name), SCHEMA)

    def produce(self, topic: str, first: int, end: int, rate: float = 0,
                stops: Callable[[], bool] = lambda: False) -> tuple[int, int]:
        """Clicks, as fast as possible or so many a second. Returns their number and bytes."""
        producer = self.broker.producer(linger_ms=20, batch_size=262144)
        began, size, now, count = time.time(), 0, "", 0
        for number in range(first, end):
            if count % 128 == 0:
                if stops():
                    break
                if rate:
                    time.sleep(max(0, began + count / rate - time.time()))
                clock = time.time()
                now = time.strftime("%Y-%m-%dT%H:%M:%S", time.gmtime(clock))
                now += f".{int(clock % 1 * 1000):03}Z"
                while len(producer) > 90000:
                    producer.poll(0.01)
                producer.poll(0)
            value = click(number, now)
            size, count = size + len(value), count + 1
            producer.produce(topic, value, partition=number % PARTITIONS)
        if producer.flush(120):
            raise TimeoutError("messages were not delivered")
        return count, size

    def count(self, table: str) -> tuple[int, int]:
        """Rows, and different positions among them, as DuckDB reads them."""
        with contextlib.closing(duckdb_connection(self.node.uri, "lake")) as lake:
            rows, distinct = lake.sql(
                "SELECT count(*), count(DISTINCT (_kafka_partition, _kafka_offset)) "
                f"FROM lake.db.{table}").fetchone()
        return rows, distinct


def rows_of(table: Any) -> int:
    """By the summary of the table's newest snapshot."""
    snapshot = table.refresh().current_snapshot()
    return 0 if snapshot is None else int(snapshot.summary["total-records"])


@contextlib.contextmanager
def stage(binary: str, data: str | None) -> Iterator[Stage]:
    with tempfile.TemporaryDirectory(prefix="tarn-ingest-", dir=data) as folder:
        made = Stage(binary, folder)
        try:
            made.broker.start()
            made.node.start()
            yield made
        finally:
            for child in [*made.children, made.node.process]:
                if child is not None:
                    child.kill()
                    child.wait()
            made.broker.kill()
