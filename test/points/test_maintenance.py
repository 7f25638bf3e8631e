# SPDX-License-Identifier: Apache-2.0
"""Engines work with keys that cannot delete, and a restore undoes their worst maintenance.

Spark has the same tests in ../spark."""

import contextlib
import datetime
import os
import pathlib
import tempfile
from unittest import mock

import connected
import deltalake
import engines
import files
import runner
from both import SHARED, ids, rows
from lake import refused
from past import fresh
from pyiceberg.transforms import IdentityTransform
from pyiceberg.types import StringType
from test_engines import java_trust, trino_of
from undoing import stray, undone


def test_pyiceberg():
    lake = fresh()
    table = lake.create("t", {})
    table.append(rows(1, 2))
    table.overwrite(rows(3, 4, 5))
    table.delete("id = 5")
    table.update_schema().add_column("more", StringType()).commit()
    with undone(lake, "t"):
        (file,) = lake.data_files("t")
        table.delete()
        table.maintenance.expire_snapshots().older_than(
            datetime.datetime(2100, 1, 1, tzinfo=datetime.UTC)).commit()
        with refused("ACCESS_DENIED during DeleteObject"):
            table.io.delete(file)
        lake.catalog.purge_table("ns.t")


def test_keys_for_a_sorted_table_delete_only_the_temporary_files_of_trino():
    lake = fresh()
    lake.create("t", {}).append(rows(1))
    temporary = f"{lake.folder('t')}/data/trino-tmp-files/sorting-file-writer-1.0"
    files.write(temporary, "a sorted run")
    with refused("ACCESS_DENIED"):
        lake.table("t").io.delete(temporary)
    lake.table("t").update_sort_order().asc("id", IdentityTransform()).commit()
    lake.table("t").io.delete(temporary)
    assert not files.exists(temporary)
    with refused("ACCESS_DENIED"):
        lake.table("t").io.delete(*lake.data_files("t"))


def test_duckdb():
    """It has its own defaults, with which it deletes the files of a transaction that fails."""
    lake = fresh()
    with engines.duckdb_with() as duck:
        duck.execute(f"ATTACH '{lake.warehouse}' AS lake (TYPE iceberg, ENDPOINT '{lake.uri}', "
                     f"TOKEN '{lake.token}', PURGE_REQUESTED true)")
        duck.execute("CREATE TABLE lake.ns.t AS SELECT range AS id FROM range(3)")
        duck.execute("ALTER TABLE lake.ns.t ADD COLUMN name VARCHAR")
        duck.execute("UPDATE lake.ns.t SET id = 5 WHERE id = 2")
        duck.execute("INSERT INTO lake.ns.t FROM lake.ns.t WHERE id < 0")
        duck.execute("CREATE TABLE lake.ns.empty AS FROM lake.ns.t WHERE id < 0")
        duck.execute("DROP TABLE lake.ns.empty")
        with refused("Could not remove file"):
            duck.execute("BEGIN; INSERT INTO lake.ns.t VALUES (6, 'x'); ROLLBACK")
        duck.execute("BEGIN; INSERT INTO lake.ns.t VALUES (7, 'x')")
        lake.table("t").append(rows(8))
        with refused("Failed to commit: Could not remove file"):
            duck.execute("COMMIT")
        assert ids(duck.execute("FROM lake.ns.t").to_arrow_table()) == [0, 1, 5, 8]
        with undone(lake, "t"):
            duck.execute("DELETE FROM lake.ns.t")
            duck.execute("DROP TABLE lake.ns.t")


def test_duckdb_with_the_settings_of_tarn_connect_tries_to_delete_nothing():
    lake = fresh()
    lake.create("t", {}).append(rows(1))
    with lake.duckdb() as duck:
        duck.execute("BEGIN; INSERT INTO lake.ns.t VALUES (6, 'x'); ROLLBACK")
        duck.execute("BEGIN; INSERT INTO lake.ns.t VALUES (7, 'x')")
        lake.table("t").append(rows(2))
        with refused("branch main has changed"):
            duck.execute("COMMIT")
    assert ids(lake.as_iceberg("t")) == [1, 2]


def test_deltalake_on_a_shared_table():
    lake = fresh()
    lake.create("t", {**SHARED, "delta.checkpointInterval": "1",
                      "delta.logRetentionDuration": "interval 0 seconds"})
    lake.append("t", rows(1, 2, 3))
    lake.delta("t").delete("id = 3")
    with undone(lake, "t"):
        deltalake.write_deltalake(lake.delta("t"), rows(9), mode="overwrite")
        with refused("VACUUM is not allowed on a catalog-managed table"):
            lake.delta("t").vacuum(0, dry_run=False, enforce_retention_duration=False, full=True)
    assert ids(lake.through_unity("t")) == [1, 2]


def test_deltalake_on_a_followed_table():
    """After a checkpoint, it deletes the old part of the log. That is all that its keys delete."""
    lake = fresh()
    lake.by_path("t", rows(1), {"delta.checkpointInterval": "2",
                                "delta.logRetentionDuration": "interval 0 seconds"})
    lake.register("t")
    for each in 2, 3, 4, 5:
        lake.append("t", rows(each))
    assert not files.exists(f"{lake.folder('t')}/_delta_log/{0:020}.json")
    lake.delta("t").delete("id = 1")
    with refused("DeleteObjects request failed"):
        lake.delta("t").vacuum(0, dry_run=False, enforce_retention_duration=False)
    assert len(files.matching(f"{lake.folder('t')}/*.parquet")) == 5


def test_trino():
    lake = fresh()
    with trino_of(lake, {"lake": {"iceberg.writer-sort-buffer-size": "1MB",
                                  "iceberg.expire-snapshots.min-retention": "0s"}}) as trino:
        trino.namespace = "ns"
        trino.sql("CREATE TABLE t AS SELECT * FROM UNNEST(sequence(1, 4)) AS _(id)")
        trino.sql("ALTER TABLE t ADD COLUMN name VARCHAR")
        trino.sql("INSERT INTO t VALUES (5, 'x'), (6, 'x')")
        trino.sql("UPDATE t SET name = 'y' WHERE id = 1")
        trino.sql("DELETE FROM t WHERE id = 6")
        trino.sql("ALTER TABLE t EXECUTE optimize")
        trino.sql("ANALYZE t")
        # So many rows do not fit into the buffer. Trino writes sorted runs, and deletes them.
        many = ("SELECT a * b AS id FROM UNNEST(sequence(1, 500)) _(a), "
                "UNNEST(sequence(1, 600)) __(b)")
        for start in ("CREATE TABLE sorted WITH (sorted_by = ARRAY['id'], "
                      "object_store_layout_enabled = true) AS", "INSERT INTO sorted"):
            assert trino.sql(f"{start} {many}") == [(300_000,)]
        trino.sql("DROP TABLE sorted")
        stray(lake, "t")
        with undone(lake, "t"):
            trino.sql("CREATE OR REPLACE TABLE t AS SELECT BIGINT '9' AS id")
            trino.sql("ALTER TABLE t EXECUTE expire_snapshots(retention_threshold => '0s')")
            with refused("Failed removing orphan files for table: ns.t"):
                trino.sql("ALTER TABLE t EXECUTE remove_orphan_files")
            trino.sql("DROP TABLE t")
        assert trino.sql("SELECT id FROM t") == [(1,), (2,), (3,), (4,), (5,)]


@contextlib.contextmanager
def flink_of(lake):
    if not runner.ALL or connected.Flink.scenario.Engine.missing():
        raise runner.Skip("Flink needs ./dev setup engines, and runs with --all")
    with tempfile.TemporaryDirectory() as folder, contextlib.ExitStack() as at_end:
        with mock.patch.dict(os.environ, JAVA_TOOL_OPTIONS=java_trust(folder)):
            flink = connected.Flink(lake.tarn("connect", "flink"), [], pathlib.Path(folder), at_end)
        flink.connect(connected.Login("lake", "", lake.token))
        yield flink


def test_flink():
    """Its sink can expire snapshots and remove orphans while it writes."""
    lake, settings = fresh(), {
        "expire-snapshots.enabled": "true", "expire-snapshots.schedule.commit-count": 1,
        "expire-snapshots.max-snapshot-age-seconds": 1, "delete-orphan-files.enabled": "true",
        "delete-orphan-files.schedule.interval-second": 1, "rate-limit-seconds": 1,
        "lock-check-delay-seconds": 1}
    options = ", ".join(f"'flink-maintenance.{key}' = '{value}'" for key, value in settings.items())
    stream = f"INSERT INTO lake.ns.t /*+ OPTIONS({options}) */ SELECT id, 'z' FROM source"
    with flink_of(lake) as flink:
        flink.sql("CREATE TABLE lake.ns.t (id BIGINT)")
        flink.sql("ALTER TABLE lake.ns.t ADD name STRING")
        flink.sql("INSERT INTO lake.ns.t VALUES (1, 'x'), (2, 'y')")
        flink.sql("CREATE TEMPORARY TABLE source (id BIGINT) WITH ("
                  "'connector' = 'datagen', 'rows-per-second' = '1', 'number-of-rows' = '15')")
        orphan = stray(lake, "t")
        with undone(lake, "t"):
            flink.sql("INSERT OVERWRITE lake.ns.t VALUES (9, 'z')")
            flink.sql("SET 'execution.runtime-mode' = 'streaming'")
            flink.sql("SET 'execution.checkpointing.interval' = '1s'")
            flink.sql("SET 'table.exec.iceberg.use-v2-sink' = 'true'")
            flink.sql(stream)
            assert len(lake.as_iceberg("t")) == 16
            flink.sql("DROP TABLE lake.ns.t")
        # The same job does delete where it may.
        lake.admin.tarn("warehouse", "update", lake.warehouse, "--engines-delete", "on")
        flink.sql(stream)
        assert not files.exists(orphan)
