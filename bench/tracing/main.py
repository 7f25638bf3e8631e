#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""What tracing costs a node: processor time and instructions for a commit and for a load.

Three nodes run side by side: one without tracing, one with the default sampling (1 %, and errors,
conflicts and slow requests), and a second one without tracing, whose ratio shows the noise. One
client gives each of them 25 requests in turn, so all see the same machine. A round's time is that
of the whole process, with its publisher and its exporter. The result is the median of the rounds'
ratios. Commits are appends to a table with at most 25 snapshots; a load reads one with 25.
Then the same runs once under callgrind, which counts the instructions outside of the kernel.
Standard output is one JSON object for each line.
"""

import argparse
import glob
import http.client
import itertools
import json
import os
import re
import shutil
import statistics
import subprocess
import sys
import tempfile
import time
from collections.abc import Callable
from typing import Any

ROOT = os.path.dirname(os.path.dirname(os.path.dirname(os.path.abspath(__file__))))
sys.path[:0] = [os.path.join(ROOT, each) for each in ("test/cluster", "test/tracing", "bench")]

import harness  # noqa: E402
import traced  # noqa: E402
from collector import Collector  # noqa: E402
from rounds import Lines  # noqa: E402

TURN = 25
SCHEMA = {"type": "struct", "schema-id": 0, "fields": [
    {"id": n, "name": f"column_{n}", "type": "long", "required": False} for n in range(1, 13)]}
SUMMARY = {"operation": "append", **{f"{kind}-{what}": "12345" for kind in ("added", "total")
                                     for what in ("data-files", "records", "files-size")}}


class Subject:
    """One node, and a connection to it."""

    def __init__(self, group: Any, collector: Collector | None, counts_instructions: bool) -> None:
        self.node = node = group.node(f"n{len(group.nodes) + 1}")
        for flag in ("--node-name", "--peer-listen", "--warehouse"):
            node.drop(flag)
        self.profile = f"{node.data}.callgrind" if counts_instructions else None
        tool = [f"LD_PRELOAD={group.folder}/preload.so", "valgrind", "--tool=callgrind",
                f"--callgrind-out-file={self.profile}"]
        node.command = (traced.prefix(collector, {"BSP_SCHEDULE_DELAY": "1000"})
                        + (tool if counts_instructions else []) + node.command)
        node.extra = ["--maintenance", "off"]
        for name in ("sync", "async"):
            node.extra += ["--warehouse", f"{name}=file://{node.data}-{name},publish={name}"]
        node.start()
        node.until_ready()
        self.connection = http.client.HTTPConnection("127.0.0.1", node.api)
        self.names, self.instructions = itertools.count(), 0
        for name in ("sync", "async"):
            self.ask(f"/v1/{name}/namespaces", {"namespace": ["bench"]})
        traced.ask(node, path="/v1/sync/namespaces")  # the first export loads code
        self.connection.close()  # it opens by itself; the node would end an idle one

    def ask(self, path: str, body: Any = None) -> None:
        self.connection.request("POST" if body else "GET", path, body and json.dumps(body).encode())
        answer = self.connection.getresponse()
        text = answer.read()
        assert answer.status == 200, text

    def table(self, warehouse: str) -> str:
        """The path of a new one."""
        name, tables = f"t{next(self.names)}", f"/v1/{warehouse}/namespaces/bench/tables"
        self.ask(tables, {"name": name, "schema": SCHEMA})
        return f"{tables}/{name}"

    def commit(self, table: str) -> None:
        for number in range(1, TURN + 1):
            parent = {"parent-snapshot-id": number - 1} if number > 1 else {}
            self.ask(table, {
                "requirements": [{"type": "assert-ref-snapshot-id", "ref": "main",
                                  "snapshot-id": number - 1 or None}],
                "updates": [
                    {"action": "add-snapshot", "snapshot": {
                        "snapshot-id": number, "sequence-number": number, **parent,
                        "timestamp-ms": time.time_ns() // 10**6, "summary": SUMMARY,
                        "manifest-list": f"file:///lake/metadata/snap-{number}.avro"}},
                    {"action": "set-snapshot-ref", "ref-name": "main", "type": "branch",
                     "snapshot-id": number}]})

    def load(self, table: str) -> None:
        for _ in range(TURN):
            self.ask(table)

    def used(self) -> float:
        """Microseconds of processor time so far, or instructions."""
        pid = self.node.process.pid
        self.connection.close()
        if self.profile is None:
            return time.clock_gettime_ns(~pid << 3 | 2) / 1e3  # the id of clock_getcpuclockid(3)
        subprocess.run(["callgrind_control", "--dump", str(pid)], check=True, capture_output=True)
        for path in glob.glob(f"{self.profile}.*"):
            with open(path, encoding="utf-8") as file:
                self.instructions += sum(map(int, re.findall(r"^totals: (\d+)", file.read(), re.M)))
            os.remove(path)
        return self.instructions


def settle(counts_instructions: bool) -> None:
    """Lets the publishers and the exporter finish. To ask them would be counted as their work."""
    time.sleep(4 if counts_instructions else 1.2)


def one_round(subjects: list[Subject], work: Callable[[Subject, str], None],
              tables: list[list[str]]) -> list[float]:
    """What each subject has used for one request. `tables` has a list for each turn."""
    counts_instructions = subjects[0].profile is not None
    settle(counts_instructions)
    before = [each.used() for each in subjects]
    for turn, of_turn in enumerate(tables):
        for place in range(len(subjects)):
            at = (turn + place) % len(subjects)
            work(subjects[at], of_turn[at])
    settle(counts_instructions)
    return [(each.used() - earlier) / (len(tables) * TURN)
            for each, earlier in zip(subjects, before, strict=True)]


def measure(subjects: list[Subject], case: str, requests: int) -> list[float]:
    if case == "load":
        tables = [each.table("sync") for each in subjects]
        for each, table in zip(subjects, tables, strict=True):
            each.commit(table)
        return one_round(subjects, Subject.load, [tables] * (requests * 5 // TURN))
    warehouse = case.split("=")[1]
    return one_round(subjects, Subject.commit, [[each.table(warehouse) for each in subjects]
                                                for _ in range(requests // TURN)])

LINES = Lines("tracing")
tell = LINES.value


def run(binary: str, counts_instructions: bool, rounds: int, requests: int) -> None:
    name, unit = ("instructions", "1") if counts_instructions else ("cpu", "us")
    with tempfile.TemporaryDirectory(dir=os.environ.get("TMPDIR", "/var/tmp")) as folder, \
            Collector() as collector:
        group = harness.Group(binary, folder)
        if counts_instructions:
            subprocess.run(["cc", "-D_GNU_SOURCE", "-shared", "-fPIC", "-o",
                            f"{folder}/preload.so", f"{ROOT}/bench/tracing/for_callgrind.c",
                            "-ldl"], check=True)
        try:
            subjects = [Subject(group, each, counts_instructions)
                        for each in (None, collector, None)]
            for case in ("commit, publish=sync", "commit, publish=async", "load"):
                seen = [measure(subjects, case, requests) for _ in range(rounds)]
                tell(case, f"{name}_off", statistics.median(each[0] for each in seen), unit)
                tell(case, f"{name}_traced", statistics.median(each[1] for each in seen), unit)
                for at, label in ((1, "traced"), (2, "off")):
                    LINES.median(case, f"{name}_{label}_over_off",
                                 [each[at] / each[0] for each in seen])
            assert not any(each.node.events("publish.failed") for each in subjects)
            assert collector.spans and traced.items(subjects[1].node, "dropped") == 0
        finally:
            group.close()


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__.split("\n", 1)[0])
    parser.add_argument("--binary", default=os.environ.get("TARN", f"{ROOT}/build/tarn"))
    parser.add_argument("--rounds", type=int, default=7, help="for the time; 0: not measured")
    parser.add_argument("--requests", type=int, default=1000,
                        help="commits of a round; it has five times as many loads")
    parser.add_argument("--no-instructions", action="store_true")
    parser.add_argument("--json", action="store_true", help="the only form there is")
    options = parser.parse_args()
    if options.rounds > 0:
        run(options.binary, False, options.rounds, options.requests)
    if not options.no_instructions and shutil.which("valgrind") is None:
        print("instructions are not counted: valgrind is not installed", file=sys.stderr)
    elif not options.no_instructions:
        run(options.binary, True, 1, options.requests)


if __name__ == "__main__":
    main()
