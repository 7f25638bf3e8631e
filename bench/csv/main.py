#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""`tarn table load` of a large CSV file, beside DuckDB's own conversion to Parquet.

bench/README.md has the method. Standard output is one JSON object for each line.
"""

import argparse
import os
import statistics
import subprocess
import sys

ROOT = os.path.dirname(os.path.dirname(os.path.dirname(os.path.abspath(__file__))))
sys.path += [os.path.join(ROOT, each) for each in ("bench", "test/support", "demo")]

import duckdb  # noqa: E402
import runner  # noqa: E402
from lake import Lake  # noqa: E402
from node import TARN  # noqa: E402
from rounds import Lines  # noqa: E402
from world import World  # noqa: E402

ROW_BYTES = 110
ROWS = """SELECT i AS id, hash(i) % 500000 AS customer, 'city ' || hash(i + 1) % 900 AS city,
    (hash(i + 2) % 1000000) / 100 AS amount, hash(i + 3) % 20 + 1 AS quantity,
    DATE '2020-01-01' + (hash(i + 4) % 2000)::INT AS day,
    TIMESTAMP '2026-01-01' + to_seconds((hash(i + 5) % 30000000)::BIGINT) AS seen,
    hash(i + 6) % 2 = 0 AS paid, md5(i::VARCHAR) AS note FROM range({}) AS t(i)"""
# The Python package may have another version than the library that tarn loads.
CONVERT = """import ctypes, sys
library, database, connection = ctypes.CDLL(sys.argv[1]), ctypes.c_void_p(), ctypes.c_void_p()
library.duckdb_open(None, ctypes.byref(database))
library.duckdb_connect(database, ctypes.byref(connection))
sys.exit(library.duckdb_query(connection, sys.argv[2].encode(), None))"""
MEASURED = """import os, sys
_, code, used = os.wait4(os.posix_spawn(sys.argv[1], sys.argv[1:], os.environ), 0)
print(used.ru_utime + used.ru_stime, used.ru_maxrss)
sys.exit(code > 0)"""
SUMS = """SELECT count(*), sum(hash(id, customer, city, amount, quantity, day, seen, paid, note))
    FROM {}"""
LINES = Lines("csv")
report = LINES.value


def run(variables: dict[str, str], *command: str) -> tuple[float, float]:
    """CPU seconds and peak MiB. A child's peak begins at its parent's size, so a small Python
    starts it."""
    said = subprocess.run([sys.executable, "-S", "-c", MEASURED, *command], env=variables,
                          text=True, stdout=subprocess.PIPE, check=True).stdout.split()
    return float(said[-2]), int(said[-1]) / 1024


def measure(megabytes: int, repeat: int) -> None:
    folder, count = runner.scratch("tarn-csv-"), megabytes * 1_000_000 // ROW_BYTES
    duckdb.execute(f"COPY ({ROWS.format(count)}) TO '{folder}/rows.csv'")
    case = f"{os.path.getsize(f'{folder}/rows.csv') // 1_000_000} MB"
    library = os.path.join(os.path.dirname(TARN), "lib/libduckdb.so")
    with Lake(World("--maintenance", "off", is_production=False)) as lake:
        rounds = [(run(lake.variables(), TARN, "table", "load", f"ns.t{i}", f"{folder}/rows.csv"),
                   run(lake.variables(), sys.executable, "-S", "-c", CONVERT, library,
                       f"COPY (FROM '{folder}/rows.csv') TO '{folder}/rows.parquet'"))
                  for i in range(repeat)]
        theirs = lake.sql(SUMS.format(f"'{folder}/rows.parquet'"))
        assert lake.sql(SUMS.format("lake.ns.t0")) == theirs
    for side, name in enumerate(("tarn", "DuckDB")):
        report(f"{name}, {case}", "cpu", statistics.median(each[side][0] for each in rounds), "s")
        report(f"{name}, {case}", "peak", max(each[side][1] for each in rounds), "MiB")
    LINES.median("tarn over DuckDB", "cpu_ratio_duckdb",
                 [ours[0] / peer[0] for ours, peer in rounds])


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--megabytes", type=int, default=1000)
    parser.add_argument("--repeat", type=int, default=7)
    parser.add_argument("--json", action="store_true", help="it prints JSON in any case")
    options = parser.parse_args()
    result = runner.attempt("csv", lambda: measure(options.megabytes, options.repeat))
    print(result.text, file=sys.stderr)
    return int(result.verdict != "ok")


if __name__ == "__main__":
    sys.exit(main())
