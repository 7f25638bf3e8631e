#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Ingest from Kafka into a table, beside Iceberg's Kafka Connect sink and beside Pulsar.

The method is in bench/README.md. Standard output is one JSON object for each line.
"""

import argparse
import bisect
import concurrent.futures
import operator
import os
import random
import statistics
import sys
import threading
import time
from collections.abc import Callable
from typing import Any

import from_pulsar
from connect import Connect
from stage import (LINES, PARTITIONS, PATIENCE_S, ROOT, Stage, cpu_seconds, peak_mib, report,
                   rows_of, say, stage)
from waiting import until  # stage.py has put its folder on the path

from rounds import ROUNDS  # isort: skip

COMMIT_S = 10


def until_more(table: Any, rows: int) -> int:
    """Waits until the table has more rows, and returns their number."""
    return int(until(lambda: (now := rows_of(table)) > rows and now, "a commit comes",
                     PATIENCE_S, 0.1))


# --- throughput ---

def tarn_throughput(here: Stage, name: str, count: int,
                    source: tuple[str, ...] = ()) -> tuple[float, float]:
    """CPU seconds of the worker's whole life and of the node, and peak MiB."""
    table = here.make_table(name)
    node = here.node.process.pid
    worker, node_cpu = here.worker(), cpu_seconds(node)
    here.pipeline(name, "clicks", COMMIT_S, source=source)
    until(lambda: rows_of(table) == count, "tarn has all rows", PATIENCE_S, pause=0.25)
    figures = cpu_seconds(worker.pid) + cpu_seconds(node) - node_cpu, peak_mib(worker.pid)
    here.tarn("pipeline", "pause", name)
    worker.terminate()
    if here.count(name) != (count, count):
        raise AssertionError(f"tarn's table has {here.count(name)} rows")
    return figures


def connect_throughput(here: Stage, name: str, count: int) -> tuple[float, float]:
    """CPU seconds for all messages at the pace of the warm JVM, and peak MiB. That pace is from the
    first commit with rows to the last but one. The node's time is not counted."""
    table = here.make_table(name)
    connect = Connect(here, name, "clicks", COMMIT_S)
    commits = [(0, 0.0)]
    while commits[-1][0] < count:
        rows = until_more(table, commits[-1][0])
        commits.append((rows, cpu_seconds(connect.process.pid)))
        say(f"Connect has {rows} rows")
    peak = peak_mib(connect.process.pid)
    connect.process.kill()
    first, last = (commits[1], commits[-2]) if len(commits) > 3 else (commits[0], commits[-1])
    return count * (last[1] - first[1]) / (last[0] - first[0]), peak


def throughput(here: Stage, options: argparse.Namespace) -> None:
    say(f"producing {options.messages} messages for Kafka")
    count, size = here.produce(here.broker.create_topic("clicks", PARTITIONS), 0, options.messages)
    runs: dict[str, list[tuple[float, float]]] = {"tarn": [], "tarn from Pulsar": []}
    say("producing them for Pulsar")
    with from_pulsar.filled(here, "clicks", count) as source:
        for n in range(options.repeat):
            say(f"round {n + 1} of {options.repeat}")
            runs["tarn"].append(tarn_throughput(here, f"tarn{n}", count))
            runs["tarn from Pulsar"].append(tarn_throughput(here, f"pulsar{n}", count, source))
            if not options.alone:
                runs.setdefault("connect", []).append(
                    connect_throughput(here, f"connect{n}", count))
    cpu = {case: [seconds for seconds, _ in rounds] for case, rounds in runs.items()}
    for case, rounds in runs.items():
        LINES.median(case, "messages_per_cpu_s", [count / each for each in cpu[case]], "1/s")
        LINES.median(case, "peak_memory", [peak for _, peak in rounds], "MiB")
    LINES.median("tarn", "ingest_mb_s_core", [size / 1e6 / each for each in cpu["tarn"]], "MB/s")
    LINES.median("tarn from Pulsar", "ingest_cpu_ratio_kafka",
                 list(map(operator.truediv, cpu["tarn"], cpu["tarn from Pulsar"])))
    if not options.alone:
        LINES.median("tarn", "ingest_cpu_ratio_connect",
                     list(map(operator.truediv, cpu["connect"], cpu["tarn"])))


# --- freshness ---

def watch(table: Any, goes_on: Callable[[], bool]) -> dict[int, list[tuple[int, float]]]:
    """For each partition: up to which offset PyIceberg has seen rows, and when it first did."""
    seen: dict[int, list[tuple[int, float]]] = {p: [] for p in range(PARTITIONS)}
    known = set()
    while goes_on():
        snapshots, now = table.refresh().snapshots(), time.time()
        for snapshot in (each for each in snapshots if each.snapshot_id not in known):
            known.add(snapshot.snapshot_id)
            for part in filter(None, (snapshot.summary["tarn.offsets"] or "").split(",")):
                partition, offsets = part.rsplit(":", 1)[1].split("=")
                seen[int(partition)].append((int(offsets.split("-")[1]), now))
        time.sleep(0.02)
    return seen


def freshness_of(here: Stage, promised_s: int, seconds: float) -> None:
    name, rate = f"fresh{promised_s}", 5000
    table, count = here.make_table(name), int(rate * seconds)
    here.pipeline(name, here.broker.create_topic(name, PARTITIONS), promised_s, "timestamp")
    has_ended = threading.Event()

    def compact() -> None:
        while not has_ended.wait(max(10, promised_s / 2)):
            here.tarn("table", "compact", f"db.{name}", "-p", "rewrite-all=true")
    with concurrent.futures.ThreadPoolExecutor(3) as pool:
        producer, compactor = pool.submit(here.produce, name, 0, count, rate), pool.submit(compact)
        watcher = pool.submit(watch, table.catalog.load_table(table.name()),
                              lambda: not has_ended.is_set())
        try:
            until(lambda: rows_of(table) == count, "all rows are there", PATIENCE_S, pause=1)
            time.sleep(1)
        finally:
            has_ended.set()
        seen = watcher.result()
        producer.result()
        compactor.result()
    rows = table.refresh().scan().to_arrow()
    ends = {p: [end for end, _ in each] for p, each in seen.items()}
    ages = sorted(seen[p][bisect.bisect_right(ends[p], offset)][1] - produced.timestamp()
                  for p, offset, produced in zip(*(rows[f"_kafka_{column}"].to_pylist() for column
                                                   in ("partition", "offset", "timestamp")),
                                                 strict=True))
    case = f"promised_{promised_s}s"
    report(case, "freshness_p99", ages[len(ages) * 99 // 100], "s")
    report(case, "freshness_max", ages[-1], "s")
    report(case, "compactions",
           sum(each.summary.operation.value == "replace" for each in table.snapshots()), "count")
    here.tarn("pipeline", "pause", name)


def freshness(here: Stage, options: argparse.Namespace) -> None:
    workers = [here.worker(), here.worker("tables")]
    for promised_s in options.promise:
        say(f"rows are promised within {promised_s} s")
        freshness_of(here, promised_s, max(60, 3 * promised_s))
    for each in workers:
        each.terminate()


# --- kills ---

class TarnSide:
    """The same verbs as Connect has."""

    def __init__(self, here: Stage, table: str, topic: str, commit_s: int) -> None:
        self.here, self.table = here, table
        here.pipeline(table, topic, commit_s)
        self.process = self.start()

    def start(self) -> Any:
        self.process = self.here.worker()
        return self.process

    def until_first_commit_begins(self) -> None:
        until(lambda: any(self.table in folder and any(".parquet" in name for name in names)
                          for folder, _, names in os.walk(self.here.node.data)),
              "tarn writes a file", PATIENCE_S, pause=0.001)


def kills_of(here: Stage, name: str, make: Callable[..., Any], kills: int) -> None:
    """One kill -9 during the first commit, then others at random; each time a new worker starts."""
    table, backlog = here.make_table(f"kills_{name}"), 2_000_000
    topic = here.broker.create_topic(f"kills_{name}", PARTITIONS)
    here.produce(topic, 0, backlog)
    has_ended, chance, gaps = threading.Event(), random.Random(1), []
    with concurrent.futures.ThreadPoolExecutor(1) as pool:
        flow = pool.submit(here.produce, topic, backlog, 1 << 40, 2000, has_ended.is_set)
        try:
            side = make(here, topic, topic, COMMIT_S)
            side.until_first_commit_begins()
            for _ in range(1 + kills):
                side.process.kill()
                side.process.wait()
                killed, before = time.monotonic(), rows_of(table)
                side.start()
                until_more(table, before)
                gaps.append(time.monotonic() - killed)
                say(f"{name} has committed {gaps[-1]:.1f} s after a kill")
                time.sleep(chance.uniform(0, 1.5 * COMMIT_S))
        finally:
            has_ended.set()
        produced = backlog + flow.result()[0]
    rows = -1
    while rows != (rows := rows_of(table)) and rows != produced:  # until nothing more comes
        time.sleep(5 * COMMIT_S if name == "connect" else COMMIT_S + 1)
    side.process.kill()
    rows, distinct = here.count(topic)
    report(name, "rows_produced", produced, "count")
    report(name, "rows_lost", produced - distinct, "count")
    report(name, "rows_doubled", rows - distinct, "count")
    report(name, "next_commit_after_kill_median", statistics.median(gaps), "s")
    report(name, "next_commit_after_kill_max", max(gaps), "s")


def kills(here: Stage, options: argparse.Namespace) -> None:
    kills_of(here, "tarn", TarnSide, options.kills)
    if not options.alone:
        kills_of(here, "connect", Connect, options.kills)


def main() -> None:
    cases = {"throughput": throughput, "freshness": freshness, "kills": kills}
    if sys.argv[1:2] == ["upserts"]:
        program = os.path.join(ROOT, "bench", "ingest", "upserts.py")
        os.execv(sys.executable, [sys.executable, program, *sys.argv[2:]])
    parser = argparse.ArgumentParser(prog="./dev bench ingest", description=__doc__)
    parser.add_argument("case", nargs="?", default="throughput", choices=[*cases, "upserts"])
    parser.add_argument("--messages", type=int, default=5_000_000, help="of the case throughput")
    parser.add_argument("--repeat", type=int, default=ROUNDS, help="rounds of the case throughput")
    parser.add_argument("--promise", type=int, nargs="+", default=[2, 60], help="in seconds")
    parser.add_argument("--kills", type=int, default=3, help="after the one in the first commit")
    parser.add_argument("--alone", action="store_true", help="without Kafka Connect")
    parser.add_argument("--data", help="the folder for temporary files")
    parser.add_argument("--json", action="store_true", help="the output is JSON anyway")
    options = parser.parse_args()
    binary = os.environ.get("TARN_BINARY", os.path.join(ROOT, "build", "tarn"))
    with stage(binary, options.data) as here:
        cases[options.case](here, options)


if __name__ == "__main__":
    main()
