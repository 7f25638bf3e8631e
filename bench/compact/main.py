#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Compaction by tarn, by Spark and by PyIceberg: same files, same machine, one run.

    ./dev bench compact [--json] [--quick] [--mib N] [--shape narrow|wide] [--only CASE,...]
                        [--repeat N]

Data files are written once. Each case gets a table of its own whose first snapshot names those very
files, so nobody compacts what another has made. See bench/README.md.
"""

import argparse
import json
import os
import shutil
import statistics
import sys
import tempfile
import time

HERE = os.path.dirname(os.path.abspath(__file__))
ROOT = os.path.dirname(os.path.dirname(HERE))
sys.path[:0] = [os.path.join(ROOT, "test", "compact"), os.path.dirname(HERE)]

import duckdb  # noqa: E402
import spark  # noqa: E402
from compactions import Compactions  # noqa: E402
from pyiceberg.table.sorting import SortField, SortOrder  # noqa: E402
from pyiceberg.transforms import IdentityTransform  # noqa: E402
from rounds import ROUNDS, Lines  # noqa: E402

MIB = 1 << 20
SMALL_FILES, SMALL_ROWS, SMALL_ROUNDS = 5, 2500, 7
COLUMNS = {
    "narrow": "i AS id, (hash(i + {s}) % 1000000)::BIGINT AS user_id, "
              "make_timestamp(1577836800000000 + i * 1000) AS ts, "
              "(hash(i) % 100000)::INTEGER AS amount, "
              "'https://example.com/' || md5(i::VARCHAR) AS url",
    "wide": "i AS id, (hash(i + {s}) % 1000000)::BIGINT AS user_id, "
            + ", ".join(f"(hash(i + {k}) % {10 ** (k % 9 + 1)})::BIGINT AS n{k}" for k in range(40))
            + ", " + ", ".join(f"md5((i % {7 ** (k + 2)})::VARCHAR) AS s{k}" for k in range(10)),
}
BYTES_A_ROW = {"narrow": 45, "wide": 260}


class Cpu:
    """CPU seconds of some processes, children that ended included."""

    def __init__(self, *pids):
        self.pids = pids

    def seconds(self):
        """So far."""
        ticks = 0
        for pid in self.pids:
            with open(f"/proc/{pid}/stat", encoding="ascii", errors="replace") as file:
                ticks += sum(map(int, file.read().rsplit(")", 1)[1].split()[11:15]))
        return ticks / os.sysconf("SC_CLK_TCK")

    def peak_mib(self):
        """The largest resident set of one of them."""
        peaks = []
        for pid in self.pids:
            with open(f"/proc/{pid}/status", encoding="ascii", errors="replace") as file:
                peaks += [int(line.split()[1]) for line in file if line.startswith("VmHWM")]
        return max(peaks) / 1024


class Bench:
    """The lake, the files, and what was measured."""

    def __init__(self, options, lake):
        self.options, self.lake = options, lake
        self.columns = COLUMNS[options.shape]
        self.rows = options.mib * MIB // BYTES_A_ROW[options.shape]
        self.clones, self.figures = 0, {}

    def note(self, case, metric, value, unit):
        """One round's figure."""
        self.figures.setdefault((case, metric, unit), []).append(value)
        print(f"{case:28} {metric:16} {value:12.3f} {unit}", file=sys.stderr, flush=True)

    def tell(self):
        """The median of each figure."""
        for (case, metric, unit), values in self.figures.items():
            if self.options.json:
                Lines("compact").median(case, metric, values, unit)
            else:
                print(f"{case:20} {metric:30} {statistics.median(values):10.3f} {unit:6}"
                      f"({min(values):.3f} to {max(values):.3f})")

    def write(self, name, rows, files, columns):
        """A table of so many files, each written by one append of PyIceberg."""
        self.clones += 1
        name, table = f"{name}_{self.clones}", None
        for part in range(files):
            first, last = rows * part // files, rows * (part + 1) // files
            data = duckdb.sql(f"SELECT {columns.format(s=part)} FROM range({first}, {last}) r(i)")
            data = data.to_arrow_table()
            if table is None:
                table = self.lake.catalog.create_table(("ns", name), schema=data.schema)
            table.append(data)
        return table

    def clone(self, source):
        """A new table that has the files of another one."""
        self.clones += 1
        name = f"clone_{self.clones}"
        order = SortOrder(*(SortField(source.schema().find_field(column).field_id,
                                      IdentityTransform()) for column in ("user_id", "id")))
        table = self.lake.catalog.create_table(("ns", name), schema=source.schema(),
                                               sort_order=order)
        snapshot = json.loads(source.current_snapshot().model_dump_json())
        snapshot.pop("parent-snapshot-id", None)
        self.lake.call("POST", f"/v1/namespaces/ns/tables/{name}", {
            "requirements": [], "updates": [
                {"action": "add-snapshot", "snapshot": snapshot},
                {"action": "set-snapshot-ref", "ref-name": "main", "type": "branch",
                 "snapshot-id": snapshot["snapshot-id"]}]})
        return table.refresh()

    def measure(self, case, cpu, table, compact):
        """Wall and CPU time of one compaction; every row must still be there."""
        before = len(list(table.scan().plan_files()))
        spent, begin = cpu.seconds(), time.monotonic()
        compact()
        wall, spent = time.monotonic() - begin, cpu.seconds() - spent
        after = list(table.refresh().scan().plan_files())
        rows = sum(task.file.record_count for task in after)
        assert rows == self.rows and len(after) < before, (case, rows, before, len(after))
        self.note(case, "wall", wall, "s")
        self.note(case, "cpu", spent, "s")
        self.note(case, "memory", cpu.peak_mib(), "MiB")
        self.note(case, "files", len(after), "files")
        return wall, spent

    @staticmethod
    def cpu(*pids):
        """What processes have used."""
        return Cpu(*pids)

    # --- cases ---

    def tarn(self, source, case, **options):
        """A task for a worker, from its submission until it has ended."""
        worker = self.lake.world.worker()
        time.sleep(1)
        self.lake.compact(self.clone(source).name()[1], **{"dry-run": True})
        table = self.clone(source)
        cpu = Cpu(worker.process.pid, self.lake.world.nodes[0].process.pid)
        figures = self.measure(f"tarn-{case}", cpu, table,
                               lambda: self.lake.compact(table.name()[1], **options))
        worker.stop()
        return figures

    def pyiceberg(self, source):
        """PyIceberg has no compaction: all rows are read and put in the place of all rows."""
        table = self.clone(source)
        return self.measure("pyiceberg-overwrite", Cpu(os.getpid()), table,
                            lambda: table.overwrite(table.scan().to_arrow()))

    def small(self):
        """Five files of 60 KiB: from the task to its end."""
        source = self.write("small", SMALL_FILES * SMALL_ROWS, SMALL_FILES, COLUMNS["narrow"])
        worker = self.lake.world.worker()
        times = []
        for _ in range(SMALL_ROUNDS):
            name = self.clone(source).name()[1]
            begin = time.monotonic()
            done = self.lake.compact(name)
            times.append((time.monotonic() - begin) * 1000)
            assert done["added-data-files"] == 1, done
        worker.stop()
        self.note("small", "small_table_ms", statistics.median(times), "ms")

    def run(self):
        """All cases, then what they are to each other."""
        shape, only = self.options.shape, self.options.only
        files = max(5, min(24, self.options.mib // 16))
        source = self.write("source", self.rows, files, self.columns)
        size = sum(task.file.file_size_in_bytes for task in source.scan().plan_files())
        self.note(shape, "data", size / MIB, "MiB")
        cases = {
            "small": self.small,
            "splice": lambda: self.tarn(source, "splice"),
            "rewrite": lambda: self.tarn(source, "rewrite",
                                         **{"min-row-group-size-bytes": 1 << 40}),
            "decode": lambda: self.tarn(source, "decode", **{"min-row-group-size-bytes": 1 << 40,
                                                             "rewrite-all": True}),
            "sort": lambda: self.tarn(source, "sort", **{"strategy": "sort", "rewrite-all": True}),
            "pyiceberg": lambda: self.pyiceberg(source),
            "spark": lambda: spark.run(self, source, "binpack"),
            "spark-sort": lambda: spark.run(self, source, "sort"),
        }
        rounds = [{name: case() for name, case in cases.items() if not only or name in only}
                  for _ in range(self.options.repeat)]
        for metric, ours, theirs, which in (
                ("rewrite_wall_ratio_pyiceberg", "rewrite", "pyiceberg", 0),
                ("rewrite_cpu_ratio_pyiceberg", "rewrite", "pyiceberg", 1),
                ("decode_wall_ratio_pyiceberg", "decode", "pyiceberg", 0),
                ("splice_wall_ratio_spark", "splice", "spark", 0),
                ("splice_cpu_ratio_spark", "splice", "spark", 1),
                ("rewrite_cpu_ratio_spark", "rewrite", "spark", 1),
                ("sort_cpu_ratio_spark", "sort", "spark-sort", 1)):
            for found in rounds:
                if found.get(ours) and found.get(theirs):
                    self.note(shape, metric, found[theirs][which] / max(found[ours][which], 0.01),
                              "x")
        self.tell()


def main():
    """The command line."""
    parser = argparse.ArgumentParser(prog="./dev bench compact",
                                     description=__doc__.split("\n", 1)[0])
    parser.add_argument("--json", action="store_true")
    parser.add_argument("--quick", action="store_true", help="64 MiB; the numbers mean nothing")
    parser.add_argument("--mib", type=int, default=1024, help="of data (default 1024)")
    parser.add_argument("--shape", choices=COLUMNS, default="narrow")
    parser.add_argument("--only", type=lambda text: text.split(","), help="some of the cases")
    parser.add_argument("--repeat", type=int, default=ROUNDS, help="rounds of all cases in turn")
    parser.add_argument("--data", default=os.environ.get("TMPDIR", "/var/tmp"))
    options = parser.parse_args()
    if options.quick:
        options.mib, options.repeat = 64, 1
    folder = tempfile.mkdtemp(prefix="tarn-bench-compact-", dir=options.data)
    try:
        with Compactions(folder=folder) as lake:
            Bench(options, lake).run()
    finally:
        shutil.rmtree(folder, ignore_errors=True)


if __name__ == "__main__":
    main()
