# SPDX-License-Identifier: Apache-2.0
"""Compactions whose files a program writes. test/rewrite has the random tables and the checks."""

import json
import os
import pathlib
import subprocess

import files
import pyarrow as pa
import pyarrow.parquet as pq
import runner
from machines import POLARS, machine_file, site
from waiting import until
from lake import Parked

GATED = f"""
import os, pathlib, sys, time
gate = pathlib.Path(sys.argv[0]).with_name("gate")
gate.touch()
while gate.exists():
    time.sleep(0.01)
os.execv(sys.executable, [sys.executable, {str(POLARS)!r}])
"""


def fill(lake, name, version=2):
    with lake.duckdb() as engine:
        engine.execute(f"CREATE TABLE lake.ns.{name} (id BIGINT, value DOUBLE, text VARCHAR) "
                       f"WITH ('format-version'='{version}')")
        for first in range(0, 15000, 3000):
            engine.execute(f"INSERT INTO lake.ns.{name} SELECT i, hash(i) % 1000, 'n' || i "
                           f"FROM range({first}, {first + 3000}) r(i)")
        engine.execute(f"DELETE FROM lake.ns.{name} WHERE id % 100 = 7")


def test_deletes_that_come_meanwhile():
    with site() as lake:
        lake.worker("--rewriter", lake.program("gated", GATED))
        gate = pathlib.Path(lake.world.folder, "gate")
        for version, strategy in (2, "sort"), (2, "binpack"), (3, "sort"):
            name = f"{strategy}{version}"
            fill(lake, name, version)
            lake.sort_by(name, "value")
            task = lake.submit(name, strategy=strategy)
            until(gate.exists)
            lake.sql(f"DELETE FROM lake.ns.{name} WHERE id % 100 = 8")
            query = f"SELECT *{', _row_id' * (version == 3)} FROM lake.ns.{name} ORDER BY id"
            before = lake.sql(query)
            gate.unlink()
            done = lake.wait(task)
            assert [done[key] for key in ("rewriter-groups", "rewriter-gpu-groups", "lost-groups",
                                          "encoded-again-groups", "added-data-files")] \
                == [1, 0, 0, 0, 1], done
            assert lake.sql(query) == before and len(before) == 14700
            table = lake.catalog.load_table(("ns", name))
            assert len(table.scan(row_filter="id < 100 and value >= 0").to_arrow()) == 98
            assert "Polars" in pq.read_metadata(files.opened(lake.data_files(name)[0])).created_by
        assert "Polars takes its CPU engine: the task has no GPU" in lake.tarn("job", "logs", task)


def test_a_wrong_result_leaves_the_table_alone():
    """Also when the program overwrites its inputs, or cannot use its GPU."""
    with site() as lake:
        fill(lake, "t")
        before = lake.sql("FROM lake.ns.t ORDER BY id"), lake.data_files("t")
        lake.worker("--queue", "wild", "--rewriter", lake.program("wild", """
import json, sys
for each in json.load(sys.stdin)["inputs"]:
    open(each["path"], "w").close()
print('{"files": []}')
"""))
        try:
            raise AssertionError(lake.compact("t", queue="wild"))
        except Parked as parked:
            assert "have 0 rows instead of 14850" in str(parked), parked
        lake.worker("--queue", "gpu", "--rewriter", "polars",
                    "--topology", machine_file(lake.world.folder, [0, 1]))
        assert "no cudf-polars" in lake.tarn("table", "compact", "ns.t", "--queue", "gpu",
                                             "--need", "gpu=1", code=1)
        assert (lake.sql("FROM lake.ns.t ORDER BY id"), lake.data_files("t")) == before


def test_cudf_translates_the_plan():
    """Drops, several inputs, an order and the sink. A column of bytes is a reason against it."""
    if not (python := os.environ.get("TARN_CUDF_PYTHON")):
        raise runner.Skip("TARN_CUDF_PYTHON names no Python with cudf-polars: see README.md")
    folder = pathlib.Path(runner.scratch("tarn-gpu-"))
    (folder / "drop").write_bytes(bytes(8))
    plain = {"n": [2, 1], "t": ["a", None], "f": [0.5, 1.0], "l": [[1], []],
             "at": pa.array([1, 2], pa.timestamp("us", "UTC")),
             "day": pa.array([1, 2], pa.date32())}
    key = {"descending": True, "nulls-last": True}
    for columns, order in ((plain, []), (plain, [{"column": 1, **key}, {"column": 0, **key}]),
                           ({"b": [b"1", b"2"]}, [])):
        pq.write_table(pa.table(columns), folder / "in")
        request = {"inputs": [{"path": f"{folder}/in", "drop": f"{folder}/drop"},
                              {"path": f"{folder}/in"}], "order": order, "columns": len(columns),
                   "folder": str(folder), "codec": "zstd", "row-group-rows": 1 << 20,
                   "page-bytes": 20000}
        why = subprocess.run([python, "-c", (
            "import json, runpy, sys; own = runpy.run_path(sys.argv[1]); print(own['why_not_gpu']("
            "own['plan_of'](json.loads(sys.argv[2]), True), own['gpu_engine']()), end='')"),
            POLARS, json.dumps(request)], stdout=subprocess.PIPE, text=True, check=True).stdout
        assert bool(why) == ("b" in columns), why
