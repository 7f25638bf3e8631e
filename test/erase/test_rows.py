# SPDX-License-Identifier: Apache-2.0
"""Which rows go, and which files are written again."""

import threading

import files
import pyarrow as pa
import pyarrow.parquet as pq
from planted import (MARKER, PERSON, WHERE, by_name, erase, fresh, holders, ids_of, people, planted,
                     sql, status, until_complete)
from pyiceberg.exceptions import CommitFailedException
from pyiceberg.manifest import DataFile, DataFileContent, FileFormat
from pyiceberg.transforms import IdentityTransform
from pyiceberg.typedef import Record
from pyiceberg.types import NestedField, StringType, StructType
from tables import append_orc, commit_deletes, write_equality_delete
from waiting import until


def test_each_format_version():
    lake = fresh()
    for version in "1", "2":
        planted(lake, f"v{version}", {"format-version": version})
    lake.sql("CREATE TABLE lake.ns.v3 (id BIGINT, email VARCHAR) WITH ('format-version' = '3')")
    lake.sql(f"INSERT INTO lake.ns.v3 SELECT range, 'u' || range FROM range(30) "
             f"UNION ALL SELECT {PERSON}, '{MARKER}'")
    before = {name: set(lake.data_files(name)) for name in ("v1", "v2")}
    assert len(holders(lake)) >= 6
    report = erase(lake, "ns", "--now")
    assert report["state"] == "complete" and holders(lake) == []
    for name, table in by_name(report).items():
        assert (table["erased-rows"], table["rewritten-files"]) == (1, 1), table
        assert sql(lake, f"SELECT count(*), sum(id) FROM lake.ns.{name}") == [(30, 435)]
    for name, paths in before.items():
        assert ids_of(lake, name) == list(range(30))
        assert len(paths & set(lake.data_files(name))) == 2


def test_rows_that_are_only_marked_as_deleted():
    lake = fresh()
    for version in "2", "3":
        name = f"lake.ns.v{version}"
        lake.sql(f"CREATE TABLE {name} (id BIGINT, email VARCHAR) "
                 f"WITH ('format-version' = '{version}')")
        lake.sql(f"INSERT INTO {name} SELECT range, 'u' || range FROM range(30) "
                 f"UNION ALL SELECT {PERSON}, '{MARKER}'")
        lake.sql(f"DELETE FROM {name} WHERE id IN (3, {PERSON})")
    erase(lake, "ns.v2", "ns.v3", "--now", where=f"id = {PERSON}")
    assert holders(lake) == []
    for version in "2", "3":
        assert sql(lake, f"SELECT count(*), sum(id) FROM lake.ns.v{version}") == [(29, 432)]


def test_keys_in_equality_delete_files():
    lake = fresh()
    table = planted(lake)
    write_equality_delete(table, [3, PERSON, 25])
    write_equality_delete(lake.table("t"), [PERSON])
    before = set(files.below(lake.folder("t")))
    report = erase(lake, "ns.t", "--now", where=f"id = {PERSON}")
    assert by_name(report)["t"]["rewritten-files"] == 1
    assert sql(lake, "SELECT count(*), sum(id) FROM lake.ns.t") == [(28, 407)]
    stored = [name for name in files.below(lake.folder("t")) if name.endswith(".parquet")]
    assert len(before.intersection(stored)) == 2
    assert all(PERSON not in pq.read_table(files.opened(name))["id"].to_pylist() for name in stored)


def test_position_deletes_with_rows_are_named():
    lake = fresh()
    table = planted(lake)
    ids = {"file_path": 2147483546, "pos": 2147483545}
    deletes = pa.table({"file_path": lake.data_files("t")[:1], "pos": [0]}, pa.schema([
        pa.field(name, kind, False, {"PARQUET:field_id": str(ids[name])})
        for name, kind in (("file_path", pa.string()), ("pos", pa.int64()))]))
    for name, metrics in ("plain", {}), ("with-rows", {"value_counts": {2: 1}}):
        path = files.write_parquet(f"{table.location()}/data/{name}.parquet", deletes)
        commit_deletes(table.refresh(), DataFile.from_args(
            content=DataFileContent.POSITION_DELETES, file_path=path, partition=Record(),
            file_format=FileFormat.PARQUET, record_count=1, file_size_in_bytes=files.size(path),
            spec_id=0, **metrics))
        plan = lake.admin.json("erase", "ns.t", "--where", WHERE, "--dry-run")
        assert any("store whole rows" in each for each in plan["not-reached"]) == bool(metrics)


def test_bounds_of_a_file_that_is_gone():
    lake = fresh("--history-seconds", "0")
    planted(lake).delete(WHERE)
    lake.admin.tarn("table", "expire", "ns.t", "--older-than", "0s", "--grace", "0s", "--yes")
    until(lambda: all(name.endswith(".avro") for name in holders(lake)), "the file is deleted")
    assert holders(lake)
    erase(lake, "ns.t", "--now")
    assert holders(lake) == [] and ids_of(lake, "t") == list(range(30))


def test_branches_partitions_and_nested_fields():
    lake = fresh()
    table = planted(lake)
    table.manage_snapshots().create_branch(table.current_snapshot().snapshot_id, "dev").commit()
    table.append(people(40, PERSON), branch="dev")
    parted = lake.create("parted", {}, people(1).schema)
    parted.update_spec().add_field("id", IdentityTransform()).commit()
    parted.append(people(1, 2, PERSON))
    rows = pa.table({"id": [1, 2], "who": [{"email": MARKER}, {"email": None}]})
    lake.create("nested", {}, rows.schema).append(rows)
    erase(lake, "ns.nested", "--now", where="who.email != 'a' AND who.email LIKE 'zz%'")
    report = erase(lake, "ns", "--now", where=f"id = {PERSON}")
    assert holders(lake) == []
    assert ids_of(lake, "nested") == [2], "a comparison with null is not true"
    assert ids_of(lake, "t", lake.table("t").refs()["dev"].snapshot_id) == [*range(30), 40]
    assert ids_of(lake, "parted") == [1, 2]
    assert any("ns.parted is partitioned" in each for each in report["not-reached"])


def test_only_the_columns_of_a_large_file_are_fetched():
    lake = fresh()
    lake.sql("CREATE TABLE lake.ns.t (pad VARCHAR, id BIGINT, more VARCHAR, email VARCHAR)")
    lake.sql(f"INSERT INTO lake.ns.t SELECT md5(range::VARCHAR), range, md5((-range)::VARCHAR), "
             f"if(range = {PERSON}, '{MARKER}', 'u' || range) FROM range(130000)")
    assert files.size(lake.data_files("t")[0]) > 4 << 20
    digest = "SELECT count(*), bit_xor(hash(pad, id, more, email)) FROM lake.ns.t"
    wanted = sql(lake, f"{digest} WHERE id != {PERSON}")
    assert by_name(erase(lake, "ns.t", "--now"))["t"]["erased-rows"] == 1
    assert sql(lake, digest) == wanted and holders(lake) == []


def test_beside_a_writer_and_after_kills():
    lake = fresh()
    planted(lake)
    written, is_over = [], threading.Event()

    def write():
        for number in range(100, 10000):
            if is_over.wait(0.05):
                return
            try:
                lake.table("t").append(people(number))
                written.append(number)
            except CommitFailedException:
                continue

    writer = threading.Thread(target=write)
    writer.start()
    try:
        report = erase(lake, "ns.t", "--within", "8s")
    finally:
        is_over.set()
        writer.join()
    assert status(lake, report)["state"] == "running"
    lake.table("t").update_schema().rename_column("email", "address").commit()
    lake.world.kill_leader()
    until_complete(lake, report)
    assert holders(lake) == [] and ids_of(lake, "t") == [*range(30), *written]


def test_a_filter_from_a_file_with_many_keys():
    lake = fresh()
    planted(lake)
    keys = ",\r\n".join(map(str, range(PERSON, PERSON + 20000)))
    path = f"{lake.world.folder}/keys.txt"
    files.write(path, f"id IN ({keys})\r\n".encode("utf-16"))
    plan = lake.admin.json("erase", "ns.t", "--where", f"@{path}", "--dry-run")
    assert by_name(plan)["t"]["found"]["rows"] == 1


def test_dropped_columns_are_searched():
    lake = fresh()
    for name in "dropped", "again", "renamed":
        planted(lake, name)
    nested = pa.table({"id": [1, 2], "who": [{"home": {"email": each}, "age": 1}
                                             for each in (MARKER, "other")]})
    lake.create("nested", {}, nested.schema).append(nested)
    lake.table("nested").update_schema().delete_column("who.home").commit()
    lake.table("nested").update_schema().rename_column("who", "person").commit()
    lake.table("nested").update_schema().add_column(
        ("person", "home"), StructType(NestedField(1, "email", StringType()))).commit()
    for name in "dropped", "again":
        lake.table(name).update_schema().delete_column("email").commit()
    lake.table("renamed").update_schema().rename_column("email", "referrer").commit()
    lake.table("again").update_schema().add_column("email", StringType()).commit()
    lake.table("again").append(people(40, PERSON))

    for where, rows in (("email IS NULL", 31), (f"NOT (email != '{MARKER}' OR id < 0)", 2)):
        plan = lake.admin.json("erase", "ns.again", "--where", where, "--dry-run")
        assert by_name(plan)["again"]["found"]["rows"] == rows, where
    erase(lake, "ns.nested", "--now", where=f"person.home.email = '{MARKER}'")
    report = erase(lake, "ns", "--now")
    assert "ns.renamed has the filter's columns under other names" in report["not-reached"][0]
    assert holders(lake) and all("/renamed-" in each for each in holders(lake))
    assert [ids_of(lake, name) for name in ("dropped", "again", "nested")] == \
        [list(range(30)), [*range(30), 40], [2]]


def test_a_dropped_column_does_not_match_the_rows_of_others():
    lake = fresh()
    rows = pa.table({"id": [1, 2], "a": [PERSON, 9], "b": [7, PERSON]})
    for name in "swapped", "migrated":
        lake.create(name, {}, rows.schema).append(rows)
    lake.table("swapped").update_schema().rename_column("a", "seller").commit()
    lake.table("swapped").update_schema().rename_column("b", "a").commit()
    lake.table("swapped").update_schema().delete_column("seller").commit()
    lake.table("migrated").update_schema().delete_column("a").commit()
    lake.table("migrated").update_schema().rename_column("b", "a").commit()
    erase(lake, "ns", "--now", where=f"a = {PERSON}")
    assert ids_of(lake, "swapped") == ids_of(lake, "migrated") == [1]


def test_one_filter_for_a_number_and_a_text():
    lake = fresh()
    planted(lake)
    rows = pa.table({"id": ["1", str(PERSON)], "email": ["other", MARKER]})
    lake.create("text", {}, rows.schema).append(rows)
    plan = lake.admin.json("erase", "ns", "--where", f"id = {PERSON}", "--dry-run")
    assert "ns.text has the filter's columns with other types" in plan["not-reached"][0]
    assert erase(lake, "ns", "--now", where=f"id IN ('{PERSON}')")["exceptions"] == 0
    assert holders(lake) == []


def test_the_plan_warns_of_files_that_cannot_be_rewritten():
    lake = fresh()
    rows = people(1, PERSON).append_column("code", pa.array([b"ab", b"cd"], pa.binary(2)))
    lake.create("fixed", {}, rows.schema).append(rows)
    append_orc(lake.create("orc", {}, people(1).schema), people(1, PERSON))
    for name, words in ("fixed", "has the type fixed[2]"), ("orc", "is not Parquet"):
        said = lake.admin.tarn("erase", f"ns.{name}", "--where", WHERE, "--yes", code=1)
        assert words in said and "with an engine" in said
