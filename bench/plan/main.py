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
sys.path[:0] = [os.path.join(ROOT, "test", "clients"), HERE, os.path.dirname(HERE)]

import harness  # noqa: E402
import java  # noqa: E402
import table as tables  # noqa: E402
from pyiceberg.expressions import AlwaysTrue, LessThan  # noqa: E402
from rounds import ROUNDS, Lines, in_turns  # noqa: E402

LINES = Lines("plan")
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


def timed(pid, function):
    """Wall seconds, CPU seconds of this process and the node, and the result."""
    start, cpu = time.perf_counter(), time.process_time() + node_cpu_s(pid)
    result = function()
    return time.perf_counter() - start, time.process_time() + node_cpu_s(pid) - cpu, result


def java_seconds(target, table, limit, rounds):
    """Of both cases."""
    return [float(word) for word in java.run(os.path.join(HERE, "JavaPlan.java"), target.uri,
                                             "lake", table.name()[0], str(limit), str(rounds))]


def memory_kib(pid):
    with open(f"/proc/{pid}/status", encoding="ascii") as status:
        return next(int(line.split()[1]) for line in status if line.startswith("VmHWM"))


def tell_rate(planner: str, case: str, files: int, seconds: list[float]) -> None:
    LINES.median(case, f"files planned by {planner}", [files / each for each in seconds], "1/s")


def beside_pyiceberg(target, table, options, case, filters):
    """Both plan in turn, and must find the same files. Returns tarn's wall seconds."""
    pid, scan = target.node.process.pid, table.scan(row_filter=filters[0])
    ours = functools.partial(timed, pid, functools.partial(Planner(target, table).plan, filters[1]))
    theirs = functools.partial(timed, pid,
                               lambda: [task.file.file_path for task in scan.plan_files()])
    if sorted(ours()[2][0]) != sorted(theirs()[2]):
        raise SystemExit(f"{case}: tarn and PyIceberg find different files")
    rounds = in_turns(options.rounds, lambda: ours()[:2], lambda: theirs()[:2])
    for side, planner in enumerate(("tarn", "pyiceberg")):
        tell_rate(planner, case, options.files, [each[side][0] for each in rounds])
    for at, metric in enumerate(("plan_ratio_pyiceberg", "cpu_ratio_pyiceberg")):
        LINES.median(case, metric, [peer[at] / own[at] for own, peer in rounds])
    return statistics.median(own[0] for own, _ in rounds)


def measure(target, table, options):
    """Each case by everyone; the node runs without and with memory for answers."""
    limit = options.files * tables.ROWS // 10
    cases = {"all": (AlwaysTrue(), True),
             "tenth": (LessThan("id", limit), {"type": "lt", "term": "id", "value": limit})}
    target.node.extra = COLD
    target.restart()
    cold = [beside_pyiceberg(target, table, options, *each) for each in cases.items()]
    LINES.value("all", "node_peak", memory_kib(target.node.process.pid), "KiB")
    target.node.extra = KEPT
    target.restart()
    for case, (_, row_filter) in cases.items():
        plan = functools.partial(Planner(target, table).plan, row_filter)
        seconds = [timed(target.node.process.pid, plan)[0] for _ in range(options.rounds + 1)]
        tell_rate("tarn again", case, options.files, seconds[1:])
    if options.java:
        for case, ours, theirs in zip(cases, cold,
                                      java_seconds(target, table, limit, options.rounds)):
            tell_rate("java", case, options.files, [theirs])
            LINES.value(case, "plan_ratio_java", theirs / ours, "ratio")


def main():
    arguments = argparse.ArgumentParser(description=__doc__.split("\n", maxsplit=1)[0])
    arguments.add_argument("--files", type=int, default=200000)
    arguments.add_argument("--per-manifest", type=int, default=10000)
    arguments.add_argument("--rounds", type=int, default=ROUNDS)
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
