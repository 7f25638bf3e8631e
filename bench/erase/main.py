#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""What it costs to erase one key from a clustered table. bench/README.md has the method.

Standard output is one JSON object for each line.
"""

import argparse
import itertools
import os
import pathlib
import sys
import time
from typing import Any

ROOT = pathlib.Path(__file__).resolve().parents[2]
sys.path += [str(ROOT / each)
             for each in ("bench", "bench/compact", "bench/layout", "test/support")]

import numpy as np  # noqa: E402
import pyarrow as pa  # noqa: E402
import pyarrow.parquet as pq  # noqa: E402
import spark  # noqa: E402
from growing import cpu_s  # noqa: E402
from lake import Lake  # noqa: E402
from rounds import ROUNDS, Lines, in_turns  # noqa: E402
from waiting import until  # noqa: E402
from world import World  # noqa: E402

LINES = Lines("erase")
FILES, ROWS, ROWS_OF_KEY, OVERLAP, COMMITS = 1000, 20000, 8, 8, 10


def rows_of(number: int) -> pa.Table:
    """Each key is in OVERLAP files, as automatic clustering leaves a table that grows."""
    dice = np.random.default_rng(number)
    first = number // OVERLAP * ROWS
    keys = np.arange(first, first + ROWS) * ROWS_OF_KEY // OVERLAP
    return pa.table({"key": keys, "at": dice.integers(1 << 40, size=ROWS),
                     "amount": dice.random(ROWS),
                     "email": pa.array(dice.integers(1 << 32, size=ROWS)).cast(pa.string())})


def create(lake: Lake, name: str, files: int) -> None:
    table = lake.catalog.create_table(("ns", name), rows_of(0).schema, properties={
        "maintenance.enabled": "false", "write.delete.mode": "copy-on-write"})
    folder = pathlib.Path(lake.folder(name), "data")
    folder.mkdir(exist_ok=True)
    for first in range(0, files, files // COMMITS):
        paths = [f"{folder}/{each}.parquet" for each in range(first, first + files // COMMITS)]
        for number, path in enumerate(paths, first):
            pq.write_table(rows_of(number), path, compression="zstd")
        table.add_files([f"file://{each}" for each in paths], check_duplicate_files=False)
    lake.until_read(name)


def peak_mib(process: int) -> float:
    status = pathlib.Path(f"/proc/{process}/status").read_text()
    return int(status.partition("VmHWM:")[2].split()[0]) / 1024


def count(lake: Lake, name: str, key: int) -> int:
    return len(lake.table(name).scan(f"key = {key}").to_arrow())


class Sides:
    """Each call erases another key, and returns the seconds of CPU time that it has taken."""

    def __init__(self, lake: Lake, session: Any, worker: int, files: int) -> None:
        self.lake, self.session = lake, session
        self.own = (lake.world.nodes[0].process.pid, worker)
        step = files // OVERLAP * ROWS // (ROUNDS + 2)
        self.keys = {side: itertools.count(step, step) for side in ("tarn", "spark")}
        self.shares: list[float] = []
        self.seconds: list[float] = []

    def tarn(self) -> float:
        key = next(self.keys["tarn"])
        assert count(self.lake, "by_tarn", key) == ROWS_OF_KEY
        before, children, began = cpu_s(*self.own), os.times(), time.monotonic()
        report = self.lake.json("erase", "ns.by_tarn", "--where", f"key = {key}", "--now", "--yes")
        self.seconds.append(time.monotonic() - began)
        spent = cpu_s(*self.own) - before + sum(os.times()[2:4]) - sum(children[2:4])
        (table,) = report["tables"]
        assert report["state"] == "complete" and table["erased-rows"] == ROWS_OF_KEY, report
        assert count(self.lake, "by_tarn", key) == 0
        self.shares.append(table["rewritten-bytes"] / table["found"]["table-bytes"])
        return spent

    def spark(self) -> float:
        key, java = next(self.keys["spark"]), self.session.sparkContext._gateway.proc.pid
        before = cpu_s(java)
        for statement in (
                f"DELETE FROM lake.ns.by_spark WHERE key = {key}",
                "CALL lake.system.rewrite_manifests('ns.by_spark')",
                "CALL lake.system.expire_snapshots('ns.by_spark', TIMESTAMP '2100-01-01', 1)"):
            self.session.sql(statement).collect()
        spent = cpu_s(java) - before
        assert count(self.lake, "by_spark", key) == 0
        until(lambda: len(self.lake.table("by_spark").snapshots()) == 1, "Spark has expired them")
        return spent


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--quick", action="store_true", help="a smoke run with small tables")
    parser.add_argument("--json", action="store_true", help="the output is always JSON")
    files = FILES // 10 if parser.parse_args().quick else FILES
    os.environ.update(SPARK_LOCAL_IP="127.0.0.1", AWS_EC2_METADATA_DISABLED="true")
    with Lake(World("--worker", "off", is_production=False)) as lake:
        lake.set_window(0)
        lake.catalog.create_namespace("ns")
        for name in "by_tarn", "by_spark":
            create(lake, name, files)
        worker = lake.world.worker().process.pid
        with spark.session(lake) as session:
            sides = Sides(lake, session, worker, files)
            sides.spark()  # It warms Java up.
            rounds = in_turns(ROUNDS, sides.tarn, sides.spark)
        LINES.median("tarn", "cpu_seconds", [ours for ours, _ in rounds], "s")
        LINES.median("tarn", "seconds", sides.seconds, "s")
        LINES.median("Spark", "cpu_seconds", [theirs for _, theirs in rounds], "s")
        LINES.value("goals", "rewritten_share", max(sides.shares), "ratio")
        LINES.value("goals", "peak_mib", max(map(peak_mib, sides.own)), "MiB")
        LINES.median("goals", "cpu_ratio_spark", [theirs / ours for ours, theirs in rounds])


if __name__ == "__main__":
    main()
