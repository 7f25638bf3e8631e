# SPDX-License-Identifier: Apache-2.0
"""Takes the leader away and waits for the next write.

The prober begins a write every 2 ms on the surviving nodes in turn, whatever became of the earlier
ones, so neither a hanging call nor a slow retry is part of the number. What counts is the first
success of a write that was begun after the fault: answers to earlier ones may still arrive. The
time runs from just before the fault was made.

A false alarm is an election that no fault has caused. They are counted as the terms that a cluster
goes through under a load of writes.
"""

import json
import select
import signal
import subprocess
import time
from collections.abc import Callable

import nodes

NEMESES = ("kill", "pause", "partition")
WARM_S, TRIAL_S, SETTLE_S = 0.3, 30, 0.3


def _read_until_success(prober, since_ns):
    """The end of the first successful write begun at or after since_ns."""
    end = time.monotonic() + TRIAL_S
    buffer = b""
    while time.monotonic() < end:
        ready, _, _ = select.select([prober.stdout], [], [], 0.1)
        if not ready:
            continue
        chunk = prober.stdout.read1(65536)
        if not chunk:
            break
        *lines, buffer = (buffer + chunk).split(b"\n")
        for line in lines:
            row = json.loads(line)
            if row["status"] == 0 and row["start_ns"] >= since_ns:
                return row["end_ns"]
    raise nodes.Untrue(f"no write succeeded in {TRIAL_S} s after the fault")


def _strike(cluster, leader, nemesis):
    if nemesis == "kill":
        leader.signal(signal.SIGKILL)  # its end may wait for the disk, and is not waited for
    elif nemesis == "pause":
        leader.pause()
    else:
        cluster.spaces.isolate(leader.index)


def _undo(cluster, leader, nemesis):
    if nemesis == "kill":
        leader.kill()
        leader.start()
    elif nemesis == "pause":
        leader.resume()
    else:
        cluster.spaces.heal(leader.index)


def one(cluster, nemesis):
    """Milliseconds without a writable cluster, seen through the nodes that are left."""
    leader = cluster.leader()
    with subprocess.Popen([nodes.program("probe"), "watch", "--ms", "60000", "--timeout-ms", "300",
                           *cluster.endpoints(without=leader)], stdout=subprocess.PIPE) as prober:
        try:
            _read_until_success(prober, time.monotonic_ns())
            time.sleep(WARM_S)
            struck_ns = time.monotonic_ns()
            _strike(cluster, leader, nemesis)
            # A write begun while the fault was being made may have passed before it.
            took_ms = (_read_until_success(prober, time.monotonic_ns()) - struck_ns) / 1e6
        finally:
            prober.terminate()
    _undo(cluster, leader, nemesis)
    cluster.wait_whole()
    time.sleep(SETTLE_S)
    return took_ms


def _term(cluster: nodes.Cluster) -> int:
    cluster.wait_whole()
    return max(row["term"] for row in cluster.status(timeout_ms=5000))


def trials(make: Callable[..., nodes.Cluster], nemesis: str, count: int, folder: str | None,
           say: Callable[[str], None]) -> tuple[list[float], int]:
    """The times of `count` failovers of one cluster, and the terms beyond one for each."""
    times = []
    with make(namespaces=nemesis == "partition", folder=folder) as cluster:
        first = _term(cluster)
        for i in range(count):
            times.append(one(cluster, nemesis))
            if i % 10 == 9:
                say(f"  {i + 1} of {count}, the last ten: "
                    + " ".join(f"{took:.0f}" for took in times[-10:]) + " ms")
        return times, _term(cluster) - first - count


def false_alarms(make: Callable[..., nodes.Cluster], seconds: int, folder: str | None) -> int:
    """The terms that begin while 64 writes are under way through all nodes, and nothing fails."""
    with make(folder=folder) as cluster:
        first = _term(cluster)
        done = nodes.probe("load", "--depth", 64, "--connections", 6, "--ms", seconds * 1000,
                           *cluster.endpoints(), timeout=seconds + 60)
        if not done or not done[0]["ok"]:
            raise nodes.Untrue("no write of the load succeeded", cluster.tails())
        return _term(cluster) - first
