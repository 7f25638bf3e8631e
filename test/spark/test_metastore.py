# SPDX-License-Identifier: Apache-2.0
"""Spark on each kind of table, by the Metastore's API."""

import files
from both import ON, ids, rows, shared
from lake import refused
from session import Spark
from waiting import until


def started():
    return shared(), Spark(shared()).with_own_keys().rows


def test_iceberg_tables():
    lake, sql = started()
    sql("CREATE TABLE hms.ns.i USING iceberg AS SELECT 1L AS id, 'a' AS name")
    lake.table("i").append(rows(2))
    sql("ALTER TABLE hms.ns.i ADD COLUMN x INT")
    sql("ALTER TABLE hms.ns.i SET TBLPROPERTIES ('engine.hive.lock-enabled' = 'false')")
    sql("INSERT INTO hms.ns.i VALUES (3, 'b', 3)")
    sql("DELETE FROM hms.ns.i WHERE id = 1")
    sql("CALL hms.system.expire_snapshots('ns.i', TIMESTAMP '2100-01-01 00:00:00')")
    sql("ALTER TABLE hms.ns.i RENAME TO ns.j")
    sql("CREATE VIEW hms.ns.w AS SELECT id FROM hms.ns.j")
    sql("CREATE OR REPLACE VIEW hms.ns.w AS SELECT id + 1 AS id FROM hms.ns.j")
    assert sql("SELECT * FROM hms.ns.w") == [[3], [4]] and ids(lake.as_iceberg("j")) == [2, 3]
    assert lake.catalog.view_exists("ns.w")
    sql("CREATE OR REPLACE TABLE hms.ns.j USING iceberg AS SELECT 7L AS id")
    assert ids(lake.as_iceberg("j")) == [7]


def test_hive_tables():
    lake, sql = started()
    sql("CREATE TABLE ns.p (Id BIGINT, y INT, c STRING, d DATE) USING parquet "
        "PARTITIONED BY (y, c, d)")
    sql("INSERT INTO ns.p VALUES (1, 2024, 'a b', DATE '2024-01-01'), (2, 2025, 'x/y', NULL)")
    assert sql("SELECT id FROM ns.p WHERE y > 2024 AND c IN ('x/y', 'z') OR y = 7") == [[2]]
    assert sql("SELECT id FROM ns.p WHERE c LIKE 'a%' AND d >= DATE '2024-01-01'") == [[1]]
    sql("INSERT OVERWRITE ns.p PARTITION (y = 2024, c = 'a b', d = '2024-01-01') VALUES (5)")
    sql("INSERT INTO ns.p VALUES (9, 1, 'n', DATE '2020-01-01')")
    sql("ALTER TABLE ns.p DROP PARTITION (y = 1)")
    sql("MSCK REPAIR TABLE ns.p")
    sql("ANALYZE TABLE ns.p COMPUTE STATISTICS FOR ALL COLUMNS")
    sql("ALTER TABLE ns.p RENAME TO ns.q")
    sql("CREATE VIEW ns.v AS SELECT id FROM ns.q")
    assert sql("SELECT * FROM ns.v") == [[2], [5]]
    wanted = sql("SELECT * FROM ns.q")
    lake.tarn("table", "adopt", "ns.q")
    assert sql("SELECT * FROM hms.ns.q") == wanted
    with refused("InstantiationException"):  # an Iceberg table has no output format for Hive
        sql("INSERT INTO ns.q VALUES (6, 2026, 'late', NULL)")
    assert sql("SELECT * FROM hms.ns.q") == wanted
    sql("CREATE TABLE ns.h (a ARRAY<INT>, m MAP<STRING, INT>) STORED AS PARQUET")
    sql("SET spark.sql.hive.convertMetastoreParquet = false")
    sql("INSERT INTO ns.h VALUES (array(1, 2), map('k', 3))")
    lake.tarn("table", "adopt", "ns.h")
    assert sql("SELECT * FROM hms.ns.h") == [[[1, 2], {"k": 3}]]
    for found in (lake.as_iceberg("h"), lake.sql("FROM lake.ns.h")):
        assert found.to_pylist() == [{"a": [1, 2], "m": [("k", 3)]}]
    sql("CREATE TABLE ns.text (id INT)")
    sql("INSERT INTO ns.text VALUES (1)")
    sql("TRUNCATE TABLE ns.text")
    assert sql("SELECT count(*) FROM ns.text") == [[0]]


def test_delta_tables():
    lake, sql = started()
    sql("CREATE TABLE ns.d (id BIGINT, name STRING) USING delta PARTITIONED BY (name)")
    sql("INSERT INTO ns.d VALUES (1, 'a')")
    lake.tarn("table", "adopt", "ns.d", "--dry-run")
    assert not lake.catalog.table_exists("ns.d")
    lake.tarn("table", "adopt", "ns.d")
    assert ids(lake.as_iceberg("d")) == ids(lake.as_delta("d")) == [1]
    lake.create("shown", ON).append(rows(5))
    assert sql("SELECT id FROM ns.shown") == [[5]]


def test_a_database_is_dropped_with_its_tables():
    lake, sql = started()
    sql("CREATE DATABASE gone")
    for name, kind in ("gone.p", "parquet"), ("gone.d", "delta"), ("hms.gone.i", "iceberg"):
        sql(f"CREATE TABLE {name} USING {kind} AS SELECT 1L AS id")
    folder = files.path(dict(each[:2] for each in sql("DESCRIBE EXTENDED gone.p"))["Location"])
    assert files.below(folder)
    sql("DROP DATABASE gone CASCADE")
    assert ["gone"] not in sql("SHOW DATABASES") and not lake.catalog.namespace_exists("gone")
    until(lambda: not files.below(folder), "the files of the Hive table are deleted")
