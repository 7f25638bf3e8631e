# SPDX-License-Identifier: Apache-2.0
"""Iceberg tables that tarn publishes as Delta."""

import datetime
import decimal
import math
import re

import files
import polars
import pyarrow as pa
from checksum import lines
from both import (ON, actions, delta_at, delta_duckdb, ids, keys_for, query, rows, shared, start,
                  without_window, write_at)
from lake import refused
from pyiceberg.transforms import BucketTransform, IdentityTransform
from pyiceberg.types import LongType, StringType
from waiting import until


def by_path(folder, where="true"):
    """The rows on which deltalake and DuckDB agree, without a catalog."""
    found = query(delta_at(folder), where)
    with delta_duckdb(folder) as connection:
        other = connection.execute(f"FROM delta_scan('{folder}') WHERE {where}").to_arrow_table()
    assert lines(other) == lines(found), (other, found)
    return found


def test_each_commit_is_a_version():
    lake = shared()
    table = lake.create("each")
    folder = lake.folder("each")
    assert ids(by_path(folder)) == []
    table.append(rows(1, 2, 3))
    first = table.current_snapshot().snapshot_id
    table.append(rows(4))
    table.delete("id = 2")
    assert ids(by_path(folder)) == ids(lake.agree("each")) == [1, 3, 4]
    assert sorted(polars.read_delta(folder, storage_options=keys_for(folder))["id"]) == [1, 3, 4]
    catalog = polars.Catalog(lake.uri, bearer_token=lake.token or "none", require_https=False)
    address = {key: value for key, value in (keys_for(folder) or {}).items() if "KEY" not in key}
    assert sorted(catalog.scan_table("lake", "ns", "each", storage_options=address or None)
                  .collect()["id"]) == [1, 3, 4]
    table.manage_snapshots().create_tag(first, "first").commit()
    assert delta_at(folder).version() == 3
    table.manage_snapshots().rollback_to_snapshot(first).commit()
    assert [ids(query(delta_at(folder, version=each))) for each in range(1, 5)] == [
        [1, 2, 3], [1, 2, 3, 4], [1, 3, 4], [1, 2, 3]]


def test_types_and_hidden_partitions():
    lake = shared()
    moment = datetime.datetime(2024, 5, 6, 7, 8, 9, 999999)
    given = pa.table({
        "id": [1, 2, 3], "text": ["a b/c%2F:é", "", None], "real": [math.nan, 1.5, None],
        "price": pa.array([decimal.Decimal("-1.25"), None, 7], pa.decimal128(20, 2)),
        "day": [moment.date(), None, datetime.date(1969, 12, 31)], "local": [moment, None, moment],
        "at": pa.array([moment, None, moment], pa.timestamp("us", "UTC")),
        "bytes": [b"\0\xff", b"", None], "list": [[1, None], [], [2]],
        "map": pa.array([[("k", 1)], [], [("j", None)]], pa.map_(pa.string(), pa.int32())),
        "nested": [{"a": 1, "b": {"c": "x"}}, {"a": None, "b": None}, None]})
    table = lake.create("types", schema=given.schema)
    with table.update_spec() as spec:
        spec.add_field("text", IdentityTransform()).add_field("id", BucketTransform(2), "bucket")
    table.append(given)
    folder = lake.folder("types")
    assert lines(by_path(folder)) == lines(given)
    # Bounds must not hide these rows.
    assert ids(by_path(folder, "real > 5")) == [1]
    assert ids(by_path(folder, "local > '2024-05-06 07:08:09.9995'")) == [1, 3]
    lake.catalog.drop_table("ns.types")  # its columns stop DuckDB: docs/reference/compatibility.md


def test_deletes_become_vectors():
    lake = shared()
    for version in ("2", "3"):
        name = f"vectors{version}"
        lake.create(name, {}).append(rows(*range(100)))
        lake.commit(name, {"action": "upgrade-format-version", "format-version": int(version)})
        lake.sql(f"DELETE FROM lake.ns.{name} WHERE id < 10")
        lake.set(name, ON)
        for bound in (20, 30):
            lake.sql(f"DELETE FROM lake.ns.{name} WHERE id < {bound}")
            assert ids(lake.agree(name)) == list(range(bound, 100))
        added = [each["add"] for each in actions(lake.folder(name), 2) if "add" in each]
        assert [each["deletionVector"]["cardinality"] for each in added] == [30]
        lake.rewrite(name)
        assert ids(lake.agree(name)) == list(range(30, 100))


def test_writers_and_vacuum_are_shut_out():
    lake = shared()
    lake.create("closed").append(rows(1))
    folder = lake.folder("closed")
    with refused("tarnReadOnly"):
        write_at(folder, rows(2), mode="append")
    with refused("tarnReadOnly"):
        delta_at(folder).vacuum(0, dry_run=False, enforce_retention_duration=False,
                                full=True)
    assert ids(lake.agree("closed")) == [1]


def test_changes_that_delta_would_misread_are_refused():
    lake = shared()
    table = lake.create("changes", schema=pa.schema([("id", pa.int32()), ("name", pa.string())]))
    table.append(rows(1).cast(table.schema().as_arrow()))
    with refused("had another name"):
        table.update_schema().rename_column("name", "label").commit()
    table.update_schema().update_column("id", LongType()).add_column("more", StringType()).commit()
    table.update_schema().delete_column("name").commit()
    with refused("name of a dropped column"):
        table.update_schema().add_column("name", StringType()).commit()
    with refused("cannot move"):
        lake.commit("changes", {"action": "set-location", "location": table.location() + "2"})
    with refused("would keep showing old rows"):
        lake.call("POST", "/v1/lake/namespaces/ns/tables/changes/unregister")
    assert lake.agree("changes").to_pylist() == [{"id": 1, "more": None}]


def test_files_that_delta_would_misread_are_refused():
    lake = shared()
    odd = rows(1).rename_columns(["id", "a b"])
    with refused("a_x20b"):
        lake.create("odd", schema=odd.schema).append(odd)


def test_turning_it_on_says_what_is_in_the_way():
    lake = shared()
    with refused("has a type that Delta lacks"):
        lake.create("timed", schema=pa.schema([("at", pa.time64("us"))]))
    table = lake.create("renamed", {})
    table.append(rows(1))
    table.update_schema().rename_column("name", "label").commit()
    with refused("has another name in the table"):
        lake.set("renamed", ON)
    assert not files.matching(f"{lake.folder('renamed')}/_delta_log/**/*.json")
    lake.rewrite("renamed")
    lake.set("renamed", ON)
    assert lake.agree("renamed").to_pylist() == [{"id": 1, "label": "n1"}]


def test_a_log_ends_and_goes_on():
    lake = shared()
    lake.create("paused").append(rows(1, 2))
    lake.table("paused").append(rows(3))
    lake.set("paused", {"delta-log.enabled": "false"})
    lake.table("paused").overwrite(rows(4), "id = 3")
    with refused("tarnLogEnded"):
        query(delta_at(lake.folder("paused")))
    lake.set("paused", ON)
    assert ids(lake.agree("paused")) == [1, 2, 4]


def test_default_of_a_warehouse():
    lake = shared()
    other = lake.new_warehouse("both", "--delta-log", "on", "--publish", "async")
    other.catalog.create_namespace("ns")
    other.create("t", {}).append(rows(1))
    other.sql("CREATE TABLE lake.ns.staged AS SELECT 2::BIGINT AS id")
    other.create("without", {"delta-log.enabled": "false"})
    assert [ids(by_path(other.folder(each))) for each in ("t", "staged")] == [[1], [2]]
    assert not files.exists(f"{other.folder('without')}/_delta_log")


def test_checkpoints_and_cleanup():
    lake = shared()
    table = lake.create("long", {**ON, "delta.checkpointInterval": "4",
                                 "delta.logRetentionDuration": "interval 1 day"})
    log = f"{lake.folder('long')}/_delta_log"
    for each in range(4):
        table.append(rows(each, each + 100))
    until(lambda: files.exists(f"{log}/_last_checkpoint"), "a checkpoint")
    for file in files.matching(f"{log}/**/*.*"):
        files.age(file)
    lake.sql("DELETE FROM lake.ns.long WHERE id = 100")
    table.refresh().delete("id = 1 or id = 101")
    assert lake.task("tidy-delta-log", "long")["removed-files"] == 8
    assert min(files.below(log)) == f"{log}/{4:020}.checkpoint.parquet"
    assert ids(lake.agree("long")) == [0, 2, 3, 102, 103]


def test_printed_settings_work():
    with start(is_production=False) as lake:  # they have no address of an S3 server
        lake.create("printed").append(rows(1, 2))

        def printed(client):
            return lake.tarn("connect", client).replace("NAMESPACE", "ns")
        found = {}
        for client in ("deltalake", "polars-delta"):
            exec(printed(client).replace("TABLE", "printed"), found)
        assert ids(query(found["table"])) == sorted(found["frame"]["id"]) == [1, 2]
        with delta_duckdb() as connection:
            connection.execute(re.sub(r"INSTALL .*", "", printed("duckdb-delta")))
            assert ids(connection.execute("FROM unity.ns.printed").to_arrow_table()) == [1, 2]


def test_a_damaged_log_is_reported_and_made_anew():
    lake = shared()
    table = lake.create("damaged")
    log = f"{lake.folder('damaged')}/_delta_log"
    files.write(f"{log}/{1:020}.json", files.read(f"{log}/{0:020}.json"))
    table.append(rows(1))
    until(lambda: "delta.damaged" in lake.world.said(), "the log's thread has written it")
    # Alone in a round of the publisher, the ending commit is flushed by its name, which is gone.
    until(lambda: "\ntarn_publish_pending 0" in lake.world.look(lake.world.leader(), "/metrics"),
          "an empty outbox")
    lake.set("damaged", {"delta-log.enabled": "false"})
    files.remove_all(log)
    # The outbox keeps the ending commit for a moment, and a new log would begin with it.
    until(lambda: lake.send("POST", "/v1/lake/namespaces/ns/tables/damaged", {
        "updates": [{"action": "set-properties", "updates": ON}]}).ok, "a new log")
    assert ids(lake.agree("damaged")) == [1]


def test_expired_snapshots_are_deleted_after_their_table_is_gone():
    lake = without_window()

    def waiting(name):
        return [each.split()[0] for each in lake.admin.tarn("undrop", "list").splitlines()
                if f"ns.{name}" in each]

    def is_idle():
        return not lake.admin.call("GET", "/management/v1/warehouse/brief/purges")["purges"]

    for name, drop in (("purged", lake.catalog.purge_table), ("unpurged", lake.catalog.drop_table)):
        table = lake.create(name, {**ON, "delta.deletedFileRetentionDuration": "interval 0 days"})
        folder = lake.folder(name)
        table.append(rows(1))
        (dead,) = table.scan().plan_files()
        table.append(rows(2))
        table.delete("id = 1")
        assert lake.task("expire-snapshots", name, **{
            "older-than-ms": 2**60, "grace-ms": 3600_000})["removed-snapshots"] == 2
        drop(("ns", name))
        until(lambda name=name: len(waiting(name)) == 1 and is_idle(), "the table is gone")
        assert files.exists(dead.file.file_path)
        lake.admin.tarn("undrop", "expire", *waiting(name), "--yes")
        until(lambda name=name: not waiting(name) and is_idle(), "the snapshots are gone")
        if name == "purged":
            assert not files.below(folder), files.below(folder)
        else:
            assert ids(by_path(folder)) == [2]
