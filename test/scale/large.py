# SPDX-License-Identifier: Apache-2.0
"""A table with the metadata of petabytes, and with a few real files on its last day."""

import json
import os
import subprocess
import sys
import time
import uuid

import pyarrow as pa

sys.path.insert(0, os.path.join(os.path.dirname(os.path.dirname(os.path.abspath(__file__))),
                                "compact"))

import compactions  # noqa: E402, F401 (it puts test/support on the path)
from node import TARN  # noqa: E402

MAKER = os.path.join(os.path.dirname(TARN), "test", "scale", "make-manifests")
DAYS = 1000
DELETE_EVERY = 20
COLUMNS = [("day", "int"), ("shard", "int"), *((f"c{i}", "long") for i in range(3, 21))]


def metadata(location):
    fields = [{"id": number, "name": name, "required": False, "type": kind}
              for number, (name, kind) in enumerate(COLUMNS, 1)]
    parts = [{"name": name, "transform": "identity", "source-id": number, "field-id": 999 + number}
             for number, name in ((1, "day"), (2, "shard"))]
    return {"format-version": 2, "table-uuid": str(uuid.uuid4()), "location": location,
            "last-column-id": len(fields), "current-schema-id": 0,
            "schemas": [{"type": "struct", "schema-id": 0, "fields": fields}],
            "default-spec-id": 0, "partition-specs": [{"spec-id": 0, "fields": parts}],
            "last-partition-id": 1001, "default-sort-order-id": 0,
            "sort-orders": [{"order-id": 0, "fields": []}],
            "properties": {"maintenance.enabled": "false"}}


def make(lake, name, files, touched=0):
    """Registers ns.NAME. The first `touched` data files exist, empty; the others do not."""
    root = lake.call("GET", "/management/v1/warehouse/lake")["location"]
    table = metadata(f"{root}/{name}")
    folder = table["location"].removeprefix("file://")
    os.makedirs(f"{folder}/metadata")
    os.makedirs(f"{folder}/data")
    listed, number = subprocess.run(
        [MAKER, json.dumps(table), *map(str, (files, DAYS, DELETE_EVERY, touched))],
        check=True, stdout=subprocess.PIPE, text=True).stdout.split()
    now = int(time.time() * 1000)
    table |= {"last-sequence-number": int(number), "last-updated-ms": now,
              "current-snapshot-id": 1, "refs": {"main": {"snapshot-id": 1, "type": "branch"}},
              "snapshots": [{"snapshot-id": 1, "sequence-number": int(number), "schema-id": 0,
                             "timestamp-ms": now, "manifest-list": listed,
                             "summary": {"operation": "append"}}]}
    with open(f"{folder}/metadata/00000-large.metadata.json", "w", encoding="utf-8") as out:
        json.dump(table, out)
    return lake.catalog.register_table(("ns", name), f"file://{out.name}")


def manifest_bytes(table):
    return sum(each.manifest_length for each in table.current_snapshot().manifests(table.io))


def add_small_files(table, count, day=DAYS):
    """One commit for each, all in one partition. Returns their local paths."""
    for number in range(count):
        table.refresh().append(pa.table({name: [day if name == "day" else 0 if name == "shard"
                                                else number] for name, _ in COLUMNS},
                                        table.schema().as_arrow()))
    return paths_of_day(table, day)


def paths_of_day(table, day):
    return [task.file.file_path.removeprefix("file://")
            for task in table.refresh().scan(row_filter=f"day = {day}").plan_files()]


def expire(lake, table, gone):
    """Keeps only the snapshots of branches and tags, and waits until these files are deleted."""
    lists = [each.manifest_list.removeprefix("file://") for each in table.refresh().snapshots()
             if all(each.snapshot_id != ref.snapshot_id for ref in table.refs().values())]
    lake.compact(table.name()[-1], kind="expire-snapshots", queue="catalog", keep=1,
                 **{"older-than-ms": int(time.time() * 1000) + 60000, "grace-ms": 1})
    deadline = time.monotonic() + 3600
    while any(map(os.path.exists, [*gone, *lists])):
        assert time.monotonic() < deadline, "expired files stay"
        time.sleep(0.02)


def bytes_read(process):
    with open(f"/proc/{process.process.pid}/io", encoding="ascii") as counts:
        return int(counts.readline().split()[1])
