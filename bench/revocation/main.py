#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""How soon a revocation holds on three nodes, while writers commit through all of them.

`first_refusal`: from the answer to the revocation until a node's first refusal has arrived. Each
node is asked by a thread of its own, again and again from that moment on; so where nothing is
accepted, it is the time of one request. `stale` reads do not ask the leader, and may be accepted
for a moment. `commits_accepted_after`: commits that were sent after the answer, and succeeded.
Standard output is one JSON object for each line.
"""

import argparse
import concurrent.futures
import json
import os
import statistics
import sys
import time

ROOT = os.path.dirname(os.path.dirname(os.path.dirname(os.path.abspath(__file__))))
sys.path.insert(0, os.path.join(ROOT, "test", "grants"))

import lab as labs  # noqa: E402
import trio as trios  # noqa: E402
from waiting import until  # noqa: E402

PROBE = "/v1/lake/namespaces/side/tables/probe"
MODES = ("linearizable", "stale")


def report(case: str, metric: str, value: float, unit: str) -> None:
    print(json.dumps({"bench": "revocation", "case": case, "metric": metric,
                      "value": round(value, 3), "unit": unit}), flush=True)


def first_refusal(client: labs.Client, mode: str) -> tuple[float, int]:
    """When it arrived, and how many reads were accepted before."""
    accepted = 0
    while (answer := trios.decided(client, "GET", PROBE, None,
                                   {"Tarn-Consistency": mode})).status == 200:
        accepted += 1
    assert answer.status == 404, answer
    return time.monotonic(), accepted


def rights(action: str) -> list[labs.Json]:
    return [labs.change(action, "etl", "append", labs.on("namespace", name))
            for name in ("shop", "side")]


def measure(lab: labs.Lab, trials: int) -> None:
    trio = trios.Trio(lab)
    trio.admin.namespace("side")
    trio.admin.table("side.probe")
    etl = trio.admin.user("etl", "describe", labs.on("namespace", "shop"))
    nodes = [trio.group.leader(), *trio.group.followers()]
    probes = [etl.at(node.api) for node in nodes]
    writers = trios.writers(lab, trio, etl, 1)
    pool = lab.stack.enter_context(concurrent.futures.ThreadPoolExecutor(3))
    seen: dict[tuple[str, int], list[tuple[float, int]]] = {}
    revoked = []
    for mode in MODES * trials:
        before = [len(writer.accepted) for writer in writers]
        trio.change(nodes[0], *rights("grant"))
        until(lambda before=before: all(len(writer.accepted) > count
                                        for writer, count in zip(writers, before)))
        for probe in probes:
            probe.ok("GET", PROBE)
        trio.change(nodes[0], *rights("revoke"))
        answered = time.monotonic()
        for at, (end, reads) in enumerate(pool.map(first_refusal, probes, [mode] * 3)):
            seen.setdefault((mode, at), []).append(((end - answered) * 1000, reads))
        # Commits that are on their way are answered before the next grant.
        before = [len(writer.refused) + 1 for writer in writers]
        until(lambda before=before: all(len(writer.refused) > count
                                        for writer, count in zip(writers, before)))
        sent = [each for writer in writers for each in list(writer.accepted.values())]
        revoked.append(sum(each > answered for each in sent))
    for (mode, at), values in seen.items():
        case = f"{mode}, {('leader', 'follower 1', 'follower 2')[at]}"
        times = [milliseconds for milliseconds, _ in values]
        report(case, "first_refusal_p50", statistics.median(times), "ms")
        report(case, "first_refusal_max", max(times), "ms")
        report(case, "reads_accepted_after", sum(reads for _, reads in values), "count")
    case = f"{len(revoked)} revocations"
    report(case, "commits_accepted_before", sum(len(w.accepted) for w in writers) - sum(revoked),
           "count")
    report(case, "commits_accepted_after", sum(revoked), "count")


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--trials", type=int, default=100, help="revocations for each kind of read")
    parser.add_argument("--quick", action="store_true", help="five trials")
    parser.add_argument("--json", action="store_true", help="the output is always JSON")
    options = parser.parse_args()
    with labs.opened() as lab:
        os.environ["XDG_CONFIG_HOME"] = str(lab.folder)
        measure(lab, 5 if options.quick else options.trials)


if __name__ == "__main__":
    main()
