# SPDX-License-Identifier: Apache-2.0
"""Faults of clients that the other tests excuse, or that tarn guards against, shown without tarn.

If one of these tests fails, the client was mended: remove the excuse or the guard.
"""

import datetime
import glob
import os

import both
import engines
import pyarrow as pa
import pyarrow.parquet as pq
import runner
from both import rows
from checksum import lines
from lake import refused
from pyiceberg.catalog.memory import InMemoryCatalog
from pyiceberg.types import DoubleType


def in_duckdb(folder):
    with both.delta_duckdb() as connection:
        return connection.execute(f"FROM delta_scan('{folder}')").fetchall()


def mapped():
    """The physical names equal the logical ones."""
    both.write_at(folder := runner.scratch("tarn-fault-"), rows(1))
    both.redefine(folder, {"delta.columnMapping.mode": "id"}, readers=["columnMapping"], **{
        name: {"delta.columnMapping.id": number, "delta.columnMapping.physicalName": name}
        for number, name in enumerate(rows().column_names, 1)})
    return folder


def test_duckdb_loses_the_partition_values_of_a_mapped_table():
    both.write_at(folder := runner.scratch("tarn-fault-"), rows(1), partition_by=["name"],
                  configuration={"delta.columnMapping.mode": "name"})
    assert in_duckdb(folder) == [(1, None)]


def test_duckdb_ignores_field_ids():
    folder = mapped()
    pq.write_table(pa.table(rows(1).columns, pa.schema([
        pa.field("id", pa.int64(), metadata={"PARQUET:field_id": "1"}),
        pa.field("label", pa.string(), metadata={"PARQUET:field_id": "2"})])),
        *glob.glob(f"{folder}/*.parquet"))
    assert in_duckdb(folder) == [(1, None)]


def test_deltalake_respells_a_path_that_it_removes():
    both.write_at(folder := runner.scratch("tarn-fault-"),
                  pa.table({"id": [1], "city": ["München"]}), partition_by=["city"])
    first = both.actions(folder, 0)
    add, = (each["add"] for each in first if "add" in each)
    add["path"] = "city=München/as-spark-spells-it.parquet"
    both.write_log(f"{folder}/_delta_log/{0:020}.json", *first)
    both.delta_at(folder).delete()
    removal, = (each["remove"] for each in both.actions(folder, 1) if "remove" in each)
    assert removal["path"] != add["path"]


def iceberg_table_of(file, schema):
    catalog = InMemoryCatalog("plain", warehouse=f"file://{runner.scratch('tarn-fault-')}")
    catalog.create_namespace("ns")
    table = catalog.create_table("ns.t", schema)
    table.add_files([f"file://{file}"])
    return table


def test_pyiceberg_cannot_filter_string_views():
    file = f"{runner.scratch('tarn-fault-')}/a.parquet"
    pq.write_table(rows(1, 2).cast(pa.schema({"id": pa.int64(), "name": pa.string_view()})), file)
    with refused("string_view"):
        iceberg_table_of(file, rows().schema).delete("id = 1")


def test_pyiceberg_reads_a_null_list_of_structs_as_empty():
    data = pa.table({"items": [[{"x": 1}], None]})
    pq.write_table(data, file := f"{runner.scratch('tarn-fault-')}/a.parquet")
    assert iceberg_table_of(file, data.schema).scan().to_arrow()["items"][1].as_py() == []


def test_pyarrow_shifts_int96_times_beyond_2262():
    """PyIceberg reads with these defaults."""
    data = pa.table({"at": [datetime.datetime(9999, 1, 1)]})
    pq.write_table(data, file := f"{runner.scratch('tarn-fault-')}/a.parquet",
                   use_deprecated_int96_timestamps=True, store_schema=False)
    assert lines(pq.read_table(file)) != lines(data)


def test_duckdb_cannot_map_the_names_in_deltalakes_maps():
    data = pa.table({"m": pa.array([[("k", 1)]], pa.map_(pa.string(), pa.int64()))})
    both.write_at(folder := runner.scratch("tarn-fault-"), data)
    theirs, = glob.glob(f"{folder}/*.parquet")
    pq.write_table(data, file := f"{folder}/a.parquet")  # add_files cannot read theirs either.
    table = iceberg_table_of(file, data.schema)
    os.replace(theirs, file)
    with engines.duckdb_with(("httpfs", "avro", "iceberg")) as connection, refused("'key' of MAP"):
        connection.execute(f"FROM iceberg_scan('{table.metadata_location}')").fetchall()


def test_duckdb_reads_an_empty_partition_value_as_null():
    data = pa.table({"id": [1], "name": [""]})
    both.write_at(folder := runner.scratch("tarn-fault-"), data, partition_by=["name"])
    assert lines(both.query(both.delta_at(folder))) == lines(data)
    assert in_duckdb(folder) == [(1, None)]


def test_duckdb_misses_a_boundary_row_of_a_widened_float():
    data = pa.table({"f": pa.array([0.1], pa.float32())})
    pq.write_table(data, file := f"{runner.scratch('tarn-fault-')}/a.parquet")
    table = iceberg_table_of(file, data.schema)
    table.update_schema().update_column("f", DoubleType()).commit()
    scan = f"FROM iceberg_scan('{table.metadata_location}')"
    with engines.duckdb_with(("httpfs", "avro", "iceberg")) as connection:
        assert connection.execute(scan).fetchone()[0] > 0.1
        assert connection.execute(f"{scan} WHERE f > 0.1").fetchall() == []


def test_pyiceberg_filters_an_old_snapshot_with_the_newest_schema():
    pq.write_table(rows(1), file := f"{runner.scratch('tarn-fault-')}/a.parquet")
    table = iceberg_table_of(file, rows().schema)
    snapshot = table.current_snapshot().snapshot_id
    with table.update_schema(allow_incompatible_changes=True) as update:
        update.update_column("id", DoubleType())
    assert table.scan(snapshot_id=snapshot).to_arrow()["id"].to_pylist() == [1]
    assert table.scan("id = 1", snapshot_id=snapshot).to_arrow().num_rows == 0
