# SPDX-License-Identifier: Apache-2.0
"""Iceberg's writers honour each Delta feature, or are refused: src/table/delta/features.def."""

import datetime
import decimal
import json
import uuid

import both
import files
import pyarrow as pa
import pyarrow.parquet as pq
from both import ON, SHARED, ids, rows, shared
from lake import refused
from pyiceberg.types import LongType


def test_the_change_feed_has_only_changed_rows():
    lake = shared()
    table = lake.create("feed", {**ON, "delta.enableChangeDataFeed": "true"})
    table.append(rows(1, 2, 3))
    with refused("untouched rows"):
        table.delete("id = 2")
    with refused("untouched rows"):
        lake.table("feed").overwrite(rows(2), "id = 2")
    lake.rewrite("feed")
    lake.sql("DELETE FROM lake.ns.feed WHERE id = 2")
    lake.table("feed").overwrite(rows(4))
    feed = pa.table(lake.delta("feed").load_cdf(starting_version=2).read_all()).to_pylist()
    assert sorted((row["_commit_version"], row["_change_type"], row["id"]) for row in feed) == [
        (3, "delete", 2), (4, "delete", 1), (4, "delete", 3), (4, "insert", 4)]


def test_change_files_under_a_random_prefix_are_no_orphans():
    lake = shared()
    lake.create("prefixed", {**SHARED, "delta.enableChangeDataFeed": "true"}).append(rows(1))
    orphan, change = (
        files.write(f"{lake.folder('prefixed')}/ik/{kind}-00000-{uuid.uuid4()}.c000.parquet", "x",
                    modified_s=1) for kind in ("part", "cdc"))
    lake.tarn("table", "orphans", "ns.prefixed", "--grace", "0s", "--max-share", "100", "--yes")
    assert files.exists(change) and not files.exists(orphan)
    lake.task("tidy-delta-log", "prefixed")  # It goes by the retention of files.
    assert not files.exists(change)


def test_a_default_is_not_replaced_by_null():
    lake = shared()
    both.redefine(lake.by_path("defaults", rows(1)), writers=["allowColumnDefaults"],
                  name={"CURRENT_DEFAULT": "'new'"})
    lake.adopt("defaults").append(rows(2))
    with refused("has a default"):
        lake.table("defaults").append(rows(3).select(["id"]))
    with refused("has a default"):
        lake.sql("INSERT INTO lake.ns.defaults (id) VALUES (3)")


def test_shredded_variants_get_their_feature():
    insert = "INSERT INTO lake.ns.t SELECT {'a': range}::VARIANT FROM range(3)"
    with both.start() as lake:
        lake.call("POST", "/v1/lake/namespaces/ns/tables", {
            "name": "t", "schema": {"type": "struct", "fields": [
                {"id": 1, "name": "v", "type": "variant", "required": False}]},
            "properties": {**ON, "format-version": "3", "delta.enableVariantShredding": "false"}})
        with refused("shredded"):
            lake.sql(insert)
        lake.tarn("table", "properties", "remove", "ns.t", "delta.enableVariantShredding")
        lake.sql(insert)
        properties = lake.call("GET", lake.route("t"))["metadata"]["properties"]
        assert properties["delta.feature.variantShredding"] == "supported"


def test_a_widening_is_recorded():
    lake = shared()
    data = pa.table({"items": pa.array([[1]], pa.list_(pa.int32()))})
    table = lake.create("wider", {**SHARED, "delta.enableTypeWidening": "true"}, data.schema)
    table.append(data)
    table.update_schema().update_column(("items", "element"), LongType()).commit()
    field, = json.loads(lake.newest("wider", "metaData")[0]["schemaString"])["fields"]
    assert field["metadata"]["delta.typeChanges"] == [
        {"fromType": "integer", "toType": "long", "fieldPath": "element"}]


def test_row_tracking():
    lake = shared()
    features = ["rowTracking", "domainMetadata"]
    both.redefine(lake.by_path("no_ids", rows(1)), {"delta.rowTrackingSuspended": "true"}, features)
    lake.adopt("no_ids").append(rows(2))
    assert "baseRowId" not in lake.newest("no_ids", "add")[0]
    both.redefine(lake.by_path("ids_on", rows(1)), {"delta.enableRowTracking": "true"}, features)
    table = lake.adopt("ids_on")
    for change, kept in ((lambda: table.append(rows(2, 3)), "true"),
                         (lambda: table.delete("id = 2"), "false")):
        change()
        assert lake.newest("ids_on", "commitInfo")[0]["tags"]["delta.rowTracking.preserved"] == kept


def test_uniform():
    lake = shared()
    formats = "delta.universalFormat.enabledFormats"
    both.redefine(lake.by_path("uniform", rows(1, 2), {"delta.columnMapping.mode": "name"}),
                  {"delta.enableIcebergCompatV2": "true", formats: "iceberg"},
                  ["icebergCompatV2"], ["columnMapping"])
    with refused("UniForm's own metadata"):
        lake.adopt("uniform").append(rows(3))
    lake.tarn("table", "properties", "remove", "ns.uniform", formats)
    with refused("forbids deletion vectors"):
        lake.sql("DELETE FROM lake.ns.uniform WHERE id = 1")
    lake.table("uniform").delete("id = 1")
    assert ids(lake.as_delta("uniform")) == [2]


def test_a_release_keeps_the_tables_own_vacuum_check():
    lake = shared()
    both.redefine(lake.by_path("vacuum_check", rows(1)), readers=["vacuumProtocolCheck"])
    lake.adopt("vacuum_check")
    lake.tarn("table", "release", "ns.vacuum_check")
    assert lake.delta("vacuum_check").protocol().reader_features == ["vacuumProtocolCheck"]


def test_a_checkpoint_keeps_statistics_that_are_structs():
    lake = shared()
    row = {"id": 1, "a b": "x", "f": 0.1, "s": {"n": 2}, "day": datetime.date(1969, 7, 20),
           "price": decimal.Decimal("-12.34"),
           "at": datetime.datetime(1969, 7, 20, 20, 17, 40, 5000, datetime.UTC)}
    folder = lake.by_path("structs", pa.Table.from_pylist([row]), {
        "delta.checkpoint.writeStatsAsJson": "false",
        "delta.checkpoint.writeStatsAsStruct": "true"})
    both.delta_at(folder).create_checkpoint()
    lake.adopt("structs")
    lake.task("tidy-delta-log", "structs")
    for version in (0, 1):
        add, = pq.read_table(files.opened(
            f"{folder}/_delta_log/{version:020}.checkpoint.parquet"))["add"].drop_null().to_pylist()
        assert add["stats_parsed"]["minValues"] == row and bool(add.get("stats")) == version
    assert ids(both.query(lake.delta("structs"), "f = 0.1 AND price < 0")) == [1]


def test_a_cut_checkpoint_is_passed_over():
    lake = shared()
    folder = lake.by_path("half_written", rows(1))
    both.write_at(folder, rows(2), mode="append")
    both.delta_at(folder).create_checkpoint()
    files.truncate(f"{folder}/_delta_log/{1:020}.checkpoint.parquet", 100)
    lake.register("half_written")
    assert ids(lake.as_iceberg("half_written")) == [1, 2]


def test_a_recreated_log_without_times_is_noticed():
    lake = shared()
    folder = f"{lake.root}/theirs/anew"

    def create(number):
        made = lake.by_path(f"anew{number}", rows(number))
        both.write_log(f"{made}/_delta_log/{0:020}.json",
                       *(each for each in both.actions(made, 0) if "commitInfo" not in each))
        for file in sorted(files.below(made), reverse=True):
            files.write(file.replace(made, folder), files.read(file))
    create(1)
    lake.register("anew")
    create(2)
    lake.task("follow-delta-log", "anew")
    assert ids(lake.as_iceberg("anew")) == [2]
