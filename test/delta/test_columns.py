# SPDX-License-Identifier: Apache-2.0
"""Column mapping, and files with other columns than the table: docs/reference/delta-columns.md."""

import decimal
import json

import both
import files
import pyarrow as pa
import pyarrow.parquet as pq
from both import SHARED, ids, rows, shared
from checksum import lines
from lake import refused
from pyiceberg.types import LongType, StringType

MODE = "delta.columnMapping.mode"


def renamed(*numbers):
    return rows(*numbers).rename_columns(["id", "label"])


def test_the_name_mapping_learns_the_columns_of_files():
    lake = shared()
    lake.create("extras", SHARED, pa.table({"id": [0], "s": [{"x": 0}], "city": [""]}).schema)
    merged = pa.table({"id": [1], "__is_cdc": [False], "other": [{"deep": [1]}],
                       "s": [{"unknown": 7, "x": 2}], "city": ["Rome"]})
    lake.call("POST", lake.route("extras"), lake.stage("extras", lake.add_action("extras", merged)))
    lake.table("extras").update_schema().add_column("more", LongType()).commit()
    assert lake.agree("extras").to_pylist() == [
        {"id": 1, "s": {"x": 2}, "city": "Rome", "more": None}]


def test_iceberg_writes_a_mapped_table():
    lake = shared()
    lake.by_path("mapped", rows(1), {MODE: "name"})
    table = lake.adopt("mapped")
    assert files.below(f"{lake.folder('mapped')}/_delta_log/_staged_commits")  # Spark needs it.
    lake.agree("mapped")
    table.append(rows(2))
    lake.sql("INSERT INTO lake.ns.mapped VALUES (3, 'x')")
    lake.append("mapped", rows(4))
    assert lake.table("mapped").properties[MODE] == "id"
    assert ids(lake.agree("mapped", duckdb_is_refused=True)) == [1, 2, 3, 4]
    with refused("Before the release"):
        lake.tarn("table", "release", "ns.mapped")
    lake.rewrite("mapped")
    lake.tarn("table", "release", "ns.mapped")
    assert ids(lake.agree("mapped")) == [1, 2, 3, 4]


def test_a_rename_turns_column_mapping_on():
    lake = shared()
    lake.by_path("relabelled", rows(1))
    lake.adopt("relabelled").update_schema().rename_column("name", "label").commit()
    assert lake.agree("relabelled").to_pylist() == renamed(1).to_pylist()
    with refused("some files have none"):
        lake.table("relabelled").append(renamed(2))
    lake.rewrite("relabelled")
    lake.table("relabelled").append(renamed(2))
    with refused("Spark would filter by the wrong column"):
        lake.table("relabelled").update_schema().add_column("name", StringType()).commit()
    lake.table("relabelled").update_schema().delete_column("label").commit()
    lake.table("relabelled").update_schema().add_column("name", StringType()).commit()
    lake.table("relabelled").append(rows(3))
    found = lake.agree("relabelled", duckdb_is_refused=True).sort_by("id")
    assert found["name"].to_pylist() == [None, None, "n0"]


def test_a_published_table_is_mapped_on_request():
    lake = shared()
    lake.create("asked").append(rows(1))
    with refused(f"{MODE}=id"):
        lake.table("asked").update_schema().rename_column("name", "label").commit()
    lake.set("asked", {MODE: "id"})
    lake.table("asked").update_schema().rename_column("name", "label").commit()
    lake.table("asked").append(renamed(2))
    with refused("can only change"):
        lake.set("asked", {MODE: "name"})
    lake.set("asked", {"delta-log.enabled": "false"})
    lake.table("asked").update_schema().rename_column("label", "title").commit()
    lake.table("asked").update_schema().add_column("later", LongType()).commit()
    lake.set("asked", both.ON)
    lake.rewrite("asked")
    assert sorted(lake.as_delta("asked")["title"].to_pylist()) == ["n1", "n2"]


def test_a_new_column_does_not_get_the_id_of_a_dropped_one():
    lake = shared()
    folder = lake.by_path("heir", rows(1), {MODE: "name"})
    first = both.actions(folder, 0)
    table, = (each["metaData"] for each in first if "metaData" in each)
    schema = json.loads(table["schemaString"])
    table["schemaString"] = json.dumps(schema | {"fields": schema["fields"][:1]})
    both.write_log(f"{folder}/_delta_log/{0:020}.json", *first)
    lake.adopt("heir").update_schema().add_column("name", StringType()).commit()
    assert lake.agree("heir")["name"].to_pylist() == [None]


def test_a_restore_gives_a_column_its_old_id():
    lake = shared()
    lake.by_path("undo", rows(1))
    lake.adopt("undo")
    before, = lake.newest("undo", "metaData")
    lake.table("undo").append(rows(2))
    for adds_again in (False, True):
        lake.table("undo").update_schema().delete_column("name").commit()
        if adds_again:
            lake.table("undo").update_schema().add_column("name", StringType()).commit()
        lake.call("POST", lake.route("undo"),
                  lake.stage("undo", {"metaData": before}, info={"operation": "RESTORE"}))
        first = lake.as_iceberg("undo", lake.table("undo").history()[0].snapshot_id)
        assert lines(first) == lines(rows(1)) and lines(lake.agree("undo")) == lines(rows(1, 2))


def test_old_files_are_not_read_with_a_replaced_type():
    lake = shared()
    data = pa.table({"v": [decimal.Decimal("12.34")]})
    table = lake.create("scaled", SHARED, data.schema)
    definition, = lake.newest("scaled", "metaData")
    definition["schemaString"] = definition["schemaString"].replace("(4,2)", "(6,4)")
    table.append(data)
    replace = [{"metaData": definition}, {"remove": lake.newest("scaled", "add")[0]}]
    first = table.current_snapshot().snapshot_id
    table.manage_snapshots().create_branch(first, "b").commit()
    with refused("the branch b"):
        lake.call("POST", lake.route("scaled"), lake.stage("scaled", *replace))
    table.manage_snapshots().remove_branch("b").commit()
    lake.call("POST", lake.route("scaled"), lake.stage("scaled", *replace))
    with refused("has a type that Iceberg cannot read"):
        lake.table("scaled").manage_snapshots().rollback_to_snapshot(first).commit()
    with refused("Set a tag instead"):
        lake.table("scaled").manage_snapshots().create_branch(first, "b").commit()


def test_a_name_that_a_replace_has_dropped_comes_back():
    lake = shared()
    old, = (each["add"] for each in both.actions(lake.by_path("reused", rows(1)), 0)
            if "add" in each)
    first = lake.adopt("reused").current_snapshot().snapshot_id
    definition, = lake.newest("reused", "metaData")
    lake.table("reused").manage_snapshots().create_branch(first, "b").commit()
    kept, dropped = json.loads(definition["schemaString"])["fields"]

    def replace(fields, *actions):
        definition["schemaString"] = json.dumps({"type": "struct", "fields": fields})
        lake.call("POST", lake.route("reused"),
                  lake.stage("reused", {"metaData": definition}, *actions))
    replace([kept], {"remove": old})
    with refused("the branch b"):
        replace([kept, dropped | {"type": "long"}])
    lake.table("reused").update_schema().add_column("name", StringType()).commit()
    assert lines(lake.as_iceberg("reused", first)) == lines(rows(1))
    lake.table("reused").manage_snapshots().rollback_to_snapshot(first).commit()
    assert lake.agree("reused")["name"].to_pylist() == [None]


def test_the_mode_counts_only_with_the_feature():
    lake = shared()
    both.redefine(lake.by_path("unmapped", rows(1)), {MODE: "name"})
    lake.adopt("unmapped").append(rows(2))
    assert ids(lake.agree("unmapped")) == [1, 2]


def test_lists_come_in_with_one_command():
    lake = shared()
    data = pa.table({"id": [1], "items": [[2, 3]]})
    lake.by_path("items", data, {MODE: "name"})
    with refused("--rewrite-files"):
        lake.register("items")
    with refused("nobody confirmed"):
        lake.register("items", "--rewrite-files")
    lake.register("items", "--rewrite-files", "--yes")
    assert lake.agree("items").to_pylist() == data.to_pylist()
    assert len(lake.table("items").snapshots()) == 1


def test_lengths_are_checked():
    lake = shared()

    def row(name="ab", inner="c", day="1"):
        return pa.table({"name": [name], "s": [{"string": "free text", "b": [inner]}],
                         "day": [day]})
    both.redefine(lake.by_path("texts", row(), partition_by=["day"]), **{
        column: {"__CHAR_VARCHAR_TYPE_STRING": kind} for column, kind in (
            ("name", "varchar(3)"), ("day", "char(1)"),
            ("s", "struct<string:string,b:array<varchar(2)>>"))})
    lake.adopt("texts").append(row("äöü", "cd"))
    for long in (row(name="abcd"), row(inner="cde"), row(day="12")):
        with refused("holds at most"):
            lake.table("texts").append(long)
    assert len(lake.agree("texts")) == 2


def test_a_void_column_is_left_out():
    with both.start() as lake:  # DuckDB cannot list a schema with such a table.
        lake.by_path("t", pa.table({"id": [1], "note": [None]}))
        lake.adopt("t")
        assert lake.sql("FROM lake.ns.t").to_pylist() == [{"id": 1}]
        assert ids(lake.as_iceberg("t")) == [1]
        lake.table("t").update_schema().add_column("more", LongType()).commit()
        lake.sql("INSERT INTO lake.ns.t VALUES (2, 2)")
        lake.rewrite("t")
        assert ids(lake.as_iceberg("t")) == [1, 2]
        assert lake.as_delta("t")["note"].to_pylist() == [None, None]


def test_a_compaction_leaves_integers_unmarked():
    lake = shared()
    data = pa.table({"id": pa.array([1], pa.int32())})
    lake.create("ints", schema=data.schema).append(data)
    lake.rewrite("ints")
    file, = lake.data_files("ints")
    assert pq.ParquetFile(files.opened(file)).schema.column(0).converted_type == "NONE"
