# SPDX-License-Identifier: Apache-2.0
"""A table's history, and the commands that name its versions."""

import datetime
import decimal
import shlex

import pyarrow as pa
from both import SHARED, ids, rows, shared
from lake import refused
from loading import load
from pyiceberg.types import StringType


def states(name):
    return [(each["state"] or "").split(" 2")[0]
            for each in shared().json("table", "history", f"ns.{name}")]


def previewed(name, *words):
    found = shared().json("table", "preview", f"ns.{name}", *words)["rows"]
    return sorted(int(row["id"]) for row in found)


def test_a_rollback_can_be_undone_after_an_expiry():
    lake = shared()
    lake.create("back", SHARED).append(rows(1))
    load(rows(2), into="back")
    said = lake.json("table", "rollback", "ns.back", "main~1", "--dry-run")
    assert ids(lake.agree("back")) == [1, 2]
    assert lake.json("table", "rollback", "ns.back", "main~1") == said | {"dry-run": False}
    assert ids(lake.agree("back")) == [1] and states("back") == ["undone", "current, restored"]
    lake.admin.tarn("table", "expire", "ns.back", "--older-than", "0s", "--below-window", "--grace",
                    "0s", "--yes")
    lake.tarn(*shlex.split(said["undo"])[1:])
    assert ids(lake.agree("back")) == [1, 2]


def test_the_history_names_the_user_and_engine_of_each_commit():
    lake = shared()
    lake.create("who", {}).append(rows(1))
    lake.table("who").append(rows(2))
    lake.compact("who", **{"rewrite-all": True})
    lake.admin.tarn("table", "rollback", "ns.who", "main~2")
    history = lake.json("table", "history", "ns.who")
    found = [(each["user"], each["restored-by"]) for each in history]
    worker, etl, admin = (f"user:{name}" if lake.world.is_production else None
                          for name in ("worker", "etl", "admin"))
    assert found == [(worker, None), (etl, None), (etl, admin)], found
    engines = [each["engine"].split("/")[0] for each in history]
    assert engines == ["tarn", "PyIceberg", "PyIceberg"], history


def test_a_rollback_brings_no_null_into_a_required_column():
    lake = shared()
    load([{"id": 1, "name": None}], into="strict_now")
    lake.table("strict_now").overwrite(rows(2))
    with lake.table("strict_now").update_schema(allow_incompatible_changes=True) as change:
        change.update_column("name", required=True)
    with refused("NULLs in the required column name"):
        lake.tarn("table", "rollback", "ns.strict_now", "main~2")
    lake.table("strict_now").update_schema().make_column_optional("name").commit()
    lake.tarn("table", "rollback", "ns.strict_now", "main~2")
    assert previewed("strict_now") == [1]


def test_versions_by_id_ref_and_time():
    lake = shared()
    table = lake.create("named", {})
    table.append(rows(1))
    first = table.current_snapshot()
    table.update_schema().add_column("more", StringType()).commit()
    load(rows(2), into="named")
    lake.tarn("table", "tag", "ns.named", "one", first.snapshot_id, "--keep-for", "1d")
    zone = datetime.timezone(datetime.timedelta(hours=2))
    at = datetime.datetime.fromtimestamp(table.history()[0].timestamp_ms / 1000, zone)
    for version in (first.snapshot_id, "one", "main~1", at.isoformat(timespec="milliseconds")):
        found = lake.json("table", "preview", "ns.named", version)
        assert found["rows"] == [{"id": "1", "name": "n1"}]
    assert previewed("named", "0s") == [1, 2]
    assert 0 < lake.table("named").refs()["one"].max_ref_age_ms - 86_400_000 < 600_000
    for words, command in (("did you mean 'one'", "rollback ns.named onr"),
                           ("oldest snapshot", "rollback ns.named main~2"),
                           ("no snapshot of that time", "rollback ns.named 2020-01-01"),
                           ("with its zone", "rollback ns.named 2099-01-01T00:00:00"),
                           ("a tag of this name", "tag ns.named one"),
                           ("a branch of this name", "tag ns.named main --overwrite"),
                           ("no such branch", "rollback ns.named main --branch one")):
        with refused(words):
            lake.tarn("table", *command.split())
    lake.tarn("table", "tag", "ns.named", first.snapshot_id)
    # A commit on the full second leaves no doubt.
    for unclear in [first.snapshot_id] + [at.isoformat("T", "seconds")] * bool(at.microsecond):
        with refused("can mean two snapshots"):
            lake.tarn("table", "rollback", "ns.named", unclear)
    lake.table("named").manage_snapshots().remove_tag(str(first.snapshot_id)).commit()
    lake.tarn("table", "tag", "ns.named", "one", "--overwrite")
    assert lake.json("table", "history", "ns.named")[0]["refs"] == "main, tag one"


def test_a_branch_is_loaded_compacted_and_published():
    lake = shared()
    load(rows(1), into="forked")
    lake.tarn("table", "branch", "ns.forked", "etl")
    for each in (2, 3):
        assert load(rows(each), "--branch", "etl", into="forked") == rows(1).to_pylist()
    made = lake.json("table", "compact", "ns.forked", "--branch", "etl", "-p", "rewrite-all=TRUE")
    assert (made["rewritten-data-files"], made["added-data-files"]) == (3, 1)
    assert states("forked") == ["on the branch etl"] * 3 + ["current"]
    assert (previewed("forked"), previewed("forked", "etl")) == ([1], [1, 2, 3])
    with refused("no branch missing"):
        lake.tarn("table", "compact", "ns.forked", "--branch", "missing")
    with refused("only the branch main"):
        lake.tarn("table", "compact", "ns.forked", "--branch", "etl", "-p", "engine-queue=spark")
    lake.tarn("table", "rollback", "ns.forked", "etl")
    assert ids(lake.sql("FROM lake.ns.forked")) == [1, 2, 3] and len(lake.data_files("forked")) == 1


def test_a_diff_counts_deleted_rows_and_ignores_a_compaction():
    lake = shared()
    lake.create("changed", {}).append(rows(1, 2, 2, 3))
    lake.tarn("table", "tag", "ns.changed", "before")

    def diff(*versions):
        found = lake.json("table", "diff", "ns.changed", *versions, "--rows")
        return [found[f"{way}-files"]["count"] for way in ("added", "removed")] + [
            [int(row["id"]) for row in found[f"{way}-rows"]["rows"]]
            for way in ("added", "removed")]
    lake.sql("DELETE FROM lake.ns.changed WHERE id = 2")
    assert diff() == [0, 0, [], [2, 2]]
    load(rows(1, 4), into="changed")
    assert diff("before") == [1, 0, [1, 4], [2, 2]]
    assert diff("main", "before") == [0, 1, [2, 2], [1, 4]]
    lake.rewrite("changed")
    assert diff() == [1, 2, [], []]
    with lake.table("changed").update_schema() as change:
        change.rename_column("name", "label").add_column("more", StringType())
    said = lake.tarn("table", "diff", "ns.changed", "before")
    for line in ("renamed column label: name -> label", "added column more: string",
                 "removed 1 data file with 4 records", "records in data files: 4 -> 4"):
        assert line in said, said


def test_a_preview_compares_decimals_exactly_and_nan_as_the_largest_number():
    given = pa.table({
        "id": [0, 1, 2], "ratio": [0.5, float("nan"), 1.5],
        "amount": [decimal.Decimal(f"1234567890123456.0{each}") for each in range(3)]})
    shared().catalog.create_table("ns.numbers", given.schema).append(given)
    for where, wanted in (("amount = 1234567890123456.02", [2]), ("ratio > 1000", [1]),
                          ("amount < 1234567890123456.02", [0, 1]), ("ratio < 1000", [0, 2])):
        assert previewed("numbers", "--where", where) == wanted, where


def test_a_preview_chooses_rows_and_columns():
    lake = shared()
    load([{"id": each, "day": f"2026-01-0{each}", "place": {"city": city}}
          for each, city in ((1, "Oslo"), (2, "O'Hare"), (3, None))], into="chosen")
    for where, wanted in (("id > 1", [2, 3]), ("day <= '2026-01-02' and id != 1", [2]),
                          ("place.city like 'O%'", [1, 2]), ("place.city not in ('Oslo')", [2]),
                          ("place.city = 'O''Hare' or place.city is null", [2, 3]), ("id = 9", [])):
        assert previewed("chosen", "--where", where) == wanted, where
    assert lake.json("table", "preview", "ns.chosen", "--columns", "DAY", "--where",
                     "id = 3")["rows"] == [{"day": "2026-01-03"}]
    with refused("no column"):
        lake.tarn("table", "preview", "ns.chosen", "--columns", "missing")


def test_a_branch_is_published_in_all_tables_or_in_none():
    lake, names = shared(), ("ns.staged", "ns.staged_too")
    for name, properties in zip(names, ({}, SHARED)):
        lake.create(name[3:], properties).append(rows(1))
        lake.table(name[3:]).append(rows(2))
        lake.tarn("table", "branch", name, "dev")
        lake.table(name[3:]).append(rows(3), branch="dev")
    lake.table("staged_too").append(rows(4))
    with refused("main of ns.staged_too has changed"):
        lake.tarn("table", "publish", "dev", *names)
    with refused("has no branch"):
        lake.tarn("table", "publish", "other", *names)
    assert previewed("staged") == [1, 2]
    head = lake.table("staged_too").current_snapshot().snapshot_id
    assert lake.json("table", "rollback", names[1], "dev", "--dry-run")["undone-snapshot-ids"] == [
        head]
    assert "this undoes 1 commit:" in lake.tarn("table", "rollback", names[1], "main~1")
    lake.rewrite("staged")
    lake.tarn("table", "publish", "dev", *names, "--dry-run")
    assert previewed("staged") == [1, 2]
    done = lake.json("table", "publish", "dev", *names)["tables"]
    assert [each["compactions-given-up"] for each in done] == [1, 0]
    assert previewed("staged") == ids(lake.agree("staged_too")) == [1, 2, 3]

    lake.table("staged").append(rows(5))
    assert "has all commits" in lake.tarn("table", "publish", "dev", names[0])
    lake.tarn(*shlex.split(done[1]["undo"])[1:])
    with refused("a rollback has undone"):
        lake.tarn("table", "publish", "dev", names[1])
