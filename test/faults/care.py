# SPDX-License-Identifier: Apache-2.0
"""A worker takes care of tables on the store, and how many requests that costs."""

import collections
import contextlib
import os
import random
import time

import engines
import harness
import pyarrow as pa
import writers
from pyarrow import compute
from node import Process
from pyiceberg.partitioning import PartitionField, PartitionSpec
from pyiceberg.schema import Schema
from pyiceberg.transforms import IdentityTransform
from pyiceberg.types import LongType, NestedField, StringType
from waiting import until

SCHEMA = Schema(NestedField(1, "id", LongType(), required=False),
                NestedField(2, "city", StringType(), required=False))
PARTITIONS = PartitionSpec(PartitionField(2, 1000, IdentityTransform(), "city"))


@contextlib.contextmanager
def worker(world, binary, folder):
    """A worker without any key of its own."""
    process = Process([binary, "worker", "--uri", world.uris[0], "--name", "care", "--scratch",
                       os.path.join(folder, "scratch")], os.path.join(folder, "worker.log"))
    process.environment = {name: value for name, value in os.environ.items() if "AWS" not in name}
    process.launch()
    try:
        yield process
    finally:
        process.stop()


def run(world, kind, table, seconds=120, **options):
    """A task from its making to its good end; its result."""
    port = world.group.nodes[0].api
    _, task = harness.request(port, "POST", "/management/v1/tasks", {
        "kind": kind, "queue": "tables", "band": "interactive",
        "input": {"warehouse": "s3", "namespace": ["ns"], "table": table, **options}})

    def ended():
        found = harness.request(port, "GET", f"/management/v1/tasks/{task['id']}")[1]
        harness.expect(found["state"] not in ("parked", "cancelled"), found)
        return found if found["state"] == "done" else None
    return until(ended, f"{kind} of {table}", seconds)["result"]


def rows_of(world, name):
    """The rows, which both engines must see alike."""
    table = writers.catalog_at(world.uris[0]).load_table(f"ns.{name}")
    columns = table.scan().to_arrow().to_pydict()
    with engines.duckdb_connection(world.uris[0], "s3") as reader:
        other = reader.sql(f"SELECT * FROM lake.ns.{name}").fetchall()
    rows = sorted(zip(*columns.values()))
    harness.expect(rows == sorted(other), f"the engines disagree about {name}")
    return rows


def fill(world, name, files, rows, cities=1):
    """A table of so many commits, each with a file for each city."""
    catalog = writers.catalog_at(world.uris[0])
    spec = {"partition_spec": PARTITIONS} if cities > 1 else {}
    catalog.create_table(f"ns.{name}", SCHEMA, properties={"maintenance.enabled": "false"},
                         **spec)
    dice = random.Random(name)
    for _ in range(files):
        numbers = pa.py_buffer(dice.randbytes(8 * rows))
        catalog.load_table(f"ns.{name}").append(pa.table({
            "id": pa.Array.from_buffers(pa.int64(), rows, [None, numbers]),
            "city": [f"c{row % cities}" for row in range(rows)]}))


def count(seen, method, word):
    """How many requests were of that kind."""
    return sum(each[0] == method and word in each[1] for each in seen)


def small_files(world):
    """Many partitions, with deletes, while the store is at its worst; then the cost in calm."""
    for name, fault in (("stormy", "any"), ("calm", None)):
        fill(world, name, 5, 20, cities=4)
        with engines.duckdb_connection(world.uris[0], "s3") as writer:
            writer.execute(f"DELETE FROM lake.ns.{name} WHERE id % 7 = 3")
        before = rows_of(world, name)
        world.weather.fault, world.weather.seen = fault, []
        done = run(world, "compact", name)
        seen, world.weather.seen = world.weather.seen, []
        checked = [run(world, kind, name) for kind in
                   ("verify-table", "compute-statistics", "rewrite-manifests")]
        world.weather.fault = None
        harness.expect(done["rewritten-data-files"] == 20 and done["added-data-files"] == 4, done)
        harness.expect(checked[0]["problems"] == 0 and checked[0]["files"] >= 4, checked[0])
        harness.expect(checked[1]["columns"][0]["distinct-values"] == len(before), checked[1])
        harness.expect(rows_of(world, name) == before, f"{name}: other rows after the compaction")
        print(f"      {name}: {len(seen)} requests for 20 files into 4")
    # Each data file and each file of deletes is asked for once, and what was written is not read.
    # The catalog's check of the commit asks for the size of each new file.
    files = done["rewritten-data-files"] + done["delete-files"]
    harness.expect(count(seen, "GET", "/data/") == files,
                   f"{files} files: {collections.Counter(seen).most_common(9)}")
    harness.expect(count(seen, "HEAD", "") == done["added-data-files"], seen)


def sums_of(world, name):
    """Of tables with too many rows to be looked at one by one."""
    table = writers.catalog_at(world.uris[0]).load_table(f"ns.{name}")
    numbers = table.scan(selected_fields=("id",)).to_arrow()["id"]
    first = (len(numbers), compute.sum(compute.shift_right(numbers, 30)).as_py(),
             compute.sum(compute.bit_wise_and(numbers, (1 << 30) - 1)).as_py())
    with engines.duckdb_connection(world.uris[0], "s3") as reader:
        second = reader.sql("SELECT count(*), sum(id >> 30), sum(id & ((1 << 30) - 1)) "
                            f"FROM lake.ns.{name}").fetchone()
    harness.expect(first == second, f"the engines disagree about {name}: {first} {second}")
    return first


def large_files(world):
    """Row groups of more than 5 MiB are copied by the store: hardly a byte passes through here."""
    fill(world, "large", 2, 700000)
    before = sums_of(world, "large")
    world.weather.seen = []
    done = run(world, "compact", "large",
               **{"min-input-files": 2, "min-row-group-size-bytes": 1 << 20})
    sent = sum(each[2] for each in world.weather.seen)
    harness.expect(done["added-data-files"] == 1 and done["added-bytes"] > 10 << 20, done)
    harness.expect(sent < 1 << 18, f"{sent} bytes were sent for {done}")
    harness.expect(sums_of(world, "large") == before, "other rows after the compaction")


def outlive(world, binary, folder, seconds):
    """A task that lasts at least so long."""
    fill(world, "slow", 5, 10)
    before, begin = rows_of(world, "slow"), time.monotonic()
    with worker(world, binary, folder):
        # However much runs side by side, five requests follow each other: the worker reads the
        # manifest list, a manifest and a data file, and writes a data file and a manifest.
        world.weather.drag_s = seconds / 5
        done = run(world, "compact", "slow")
        world.weather.drag_s = 0
    took = time.monotonic() - begin
    harness.expect(took > seconds, f"the task took {took} s only")
    harness.expect(world.weather.made["expired"] == 0, "the worker used keys that had ended")
    harness.expect(done["added-data-files"] == 1 and rows_of(world, "slow") == before, done)
