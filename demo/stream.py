# SPDX-License-Identifier: Apache-2.0
"""A stream from a real Kafka broker into a table, whose worker is killed in the middle."""

import json
import os
import subprocess
import tempfile
import time
from typing import Any

import broker as brokers
import engines

COUNT, PARTITIONS, PATIENCE_S = 200_000, 4, 180
TOPIC = "orders"


def _orders(first: int, end: int) -> list[dict[str, Any]]:
    return [{"value": json.dumps({"id": n, "amount": n % 97}), "partition": n % PARTITIONS}
            for n in range(first, end)]


class Stream:
    """The pipeline `orders` of a node, and its one worker."""

    def __init__(self, node: Any, folder: str, table: str) -> None:
        self.node, self.folder, self.table = node, folder, table
        self.workers: list[subprocess.Popen[bytes]] = []

    def tarn(self, *words: str) -> Any:
        """Runs `tarn pipeline WORDS`; its answer, or None when it has failed."""
        done = subprocess.run([self.node.binary, "pipeline", *words, "--uri", self.node.uri,
                               "--json"], capture_output=True, text=True, check=False)
        return json.loads(done.stdout or "{}") if done.returncode == 0 else None

    def start_worker(self) -> None:
        """A worker on another machine would do the same."""
        with open(self.node.log, "ab") as log:
            self.workers.append(subprocess.Popen(
                [self.node.binary, "worker", "--uri", self.node.uri, "--queue", "streams",
                 "--scratch", os.path.join(self.folder, "scratch")],
                stdin=subprocess.DEVNULL, stdout=log, stderr=log))

    def until_rows(self, step: Any, least: int) -> int:
        """Waits until so many rows are committed."""
        end = time.monotonic() + PATIENCE_S
        while (state := self.tarn("get", TOPIC))["rows"] < least:
            if time.monotonic() > end:
                step.check(f"{least} rows arrive", False, state)
            step.progress(state["rows"], COUNT, "rows")
            time.sleep(0.05)
        return int(state["rows"])


def _steps(report: Any, stream: Stream, broker: brokers.Broker, warehouse: str) -> None:
    with report.step("Stream orders from Kafka into a new table") as step:
        stream.start_worker()
        broker.start()
        broker.produce(broker.create_topic(TOPIC, PARTITIONS), _orders(0, COUNT // 4))
        made = stream.tarn("create", TOPIC, "--brokers", broker.address, "--topic", TOPIC,
                           "--table", stream.table, "--columns", "partition,offset",
                           "--freshness", "2s")
        step.check("the pipeline is made", made is not None)
        step.note(f"{stream.until_rows(step, COUNT // 4):,} rows are in the table")
    with report.step("kill -9 the worker while orders flow") as step:
        broker.produce(TOPIC, _orders(COUNT // 4, COUNT // 2))
        stream.workers[0].kill()
        stream.workers[0].wait()
        killed, before = time.monotonic(), stream.until_rows(step, 0)
        stream.start_worker()
        broker.produce(TOPIC, _orders(COUNT // 2, COUNT))
        stream.until_rows(step, before + 1)
        step.note(f"it had committed {before:,} of {COUNT // 2:,} orders; the next worker's first "
                  f"commit came after {time.monotonic() - killed:.1f} s")
        stream.until_rows(step, COUNT)
    with report.step("Count: each order once") as step:
        with engines.duckdb_connection(stream.node.uri, warehouse) as connection:
            found = connection.execute(
                "SELECT count(*), count(DISTINCT (_kafka_partition, _kafka_offset)), sum(amount) "
                f"FROM lake.{stream.table}").fetchone()
        step.check("rows, positions and the sum are those of Kafka",
                   found == (COUNT, COUNT, sum(n % 97 for n in range(COUNT))), found)
        step.note(f"{COUNT:,} produced, {found[0]:,} rows, {found[1]:,} different positions")


def flow(report: Any, node: Any, warehouse: str, namespace: str) -> None:
    """Three steps."""
    with tempfile.TemporaryDirectory(prefix="tarn-demo-kafka-") as folder:
        broker, stream = brokers.Broker(folder), Stream(node, folder, f"{namespace}.orders")
        stream.tarn("rm", TOPIC, "--yes")  # of a demo that was interrupted
        try:
            _steps(report, stream, broker, warehouse)
        finally:
            stream.tarn("rm", TOPIC, "--yes")
            for worker in stream.workers:
                worker.kill()
                worker.wait()
            broker.kill()
