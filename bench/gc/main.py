#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Tidying a table of very many files: the search for orphans, and what expired snapshots leave.

The data files are there, empty; manifests are full ones (bench/plan/table.py). The first snapshot
has all files, the second one half of them. `orphans`: every file is listed and looked for in all
manifests, nothing is deleted. `expiry`: the first snapshot expires, and its half of the files goes.
Standard output is one JSON object for each line.
"""

import argparse
import json
import os
import sys
import time

ROOT = os.path.dirname(os.path.dirname(os.path.dirname(os.path.abspath(__file__))))
sys.path[:0] = [os.path.join(ROOT, "test", "clients"), os.path.join(ROOT, "bench", "plan")]

import harness  # noqa: E402
import table as tables  # noqa: E402
from pyiceberg.manifest import write_manifest_list  # noqa: E402
from pyiceberg.table.snapshots import Operation, Snapshot, Summary  # noqa: E402
from pyiceberg.table.update import AddSnapshotUpdate, SetSnapshotRefUpdate  # noqa: E402

PER_MANIFEST = 10000


def memory(process, name):
    """VmRSS or VmHWM of a process, in MiB."""
    with open(f"/proc/{process.pid}/status", encoding="ascii") as status:
        line = next(line for line in status if line.startswith(name))
    return int(line.split()[1]) / 1024


def forget_peak(process):
    """VmHWM begins anew."""
    with open(f"/proc/{process.pid}/clear_refs", "w", encoding="ascii") as control:
        control.write("5")


def cpu_seconds(process):
    """What a process has used."""
    with open(f"/proc/{process.pid}/stat", encoding="ascii") as stat:
        fields = stat.read().rsplit(")", 1)[1].split()
    return (int(fields[11]) + int(fields[12])) / os.sysconf("SC_CLK_TCK")


def keep_half(catalog, table, snapshot):
    """A second snapshot with every other manifest; returns the list that the first one has."""
    manifests = snapshot.manifests(table.io)[::2]
    path, number = f"{table.location()}/metadata/snap-2.avro", snapshot.snapshot_id + 1
    with write_manifest_list(2, table.io.new_output(path), number, snapshot.snapshot_id, 2,
                             "deflate") as out:
        out.add_manifests(manifests)
    newer = Snapshot(snapshot_id=number, parent_snapshot_id=snapshot.snapshot_id, sequence_number=2,
                     manifest_list=path, schema_id=0, timestamp_ms=int(time.time() * 1000),
                     summary=Summary(Operation.DELETE))
    catalog.commit_table(table, (), (AddSnapshotUpdate(snapshot=newer),
                                     SetSnapshotRefUpdate(ref_name="main", type="branch",
                                                          snapshot_id=number)))
    return snapshot.manifest_list.removeprefix("file://")


def run(target, namespace, kind, **more):
    """Runs a task of the catalog to its end; returns its result."""
    work = {"kind": kind, "queue": "catalog",
            "input": {"warehouse": target.prefix.strip("/"), "namespace": [namespace],
                      "table": "t", **more}}
    path = "/management/v1/tasks"
    task = target.send("POST", path, work).json["id"]
    while True:
        state = target.send("GET", f"{path}/{task}").json
        if state["state"] in ("done", "parked"):
            assert state["state"] == "done", state
            return state["result"]
        time.sleep(0.02)


def measure(case, process, files, work):
    """Runs `work` and prints what it took."""
    forget_peak(process)
    before, cpu, begin = memory(process, "VmRSS"), cpu_seconds(process), time.monotonic()
    work()
    seconds = time.monotonic() - begin
    for metric, value, unit in (
            ("seconds", seconds, "s"), ("files_per_second", files / seconds, "1/s"),
            ("cpu_seconds", cpu_seconds(process) - cpu, "s"),
            ("memory_before", before, "MiB"), ("memory_peak", memory(process, "VmHWM"), "MiB")):
        print(json.dumps({"bench": "gc", "case": case, "metric": metric, "value": round(value, 2),
                          "unit": unit}), flush=True)


def main():
    parser = argparse.ArgumentParser(description=__doc__.split("\n", 1)[0])
    parser.add_argument("--files", type=int, default=1000000)
    parser.add_argument("--json", action="store_true", help="the only form there is")
    options = parser.parse_args()
    # A worker would read the manifests of so large a table, and only the node is measured.
    server = harness.OwnNode(arguments=["--purge-rate", "0", "--worker", "off"])
    target = harness.Target(server.uri, node=server.node)
    try:
        catalog, namespace = target.catalog(), target.namespace("gc")
        table = tables.make(catalog, namespace, options.files, PER_MANIFEST)
        data = os.path.join(table.location().removeprefix("file://"), "data")
        os.makedirs(data, exist_ok=True)
        for number in range(options.files):
            os.close(os.open(f"{data}/{number:09d}.parquet", os.O_CREAT | os.O_WRONLY))
        first = keep_half(catalog, table, table.current_snapshot())
        process, soon = server.node.process, int(time.time() * 1000) + 60000

        def search():
            result = run(target, namespace, "remove-orphans", **{"older-than-ms": soon,
                                                                  "dry-run": True})
            assert result["orphan-files"] == 0 and result["listed-files"] > options.files, result

        def expire():
            result = run(target, namespace, "expire-snapshots", **{
                "older-than-ms": soon, "keep": 1, "grace-ms": 1, "below-window": True})
            assert result["removed-snapshots"] == 1, result
            while os.path.exists(first):
                time.sleep(0.05)
        measure(f"orphans among {options.files} files", process, options.files, search)
        measure(f"expiry of {options.files // 2} files", process, options.files // 2, expire)
        left = sum(1 for _ in os.scandir(data))
        assert left == options.files - options.files // 2, left
    finally:
        server.stop()


if __name__ == "__main__":
    main()
