# SPDX-License-Identifier: Apache-2.0
"""Spark skips row groups by bounds and Bloom filters. It must find every row that tarn wrote."""

import datetime
import decimal
import uuid

import files
import pyarrow as pa
import pyarrow.parquet as pq
from both import shared
from session import Spark

COUNT = 24
DECODE = {"rewrite-all": True, "min-row-group-size-bytes": 1 << 40}
# The type, the value of a row, and the form of that value in Spark's SQL.
COLUMNS = {
    "small": (pa.int32(), lambda n: n - 5, "{}"),
    "large": (pa.int64(), lambda n: (n - 5) << 40, "{}"),
    "real": (pa.float64(), lambda n: n / 4 - 1, "{}D"),
    "day": (pa.date32(), lambda n: datetime.date(1969, 12, n + 1), "DATE '{}'"),
    "word": (pa.string(), lambda n: f"ö{n}", "'{}'"),
    # In half of them the highest bit is set, which Iceberg's Java library takes for a sign.
    "key": (pa.uuid(), lambda n: uuid.UUID(int=n * 10 << 120 | 1 << 63 | n), "'{}'"),
    **{f"money{digits}": (pa.decimal128(digits, 2), lambda n: decimal.Decimal(n - 5), "{}.00")
       for digits in (9, 18, 20, 35, 38)}}


def row(number):
    values = {name: value(number) for name, (_, value, _) in COLUMNS.items()}
    return pa.table({name: pa.array([value.bytes if name == "key" else value], COLUMNS[name][0])
                     for name, value in values.items()})


def check_filters(spark, table):
    queries = [f"SELECT '{name}', {number}, count(*) FROM ice.ns.{table} "
               f"WHERE {name} = {text.format(value(number))}"
               for name, (_, value, text) in COLUMNS.items() for number in (2, 20)]
    missed = [each for each in spark.rows(" UNION ALL ".join(queries)) if each[2] != 1]
    assert not missed, (table, missed)


def writer_of(table):
    (task,) = table.refresh().scan().plan_files()
    return pq.read_metadata(files.opened(task.file.file_path)).created_by.split()[0]


def test_rows_are_found_after_each_kind_of_rewrite():
    lake = shared()
    spark = Spark(lake)
    table = lake.catalog.create_table(("ns", "filtered"), row(0).schema, properties={
        "maintenance.enabled": "false"})
    for first in range(0, COUNT, 4):
        table.append(pa.concat_tables(map(row, range(first, first + 4))))
    with table.transaction() as change:  # PyIceberg writes no Bloom filters, and warns of them
        change.set_properties({f"write.parquet.bloom-filter-enabled.column.{name}": "true"
                               for name in COLUMNS})
    for writer, options in ("tarn", {}), ("DuckDB", DECODE):
        lake.compact("filtered", **options)
        assert writer_of(table) == writer
        check_filters(spark, "filtered")


def test_rows_are_found_in_copied_row_groups():
    """PyArrow's bounds of UUIDs mislead Spark. A column of the type `fixed` makes even a forced
    rewrite copy the row groups."""
    lake = shared()
    spark = Spark(lake)
    rows = pa.concat_tables(map(row, range(COUNT))).append_column(
        "code", pa.array([b"abcd"] * COUNT, pa.binary(4)))
    table = lake.catalog.create_table(("ns", "copied"), rows.schema, properties={
        "maintenance.enabled": "false"})
    for first in range(4):
        table.append(rows.take(list(range(first, COUNT, 4))))
    lake.compact("copied", **DECODE)
    (task,) = table.refresh().scan().plan_files()
    assert len(task.file.split_offsets) == 4
    check_filters(spark, "copied")


def test_large_bloom_filters_do_not_make_a_row_group_large():
    """Spark gives each filter 1 MiB, however few rows it has."""
    lake = shared()
    spark = Spark(lake)
    filters = ", ".join(f"'write.parquet.bloom-filter-enabled.column.{name}' = true"
                        for name in "abcde")
    for name, options in ("blooms", {}), ("blooms_decoded", DECODE):
        spark.sql(f"CREATE TABLE ice.ns.{name} USING iceberg TBLPROPERTIES ({filters}, "
                  "'maintenance.enabled' = false) "
                  "AS SELECT id a, id b, id c, id d, id e FROM range(0, 60, 1, 6)")
        lake.compact(name, **options)
        (task,) = lake.table(name).scan().plan_files()
        assert len(task.file.split_offsets) == 1 and task.file.file_size_in_bytes < 100_000
        assert spark.rows(f"SELECT a FROM ice.ns.{name} WHERE e = 42") == [[42]]
