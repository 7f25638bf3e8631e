# SPDX-License-Identifier: Apache-2.0
"""A table that grows while automatic maintenance keeps it clustered, and what Spark would need."""

import dataclasses
import io
import os
import pathlib
import statistics
from typing import Any

import numpy as np
import pyarrow as pa
import pyarrow.parquet as pq
from lake import Lake
from waiting import until

ROWS, STEP, GROUP_FILES, SPAN = 10000, 16, 20, 2**62


@dataclasses.dataclass
class Grown:
    rewrites: float  # of each byte
    met: list[float]  # the files that a key meets, after each step
    cpu_s: float


def cpu_s(*processes: int) -> float:
    stats = (pathlib.Path(f"/proc/{each}/stat").read_text().rpartition(")")[2]
             for each in processes)
    return sum(int(ticks) for each in stats for ticks in each.split()[11:15]) / os.sysconf(
        "SC_CLK_TCK")


def random_rows(dice: np.random.Generator, files: int) -> pa.Table:
    return pa.table({name: dice.integers(0, SPAN, files * ROWS) for name in ("key", "value")})


def create(lake: Lake, name: str) -> tuple[Any, int]:
    """An empty table whose target is the size of a file of ROWS rows, and that size."""
    rows = random_rows(np.random.default_rng(0), 1)
    pq.write_table(rows, out := io.BytesIO(), compression="zstd", use_dictionary=False)
    return lake.catalog.create_table(("ns", name), rows.schema, properties={
        "write.target-file-size-bytes": str(out.tell())}), out.tell()


def append(table: Any, dice: np.random.Generator, files: int) -> None:
    with table.refresh().transaction() as change:
        change.append(random_rows(dice, files))


def files_met(table: Any) -> float:
    """The keys are spread evenly, so the widths of the files add up to that."""
    ends = [[int.from_bytes(bounds[1], "little")
             for bounds in (task.file.lower_bounds, task.file.upper_bounds)]
            for task in table.refresh().scan().plan_files()]
    return sum(high - low for low, high in ends) / SPAN


def grow(lake: Lake, processes: list[int], files: int) -> Grown:
    """A sort holds 20 files, like 10 GiB of files with 512 MiB."""
    def is_idle() -> bool:
        seen = lake.call("GET", "/management/v1/warehouse/lake/namespaces/ns/tables/grown/advice")
        return "task" not in seen["layout"] and not seen["layout"]["is-due"]
    (table, size), dice, met = create(lake, "grown"), np.random.default_rng(5), []
    lake.tarn("policy", "create", "ns.keys", "data-compaction", "cluster-by=key",
              f"max-file-group-size-bytes={int((GROUP_FILES + 0.5) * size)}")
    lake.tarn("policy", "attach", "ns.keys", "table", "ns.grown")
    before = cpu_s(*processes)
    for _ in range(files // STEP):
        append(table, dice, STEP)
        until(is_idle, "maintenance has ended", 600, pause=0.2)
        met.append(files_met(table))
    spent = cpu_s(*processes) - before
    sums = {operation: sum(int(each.summary[name] or 0) for each in table.snapshots()
                           if each.summary.operation.value == operation)
            for operation, name in (("append", "added-files-size"),
                                    ("replace", "removed-files-size"))}
    return Grown(sums["replace"] / sums["append"], met, spent)


def spark_cpu_s(lake: Lake, session: Any, grown: Grown, rounds: int) -> list[float]:
    """Spark's procedure cannot choose files by their overlap, so it has to sort the whole table.
    For the same average of files met, it may let twice that many unsorted ones come. Each round
    measures one sort of the table at its mean size, times the number of sorts."""
    files = len(grown.met) * STEP
    sorts = files / max(2 * (statistics.mean(grown.met) - 1) + STEP, STEP)
    table, _ = create(lake, "by_spark")
    lake.set("by_spark", {"maintenance.enabled": "false"})
    append(table, np.random.default_rng(6), files // 2)
    java, found = session.sparkContext._gateway.proc.pid, []
    for _ in range(rounds + 1):  # The first one warms Java up.
        before = cpu_s(java)
        session.sql("CALL lake.system.rewrite_data_files(table => 'ns.by_spark', strategy => "
                    "'sort', sort_order => 'key', options => map('rewrite-all', 'true'))").collect()
        found.append((cpu_s(java) - before) * sorts)
    return found[1:]
