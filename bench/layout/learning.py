# SPDX-License-Identifier: Apache-2.0
"""Spark teaches tarn a workload, tarn chooses keys, and PyIceberg plans other queries."""

import dataclasses
import sys
import time
from typing import Any

import numpy as np
import pyarrow as pa
from exhaustive import Keys, Trials
from lake import Lake
from waiting import until
from workloads import Query, Workload, text_of

TAUGHT_ROUNDS, MEASURED_ROUNDS = 12, 12


@dataclasses.dataclass
class Learned:
    keys: str
    gain: float
    over_best: float
    prediction_error: float
    advice_s: float
    rewritten_bytes: int
    rewritten_again: int


def load(lake: Lake, name: str, rows: pa.Table, files: int) -> Any:
    """In the order of arrival, in so many files, which have the table's target size."""
    table = lake.catalog.create_table(("ns", name), rows.schema, properties={
        "maintenance.enabled": "false", "write.target-file-size-bytes": str(rows.nbytes // files)})
    table.append(rows.combine_chunks())
    size = int(table.current_snapshot().summary["total-files-size"])
    lake.set(name, {"write.target-file-size-bytes": str(size // files)})
    return table.refresh()


def planned_share(table: Any, queries: list[Query]) -> float:
    """The bytes of the files that the queries cannot skip, over the table's, on average."""
    planned = {text: sum(task.file.file_size_in_bytes for task in table.scan(text).plan_files())
               for text in {"true", *map(text_of, queries)}}
    return float(np.mean([planned[text_of(each)] for each in queries]) / planned["true"])


def teach(lake: Lake, session: Any, workload: Workload, queries: list[Query]) -> None:
    """Spark reports a scan once it has planned it, so the queries need not run."""
    def is_counted() -> bool:
        lake.tarn("cost", "measure")
        seen = lake.call("GET", f"/management/v1/warehouse/lake/namespaces/ns/tables/"
                                f"{workload.name}/advice")["layout"]
        return bool(sum(each["scans"] for each in seen["workload"]) > len(queries) - 1)
    for query in queries:
        frame = session.sql(f"SELECT * FROM lake.ns.{workload.name} WHERE {text_of(query)}")
        frame._jdf.queryExecution().toRdd().getNumPartitions()
    until(is_counted, "tarn has counted Spark's scans")


def keys_of(answer: dict[str, Any]) -> Keys:
    text = answer.get("cluster-by", "").removeprefix("sort(").removesuffix(")")
    return answer.get("curve", False), tuple(text.split(", ")) if text else ()


def learn(lake: Lake, session: Any, workload: Workload, files: int) -> Learned:
    dice, name = np.random.default_rng(4), f"ns.{workload.name}"
    taught, measured = ([query for _ in range(rounds) for query in workload.round(dice)]
                        for rounds in (TAUGHT_ROUNDS, MEASURED_ROUNDS))
    table = load(lake, workload.name, workload.rows, files)
    teach(lake, session, workload, taught)
    began = time.perf_counter()
    advice = next(each["layout"]["advice"] for each in lake.json("table", "advise", name)
                  if "layout" in each)
    advice_s = time.perf_counter() - began
    before = planned_share(table, measured)
    done = lake.json("table", "cluster", name, "--by", "auto", "--now")
    after = planned_share(table.refresh(), measured)
    predicted = 1 - 1 / advice["gain"]
    trials = Trials(workload.rows, measured, files)
    best = trials.best()
    print(f"{name}: tarn takes {done.get('cluster-by')} ({done['verdict']}), and predicts "
          f"{advice['gain']:.2f} times; the best keys are {best}", file=sys.stderr)
    return Learned(done.get("cluster-by", ""), before / after,
                   trials.share_read(keys_of(done)) / trials.share_read(best),
                   abs(predicted / (1 - after / before) - 1) if after < before else predicted,
                   advice_s, done["rewritten-bytes"],
                   lake.json("table", "cluster", name, "--now")["rewritten-bytes"])
