# SPDX-License-Identifier: Apache-2.0
"""Spark, Presto and Trino on each kind of table."""

import os
import re

import door
import files
import java
from both import ON, ids, rows
from lake import refused
from timeline import Table


def test_spark():
    java.require("spark", "spark_delta")
    with door.started(is_production=False) as lake, java.spark(
            lake, "spark", ["spark/jars/iceberg-spark-*", "spark_delta/*.jar"], {
                "spark.sql.extensions": "io.delta.sql.DeltaSparkSessionExtension,"
                "org.apache.iceberg.spark.extensions.IcebergSparkSessionExtensions",
                "spark.databricks.delta.snapshotPartitions": "1",
                "spark.sql.catalog.spark_catalog":
                    "org.apache.spark.sql.delta.catalog.DeltaCatalog",
                "spark.sql.catalog.ice": "org.apache.iceberg.spark.SparkCatalog",
                "spark.sql.catalog.ice.type": "hive",
                "spark.sql.catalog.ice.cache-enabled": "false"}) as sql:
        sql("CREATE DATABASE ns")
        spark_on_iceberg(lake, sql)
        spark_on_hive(lake, sql)
        sql("CREATE TABLE ns.d (id BIGINT, name STRING) USING delta PARTITIONED BY (name)")
        sql("INSERT INTO ns.d VALUES (1, 'a')")
        lake.tarn("table", "adopt", "ns.d")
        assert ids(lake.as_iceberg("d")) == ids(lake.as_delta("d")) == [1]
        lake.create("shown", ON).append(rows(5))
        assert sql("SELECT id FROM ns.shown") == [[5]]
        sql("DROP DATABASE ns CASCADE")
        assert sql("SHOW DATABASES") == [["default"]]


def spark_on_iceberg(lake, sql):
    sql("CREATE TABLE ice.ns.i USING iceberg AS SELECT 1L AS id, 'a' AS name")
    lake.table("i").append(rows(2))
    sql("ALTER TABLE ice.ns.i ADD COLUMN x INT")
    sql("ALTER TABLE ice.ns.i SET TBLPROPERTIES ('engine.hive.lock-enabled' = 'false')")
    sql("INSERT INTO ice.ns.i VALUES (3, 'b', 3)")
    sql("DELETE FROM ice.ns.i WHERE id = 1")
    sql("CALL ice.system.expire_snapshots('ns.i', TIMESTAMP '2100-01-01 00:00:00')")
    sql("ALTER TABLE ice.ns.i RENAME TO ns.j")
    sql("CREATE VIEW ice.ns.w AS SELECT id FROM ice.ns.j")
    sql("CREATE OR REPLACE VIEW ice.ns.w AS SELECT id + 1 AS id FROM ice.ns.j")
    assert sql("SELECT * FROM ice.ns.w") == [[3], [4]] and ids(lake.as_iceberg("j")) == [2, 3]
    assert lake.catalog.view_exists("ns.w")
    sql("CREATE OR REPLACE TABLE ice.ns.j USING iceberg AS SELECT 7L AS id")
    assert ids(lake.as_iceberg("j")) == [7]


def spark_on_hive(lake, sql):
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
    assert sql("SELECT * FROM ice.ns.q") == wanted
    with refused("INSERT INTO ns.q"):
        sql("INSERT INTO ns.q VALUES (6, 2026, 'late', NULL)")
    assert sql("SELECT * FROM ice.ns.q") == wanted
    sql("CREATE TABLE ns.h (a ARRAY<INT>, m MAP<STRING, INT>) STORED AS PARQUET")
    sql("SET spark.sql.hive.convertMetastoreParquet = false")
    sql("INSERT INTO ns.h VALUES (array(1, 2), map('k', 3))")
    lake.tarn("table", "adopt", "ns.h")
    assert sql("SELECT * FROM ice.ns.h") == [[[1, 2], {"k": 3}]]
    for found in (lake.as_iceberg("h"), lake.sql("FROM lake.ns.h")):
        assert found.to_pylist() == [{"a": [1, 2], "m": [("k", 3)]}]
    sql("CREATE TABLE ns.text (id INT)")
    sql("INSERT INTO ns.text VALUES (1)")
    sql("TRUNCATE TABLE ns.text")
    assert sql("SELECT count(*) FROM ns.text") == [[0]]


def hudi_entry(lake):
    """As Hudi's sync makes it."""
    table, hive = Table(f"{lake.root}/hudi", 6), door.client(lake.hive_port)
    table.commit(a=rows(1), b=rows(2))
    table.commit(a=rows(3))
    entry = door.table("hudi", "part string", f"file:{table.folder}", text="id bigint, name string",
                       EXTERNAL="TRUE")
    part = door.partition("hudi", "p", location=f"file:{table.folder}/p")
    entry.sd.inputFormat = part.sd.inputFormat = "org.apache.hudi.hadoop.HoodieParquetInputFormat"
    hive.create_table(entry)
    hive.add_partition(part)


def each_kind(lake, sql):
    sql("CREATE SCHEMA iceberg.ns")
    sql("CREATE TABLE iceberg.ns.i (id BIGINT, name VARCHAR)")
    sql("INSERT INTO iceberg.ns.i VALUES (1, 'a')")
    lake.table("i").append(rows(2))
    sql("ALTER TABLE iceberg.ns.i ADD COLUMN x INT")
    sql("INSERT INTO iceberg.ns.i VALUES (3, 'b', 3)")
    assert sql("SELECT id FROM iceberg.ns.i") == [[1], [2], [3]] == [
        [each] for each in ids(lake.as_iceberg("i"))]
    lake.create("d", ON).append(rows(4))
    assert sql("SELECT id FROM delta.ns.d") == sql("SELECT id FROM iceberg.ns.d") == [[4]]
    hudi_entry(lake)
    assert sql("SELECT id FROM hudi.ns.hudi") == [[2], [3]]
    for name in "pq":
        sql(f"CREATE TABLE hive.ns.{name} (id BIGINT, y INT) WITH (format = 'PARQUET', "
            "partitioned_by = ARRAY['y'])")
        sql(f"INSERT INTO hive.ns.{name} VALUES (1, 2024), (2, 2025)")
    sql("INSERT INTO hive.ns.p VALUES (3, 2024)")
    sql("DELETE FROM hive.ns.p WHERE y = 2025")
    sql("CREATE VIEW hive.ns.v AS SELECT id FROM hive.ns.p WHERE y > 2000")
    assert sql("SELECT * FROM hive.ns.v") == [[1], [3]]
    assert sql("SHOW TABLES FROM hive.ns") == [[each] for each in ("d", "hudi", "i", "p", "q", "v")]
    lake.tarn("table", "adopt", "ns.q")
    assert sql("SELECT * FROM iceberg.ns.q") == [[1, 2024], [2, 2025]]
    folder = files.path(door.get(door.client(lake.hive_port), "p").sd.location)
    for statement in ("VIEW hive.ns.v", "TABLE hive.ns.p", "TABLE iceberg.ns.i"):
        sql(f"DROP {statement}")
    assert not os.path.exists(folder)


def test_presto():
    java.require("presto")
    with door.started(is_production=False) as lake:
        catalogs = dict(re.findall(r"^# (\w+)\.properties\n([^#]+)", lake.tarn("connect", "presto"),
                                   re.M))
        catalogs["hive"] += "hive.allow-drop-table=true\n"
        with java.query_engine("presto", catalogs) as sql:
            each_kind(lake, sql)


def test_trino():
    java.require("trino_hive")
    with door.started(is_production=False) as lake, java.query_engine("trino", {
            name.split("_")[0]: f"connector.name={name}\n"
            f"hive.metastore.uri=thrift://127.0.0.1:{lake.hive_port}\n"
            + "hive.allow-drop-table=true\n" * (name == "hive")
            for name in ("hive", "iceberg", "delta_lake", "hudi")}) as sql:
        each_kind(lake, sql)
        sql("CREATE TABLE delta.ns.own AS SELECT BIGINT '1' AS id")
        assert sql("SELECT * FROM delta.ns.own") == [[1]]
