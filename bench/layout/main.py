#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""What clustering saves and costs. bench/README.md has the method.

Standard output is one JSON object for each line.
"""

import argparse
import os
import pathlib
import statistics
import sys
import time
from typing import Any

ROOT = pathlib.Path(__file__).resolve().parents[2]
sys.path += [str(ROOT / each) for each in ("bench", "bench/compact", "test/support")]

import engines  # noqa: E402
import growing  # noqa: E402
import learning  # noqa: E402
import spark  # noqa: E402
import workloads  # noqa: E402
from cloud_lake import CloudLake  # noqa: E402
from cloud_store import LATENCY_S  # noqa: E402
from lake import Lake  # noqa: E402
from rounds import ROUNDS, Lines  # noqa: E402
from world import World  # noqa: E402

LINES = Lines("layout")
FILES, ROWS = 256, 1 << 22
PARTS = ("learn", "grow", "lookup")


def learn(lake: Lake, session: Any, options: argparse.Namespace) -> None:
    rows, files = (ROWS // 8, FILES // 8) if options.quick else (ROWS, FILES)
    found = {each.name: learning.learn(lake, session, each, files) for each in (
        workloads.tpch(rows / ROWS), workloads.flat(rows), workloads.events("events", rows, 4))}
    by_day = learning.learn(lake, session, workloads.events("by_day", rows, 18), files)
    declared = lake.json("table", "cluster", "ns.by_day", "--by", "hour", "--now")
    for name, each in (found | {"by_day": by_day}).items():
        LINES.value(name, "gain", each.gain, "ratio")
        LINES.value(name, "learned_over_best", each.over_best, "ratio")
        LINES.value(name, "prediction_error", each.prediction_error, "ratio")
        LINES.value(name, "advice", each.advice_s, "s")
    for name, each in found.items():
        LINES.value("goals", f"gain_{name}", each.gain, "ratio")
    LINES.value("goals", "learned_over_best", max(each.over_best for each in found.values()),
                "ratio")
    LINES.value("goals", "prediction_error", max(each.prediction_error for each in found.values()),
                "ratio")
    LINES.value("goals", "needless_bytes", by_day.rewritten_bytes + declared["rewritten-bytes"]
                + sum(each.rewritten_again for each in found.values()), "bytes")


def grow(lake: Lake, session: Any, worker: int, options: argparse.Namespace) -> None:
    grown = growing.grow(lake, [worker, lake.world.nodes[0].process.pid],
                         64 if options.quick else 1024)
    LINES.value("goals", "rewrites_per_byte", grown.rewrites, "ratio")
    LINES.value("goals", "files_per_key", grown.met[-1], "files")
    LINES.value("growing", "files_per_key_mean", statistics.mean(grown.met), "files")
    LINES.value("growing", "files_per_key_worst", max(grown.met), "files")
    LINES.value("growing", "cpu", grown.cpu_s, "s")
    LINES.median("goals", "upkeep_ratio_spark", [
        each / grown.cpu_s
        for each in growing.spark_cpu_s(lake, session, grown, 1 if options.quick else ROUNDS)])


def lookup(options: argparse.Namespace) -> None:
    """lineitem with no setting changed, on a store that counts its bytes."""
    def fetched() -> int:
        before = lake.store.sent_bytes
        for part in range(1234, 20000, 4000):
            with engines.duckdb_with() as engine:
                engine.execute(
                    "CREATE SECRET (TYPE s3, KEY_ID ?, SECRET ?, REGION ?, ENDPOINT ?, "
                    "URL_STYLE 'path', USE_SSL false)",
                    [*(keys[f"s3.{name}"] for name in ("access-key-id", "secret-access-key",
                                                        "region")),
                     lake.store.uri.removeprefix("http://")])
                # With delegation, DuckDB would ignore that secret and its endpoint.
                engine.execute(f"ATTACH 'lake' AS lake (TYPE iceberg, ENDPOINT '{lake.uri}', "
                               "AUTHORIZATION_TYPE 'none', ACCESS_DELEGATION_MODE 'none')")
                assert engine.execute(
                    f"SELECT * FROM lake.ns.lineitem WHERE l_partkey = {part}").fetchall()
        return int(lake.store.sent_bytes - before)
    with CloudLake() as lake:
        rows = workloads.lineitem(0.125 if options.quick else 1)
        keys = lake.store.iceberg_properties()
        lake.catalog.create_table("ns.lineitem", rows.schema).append(rows)
        before = fetched()
        for name, words in (("advice", ("advise", "--where", "l_partkey = 1")),
                            ("cluster", ("cluster", "--by", "l_partkey", "--now"))):
            lake.store.latency_s, began = LATENCY_S, time.perf_counter()
            print(lake.tarn("table", words[0], "ns.lineitem", *words[1:]), file=sys.stderr)
            LINES.value("lineitem with 30 ms", name, time.perf_counter() - began, "s")
        lake.store.latency_s = 0
        LINES.value("goals", "gain_lookup", before / fetched(), "ratio")


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--only", choices=PARTS)
    parser.add_argument("--quick", action="store_true", help="a smoke run with small tables")
    parser.add_argument("--json", action="store_true", help="the output is always JSON")
    options = parser.parse_args()
    os.environ.update(SPARK_LOCAL_IP="127.0.0.1", AWS_EC2_METADATA_DISABLED="true")
    if options.only in (None, "lookup"):
        lookup(options)
    if options.only == "lookup":
        return
    with Lake(World("--worker", "off", is_production=False)) as lake:
        lake.catalog.create_namespace("ns")
        worker = lake.world.worker()
        with spark.session(lake) as session:
            if options.only in (None, "learn"):
                learn(lake, session, options)
            if options.only in (None, "grow"):
                grow(lake, session, worker.process.pid, options)


if __name__ == "__main__":
    main()
