#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""What the layout for GPUs costs on a CPU, the time of a choice of GPUs, and a simulated fleet.

bench/README.md has the method. Standard output is one JSON object for each line.
"""

import argparse
import contextlib
import os
import statistics
import sys
import time

ROOT = os.path.dirname(os.path.dirname(os.path.dirname(os.path.abspath(__file__))))
sys.path += [os.path.join(ROOT, each)
             for each in ("bench", "test/gpu", "test/compact", "test/support")]

import duckdb  # noqa: E402
import fleet  # noqa: E402
import pages  # noqa: E402
from machines import Site, site  # noqa: E402
from rounds import Lines  # noqa: E402

# Events with keys, numbers, few and many texts.
EVENTS = """SELECT i AS id, TIMESTAMP '2026-01-01' + INTERVAL (i * 37) MILLISECOND AS seen,
    (hash(i) % 200000)::BIGINT AS user_id, (hash(i, 1) % 50)::INT AS amount,
    (hash(i, 2) % 100000) / 100 AS price, 'kind ' || hash(i, 3) % 12 AS kind,
    'city ' || hash(i, 4) % 3000 AS city, hash(i, 5) % 7 = 0 AS is_new,
    '/shop/items/' || hash(i, 6) % 900 || '?session=' || hex(hash(i // 9, 7)) AS url
    FROM range({}, {}) r(i)"""
LINES = Lines("gpu")
report = LINES.value


def scan_seconds(files: list[str]) -> float:
    with duckdb.connect() as engine:
        before = time.process_time()
        engine.execute("SELECT max(COLUMNS(*)) FROM read_parquet(?) WHERE hash(id) > 0", [files])
        return time.process_time() - before


def compacted(lake: Site, name: str, rows: int, layout: str, queue: str) -> list[str]:
    events = duckdb.sql(EVENTS.format(0, rows)).to_arrow_table()
    table = lake.catalog.create_table(("ns", name), events.schema,
                                      properties={"write.layout": layout})
    for first in range(0, rows, rows // 8):
        table.append(events.slice(first, rows // 8))
    begin = time.monotonic()
    lake.compact(name, queue=queue, **{"rewrite-all": True, "min-row-group-size-bytes": 1 << 40})
    report(name, "compaction_seconds", time.monotonic() - begin, "s")
    files = lake.data_files(name)
    assert layout != "gpu" or not any(map(pages.broken_rules, files)), name
    return files


def layouts(rows: int) -> None:
    with site() as lake:
        lake.worker()
        lake.worker("--queue", "polars", "--rewriter", "polars")
        files = {name: compacted(lake, name, rows, layout, queue) for name, layout, queue in (
            ("usual", "usual", "tables"), ("gpu", "gpu", "tables"), ("polars", "gpu", "polars"))}
        runs = [{name: scan_seconds(each) for name, each in files.items()} for _ in range(9)]
        sizes = {name: sum(map(os.path.getsize, each)) for name, each in files.items()}
        for name, prefix in ("gpu", "layout"), ("polars", "polars_layout"):
            report("goals", f"{prefix}_size_ratio", sizes[name] / sizes["usual"], "ratio")
            LINES.median("goals", f"{prefix}_scan_ratio",
                         [run[name] / run["usual"] for run in runs])


def placement(tasks: int) -> None:
    with contextlib.closing(fleet.Rules()) as rules:
        report("goals", "choice_ms_max", max(
            statistics.median(rules.choose(fleet.public("nvidiaDGX2"), list(range(16)), size)[1]
                              for _ in range(9)) for size in range(1, 17)) / 1e6, "ms")
    machines = [fleet.public(name) for name in ("dgx1-volta", "g4dnmetal", "power8gpudistances",
                                                "turin-4gpu-nvml")] * 4
    for name in "tarn", "first_fit":
        runs = [fleet.simulate(machines, seed, tasks, name != "tarn") for seed in (1, 2, 3)]
        report("goals", f"linked_share_{name}",
               statistics.mean(run.linked_share for run in runs), "ratio")
        for size in 1, 8:
            report(name, f"wait_seconds_{size}_gpus",
                   statistics.mean(run.waits_s[size] for run in runs), "s")


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--quick", action="store_true", help="small sizes")
    parser.add_argument("--json", action="store_true", help="accepted; the output is always JSON")
    quick = parser.parse_args().quick
    if "TARN_TOPOLOGIES" not in os.environ:
        sys.exit("TARN_TOPOLOGIES must name the folder of test/gpu/README.md")
    placement(200 if quick else 2000)
    layouts(80_000 if quick else 4_000_000)


if __name__ == "__main__":
    main()
