# SPDX-License-Identifier: Apache-2.0
"""Data that grows old: rows expire, files move to cheaper storage."""

import datetime
import time

import pyarrow as pa
from pyiceberg.partitioning import PartitionField, PartitionSpec
from pyiceberg.schema import Schema
from pyiceberg.transforms import IdentityTransform
from pyiceberg.types import DateType, LongType, NestedField

from harness import needs_engine, needs_node
from test_jobs import expire as expire_snapshots
from test_jobs import submitted
from test_protocol_tables import commit
from test_worker import ended, workers
from waiting import until

SCHEMA = Schema(NestedField(1, "id", LongType(), required=False),
                NestedField(2, "day", DateType(), required=False))
BY_DAY = PartitionSpec(PartitionField(2, 1000, IdentityTransform(), "day"))
TODAY = datetime.date.today()


def days_ago(*ages):
    """Two rows of each day; None has no day."""
    days = [None if age is None else TODAY - datetime.timedelta(age) for age in ages for _ in "ab"]
    return pa.table({"id": pa.array(range(len(days)), pa.int64()),
                     "day": pa.array(days, pa.date32())})


def expire(target, queue, namespace, **more):
    task = ended(target, submitted(target, kind="expire-rows", queue=queue, input={
        "warehouse": "lake", "namespace": [namespace], "table": "t", **more}))
    return task["result"] if task["state"] == "done" else task["error"]


def expire_all_but_one(target, namespace):
    task = expire_snapshots(target, namespace, **{"keep": 1,
                                                  "older-than-ms": int(time.time() * 1000) + 1000})
    assert task["state"] == "done", task


@needs_node
def test_old_partitions_leave_the_table(target):
    queue, namespace, catalog = target.name("queue"), target.namespace(), target.catalog()
    table = catalog.create_table(f"{namespace}.t", SCHEMA, partition_spec=BY_DAY,
                                 properties={"maintenance.enabled": "false"})
    table.append(days_ago(400, 100, 31, 29, 0, None))
    with workers() as start:
        start(target, queue)
        assert "data-expire.enabled" in expire(target, queue, namespace)["skipped"]
        with table.transaction() as change:
            change.set_properties({"data-expire.enabled": "true", "data-expire.field": "day",
                                   "data-expire.retention-time": "30d"})
        found = expire(target, queue, namespace, **{"dry-run": True})
        assert (found["expired-files"], found["expired-records"]) == (3, 6), found
        assert table.refresh().scan().to_arrow().num_rows == 12
        found = expire(target, queue, namespace)
        assert (found["expired-files"], found["files-without-a-time"]) == (3, 1), found
        table.refresh()
        left = {row["day"] for row in table.scan().to_arrow().to_pylist()}
        assert left == {None, TODAY, TODAY - datetime.timedelta(29)}, left
        assert table.current_snapshot().summary.operation.value == "delete"
        # The next run goes by the same time, not by its own commit: what stands still stays.
        again = expire(target, queue, namespace)
        assert (again["expired-files"], again["older-than-ms"]) == (0, found["older-than-ms"])
        assert len(table.refresh().metadata.snapshots) == 2


@needs_engine
def test_a_compaction_brings_no_data(target):
    """What is old is counted from when data last came, also when that snapshot has expired."""
    queue, namespace, catalog = target.name("queue"), target.namespace(), target.catalog()
    table = catalog.create_table(f"{namespace}.t", SCHEMA, partition_spec=BY_DAY, properties={
        "data-expire.enabled": "true", "data-expire.field": "day",
        "data-expire.retention-time": "30d", "maintenance.enabled": "false"})
    for _ in range(3):
        table.append(days_ago(29))
    with workers() as start:
        start(target, queue)
        before = expire(target, queue, namespace, **{"dry-run": True})["older-than-ms"]
        for kind, options in ("rewrite-manifests", {}), ("compact", {"rewrite-all": True}):
            assert ended(target, submitted(target, kind=kind, queue=queue, input={
                "warehouse": "lake", "namespace": [namespace], "table": "t",
                **options}))["state"] == "done"
            assert table.refresh().current_snapshot().summary.operation.value == "replace"
            expire_all_but_one(target, namespace)
            assert len(table.refresh().metadata.snapshots) == 1
            after = expire(target, queue, namespace, **{"dry-run": True})["older-than-ms"]
            assert after == before, (after, before)
        untold = table.metadata.snapshots[0].model_dump(by_alias=True, mode="json")
        untold["summary"] = {"operation": "replace"}
        untold |= {"snapshot-id": 7, "parent-snapshot-id": untold["snapshot-id"],
                   "sequence-number": untold["sequence-number"] + 1}
        commit(target, namespace, "t", [
            {"action": "add-snapshot", "snapshot": untold},
            {"action": "set-snapshot-ref", "ref-name": "main", "type": "branch", "snapshot-id": 7}])
        expire_all_but_one(target, namespace)
        assert "it is not known" in expire(target, queue, namespace)["skipped"]


@needs_node
def test_files_expire_by_what_is_in_them(target):
    queue, namespace, catalog = target.name("queue"), target.namespace(), target.catalog()
    table = catalog.create_table(f"{namespace}.t", SCHEMA, properties={
        "data-expire.enabled": "true", "data-expire.field": "day",
        "data-expire.retention-time": "30d", "maintenance.enabled": "false"})
    for ages in ((90, 80), (90, 10), (90, None)):
        table.append(days_ago(*ages))
    with workers() as start:
        start(target, queue)
        assert "not partitioned" in expire(target, queue, namespace)
        found = expire(target, queue, namespace, **{"data-expire.level": "file"})
        assert (found["expired-files"], found["kept-files"]) == (1, 2), found
        assert table.refresh().scan().to_arrow().num_rows == 8


@needs_node
def test_it_happens_by_itself(target):
    """A commit to a table whose properties ask for it is enough, with the node's own worker."""
    catalog, tables = target.catalog(), []
    # The leader's notes of these two tables hash to the same slot.
    for namespace in ("ns_92_d176910b", "ns_94_8b3afa5d"):
        catalog.create_namespace(namespace)
        tables.append(catalog.create_table(
            (namespace, "t"), SCHEMA, partition_spec=BY_DAY, properties={
                "data-expire.enabled": "true", "data-expire.field": "day",
                "data-expire.retention-time": "30d"}))
    for table in tables:
        table.append(days_ago(100, 0))
    until(lambda: all(table.refresh().scan().to_arrow().num_rows == 2 for table in tables))


@needs_node
def test_numbers_that_are_no_times_remove_no_row(target):
    queue, catalog, now = target.name("queue"), target.catalog(), int(time.time())
    old_ms = (now - 200 * 86400) * 1000

    def expired(values, level="file", kind="int64", **more):
        """Each list of values is a file. Returns the task's answer, and how many rows stay."""
        namespace = target.namespace()
        table = catalog.create_table(f"{namespace}.t", pa.schema({"t": kind}),
                                     properties={"maintenance.enabled": "false"})
        if level == "partition":
            table.update_spec().add_identity("t").commit()
        for each in values:
            table.append(pa.table({"t": pa.array(each, kind)}))
        found = expire(target, queue, namespace, **{
            "data-expire.enabled": "true", "data-expire.field": "t", "data-expire.level": level,
            "data-expire.retention-time": "90d", **more})
        return str(found), table.refresh().scan().to_arrow().num_rows

    seconds = {"data-expire.datetime-number-format": "TIMESTAMP_S"}
    with workers() as start:
        start(target, queue)
        for level in "file", "partition":
            for value, advice in ((now, "to TIMESTAMP_S"), (20261229, "Choose a column"),
                                  (202612291430, "Choose a column"), (now * 10**6, "Choose a")):
                said, left = expired([[old_ms], [value]], level)
                assert advice in said and left == 2, (level, value, said)
            assert expired([[old_ms], [0], [-1], [2**63 - 1]], level)[1] == 3
        assert expired([[now, old_ms]])[1] == 2, "the lower bound counts too"
        assert expired([[now], [old_ms // 1000]], **seconds)[1] == 1
        assert "to TIMESTAMP_MS" in expired([[old_ms]], **seconds)[0]
        assert "wrong unit" in expired([[now * 1000]], kind=pa.timestamp("us"))[0]
        assert "contains a time" in expired([[20261229]], kind=pa.int32())[0]
        assert "not seconds" in expired([[now]], **dict.fromkeys(seconds, "seconds"))[0]
