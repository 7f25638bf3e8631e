#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Scan planning, files per second: a node of tarn against clients that plan the table themselves.

A table of --files data files (the files themselves do not exist, only manifests name them) is
planned unfiltered and with a filter that keeps a tenth:
  pyiceberg      PyIceberg reads the manifests itself (its local planning)
  java           so does Iceberg's Java implementation (--java, with the jars of test/clients/rck)
  tarn           raw HTTP, the answers parsed in Python; the next page is on its way meanwhile
  tarn again     the same, when the node has the answers in memory (--limits.answer-cache)
Each is run --rounds times after one that does not count; the median counts. The CPU time of client
and node together says more on a busy machine: cpu_ratio_pyiceberg. Standard output is one JSON
object for each line. The pages together must name every file exactly once.
"""

import argparse
import collections
import concurrent.futures
import functools
import http.client
import json
import os
import statistics
import sys
import threading
import time

HERE = os.path.dirname(os.path.abspath(__file__))
ROOT = os.path.dirname(os.path.dirname(HERE))
sys.path[:0] = [os.path.join(ROOT, "test", "clients"), HERE]

import harness  # noqa: E402
import java  # noqa: E402
import table as tables  # noqa: E402
from pyiceberg.expressions import AlwaysTrue, LessThan  # noqa: E402

AHEAD = 2  # pages on their way
COLD, KEPT = ["--limits.answer-cache", "0"], ["--limits.answer-cache", "1GiB"]


class Planner:
    """Plans on the server, over AHEAD connections."""

    def __init__(self, target, table):
        namespace, name = table.name()
        self.base = f"{target.root}/v1{target.prefix}/namespaces/{namespace}/tables/{name}/"
        self.address, self.own = target.address, threading.local()
        self.pool = concurrent.futures.ThreadPoolExecutor(AHEAD)

    def fetch(self, tail, body):
        """One answer, not parsed."""
        if not hasattr(self.own, "connection"):
            self.own.connection = http.client.HTTPConnection(self.address)
        self.own.connection.request("POST", self.base + tail, json.dumps(body),
                                    {"Content-Type": "application/json"})
        return self.own.connection.getresponse().read()

    def plan(self, row_filter):
        """(paths, requests) of the whole plan."""
        left = collections.deque([("plan", {"filter": row_filter})])
        coming, paths, requests = collections.deque(), [], 0
        while left or coming:
            while left and len(coming) < AHEAD:
                coming.append(self.pool.submit(self.fetch, *left.popleft()))
            answer = json.loads(coming.popleft().result())
            paths += [task["data-file"]["file-path"] for task in answer["file-scan-tasks"]]
            left += [("tasks", {"plan-task": token}) for token in answer.get("plan-tasks", ())]
            requests += 1
        return paths, requests


def node_cpu_s(pid):
    with open(f"/proc/{pid}/stat", encoding="ascii") as file:
        fields = file.read().rsplit(")", 1)[1].split()
    return (int(fields[11]) + int(fields[12])) / os.sysconf("SC_CLK_TCK")


def timed(pid, rounds, function):
    """Medians of wall and CPU seconds, and the result."""
    found, result = [], None
    for _ in range(rounds + 1):
        start, cpu = time.perf_counter(), time.process_time() + node_cpu_s(pid)
        result = function()
        found.append((time.perf_counter() - start, time.process_time() + node_cpu_s(pid) - cpu))
    return [statistics.median(column) for column in zip(*found[1:])], result


def java_seconds(target, table, limit, rounds):
    """Of both cases."""
    return [float(word) for word in java.run(os.path.join(HERE, "JavaPlan.java"), target.uri,
                                             "lake", table.name()[0], str(limit), str(rounds))]


def memory_kib(pid):
    with open(f"/proc/{pid}/status", encoding="ascii") as status:
        return next(int(line.split()[1]) for line in status if line.startswith("VmHWM"))


def emit(metric: str, value: float, unit: str, **fields: object) -> None:
    """One line. Its main figure also stands as `value`, which bench/report.py reads."""
    print(json.dumps({"bench": "plan", **fields, "metric": metric, "value": value, "unit": unit}),
          flush=True)


class Results:
    """What each planner took for each case, and that all found the same files."""

    def __init__(self, files):
        self.files, self.spent, self.paths = files, {}, {}

    def add(self, planner, case, spent, paths=None, **more):
        """`spent`: wall seconds and, if known, CPU seconds."""
        if paths is not None and sorted(paths) != self.paths.setdefault(case, sorted(paths)):
            raise SystemExit(f"{case}: {planner} finds other files than those before it")
        self.spent[planner, case] = spent
        rate = round(self.files / spent[0])
        emit(f"files planned by {planner}", rate, "1/s", case=case, planner=planner,
             files=self.files, matching=len(self.paths[case]), files_per_s=rate, **more)

    def compare(self, case):
        """How often tarn plans while the others plan once."""
        cold = self.spent["tarn", case]
        ratios = {"cpu_ratio_pyiceberg": self.spent["pyiceberg", case][1] / cold[1]}
        for other in ("pyiceberg", "java"):
            if (other, case) in self.spent:
                ratios[f"plan_ratio_{other}"] = self.spent[other, case][0] / cold[0]
        ratios = {name: round(ratio, 1) for name, ratio in ratios.items()}
        emit("cpu_ratio_pyiceberg", ratios["cpu_ratio_pyiceberg"], "ratio", case=case, **ratios)


def measure(target, table, options):
    """Each case by everyone; the node runs without and with memory for answers."""
    limit, rounds = options.files * tables.ROWS // 10, options.rounds
    results = Results(options.files)
    cases = {"all": (AlwaysTrue(), True),
             "tenth": (LessThan("id", limit), {"type": "lt", "term": "id", "value": limit})}
    for planner, arguments in (("tarn", COLD), ("tarn again", KEPT)):
        target.node.extra = arguments
        target.restart()
        for case, (_, row_filter) in cases.items():
            plan = functools.partial(Planner(target, table).plan, row_filter)
            spent, (paths, requests) = timed(target.node.process.pid, rounds, plan)
            results.add(planner, case, spent, paths, requests=requests,
                        node_peak_kib=memory_kib(target.node.process.pid))
    for case, (row_filter, _) in cases.items():
        scan = table.scan(row_filter=row_filter)
        spent, tasks = timed(target.node.process.pid, max(1, rounds // 2),
                             lambda s=scan: list(s.plan_files()))
        results.add("pyiceberg", case, spent, [task.file.file_path for task in tasks])
    if options.java:
        for case, seconds in zip(cases, java_seconds(target, table, limit, rounds)):
            results.add("java", case, (seconds,))
    for case in cases:
        results.compare(case)


def main():
    arguments = argparse.ArgumentParser(description=__doc__.split("\n", maxsplit=1)[0])
    arguments.add_argument("--files", type=int, default=200000)
    arguments.add_argument("--per-manifest", type=int, default=10000)
    arguments.add_argument("--rounds", type=int, default=5)
    arguments.add_argument("--java", action="store_true", help="measure the Java client too")
    arguments.add_argument("--json", action="store_true", help="the output is JSON anyway")
    options = arguments.parse_args()
    server = harness.OwnNode()
    try:
        target = harness.Target(server.uri, "lake", node=server.node)
        table = tables.make(target.catalog(), target.namespace("bench"), options.files,
                            options.per_manifest)
        measure(target, table, options)
    finally:
        server.stop()


if __name__ == "__main__":
    main()
