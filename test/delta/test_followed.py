# SPDX-License-Identifier: Apache-2.0
"""Delta tables that come in, are followed, adopted and released."""

import contextlib
import datetime
import glob
import json
import os
import shutil

import deltalake
import pyarrow as pa
import runner
from checksum import checksum, lines
from lake import SHARED, actions, ids, query, refused, rows, shared, start
from pyiceberg.types import StringType
from waiting import until


def imported(lake, name, *batches, **options):
    folder = f"{lake.root}/{name}/ns/{name}"
    for each in batches:
        deltalake.write_deltalake(folder, each, mode="append", **options)
    lake.tarn("import", "--from-folder", f"{lake.root}/{name}")
    return folder


def test_history_and_following():
    lake = shared()
    folder = imported(lake, "followed", rows(1, 2, 3), rows(4), partition_by=["name"])
    table = lake.table("followed")
    assert [ids(table.scan(snapshot_id=each.snapshot_id).to_arrow())
            for each in table.history()] == [[1, 2, 3], [1, 2, 3, 4]]
    again = json.loads(lake.tarn("import", "--from-folder", f"{lake.root}/followed", "-o", "json"))
    assert again["same"] == 1, again
    deltalake.DeltaTable(folder).delete("id = 1")
    deltalake.write_deltalake(folder, rows(5).append_column("more", pa.array([1.5])), mode="append",
                              schema_mode="merge")
    deltalake.DeltaTable(folder).optimize.compact()
    lake.until_followed("followed", deltalake.DeltaTable(folder).version())
    assert ids(lake.agree("followed")) == [2, 3, 4, 5]
    deltalake.write_deltalake(folder, pa.table({"id": ["text"]}), mode="overwrite",
                              schema_mode="overwrite", partition_by=[])
    deltalake.DeltaTable(folder).vacuum(0, dry_run=False, enforce_retention_duration=False,
                                        full=True)
    lake.until_followed("followed", deltalake.DeltaTable(folder).version())
    assert lake.agree("followed").to_pylist() == [{"id": "text"}]


def test_it_is_read_only_and_loses_no_file():
    lake = shared()
    folder = imported(lake, "theirs", rows(1), rows(2))
    deltalake.DeltaTable(folder).delete("id = 1")
    lake.until_followed("theirs", 2)
    for change in (lambda table: table.append(rows(3)),
                   lambda table: table.update_schema().add_column("x", StringType()).commit(),
                   lambda _: lake.set("theirs", {"gc.enabled": "true"})):
        with refused("is read-only"):
            change(lake.table("theirs"))
    before = {each for each in glob.glob(f"{folder}/**", recursive=True)
              if "/_iceberg/" not in each}
    lists = [each.manifest_list.removeprefix("file://")
             for each in lake.table("theirs").snapshots()]
    with refused("GC is disabled"):
        lake.task("remove-orphans", "theirs")
    assert lake.task("expire-snapshots", "theirs",
                     **{"older-than-ms": 2**60, "grace-ms": 1})["removed-snapshots"] == 2
    until(lambda: sum(map(os.path.exists, lists)) == 1,
          "the manifest lists of the expired snapshots are deleted")
    assert ids(lake.agree("theirs")) == [2]
    lake.catalog.purge_table(("ns", "theirs"))
    until(lambda: not lake.call("GET", "/management/v1/warehouse/lake/purges")["purges"],
          "the drop ends")
    assert before <= set(glob.glob(f"{folder}/**", recursive=True))


def test_adopt_and_release():
    lake = shared()
    folder = imported(lake, "moved", rows(1, 2), partition_by=["name"])
    late = deltalake.DeltaTable(folder)
    deltalake.write_deltalake(folder, rows(3), mode="append")
    lake.tarn("table", "adopt", "ns.moved")
    with refused(""):
        deltalake.write_deltalake(late, rows(99), mode="append")
    lake.table("moved").append(rows(4))
    lake.append("moved", rows(5))
    assert ids(lake.agree("moved")) == [1, 2, 3, 4, 5]
    add = next(each["add"] for each in actions(folder, 0) if "add" in each)
    with refused("to another partition"):
        lake.call("POST", lake.route("moved"),
                  lake.stage("moved", {"add": add | {"partitionValues": {"name": "other"}}}))
    lake.tarn("table", "release", "ns.moved")
    deltalake.write_deltalake(folder, rows(6), mode="append")
    deltalake.DeltaTable(folder).vacuum(0, dry_run=False, enforce_retention_duration=False,
                                        full=True)
    lake.tarn("table", "adopt", "ns.moved")
    assert ids(lake.agree("moved")) == [1, 2, 3, 4, 5, 6]


def test_a_released_iceberg_table_outlives_vacuum():
    lake = shared()
    lake.create("given", SHARED).append(rows(1))
    lake.tarn("table", "release", "ns.given")
    given = deltalake.DeltaTable(lake.folder("given"))
    given.vacuum(0, dry_run=False, enforce_retention_duration=False, full=True)
    until(lambda: "must-rebuild" not in lake.table("given").properties["delta-log.state"],
          "new manifests")
    assert ids(lake.agree("given")) == ids(query(given)) == [1]


def test_iceberg_writers_keep_the_constraints():
    lake = shared()
    folder = imported(lake, "checked", rows(1))
    deltalake.DeltaTable(folder).alter.add_constraint({"small": "id < 10"})
    imported(lake, "growing", rows(1), configuration={"delta.appendOnly": "true"})
    for name in ("checked", "growing"):
        lake.tarn("table", "adopt", f"ns.{name}")
    with refused("only Delta's writers can add rows"):
        lake.table("checked").append(rows(11))
    with refused("the log must stay on"):
        lake.set("checked", {"delta-log.enabled": "false"})
    lake.table("growing").append(rows(2))
    with refused("delta.appendOnly"):
        lake.table("growing").delete("id = 1")
    for name, left in (("checked", [1]), ("growing", [1, 2])):
        lake.compact(name)
        assert ids(lake.agree(name)) == left


def test_versions_without_a_time_keep_their_order():
    lake = shared()
    folder = f"{lake.root}/timeless/ns/timeless"
    for each in range(4):
        deltalake.write_deltalake(folder, rows(each), mode="append")
        kept = [json.dumps(one) for one in actions(folder, each) if "commitInfo" not in one]
        with open(f"{folder}/_delta_log/{each:020}.json", "w", encoding="utf-8") as log:
            log.write("\n".join(kept))
    imported(lake, "timeless")
    assert len({each.timestamp_ms for each in lake.table("timeless").history()}) == 4
    assert ids(lake.agree("timeless")) == [0, 1, 2, 3]


def test_old_dates_of_sparks_legacy_calendar_are_refused():
    lake = shared()
    for name, year in (("modern", 1600), ("ancient", 1000)):
        days = pa.table({"day": [datetime.date(year, 1, 1)]})
        lake.create(name, SHARED, days.schema)
        add = lake.add_action(name, days.replace_schema_metadata(
            {"org.apache.spark.legacyDateTime": ""}))
        with refused("legacy calendar") if name == "ancient" else contextlib.nullcontext():
            lake.call("POST", lake.route(name), lake.stage(name, add))


def test_old_times_of_int96_are_found_by_the_statistics():
    lake = shared()
    for name, year in (("recent", 1950), ("victorian", 1850), ("medieval", 900)):
        moment = datetime.datetime(year, 1, 1, tzinfo=datetime.UTC)
        times = pa.table({"at": [moment]}, metadata={"org.apache.spark.legacyINT96": ""})
        lake.create(name, SHARED, times.schema)
        add = lake.add_action(name, times, use_deprecated_int96_timestamps=True)
        add["add"]["stats"] = json.dumps({"minValues": {"at": moment.isoformat()}})
        with refused("legacy calendar") if year < 1900 else contextlib.nullcontext():
            lake.call("POST", lake.route(name), lake.stage(name, add))


def public_table(lake, source):
    """None, or the words with which the table is refused."""
    name = os.path.basename(source).replace("-", "_").replace(".", "_").lower()
    with open(f"{source}/expected.json", encoding="utf-8") as file:
        expected = json.load(file)
    shutil.copytree(source, f"{lake.root}/{name}/ns/{name}")
    try:
        lake.tarn("import", "--from-folder", f"{lake.root}/{name}")
    except AssertionError as refusal:
        assert "Cannot show the Delta table as Iceberg" in str(refusal), refusal
        return str(refusal)

    def check(what, readers):
        seen = []
        for reader in readers:
            try:
                found = reader()
            except Exception as error:  # each client lacks something
                seen.append(str(error)[:300])
                continue
            if checksum(found) == expected["sha256"]:
                return
            seen.append(lines(found)[:2])
        raise AssertionError(f"{name} {what}: {seen}")
    as_iceberg = (lambda: lake.iceberg_sql(f"FROM lake.ns.{name}"), lambda: lake.as_iceberg(name))
    check("as Iceberg", as_iceberg)
    lake.tarn("table", "adopt", f"ns.{name}")
    lake.compact(name)
    check("as Iceberg after a compaction", as_iceberg[:1])
    check("as Delta after a compaction",
          (lambda: lake.as_delta(name), lambda: lake.delta_sql(f"FROM unity.ns.{name}")))
    return None


def test_public_tables():
    folder = os.environ.get("TARN_DELTA_TABLES")
    if not folder:
        raise runner.Skip("TARN_DELTA_TABLES names no folder of tables with expected.json")
    sources = sorted(map(os.path.dirname, glob.glob(f"{folder}/*/expected.json")))
    assert sources, f"{folder} has no tables"
    said, wrong = [], []
    for source in sources:
        # DuckDB reads the columns of all tables of a schema, and some of them stop it.
        lake = start("--maintenance", "off")
        try:
            lake.catalog.create_namespace("ns")
            said += filter(None, [public_table(lake, source)])
        except AssertionError as error:
            wrong.append(f"{os.path.basename(source)}: {str(error)[:900]}")
        finally:
            lake.node.stop()
    assert not wrong, "\n".join(wrong + said)
    assert len(said) * 10 < len(sources), "too many are refused:\n" + "\n".join(said)
    return "\n".join([f"{len(sources) - len(said)} of {len(sources)} are right", *said])
