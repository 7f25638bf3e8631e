#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""A table of petabytes and a tenth of it, two workers on one table, and a million tables.

The table has only metadata (test/scale/large.py): 20 columns, 1,000 days, 16 shards, and a delete
file for every 20th data file. Only the first `--listed` share of the data files exists, empty, for
the search for orphans to list. Memory is anonymous resident memory, sampled every 5 ms.
Standard output is one JSON object for each line.
"""

import argparse
import contextlib
import itertools
import json
import os
import re
import subprocess
import sys
import tempfile
import threading
import time
import urllib.request
import warnings
from collections.abc import Callable, Iterator
from typing import Any

ROOT = os.path.dirname(os.path.dirname(os.path.dirname(os.path.abspath(__file__))))
sys.path.insert(0, os.path.join(ROOT, "test", "scale"))
sys.path += [os.path.join(ROOT, each)
             for each in ("bench", "bench/plan", "bench/delta", "test/delta")]

import java  # noqa: E402
import large  # noqa: E402
import leading  # noqa: E402
import many  # noqa: E402
import pyarrow as pa  # noqa: E402
import pyarrow.compute as pc  # noqa: E402
from figures import LINES, planned, say  # noqa: E402
from compactions import Compactions  # noqa: E402
from rounds import ROUNDS, in_turns  # noqa: E402

Figures = dict[str, float]
READ_ALL = ("plan all", "plan one value", "compact --dry-run", "expire a compaction",
            "orphans --dry-run", "purge")
REMOVALS = ("compact one changed partition", "expire a compaction", "orphans --dry-run")
JAVA_RATIOS = {"plan all": "plan_cpu_ratio_java", "expire appends": "expiry_cpu_ratio_java",
               "expire a compaction": "expiry_cpu_ratio_java_compaction"}
PARTS = ("large", "meter", "workers", "tables", "leader", "follow")


def own_mib(process: Any) -> float:
    """Without mapped files."""
    with open(f"/proc/{process.process.pid}/status", encoding="ascii") as status:
        return int(status.read().split("RssAnon:")[1].split()[0]) / 1024


def measure(process: Any, work: Callable[[], object]) -> Figures:
    """What this process spends on the work."""
    peak, ended = [own_mib(process)], threading.Event()

    def watch() -> None:
        while not ended.wait(0.005):
            peak[0] = max(peak[0], own_mib(process))
    watcher = threading.Thread(target=watch)
    cpu, read = process.cpu_seconds(), large.bytes_read(process)
    watcher.start()
    try:
        work()
    finally:
        ended.set()
        watcher.join()
    return {"cpu_seconds": process.cpu_seconds() - cpu, "peak_mib": peak[0],
            "read_mb": (large.bytes_read(process) - read) / 1e6}


def measure_both(node: Any, worker: Any, work: Callable[[], object]) -> tuple[Figures, Figures]:
    """The sum of both, with the higher of their peaks; and the node alone."""
    helper: Figures = {}
    leader = measure(node, lambda: helper.update(measure(worker, work)))
    return {name: max(value, helper[name]) if name == "peak_mib" else value + helper[name]
            for name, value in leader.items()}, leader


@contextlib.contextmanager
def new_lake(folder: str) -> Iterator[Any]:
    """A node that deletes as fast as it can, and has a worker read tables of either size."""
    with tempfile.TemporaryDirectory(prefix="tarn-scale-", dir=folder) as own, \
            Compactions("--purge-rate", "0", "--leader-files-max", "1000", "--measure-every", "1d",
                        folder=own) as lake:
        yield lake.set_window(0)


def plan(lake: Any, request: dict[str, Any]) -> int:
    """Fetches all pages, and returns their number of files."""
    route = f"{lake.uri}/v1/lake/namespaces/ns/tables/t"
    waiting, files = [("plan", request)], 0
    while waiting:
        path, body = waiting.pop()
        with urllib.request.urlopen(urllib.request.Request(
                f"{route}/{path}", json.dumps(body).encode(),
                {"Content-Type": "application/json"})) as answer:
            page = answer.read()
        files += page.count(b'{"data-file":')
        tokens = re.findall(rb'"([0-9a-f]{16}\.[\w-]+)"', page.partition(b'"plan-tasks":')[2])
        waiting += [("tasks", {"plan-task": token.decode()}) for token in tokens]
    return files


def purge(lake: Any, table: Any) -> None:
    """Drops the table, and waits until its files are gone."""
    last = table.refresh().metadata_location.removeprefix("file://")
    subprocess.run([lake.world.binary, "table", "drop", "ns.t", "--purge", "--yes", "--uri",
                    lake.uri], check=True, stdout=subprocess.DEVNULL)
    while os.path.exists(last):
        time.sleep(0.05)


def java_seconds(lake: Any, work: str) -> tuple[float, int]:
    """The CPU time of Iceberg's library, and the files that it has found or deleted."""
    seconds, found = java.run(os.path.join(ROOT, "bench", "scale", "JavaScale.java"), lake.uri,
                              "lake", work)
    return float(seconds), int(found)


def expiries(lake: Any, table: Any, day: int,
             expire: Callable[[list[str]], float]) -> tuple[float, float]:
    """The CPU seconds to expire six appends, and then their compaction."""
    since = table.refresh().current_snapshot().sequence_number
    small = large.add_small_files(table, 6, day)
    appends = expire([])
    lake.compact("t", limits={"since-sequence-number": since})
    large.add_small_files(table, 1, day + 1)  # Java deletes with the compaction's snapshot
    compaction = expire(small)
    assert not any(map(os.path.exists, small))
    return appends, compaction


def beside_java(lake: Any, table: Any, worker: Any, files: int) -> None:
    """The plan of all files and the expiries, by tarn and by Iceberg's library in turn."""
    node, days = lake.world.nodes[0], itertools.count(large.DAYS + 1, 2)

    def ours() -> tuple[float, ...]:
        def expire(gone: list[str]) -> float:
            spent, _ = measure_both(node, worker, lambda: large.expire(lake, table, gone))
            return spent["cpu_seconds"]
        return (measure(node, lambda: plan(lake, {}))["cpu_seconds"],
                *expiries(lake, table, next(days), expire))

    def theirs() -> tuple[float, ...]:
        seconds, found = java_seconds(lake, "plan all")
        assert found > files, found
        return seconds, *expiries(lake, table, next(days),
                                  lambda _: java_seconds(lake, "expire")[0])
    # Each round changes the table, so no plan is answered from the node's cache.
    rounds = in_turns(ROUNDS, ours, theirs)
    for at, (name, metric) in enumerate(JAVA_RATIOS.items()):
        LINES.median(f"{name}, Java, {files} files", "cpu_seconds",
                     [peer[at] for _, peer in rounds], "s")
        LINES.median("goals", metric, [peer[at] / max(own[at], 0.01) for own, peer in rounds])
    for name in "plan one day", "plan one value":
        say(f"{name}, Java, {files} files", "cpu_seconds", java_seconds(lake, name)[0], "s")


def one_size(lake: Any, files: int, listed: float, only: tuple[str, ...] = (),
             has_peer: bool = False) -> tuple[dict[str, Figures], float]:
    """The figures of each operation, and the megabytes of the table's manifests."""
    table = large.make(lake, "t", files, int(files * listed))
    since, node = table.current_snapshot().sequence_number, lake.world.nodes[0]
    size = large.manifest_bytes(table) / 1e6
    small = large.add_small_files(table, 6)
    worker = lake.world.worker()
    lake.compact("t", where="day = -1")

    def task(kind: str, queue: str = "tables", **options: Any) -> Any:
        return lake.wait(lake.submit("t", kind, queue, **options), 7200)

    def plan_all() -> None:
        assert plan(lake, {}) == files + len(small)

    def care() -> None:
        done = task("compact", limits={"since-sequence-number": since})
        assert done["rewritten-data-files"] == len(small), done

    def dry_run() -> None:
        done = task("compact", **{"dry-run": True, "delete-file-threshold": 1})
        assert done["rewritten-data-files"] >= files // large.DELETE_EVERY, done

    def equal(column: str, value: int) -> dict[str, Any]:
        return {"filter": {"type": "eq", "term": column, "value": value}}

    both = (node, worker)  # the worker reads, and the leader deletes
    operations: dict[str, tuple[Any, Callable[[], object]]] = {
        "plan one day": (node, lambda: plan(lake, equal("day", 500))),
        "plan one value": (node, lambda: plan(lake, equal("c3", 100))),
        "plan all": (node, plan_all),
        "compact --dry-run": (worker, dry_run),
        "expire appends": (both, lambda: large.expire(lake, table, [])),
        "compact one changed partition": (worker, care),
        "expire a compaction": (both, lambda: large.expire(lake, table, small)),
        "orphans --dry-run": (both, lambda: task("remove-orphans", "catalog", **{"dry-run": True})),
        "purge": (both, lambda: purge(lake, table))}
    found: dict[str, Figures] = {}
    for name, (process, work) in operations.items():
        if only and name not in only:
            continue
        if name == "purge" and has_peer:
            beside_java(lake, table, worker, files)
        found[name], leader = measure_both(node, worker, work) if process is both else \
            (measure(process, work), {})
        for case, figures in (name, found[name]), (f"{name}, the leader's part", leader):
            for (metric, value), unit in zip(figures.items(), ("s", "MiB", "MB")):
                say(f"{case}, {files} files", metric, value, unit)
    say(f"expire a compaction, {files} files", "over_formula",
        found["expire a compaction"]["cpu_seconds"] / (planned("search") * files / 1e6), "ratio")
    return found, size


def seconds_with(lake: Any, workers: int, rows: int) -> float:
    """A compaction that decodes 16 partitions of 8 files each."""
    number = pa.array(range(rows), pa.int64())
    noise = pc.multiply(number, 6364136223846793005)
    batch = pa.table({"id": number, "shard": pc.bit_wise_and(number, 15), "noise": noise,
                      "note": pc.cast(pc.shift_right(noise, 20), pa.string())})
    table = lake.catalog.create_table(("ns", "t"), batch.schema,
                                      properties={"maintenance.enabled": "false"})
    table.update_spec().add_identity("shard").commit()
    for _ in range(8):
        table.append(batch)
    cores = os.sched_getaffinity(0)
    for core in sorted(cores)[:workers]:
        os.sched_setaffinity(0, {core})  # the worker inherits it
        lake.world.worker("--parallel", "1")
    os.sched_setaffinity(0, cores)
    began = time.monotonic()
    done = lake.compact("t", **{"part-size-bytes": 1, "min-row-group-size-bytes": 1 << 30,
                                "rewrite-all": True})
    assert done["rewritten-data-files"] == 16 * 8, done
    seconds = time.monotonic() - began
    say(f"compact with {workers} workers", "over_formula",
        sum(each.cpu_seconds() for each in lake.world.workers)
        / (planned("decode") * done["rewritten-bytes"] / 1e9), "ratio")
    return seconds


def large_tables(options: argparse.Namespace) -> None:
    """Both sizes, and the figures of the goals."""
    sizes = []
    for files in options.files // 10, options.files:
        with new_lake(options.data) as lake:
            sizes.append(one_size(lake, files, options.listed, has_peer=files == options.files))
    (tenth, _), (whole, size) = sizes
    say("goals", "peak_mib", max(each["peak_mib"] for each in whole.values()), "MiB")
    say("goals", "growth_10x",
        max(whole[name]["cpu_seconds"] / tenth[name]["cpu_seconds"] for name in READ_ALL), "ratio")
    say("goals", "care_read_share", whole["compact one changed partition"]["read_mb"] / size,
        "ratio")
    for suffix, name in ("", "expire appends"), ("_compaction", "expire a compaction"):
        say("goals", f"expiry_read_share{suffix}", whole[name]["read_mb"] / size, "ratio")


def meter(lake: Any, files: int) -> None:
    """A listing of a table whose files all exist, and then the difference of one commit."""
    table = large.make(lake, "t", files, files)
    size = large.manifest_bytes(table) / 1e6

    def run(how: str, **options: Any) -> None:
        done = lake.wait(lake.submit("t", "measure-bytes", "catalog", **options), 7200)
        assert done[how] == 1, done
    found = {"measure all": measure(lake.world.nodes[0], lambda: run("listed"))}
    large.add_small_files(table, 1)
    found["measure a commit"] = measure(lake.world.nodes[0],
                                        lambda: run("followed", **{"changes-only": True}))
    for name, figures in found.items():
        for (metric, value), unit in zip(figures.items(), ("s", "MiB", "MB")):
            say(f"{name}, {files} files", metric, value, unit)
    say("goals", "meter_read_share", found["measure a commit"]["read_mb"] / size, "ratio")


def main() -> None:
    """Measures; each part prints the figures of its goals last."""
    parser = argparse.ArgumentParser(description=__doc__.split("\n", 1)[0])
    parser.add_argument("--only", choices=[*PARTS, "removals"],
                        help="removals: only expiry and orphans, at one size")
    parser.add_argument("--files", type=int, default=10_000_000)
    parser.add_argument("--listed", type=float, default=0.01)
    parser.add_argument("--rows", type=int, default=4_000_000, help="of each of 8 appends")
    parser.add_argument("--tables", type=int, default=1_000_000)
    parser.add_argument("--data", default="/var/tmp", help="where the tables are made")
    parser.add_argument("--table-files", help="another place for the files of the many tables")
    parser.add_argument("--json", action="store_true", help="the only form there is")
    options = parser.parse_args()
    warnings.filterwarnings("ignore")
    parts = [options.only] if options.only else PARTS
    if "removals" in parts:
        with new_lake(options.data) as lake:
            one_size(lake, options.files, options.listed, REMOVALS)
    if "large" in parts:
        large_tables(options)
    if "meter" in parts:
        with new_lake(options.data) as lake:
            meter(lake, options.files // 10)
    if "workers" in parts:
        seconds = []
        for workers in 1, 2:
            with new_lake(options.data) as lake:
                seconds.append(seconds_with(lake, workers, options.rows))
        say("goals", "workers_speedup_2", seconds[0] / seconds[1], "ratio")
    if "tables" in parts:
        many.measure(options.data, options.table_files or options.data, options.tables)
    if "leader" in parts:
        leading.busy(options.data, options.files // 10)
    if "follow" in parts:
        leading.follow(options.data, options.tables // 100)


if __name__ == "__main__":
    main()
