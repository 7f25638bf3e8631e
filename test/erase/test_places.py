# SPDX-License-Identifier: Apache-2.0
"""The other places that have the rows."""

import json

import deltalake
import files
import pyarrow as pa
import runner
from both import SHARED, Formats, delta_at, write_at
from broker import Broker
from lake import refused
from planted import (MARKER, PERSON, WHERE, by_name, erase, fresh, holders, ids_of, people, planted,
                     sql, status, until_complete)
from pyiceberg.types import StringType
from waiting import until
from world import World


def test_a_point_loses_only_the_affected_table():
    lake = fresh()
    table = planted(lake)
    first, second, _ = (each.snapshot_id for each in table.snapshots())
    table.manage_snapshots().create_tag(first, "early").create_tag(second, "late").commit()
    lake.create("other", {}, people(1).schema).append(people(1, 2))
    lake.admin.tarn("point", "create", "month-end")
    plan = lake.admin.tarn("erase", "ns", "--where", WHERE, "--dry-run")
    assert MARKER in plan and "branch main; 2 snapshots; tag late; point month-end" in plan, plan
    assert ids_of(lake, "t")[-1] == PERSON and lake.admin.json("erase", "status") == []

    report = erase(lake, "ns")
    held = by_name(report)["t"]["held-by"]
    assert (held["snapshots"], held["tags"], held["points"]) == (3, ["late"], ["month-end"])
    assert by_name(report)["other"]["step"] == "done"
    assert 29.9 < (report["deadline-ms"] - report["started-ms"]) / 86400e3 < 30.1
    past = lake.changed(warehouse=f"{lake.warehouse}@month-end")
    assert ids_of(lake, "t") == list(range(30)) and ids_of(past, "t")[-1] == PERSON

    said = lake.admin.tarn("erase", "finish", report["id"], "--yes", with_notes=True)
    assert "ns.t: 3 snapshots; tag late; point month-end" in said, said
    assert holders(lake) == [] and set(lake.table("t").refs()) == {"main", "early"}
    assert ids_of(lake, "t", first) == list(range(10)) and ids_of(past, "other") == [1, 2]
    with refused(f"the erasure {report['id']} has removed"):
        past.call("GET", f"/v1/{past.warehouse}/namespaces/ns/tables/t")


def test_copies_and_moves():
    lake, other = fresh(), fresh()
    planted(lake)
    lake.admin.tarn("table", "copy", "ns.t", "--to", other.warehouse)
    lake.admin.tarn("point", "create", "before")
    report = erase(lake, "ns.t")
    assert [each["role"] for each in report["tables"]] == ["table", "copy"]
    assert ids_of(other, "t") == list(range(30))
    lake.table("t").append(people(30))
    lake.admin.tarn("table", "copy", "ns.t", "--to", other.warehouse)
    assert ids_of(other, "t") == list(range(31)), "it is still a copy"

    lake.admin.tarn("table", "copy", "ns.t", "ns.revived", "--warehouse",
                    f"{lake.warehouse}@before", "--to", lake.warehouse)
    until(lambda: PERSON not in ids_of(lake, "revived"), "the rows are erased again")
    lake.admin.tarn("table", "move", "ns.t", "--location", f"{lake.root}/elsewhere")
    lake.admin.tarn("erase", "finish", report["id"], "--yes")
    assert holders(lake) == [] and holders(other) == []
    assert ids_of(lake, "t") == ids_of(other, "t") == list(range(31))


def test_dropped_tables_and_orphans():
    lake = fresh()
    for name in "gone", "back", "t":
        planted(lake, name)
    lake.create("unrelated", {}).append(lake.create("x", {}).scan().to_arrow())
    files.write_parquet(f"{lake.folder('gone')}/data/failed.parquet", people(PERSON))
    files.write_parquet(f"{lake.folder('t')}/data/failed.parquet", people(PERSON))
    files.write(f"{lake.folder('t')}/data/torn.parquet", b"PAR1" + MARKER.encode())
    innocent = files.write_parquet(f"{lake.folder('t')}/data/slow.parquet", people(99))
    for name in "gone", "back", "unrelated":
        lake.catalog.drop_table(("ns", name))
    lake.admin.tarn("point", "create", "later")

    report = erase(lake, "ns")
    assert {name: each["is-dropped"] for name, each in by_name(report).items()} == \
        {"gone": True, "back": True, "t": False}
    dropped = {each["name"]: each["id"] for each in lake.admin.json("undrop", "list")}
    lake.admin.tarn("undrop", "restore", dropped["ns.back"])
    until(lambda: ids_of(lake, "back") == list(range(30)), "the rows are erased again")
    lake.admin.tarn("erase", "finish", report["id"], "--yes")
    assert holders(lake) == [] and files.exists(innocent)
    assert [each["name"] for each in lake.admin.json("undrop", "list")] == ["ns.unrelated"]


def test_a_delta_log_with_change_files():
    lake = fresh()
    folder = lake.by_path("d", people(*range(30), PERSON), {"delta.enableChangeDataFeed": "true"})
    write_at(folder, people(100 + PERSON, PERSON), mode="append")
    delta_at(folder).delete("id = 4811")
    delta_at(folder).update({"id": "4712"}, predicate=f"id = {PERSON}")
    delta_at(folder).create_checkpoint()
    lake.register("d")
    assert "follows a log" in lake.admin.tarn("erase", "ns.d", "--where", WHERE, "--yes", code=1)
    lake.tarn("table", "adopt", "ns.d")
    planted(lake, "shared", SHARED)
    deltalake.write_deltalake(lake.delta("shared"), people(PERSON, 30), mode="append")
    assert any("_change_data" in each for each in holders(lake)), files.below(folder)
    assert any("_delta_log" in each for each in holders(lake))
    before = lake.delta("d").version()
    report = erase(lake, "ns")
    feed = pa.table(lake.delta("d").load_cdf(starting_version=before + 1).read_all())
    assert [(each["id"], each["_change_type"]) for each in feed.to_pylist()] == \
        [(4712, "delete")] * 2
    lake.admin.tarn("erase", "finish", report["id"], "--yes")
    assert holders(lake) == []
    assert sorted(lake.as_delta("d")["id"].to_pylist()) == list(range(30))
    lake.append("shared", people(31))
    assert sorted(lake.as_delta("shared")["id"].to_pylist()) == ids_of(lake, "shared") == \
        list(range(32))


def test_a_pipeline_with_a_key_and_its_rejected_table():
    lake, broker = fresh(), Broker(runner.scratch("tarn-kafka-"))
    broker.start()
    pipelines = f"/management/v1/warehouse/{lake.warehouse}/pipelines"
    try:
        topic = broker.create_topic(lake.warehouse)
        lake.create("t", {}, people(1).schema)
        lake.admin.call("POST", pipelines, {
            "name": "feed", "brokers": broker.address, "topics": [topic], "namespace": ["ns"],
            "table": "t", "key": ["id"], "on-reject": "table", "on-doubt": "report",
            "freshness-ms": 1000})

        def feed(*messages):
            broker.produce(topic, messages)
            feed.count += len(messages)
            until(lambda: sum(max(each["next"], 0) for each in lake.admin.call(
                "GET", f"{pipelines}/feed")["partitions"]) == feed.count, "all is committed")

        feed.count = 0
        feed(*map(json.dumps, people(*range(30), PERSON).to_pylist()),
             f'{{"id": {PERSON}, "email": "{MARKER}"', f'{{"id": 1{PERSON}, "size": {PERSON}')
        report = erase(lake, "ns.t", "--now", where=f"id = {PERSON}")
        assert by_name(report)["feed_rejected"]["erased-rows"] == 1 and holders(lake) == []
        assert len(lake.as_iceberg("feed_rejected")) == 1
        feed(json.dumps({"id": 29, "email": "new"}))
        assert sql(lake, "SELECT count(*), max(email) FILTER (id = 29) FROM lake.ns.t") == \
            [(30, "new")]
        lake.admin.call("DELETE", f"{pipelines}/feed")
    finally:
        broker.kill()


def test_a_table_that_keeps_its_files_is_overdue():
    lake = fresh()
    planted(lake, properties={"gc.enabled": "false"})
    report = erase(lake, "ns.t", "--within", "2s")

    def conditions():
        return {(each["fault"], each["subject"])
                for each in lake.admin.call("GET", "/management/v1/conditions")["conditions"]}

    wanted = ("erasure-overdue", f"{lake.warehouse}/{report['id']}")
    until(lambda: wanted in conditions(), "the erasure is overdue")
    assert "gc.enabled=false" in by_name(status(lake, report))["t"]["problem"]
    lake.set("t", {"gc.enabled": "true"})
    until_complete(lake, report)
    assert holders(lake) == []
    until(lambda: wanted not in conditions(), "the condition ends")


def test_files_outside_the_location():
    """Vended credentials do not reach them, so this needs a node without access control."""
    with Formats(World("--maintenance", "off", is_production=False)) as lake:
        lake.catalog.create_namespace("ns")
        erase_outside(lake)


def test_a_data_folder_that_no_worker_may_list():
    lake = fresh()
    lake.create("t", {"write.data.path": f"{lake.root}/beside"}, people(1).schema)
    report = erase(lake, "ns.t", "--now", "--force")
    assert (report["state"], report["exceptions"]) == ("complete", lake.world.is_production)


def erase_outside(lake):
    for name in "abc":
        planted(lake, name, {"write.data.path": f"{lake.root}/data-of-{name}"})
    lake.table("b").delete(f"id = {PERSON}")
    lake.admin.tarn("table", "expire", "ns.b", "--older-than", "1ms", "--below-window", "--yes")
    lake.catalog.purge_table("ns.b")
    assert erase(lake, "ns", "--now")["exceptions"] == 0 and holders(lake) == []

    orphan = files.write_parquet(f"{lake.root}/data-of-a/orphan.parquet", people(PERSON))
    added = files.write_parquet(f"{lake.root}/elsewhere/added.parquet", people(40, PERSON))
    lake.table("c").add_files([added])
    report = status(lake, erase(lake, "ns", "--now"))
    assert sorted(holders(lake)) == sorted([orphan, added]) and report["exceptions"] == 2
    assert "ns.a has the rows in unreferenced files" in report["not-reached"][0]
    assert "ns.c has the rows in files outside" in report["not-reached"][1]
    assert "except for" in lake.admin.tarn("erase", "status", report["id"])

    for name in "d", "e":
        planted(lake, name, {"write.metadata.path": f"{lake.root}/shared"})
    assert "ns.d shares a folder" in erase(lake, "ns.d", "--dry-run")["not-reached"][0]


def test_tables_that_have_had_the_name():
    lake = fresh()
    lake.catalog.create_namespace("b")
    for name in "t", "moved", "left", "alive":
        planted(lake, name)
    lake.admin.tarn("point", "create", "before")
    for name, other in ("t", "ns.backup"), ("left", "b.left"), ("alive", "b.alive"):
        lake.catalog.rename_table(f"ns.{name}", other)
    lake.catalog.drop_table("ns.backup")
    lake.catalog.drop_table("b.left")
    planted(lake)
    lake.admin.tarn("table", "move", "ns.moved", "b.new")
    assert by_name(erase(lake, "ns.t", "--now")).keys() == {"t", "backup"}
    assert by_name(erase(lake, "b.new", "--now")).keys() == {"new", "moved"}
    report = erase(lake, "ns", "--now", "--force")
    assert by_name(report).keys() == {"t", "left"}
    assert any("b.alive has had a name" in each for each in report["not-reached"])
    assert holders(lake) and all("/alive-" in each for each in holders(lake))


def test_a_move_from_before_the_column_keeps_its_old_table():
    lake = fresh()
    planted(lake)
    lake.admin.tarn("table", "move", "ns.t", "ns.new")
    lake.table("new").update_schema().add_column("phone", StringType()).commit()
    assert by_name(erase(lake, "ns.new", "--dry-run", where="phone = '1'")).keys() == {"new"}
    assert by_name(erase(lake, "ns.new", "--dry-run")).keys() == {"new", "t"}


def test_a_copy_that_has_moved_is_named():
    lake = fresh()
    planted(lake)
    lake.admin.tarn("table", "copy", "ns.t", "ns.copy")
    lake.admin.tarn("table", "move", "ns.copy", "ns.moved")
    assert "ns.moved has come from one of these" in erase(lake, "ns.t", "--now")["not-reached"][0]


def test_only_the_unreferenced_manifests_with_the_rows_go():
    lake = fresh()
    planted(lake)
    other = lake.create("other", {}, people(1).schema)
    running, failed = other.transaction(), other.transaction()
    running.append(people(1, 2))
    failed.append(people(3, PERSON))
    erase(lake, "ns", "--now")
    running.commit_transaction()
    assert holders(lake) == [] and ids_of(lake, "other") == [1, 2]
