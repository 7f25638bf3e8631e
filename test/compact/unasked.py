# SPDX-License-Identifier: Apache-2.0
"""Compactions that nobody has asked for: only partitions that have changed, within a budget."""

import collections
import random
import time
import uuid

import files
import pyarrow as pa
import tables
from pyiceberg.schema import Schema
from pyiceberg.types import LongType, NestedField, StringType

SCHEMA = Schema(NestedField(1, "id", LongType(), False),
                NestedField(2, "city", StringType(), False))


def create(lake, name, properties):
    table = lake.catalog.create_table(("ns", name), SCHEMA, properties=properties)
    table.update_spec().add_identity("city").commit()
    return table


def add(table, *cities):
    """One commit, with a file of one row for each city."""
    folder = f"{table.location()}/{uuid.uuid4()}"
    for number, city in enumerate(cities):
        files.write_parquet(f"{folder}/{number}.parquet", pa.table(
            {"id": [number], "city": pa.array([city], pa.string())}))
    table.refresh().add_files([f"{folder}/{number}.parquet" for number in range(len(cities))],
                              check_duplicate_files=False)


def counts(table):
    return collections.Counter(task.file.partition[0]
                               for task in table.refresh().scan().plan_files())


def automatic(lake, name, count):
    """The table's automatic compaction of this number, once it is done."""
    deadline = time.monotonic() + 60
    while True:
        found = [lake.call("GET", f"/management/v1/tasks/{each['id']}")
                 for each in lake.call("GET", "/management/v1/tasks")["tasks"]]
        found = sorted(each["id"] for each in found if each["input"]["table"] == name
                       and each["kind"] == "compact" and "limits" in each["input"])
        if len(found) >= count:
            assert len(found) == count, found
            return lake.wait(found[-1])
        assert time.monotonic() < deadline, f"no task {count} for {name}"
        time.sleep(0.1)


def case_changed_partitions(lake, _options):
    """The files of Oslo are good enough at first, and small for a larger wanted size."""
    lake.world.worker()
    for version in "12":
        name = f"v{version}"
        table = create(lake, name, {"format-version": version,
                                    "write.target-file-size-bytes": "20000"})
        for _ in range(5):
            table.append(pa.table({"id": [random.getrandbits(63) for _ in range(1000)],
                                   "city": ["Oslo"] * 1000}, SCHEMA.as_arrow()))
        add(table, *["Ulm"] * 110, *["Bonn"] * 4)
        automatic(lake, name, 1)
        before = counts(table)
        assert before["Bonn"] == 4 and before["Ulm"] < 10, before
        with table.transaction() as change:
            change.set_properties({"write.target-file-size-bytes": "100000000"})
        add(table, *[None] * 110, "Bonn")
        done = automatic(lake, name, 2)
        after = counts(table)
        assert (after[None], after["Bonn"], after["Oslo"]) == (1, 1, before["Oslo"]), after
        assert done["unmatched-data-files"] >= before["Oslo"] >= 5, done
        assert table.scan().to_arrow().num_rows == 5225
        assert lake.compact(name)["rewritten-data-files"] >= before["Oslo"]


def case_unread_deletes(lake, _options):
    """A delete file looks idle if the data files that it applies to were not read."""
    lake.world.worker()
    table = lake.catalog.create_table(("ns", "keys"), SCHEMA,
                                      properties={"maintenance.enabled": "false"})
    add(table, "old", "old", "old")
    tables.write_equality_delete(table.refresh(), [0])  # for all partitions
    table.refresh().update_spec().add_identity("id").commit()
    add(table, "a", "b", "c")
    tables.write_equality_delete(table.refresh(), [1], partition=[1])
    since = table.refresh().current_snapshot().sequence_number
    tables.write_equality_delete(table, [2], partition=[2])
    done = lake.compact("keys", limits={"since-sequence-number": since})
    assert (done["rewritten-data-files"], done["removed-delete-files"]) == (1, 1), done
    rows = lake.sql("SELECT id, city FROM lake.ns.keys ORDER BY id").to_pylist()
    assert [(row["id"], row["city"]) for row in rows] == [(0, "a"), (1, "old"), (2, "old")], rows


def case_budget(lake, _options):
    """The partition with most files for its bytes comes first, and the next task gets the rest."""
    lake.world.worker()
    table = create(lake, "poor", {"maintenance.enabled": "false"})
    add(table, *["Ulm"] * 60, *["Bonn"] * 50)
    sizes = collections.Counter()
    for task in table.scan().plan_files():
        sizes[task.file.partition[0]] += task.file.file_size_in_bytes
    budget = sizes["Ulm"] + sizes["Bonn"] // 2
    with table.transaction() as change:
        change.set_properties({"maintenance.enabled": "true",
                               "maintenance.max-bytes-per-day": str(budget)})
    first = automatic(lake, "poor", 1)
    assert counts(table) == {"Ulm": 1, "Bonn": 50} and first["left"]["over-limit"] == 50, first
    add(table, *["Oslo"] * 110)
    second = automatic(lake, "poor", 2)
    assert 0 < second["spent-bytes"] <= budget * 1.01 - first["spent-bytes"], (first, second)
    assert table.refresh().scan().to_arrow().num_rows == 220
