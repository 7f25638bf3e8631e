#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Tables in both formats: what a commit costs, how soon the other side sees it, and reading a log.

bench/README.md has the method. Standard output is one JSON object for each line.
"""

import argparse
import os
import statistics
import subprocess
import sys
import time
from collections.abc import Callable
from typing import Any

ROOT = os.path.dirname(os.path.dirname(os.path.dirname(os.path.abspath(__file__))))
sys.path += [os.path.join(ROOT, each)
             for each in ("bench", "test/delta", "test/support", "test/cluster", "demo")]

import deltalake  # noqa: E402
import both  # noqa: E402
import runner  # noqa: E402
from large_log import add_files, make_table  # noqa: E402
from rounds import ROUNDS, Lines, in_turns  # noqa: E402

MEASURED = ("import os, sys; used = os.wait4(os.posix_spawn(sys.argv[1], sys.argv[1:], os.environ),"
            " 0)[2]; print(used.ru_utime + used.ru_stime, used.ru_maxrss)")
DELTALAKE = ("import sys, time, deltalake; before = time.process_time(); "
             "count = deltalake.DeltaTable(sys.argv[1]).get_add_actions().num_rows; "
             "print(count, time.process_time() - before)")
LINES = Lines("delta")
report = LINES.value


def run(*command: str) -> tuple[list[str], float, float]:
    """What a program prints, its CPU seconds, and its peak of memory in MiB."""
    # A child's peak begins at its parent's size, so a small Python starts it.
    done = subprocess.run([sys.executable, "-S", "-c", MEASURED, *command], check=True, text=True,
                          stdout=subprocess.PIPE)
    *printed, seconds, peak = done.stdout.split()
    return printed, float(seconds), int(peak) / 1024


def replay(case: str, folder: str, files: int) -> None:
    def ours() -> tuple[float, float]:
        (count,), seconds, peak = run(f"{ROOT}/build/bench/delta-replay", f"file://{folder}")
        assert int(count) == files, count
        return seconds, peak

    def theirs() -> tuple[float, float]:
        (count, seconds), _, peak = run(sys.executable, "-c", DELTALAKE, folder)
        assert int(count) == files, count
        return float(seconds), peak
    rounds = in_turns(ROUNDS, ours, theirs)
    LINES.median(case, "replay_cpu_s", [own[0] for own, _ in rounds], "s")
    LINES.median(case, "replay_peak", [own[1] for own, _ in rounds], "MiB")
    LINES.median(case, "replay_peak_deltalake", [peer[1] for _, peer in rounds], "MiB")
    LINES.median(case, "replay_cpu_ratio_deltalake",
                 [peer[0] / max(own[0], 0.01) for own, peer in rounds])


def node_cpu_ms(lake: Any) -> float:
    """The scheduler counts nanoseconds, where /proc/PID/stat has ticks."""
    clock = ~lake.world.nodes[0].process.pid << 3 | 2
    return time.clock_gettime(clock) * 1000


def cost(lake: Any, count: int, prepare: Callable[[], Callable[[], object]]) -> float:
    """The median of the node's CPU time for a commit and its publishing."""
    spent = []
    for _ in range(count):
        commit = prepare()
        before = node_cpu_ms(lake)
        commit()
        time.sleep(0.005)
        spent.append(node_cpu_ms(lake) - before)
    return statistics.median(spent)


class Table:
    """Its commits of both formats."""

    def __init__(self, lake: Any, name: str) -> None:
        self.lake, self.name, self.folder = lake, name, lake.folder(name)
        self.path = f"/v1/lake/namespaces/ns/tables/{name}"
        self.added: list[dict[str, Any]] = []

    def commit(self, action: dict[str, Any]) -> Callable[[], Any]:
        request = self.lake.stage(self.name, action)
        return lambda: self.lake.call("POST", self.lake.route(self.name), request)

    def delta_append(self) -> Callable[[], Any]:
        self.added += add_files(self.folder, 1)
        return self.commit(self.added[-1])

    def delta_delete(self) -> Callable[[], Any]:
        return self.commit({"remove": self.added.pop()["add"]})

    def iceberg_append(self) -> Callable[[], Any]:
        change = self.lake.table(self.name).transaction()
        change.append(both.rows(4))
        return change.commit_transaction

    def iceberg_sees(self) -> float:
        version = self.delta_append()()["latest-table-version"]
        answered = time.monotonic()
        (snapshot,) = self.lake.call("GET", f"{self.path}?snapshots=refs")["metadata"]["snapshots"]
        assert snapshot["summary"]["delta-log.version"] == str(version)
        return (time.monotonic() - answered) * 1000

    def delta_sees(self) -> float:
        version = self.lake.call("GET", self.lake.route(self.name))["latest-table-version"] + 1
        self.iceberg_append()()
        answered = time.monotonic()
        assert self.lake.call("GET", self.lake.route(self.name))["latest-table-version"] == version
        assert both.actions(self.folder, version)
        return (time.monotonic() - answered) * 1000


def commits(lake: Any, name: str, case: str, count: int) -> tuple[float, float]:
    began = time.monotonic()
    lake.tarn("import", "--from-folder", f"{lake.root}/{name}")
    report(case, "import_s", time.monotonic() - began, "s")
    lake.tarn("table", "adopt", f"ns.{name}")
    lake.task("tidy-delta-log", name)
    # PyIceberg is slow with a long history, so it commits first, and less often.
    table = Table(lake, name)
    as_iceberg = report(case, "iceberg_commit_cpu_ms",
                        cost(lake, count // 10, table.iceberg_append), "ms")
    waits = [table.delta_sees() for _ in range(count // 10)]
    as_delta = report(case, "commit_cpu_ms", cost(lake, count, table.delta_append), "ms")
    report(case, "delete_cpu_ms", cost(lake, count // 10, table.delta_delete), "ms")
    waits += [table.iceberg_sees() for _ in range(count // 2)]
    report(case, "visible_p99_ms", sorted(waits)[len(waits) * 99 // 100], "ms")
    table.delta_append()()
    before = node_cpu_ms(lake)
    lake.task("tidy-delta-log", name)
    report(case, "checkpoint_cpu_s", (node_cpu_ms(lake) - before) / 1000, "s")
    return as_delta, as_iceberg


def measure(files: int, count: int) -> None:
    lake = both.start()
    try:
        make_table(f"{lake.root}/small/ns/small", 1000)
        make_table(folder := f"{lake.root}/large/ns/large", files)
        replay(f"{files} files in commits", folder, files)
        deltalake.DeltaTable(folder).create_checkpoint()
        replay(f"{files} files in a checkpoint", folder, files)
        small = commits(lake, "small", "1000 files", count)
        large = commits(lake, "large", f"{files} files", count)
        case = f"{files} over 1000 files"
        report(case, "commit_growth", large[0] / small[0], "ratio")
        report(case, "iceberg_commit_growth", large[1] / small[1], "ratio")
        with open(f"/proc/{lake.world.nodes[0].process.pid}/status", encoding="ascii") as status:
            peak = next(line for line in status if line.startswith("VmHWM"))
        report(f"{files} files", "node_peak", int(peak.split()[1]) / 1024, "MiB")
    finally:
        lake.world.close()


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--files", type=int, default=1_000_000, help="of the large table")
    parser.add_argument("--commits", type=int, default=200)
    parser.add_argument("--json", action="store_true", help="it prints JSON in any case")
    options = parser.parse_args()
    result = runner.attempt("delta", lambda: measure(options.files, options.commits))
    print(result.text, file=sys.stderr)
    return int(result.verdict != "ok")


if __name__ == "__main__":
    sys.exit(main())
