# SPDX-License-Identifier: Apache-2.0
"""Statistics that `tarn worker` computes, as PyIceberg finds and reads them."""

import datetime

import mmh3
import pyarrow as pa
from pyiceberg.avro.file import AvroFile
from pyiceberg.conversions import to_bytes
from pyiceberg.partitioning import PartitionField, PartitionSpec
from pyiceberg.schema import Schema
from pyiceberg.table.puffin import PuffinFile
from pyiceberg.transforms import IdentityTransform
from pyiceberg.types import DateType, LongType, NestedField, StringType

from harness import needs_engine
from test_jobs import submitted
from test_worker import ended, workers
from waiting import until

SCHEMA = Schema(NestedField(1, "id", LongType(), required=False),
                NestedField(2, "city", StringType(), required=False),
                NestedField(3, "day", DateType(), required=False))
BY_DAY = PartitionSpec(PartitionField(3, 1000, IdentityTransform(), "day"))


def events(first, count, day):
    """Rows with `count` ids and 7 cities, all of one day."""
    return pa.table({"id": pa.array(range(first, first + count), pa.int64()),
                     "city": [f"city {i % 7}" for i in range(first, first + count)],
                     "day": [datetime.date(2026, 1, day)] * count})


def content(table, path):
    """The bytes of one of the table's files."""
    with table.io.new_input(path).open() as stream:
        return stream.read()


def smallest_hashes(values, kind):
    """What a sketch of at most 4,096 values holds."""
    return sorted(mmh3.hash64(to_bytes(kind, value), 9001, signed=False)[0] >> 1
                  for value in values)


def check_sketches(table, ids, cities):
    """Each column has the blob that Iceberg's ComputeTableStats writes."""
    snapshot = table.current_snapshot()
    statistics = next(file for file in table.metadata.statistics
                      if file.snapshot_id == snapshot.snapshot_id)
    data = content(table, statistics.statistics_path)
    assert len(data) == statistics.file_size_in_bytes
    footer = data[-statistics.file_footer_size_in_bytes:]
    assert footer.startswith(b"PFA1"), footer[:20]
    puffin = PuffinFile(data)
    for blob, known in zip(puffin.footer.blobs, statistics.blob_metadata, strict=True):
        assert blob.type == known.type == "apache-datasketches-theta-v1"
        assert (blob.fields, blob.properties) == (known.fields, known.properties)
        assert blob.snapshot_id == snapshot.snapshot_id
    found = {blob.fields[0]: blob for blob in puffin.footer.blobs}
    assert found[1].properties["ndv"] == str(len(ids))
    assert found[2].properties["ndv"] == str(len(cities))
    for field, kind, values in (1, LongType(), ids), (2, StringType(), cities):
        sketch = puffin.get_blob_payload(found[field])
        expected = b"".join(value.to_bytes(8, "little") for value in smallest_hashes(values, kind))
        assert sketch[16:] == expected, field


def partitions(table):
    """Records of each day, as the file of partition statistics has them."""
    snapshot = table.current_snapshot().snapshot_id
    file = next(one for one in table.metadata.partition_statistics if one.snapshot_id == snapshot)
    assert len(content(table, file.statistics_path)) == file.file_size_in_bytes
    with AvroFile(table.io.new_input(file.statistics_path)) as records:
        return [(record[0][0], record[2], record[3]) for record in records]


@needs_engine
def test_statistics_are_computed_and_continued(target):
    queue = target.name("queue")
    namespace = target.namespace()
    table = target.catalog().create_table(f"{namespace}.t", SCHEMA, partition_spec=BY_DAY,
                                          properties={"maintenance.enabled": "false"})
    table.append(events(0, 1000, 1))
    table.append(events(1000, 500, 2))
    with workers() as start:
        start(target, queue)

        def compute(kind="compute-statistics", **options):
            task = ended(target, submitted(
                target, kind=kind, queue=queue,
                input={"warehouse": "lake", "namespace": [namespace], "table": "t", **options}))
            assert task["state"] == "done", task
            table.refresh()
            return task["result"]

        planned = compute(**{"dry-run": True})
        assert planned["read-data-files"] == 2 and not table.metadata.statistics, planned
        made = compute()
        assert (made["read-rows"], made["partitions"]) == (1500, 2), made
        cities = [f"city {i}" for i in range(7)]
        check_sketches(table, range(1500), cities)
        first_day = (datetime.date(2026, 1, 1) - datetime.date(1970, 1, 1)).days
        assert partitions(table) == [(first_day, 1000, 1), (first_day + 1, 500, 1)]

        table.append(events(1400, 300, 2))
        made = compute()
        assert made["read-data-files"] == 1, made
        check_sketches(table, range(1700), cities)
        assert partitions(table)[1] == (first_day + 1, 800, 2)

        known = table.metadata.statistics
        made = compute(columns=["id"])
        assert made["columns"] == [{"name": "id", "distinct-values": 1700}], made
        assert table.metadata.statistics == known, "the snapshot had them"

        # Other files, the same rows: those in new files are read again, and change nothing.
        compute("compact", **{"min-input-files": "2"})
        made = compute()
        assert (made["read-data-files"], made["data-files"]) == (1, 2), made
        check_sketches(table, range(1700), cities)

        with target.duckdb() as duckdb:
            duckdb.execute(f"DELETE FROM lake.{namespace}.t WHERE id % 2 = 0")
        made = compute()
        assert made["read-data-files"] == made["data-files"], made
        check_sketches(table, range(1, 1700, 2), cities)


@needs_engine
def test_statistics_follow_the_table(target):
    """Once somebody has asked for them, they are computed again when a tenth of the rows is new."""
    namespace = target.namespace()
    table = target.catalog().create_table(f"{namespace}.t", SCHEMA)
    table.append(events(0, 1000, 1))
    with workers() as start:
        start(target, "tables")
        asked = {"warehouse": "lake", "namespace": [namespace], "table": "t", "columns": ["id"]}
        ended(target, submitted(target, kind="compute-statistics", queue="tables", input=asked))
        table.append(events(1000, 500, 2))

        def known():
            table.refresh()
            newest = table.current_snapshot().snapshot_id
            return [file for file in table.metadata.statistics if file.snapshot_id == newest]

        until(known)
    (statistics,) = known()
    assert [(blob.fields, blob.properties) for blob in statistics.blob_metadata] == [
        ([1], {"ndv": "1500"})], statistics
