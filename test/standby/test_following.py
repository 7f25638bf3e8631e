# SPDX-License-Identifier: Apache-2.0
"""A standby equals its source, takes no other change, and says what it lacks."""

import random
import time

import files
from both import rows
from lake import refused
from pyiceberg.types import StringType
from regions import fresh, link_to
from waiting import until
from world import Worker

POLICIES = "/polaris/v1/{}/namespaces/ns/policies"


def version(sql):
    return {"version-id": 1, "schema-id": 0, "timestamp-ms": int(time.time() * 1000),
            "summary": {}, "default-namespace": ["ns"],
            "representations": [{"type": "sql", "sql": sql, "dialect": "spark"}]}


def create_view(lake, name):
    lake.rest("POST", "namespaces/ns/views", {
        "name": name, "view-version": version("SELECT 1 AS id"), "properties": {}, "schema": {
            "type": "struct", "schema-id": 0,
            "fields": [{"id": 1, "name": "id", "type": "int", "required": False}]}})


def applicable(lake, table):
    found = lake.admin.call("GET", f"/polaris/v1/{lake.warehouse}/applicable-policies"
                                   f"?namespace=ns&target-name={table}")
    return [(each["name"], each["content"]) for each in found["applicable-policies"]]


def test_every_kind_of_change_arrives():
    source, standby = fresh()
    for name in "abc":
        source.create(name, {}).append(rows(ord(name)))
    first = source.table("a").current_snapshot().snapshot_id
    source.table("a").manage_snapshots().create_tag(first, "first").commit()
    source.table("a").append(rows(1))
    source.catalog.create_namespace("ns.inner", {"owner": "sales"})
    source.catalog.create_namespace("old")
    create_view(source, "v")
    link = link_to(source)
    standby.follow(source, link=link)
    standby.must_equal(source)
    assert standby.ids("a") == [1, 97] and standby.ids("a", first) == [97]

    # These arrive in rounds of changes.
    source.table("b").overwrite(rows(2))
    source.table("b").update_schema().add_column("more", StringType()).commit()
    source.task("expire-snapshots", "b",
                **{"older-than-ms": int(time.time() * 1000), "below-window": True})
    source.catalog.update_namespace_properties("ns.inner", {"owner"}, {"team": "east"})
    source.rest("POST", "namespaces/ns/views/v", {"updates": [
        {"action": "add-view-version", "view-version": version("SELECT 2 AS id")},
        {"action": "set-current-view-version", "view-version-id": -1}]})
    source.create("d", {}).append(rows(4))
    source.catalog.drop_namespace("old")
    standby.must_equal(source)

    # These arrive in one round, so names are taken while it is applied.
    link.cut()
    for old, new in (("a", "x"), ("b", "a"), ("x", "b"), ("d", "inner.d")):
        source.rename(f"ns.{old}", f"ns.{new}")
    source.catalog.drop_table("ns.c")
    source.create("c", {}).append(rows(3))
    source.rename("ns.v", "ns.d", "views")
    policies = POLICIES.format(source.warehouse)
    source.admin.call("POST", policies, {"name": "keep", "type": "system.snapshot-expiry",
                                         "content": '{"enable": false}'})
    source.admin.call("PUT", f"{policies}/keep/mappings",
                      {"target": {"type": "table-like", "path": ["ns", "a"]}})
    before = standby.objects(".parquet")
    link.mend()
    standby.must_equal(source)
    assert [standby.ids(name) for name in "abc"] == [[2], [1, 97], [3]]
    assert applicable(standby, "a") == applicable(source, "a") != applicable(standby, "b")
    assert len(standby.objects(".parquet").items() - before.items()) == 1, "a rename copies nothing"


def test_a_restore_statistics_and_protection_arrive():
    def is_protected(lake):
        return lake.manage("GET", "namespaces/ns/tables/a/protection")["protected"]
    source, standby = fresh()
    for name in "ab":
        source.create(name, {}).append(rows(1))
    create_view(source, "v")
    source.manage("POST", "points", {"name": "good"})
    standby.follow(source)
    standby.catch_up()
    source.table("a").append(rows(2))
    source.task("compute-statistics", "a", "tables")
    source.manage("POST", "namespaces/ns/tables/a/protection", {"protected": True})
    source.catalog.drop_table("ns.b")
    source.rest("DELETE", "namespaces/ns/views/v")
    standby.must_equal(source)
    assert standby.table("a").metadata.statistics and is_protected(standby)
    source.manage("POST", "restore", {"to": "good"})
    standby.must_equal(source)
    assert standby.ids("a") == standby.ids("b") == [1]
    source.admin.rest("DELETE", "namespaces/ns/tables/a?force=true")
    standby.must_equal(source)


def test_a_clustered_table_stays_sorted_through_a_move_and_a_restore():
    def cluster(*words):
        return source.json("table", "cluster", "ns.a", "--now", *words)["rewritten-data-files"]

    def met(lake):
        return len(lake.table("a").scan(f"id = {sorted(ids)[5000]}").plan_files())
    source, standby = fresh()
    dice = random.Random(1)
    ids = [dice.getrandbits(62) for _ in range(48000)]
    table = source.create("a", {"maintenance.enabled": "false"})
    for first in range(4):
        table.append(rows(*ids[first::4]))
    size = int(table.current_snapshot().summary["added-files-size"])
    source.set("a", {"write.target-file-size-bytes": str(size)})
    source.manage("POST", "points", {"name": "unsorted"})
    standby.follow(source)
    assert cluster("--by", "id") == 4
    source.manage("POST", "points", {"name": "sorted"})
    source.manage("POST", "restore", {"to": "unsorted"})
    assert met(source) == 4 and cluster() == 0, "the restore has undone the keys too"
    source.manage("POST", "restore", {"to": "sorted"})
    source.admin.tarn("table", "move", "ns.a", "--location", f"{source.root}/moved")
    assert met(source) == 1 and cluster() == 0
    standby.must_equal(source)
    assert met(standby) == 1 and standby.ids("a") == sorted(ids)
    assert standby.json("table", "cluster", "ns.a")["cluster-by"] == "id"


def test_nothing_else_changes_a_standby():
    source, standby = fresh()
    source.create("t", {}).append(rows(1))
    standby.follow(source)
    standby.catch_up()
    standby.manage("POST", "points", {"name": "p"})
    source.table("t").append(rows(2))
    standby.catch_up()
    for change in (lambda: standby.set("t", {"a": "b"}),
                   lambda: standby.catalog.create_namespace("other"),
                   lambda: standby.admin.rest("DELETE", "namespaces/ns/tables/t"),
                   lambda: standby.rename("ns.t", "ns.u"),
                   lambda: create_view(standby, "v"),
                   lambda: standby.manage("POST", "restore", {"to": "p"}),
                   lambda: standby.admin.submit("t", "remove-orphans", "catalog"),
                   lambda: standby.admin.call("POST", "/api/2.1/unity-catalog/schemas", {
                       "catalog_name": standby.warehouse, "name": "other"}),
                   lambda: standby.admin.tarn("grant", "read", "on", "table", "ns.t", "to", "x"),
                   lambda: standby.admin.tarn("warehouse", "drop", standby.warehouse, "--yes")):
        with refused("it is a standby"):
            change()
    table = standby.table("t")
    output = table.io.new_output(f"{table.location()}/x")
    with refused("ACCESS_DENIED"), output.create(True) as file:
        file.write(b"x")
    standby.must_equal(source)
    assert standby.at("p").ids("t") == [1]
    standby.replica("drop", "--yes")
    standby.table("t").append(rows(3))
    assert source.ids("t") == [1, 2]


def test_no_time_of_its_first_copy_can_be_read():
    source, standby = fresh()
    source.create("t", {})
    (link := link_to(source)).cut()
    standby.follow(source, link=link)
    time.sleep(0.01)
    loading = int(time.time() * 1000)
    with refused("loaded only a part"):
        standby.manage("POST", "points", {"name": "early"})
    link.mend()
    standby.catch_up()
    with refused("loaded only a part"):
        standby.at(loading).rest("GET", "namespaces")


def test_it_deletes_later_than_its_source():
    source, standby = fresh()
    source.create("t", {}).append(rows(1))
    standby.follow(source, "--delete-after", "1h")
    standby.catch_up()
    moment = int(time.time() * 1000)
    # The log's time lags behind this clock. Once a moment was read, no later change is part of it.
    assert standby.at(moment).ids("t") == [1]
    source.admin.rest("DELETE", "namespaces/ns/tables/t?purgeRequested=true&below-window=true")
    until(lambda: not source.objects(".parquet"), "the source has deleted the files")
    standby.must_equal(source)
    assert standby.admin.at(moment).ids("t") == [1]  # The source has forgotten who else may.


def test_a_table_that_cannot_be_copied_stops_the_standby_until_it_is_skipped():
    source, standby = fresh()
    source.create("good", {}).append(rows(1))
    source.create("bad", {}).append(rows(1))
    link = link_to(source)
    standby.follow(source, "--lag-limit", "1s", link=link)
    standby.catch_up()
    link.cut()
    known = source.objects(".parquet")
    source.table("bad").append(rows(2))
    (lost,) = source.objects(".parquet").keys() - known.keys()
    source.world.store.client.delete_object(Bucket=source.bucket, Key=lost)
    source.table("good").append(rows(2))
    link.mend()
    standby.until_problem("could not copy the table ns.bad")
    assert standby.ids("good") == standby.ids("bad") == [1]
    leader = standby.world.leader()
    asker = standby.admin.changed(uri=standby.world.endpoint(leader)[0])
    until(lambda: "replica-lag" in str(asker.call("GET", "/management/v1/conditions")),
          "the condition")
    assert f'tarn_replica_lag_seconds{{warehouse="{standby.warehouse}"}}' in standby.world.look(
        leader, "/metrics")
    source.set("bad", {"tarn.replica.skip": "true"})
    standby.catch_up()
    assert standby.ids("good") == [1, 2] and not standby.catalog.table_exists("ns.bad")
    assert "ns.bad: it has the property tarn.replica.skip" in standby.replica("show")


def test_a_standby_hides_what_its_source_hides():
    def sees(name):
        return standby.user(name).send(
            "GET", f"/v1/{standby.warehouse}/namespaces/ns/tables/t").status_code == 200
    source, standby = fresh()
    source.create("t", {})
    tarn = source.admin.tarn
    for name in ("ann", "bob", "eve"):
        source.user(name)
        tarn("grant", "read", "on", "namespace", "ns", "to", name)
    standby.follow(source)
    standby.catch_up()
    assert sees("ann") and sees("bob") and sees("eve") and not sees("nobody")
    # The standby's cluster has neither the role nor the statement on the server.
    tarn("role", "create", "guests")
    tarn("role", "add", "guests", "bob")
    tarn("forbid", "describe", "on", "table", "ns.t", "to", "role:guests")
    tarn("forbid", "describe", "on", "server", "to", "eve")
    standby.catch_up()
    assert sees("ann") and not sees("bob") and not sees("eve")
    tarn("revoke", "read", "on", "namespace", "ns", "from", "ann")
    standby.catch_up()
    assert not sees("ann")


def test_it_follows_no_other_warehouse_than_before():
    other = fresh()[0]
    source, standby = fresh()
    source.create("t", {}).append(rows(1))
    standby.follow(source)
    standby.catch_up()
    standby.follow(other)
    standby.until_problem("another warehouse than before")
    assert standby.ids("t") == [1]
    assert "not empty" in source.follow(standby, code=4)


def test_it_waits_for_a_bucket_that_replicates_by_itself():
    source, standby = fresh()
    source.create("t", {}).append(rows(1))
    standby.follow(source, "--await-files")
    standby.until_problem("has not replicated")
    assert standby.send("GET", f"/v1/{standby.warehouse}/namespaces").status_code == 503
    assert "no complete copy" in standby.replica("promote", "--force", "--yes", code=4)
    assert "replica-" in source.admin.tarn("point", "list"), "the source keeps what is missing"
    for key in source.objects():
        if "/_tarn/" not in key:
            standby.world.store.client.put_object(
                Bucket=standby.bucket, Key=key.replace(source.warehouse, standby.warehouse, 1),
                Body=source.world.store.client.get_object(Bucket=source.bucket,
                                                          Key=key)["Body"].read())
    standby.must_equal(source)
    assert standby.ids("t") == [1] and len(standby.objects(".parquet")) == 1
    until(lambda: "replica-" not in source.admin.tarn("point", "list"), "the point is dropped")


def test_files_outside_a_table_are_copied_only_on_request():
    source, standby = fresh()
    source.create("t", {})
    source.with_keys("t").add_files([files.write_parquet(f"{source.root}/raw/a.parquet", rows(1))])
    standby.follow(source)
    standby.until_problem("could not copy the table ns.t")
    standby.world.own_worker.kill()
    keyed = Worker(standby.world.own_uri, standby.world.folder, "keyed", ["--queue", "streams"],
                   standby.world.variables(standby.world.worker_token)
                   | source.world.store.environment())
    try:
        standby.follow(source, "--outside-files")
        standby.catch_up()
        assert standby.ids("t") == [1]
    finally:
        keyed.stop()
        standby.world.own_worker.launch()


def test_a_round_that_needs_several_entries_shows_no_mixture():
    source, standby = fresh()
    names = [f"t{number}" for number in range(10)]
    for name in names:
        source.create(name, {"round": "1"})
    link = link_to(source)
    standby.follow(source, link=link)
    standby.catch_up()
    link.cut()
    for name in names:
        source.set(name, {"round": "2", "large": "x" * (1 << 20)})
    link.mend()
    seen = []

    def read():
        for name in (names[0], names[-1], names[0]):
            answer = standby.send("GET", f"/v1/{standby.warehouse}/namespaces/ns/tables/{name}")
            seen.append(answer.json()["metadata"]["properties"]["round"] if answer.ok else "1.5")
        return seen[-3:] == ["2"] * 3
    until(read, "the second round", pause=0.001)
    assert seen == sorted(seen), seen
    assert "replica-last-complete" not in standby.admin.tarn("point", "list")
