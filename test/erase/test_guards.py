# SPDX-License-Identifier: Apache-2.0
"""What an erasure refuses, and what tarn keeps of its filter."""

import pathlib

import files
from both import SHARED, Formats
from lake import refused
from planted import (MARKER, PERSON, WHERE, audited, by_name, erase, fresh, holders, ids_of,
                     people, planted, status, until_complete)
from waiting import until
from world import World


def test_erased_rows_do_not_come_back():
    lake = fresh()
    table = planted(lake)
    first, _, last = (each.snapshot_id for each in table.snapshots())
    lake.admin.tarn("point", "create", "before")
    report = erase(lake, "ns.t")
    refusal = f"the erasure {report['id']} has removed"
    assert refusal in lake.admin.tarn("table", "rollback", "ns.t", last, code=1)
    assert refusal in lake.admin.tarn("restore", "--to", "before", "--yes", code=4)
    assert "has removed rows from it" in lake.admin.tarn(
        "table", "register", "ns.t", table.metadata_location, "--overwrite", "--yes", code=1)
    route = f"/v1/{lake.warehouse}/namespaces/ns/tables/t"
    for update in ({"action": "set-snapshot-ref", "ref-name": "b", "type": "branch",
                    "snapshot-id": last},
                   {"action": "add-snapshot", "snapshot": {
                       "snapshot-id": 1, "parent-snapshot-id": last, "sequence-number": 99,
                       "timestamp-ms": report["started-ms"], "summary": {"operation": "append"},
                       "manifest-list": table.current_snapshot().manifest_list}}):
        lake.commit("t", {"action": "remove-properties", "removals": ["tarn.erasures"]})
        assert refusal in lake.send("POST", route, {"requirements": [], "updates": [update]}).text
    assert ids_of(lake, "t") == list(range(30))
    lake.admin.tarn("table", "rollback", "ns.t", first)

    lake.admin.tarn("erase", "cancel", report["id"], "--yes")
    assert status(lake, report)["state"] == "cancelled"
    lake.admin.tarn("table", "rollback", "ns.t", last)
    assert ids_of(lake, "t") == [*range(30), PERSON]


def test_a_restore_by_a_delta_client_is_erased_again():
    lake = fresh()
    lake.create("t", SHARED, people(1).schema)
    added = lake.add_action("t", people(*range(30), PERSON))
    lake.call("POST", lake.route("t"), lake.stage("t", added))
    report = erase(lake, "ns.t")
    (rewritten,) = lake.delta("t").file_uris()
    removed = {"remove": {"path": rewritten.partition(".ns.t/")[2], "dataChange": True}}
    lake.call("POST", lake.route("t"),
              lake.stage("t", removed, added, info={"operation": "RESTORE"}))
    until(lambda: by_name(status(lake, report))["t"]["erased-rows"] == 2, "it was erased again")
    assert sorted(lake.as_delta("t")["id"].to_pylist()) == ids_of(lake, "t") == list(range(30))
    lake.admin.tarn("erase", "finish", report["id"], "--yes")
    assert holders(lake) == []


def test_no_registration_brings_the_rows_back():
    lake = fresh()
    planted(lake)
    route = f"/v1/{lake.warehouse}/namespaces/ns/register"
    old = {"name": "again", "metadata-location": lake.table("t").metadata_location}
    erase(lake, "ns.t")
    with refused("from before the erasure"):
        lake.admin.call("POST", route, old)
    lake.catalog.drop_table("ns.t")
    with refused("has not finished with it"):
        lake.admin.call("POST", route, old)


def test_a_take_over_does_not_bring_the_rows_back():
    with Formats(World("--maintenance", "off")) as lake:
        lake.catalog.create_namespace("ns")
        for name in "t", "moved":
            planted(lake, name)
        lake.create("other", {}, people(1).schema)
        lake.admin.tarn("point", "create", "before")
        backup = lake.world.copied()
        erase(lake, "ns.t", "ns.moved")
        lake.admin.tarn("table", "move", "ns.moved", "--location", f"{lake.root}/elsewhere")
        lake.table("other").append(people(1))
        for name in "t", "moved", "other":  # A load waits for the table's metadata file.
            lake.table(name)
        lake.world.come_back(backup)
        until(lambda: lake.admin.send("GET", f"/v1/{lake.warehouse}/namespaces").ok, "it serves")
        lake.admin.tarn("warehouse", "take-over", lake.warehouse, "--discard-newer", "--yes")
        assert ids_of(lake, "other") == []
        for name in "t", "moved":
            said = lake.admin.tarn("restore", "--to", "before", "--table", f"ns.{name}", "--yes",
                                   code=4)
            assert "erasure" in said and ids_of(lake, name) == list(range(30))


def test_later_rows_are_not_erased_unasked():
    lake = fresh()
    planted(lake)
    report = erase(lake, "ns.t")
    lake.table("t").append(people(PERSON))
    said = lake.admin.tarn("erase", "finish", report["id"], "--yes", code=7)
    assert "were written to the branch main after the erasure" in said
    assert ids_of(lake, "t")[-1] == PERSON
    erase(lake, "ns.t", "--now")
    until_complete(lake, report)
    assert holders(lake) == []


def test_a_doubtful_filter_changes_nothing():
    lake = fresh()
    planted(lake).append(people(*range(100, 300)))
    version = lake.table("t").metadata_location
    for where, words in (("email = 'nobody'", "matches no stored row"),
                         ("id > 20", "would lose 210 of its 231 rows"),
                         ("mail = 'x'", "mail"), ("id = 'x'", "id"), ("id = ", "")):
        assert words in lake.admin.tarn("erase", "ns.t", "--where", where, "--now", "--yes", code=1)
    assert "all columns" in lake.admin.tarn("erase", "ns", "--where", "a = 1", "--yes", code=1)
    lake.admin.tarn("erase", "ns.typo", "--where", WHERE, "--yes", code=3)
    assert "--yes" in lake.admin.tarn("erase", "ns.t", "--where", WHERE, code=2)
    assert lake.table("t").metadata_location == version and lake.admin.json("erase", "status") == []
    assert erase(lake, "ns.t", "--force", where="email = 'nobody'")["state"] == "complete"


def test_only_owners_erase_and_the_value_is_kept_nowhere():
    lake = fresh().guarded()
    planted(lake)
    writer = lake.user("writer")
    lake.admin.tarn("grant", "read,write,maintain", "on", "warehouse", lake.warehouse, "to",
                    "writer")
    assert "own" in writer.tarn("erase", "ns.t", "--where", WHERE, "--yes", code=5)
    report = erase(lake, "ns.t")
    assert writer.json("erase", "status") == []
    route = f"/management/v1/warehouse/{lake.warehouse}/erasures/{report['id']}"
    for method, body in ("GET", None), ("POST", {"within-seconds": 0}), ("DELETE", None):
        assert writer.send(method, route, body).status_code == 404
    report = lake.admin.json("erase", "finish", report["id"], "--yes")
    assert by_name(report)["t"]["found"]["listed-files"] > 0

    def proofs():
        records = audited(lake, "--operation", "ERASURE_COMPLETE")
        return [each for each in records if f"erasure {report['id']} " in each["detail"]]

    assert "1 rows were removed" in until(proofs, "the audit log has the proof")[0]["detail"]
    own = [each for each in pathlib.Path(lake.world.folder).rglob("*") if each.is_file()]
    assert any(each.suffix == ".mdb" for each in own)
    assert [each for each in own if MARKER.encode() in files.read(str(each))
            and "erased" not in str(each)] == []
    assert MARKER not in lake.world.said()
