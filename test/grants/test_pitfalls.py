# SPDX-License-Identifier: Apache-2.0
"""Ways around a check that other catalogs had, and the rules that the random test does not try."""

import concurrent.futures
import json
import pathlib
import shutil
import subprocess
import uuid
from typing import Any, Callable

import harness
from harness import SCHEMA, uuid7
from lab import (MANAGE, ORDERS, SERVER, SHOP, Client, Json, Lab, append, append_to, change,
                 commit, ident, on, properties, rename, table_body, view_body)
from pyiceberg.manifest import write_manifest_list
from test_engines import ROWS, run_task
from waiting import until

SALARIES = "/v1/lake/namespaces/vault/tables/salaries"
CHANGES, RENAME = MANAGE + "/access/changes", "/v1/lake/tables/rename"
TRANSACTION = "/v1/lake/transactions/commit"
PATHS = [f"write.{name}.path" for name in ("metadata", "data", "object-storage", "folder-storage")]
IN_SHOP = on("namespace", "shop")


def transaction(commits: dict[str, Json]) -> Json:
    return {"table-changes": [{"identifier": ident(name), **each}
                              for name, each in commits.items()]}


def folder(admin: Client, namespace: str = "shop") -> str:
    return admin.ok("GET", f"/v1/lake/namespaces/{namespace}")["properties"]["location"]


def creation(location: str, *updates: Json) -> Json:
    """The commit that ends a staged create."""
    return {"requirements": [{"type": "assert-create"}], "updates": [
        {"action": "assign-uuid", "uuid": str(uuid.uuid4())},
        {"action": "set-location", "location": location},
        {"action": "add-schema", "schema": SCHEMA},
        {"action": "set-current-schema", "schema-id": -1},
        {"action": "add-spec", "spec": {"spec-id": 0, "fields": []}},
        {"action": "set-default-spec", "spec-id": -1},
        {"action": "add-sort-order", "sort-order": {"order-id": 0, "fields": []}},
        {"action": "set-default-sort-order", "sort-order-id": -1}, *updates]}


def undrop_on(admin: Client) -> None:
    admin.ok("POST", MANAGE + "/warehouse/lake",
             {"delete-profile": {"type": "soft", "expiration-seconds": 604800}})


def test_grants_follow_the_object(lab: Lab) -> None:
    admin = lab.shop()
    undrop_on(admin)
    by_namespace = admin.user("a", "read", IN_SHOP)
    by_table = admin.user("b", "read", on("table", "shop.orders"))
    admin.ok("POST", RENAME, rename("shop.orders", "vault.moved"))
    moved = "/v1/lake/namespaces/vault/tables/moved"
    by_namespace.gets(404, "GET", moved)
    by_table.ok("GET", moved)
    assert by_table.ok("GET", "/v1/lake/namespaces")["namespaces"] == [["vault"]]
    admin.table("shop.orders")
    by_table.gets(404, "GET", ORDERS)

    admin.ok("DELETE", moved)
    admin.table("vault.moved")
    by_table.gets(404, "GET", moved)
    dropped = MANAGE + "/warehouse/lake/deleted-tabulars"
    (old,) = admin.ok("GET", dropped)["tabulars"]
    admin.ok("POST", dropped + "/undrop",
             {"targets": [{"type": "table", "id": old["id"], **ident("shop.back")}]})
    by_table.ok("GET", SHOP + "/tables/back")
    assert by_table.ok("GET", "/v1/lake/namespaces")["namespaces"] == [["shop"]]
    admin.ok("DELETE", SHOP + "/tables/back?below-window=true")
    by_table.gets(404, "GET", "/v1/lake/namespaces")
    assert admin.ok("POST", MANAGE + "/access/grants", {"subject": "user:b"})["grants"] == []


def test_a_key_belongs_to_its_user(lab: Lab) -> None:
    admin = lab.shop()
    etl, bob = admin.user("etl", "append", IN_SHOP), admin.user("bob", "describe", IN_SHOP)
    key, body = {"Idempotency-Key": uuid7()}, append_to(admin.metadata())
    etl.ok("POST", ORDERS, body, key)
    Client(admin.port).gets(401, "POST", ORDERS, body, key)
    for other in (bob, admin.user("eve")):
        answer = other.send("POST", ORDERS, body, key)
        assert answer.status in (400, 403, 404) and b"metadata" not in answer.body, answer
    again = admin.user("etl").gets(200, "POST", ORDERS, body, key)
    assert again.headers["idempotency-replayed"] == "true" and again.json["metadata"]

    admin.revoke("etl", "append", IN_SHOP)
    admin.ok("POST", ORDERS, properties({"later": "unseen"}))
    late = etl.gets(200, "POST", ORDERS, body, key)
    assert b"unseen" not in late.body and b"snapshot" not in late.body, late

    # A 403 is not kept.
    key, body = {"Idempotency-Key": uuid7()}, append_to(admin.metadata())
    bob.gets(403, "POST", ORDERS, body, key)
    admin.grant("bob", "append", IN_SHOP)
    bob.ok("POST", ORDERS, body, key)


def test_a_repeated_refusal_shows_no_hidden_table(lab: Lab) -> None:
    admin = lab.shop()
    eve = admin.user("eve", "create", IN_SHOP)
    seen = []
    for path in (ORDERS, SHOP + "/tables/none"):
        key, body = {"Idempotency-Key": uuid7()}, append()
        eve.gets(404, "POST", path, body, key)
        seen.append(eve.gets(404, "POST", path, body, key).headers["idempotency-replayed"])
    assert seen[0] == seen[1], f"idempotency-replayed of a hidden and a missing table: {seen}"


def test_tables_in_bodies(lab: Lab) -> None:
    admin = lab.shop()
    eve = admin.user("eve", "own", IN_SHOP)
    mine, theirs = append(), append()
    for status in (404, 403):
        for commits in ({"shop.orders": mine, "vault.salaries": theirs},
                        {"vault.salaries": theirs, "shop.orders": mine},
                        {"shop.orders": mine, "vault.new": creation(folder(admin, "vault") + "/n")},
                        {"shop.orders": mine, "vault.salaries": append(7)}):
            eve.gets(status, "POST", TRANSACTION, transaction(commits))
        eve.gets(status, "POST", RENAME, rename("vault.salaries", "shop.mine"))
        eve.gets(status, "POST", RENAME, rename("shop.orders", "vault.mine"))
        eve.gets(status, "POST", RENAME, rename("shop.orders", "vault.salaries"))
        named = eve.send("POST", ORDERS, {"identifier": ident("vault.salaries"),
                                          **properties({"k": str(status)})})
        assert named.status in (200, 400), named
        admin.grant("eve", "read", on("namespace", "vault"))
    assert not admin.metadata().get("snapshots")
    untouched = admin.metadata(SALARIES)
    assert not untouched.get("snapshots") and "k" not in untouched["properties"]
    admin.grant("eve", "drop", on("namespace", "vault"))
    eve.lacks("grant", "POST", RENAME, rename("vault.salaries", "shop.mine"))
    admin.grant("eve", "append", on("table", "vault.salaries"))
    eve.ok("POST", TRANSACTION, transaction({"shop.orders": mine, "vault.salaries": theirs}))


def test_requirements_tell_nothing_of_a_hidden_table(lab: Lab) -> None:
    admin = lab.shop()
    eve = admin.user("eve", "create", IN_SHOP)
    etag = admin.gets(200, "GET", ORDERS).etag
    eve.gets(404, "GET", ORDERS, None, {"If-None-Match": etag})
    for body in (commit(), {"requirements": append(7)["requirements"], "updates": []}):
        eve.gets(404, "POST", ORDERS, body)
        eve.gets(404, "POST", TRANSACTION, transaction({"shop.orders": body}))
    # The commit of a creation needs only `create`, and must not reach a table that exists.
    place = folder(admin) + "/new"
    answer = eve.send("POST", ORDERS, creation(place, *properties({"k": "v"})["updates"]))
    assert answer.status in (404, 409) and "k" not in admin.metadata()["properties"], answer
    eve.ok("POST", SHOP + "/tables/new", creation(place, *append()["updates"]))
    eve.ok("DELETE", SHOP + "/tables/new")


def located(place: str) -> dict[str, tuple[str, Json]]:
    """Every request by which a client chooses a location."""
    found = {"create": (SHOP + "/tables", table_body("a", location=place + "/a")),
             "stage": (SHOP + "/tables", table_body("b", location=place + "/b",
                                                    **{"stage-create": True})),
             "end of a stage": (SHOP + "/tables/c", creation(place + "/c")),
             "set-location": (ORDERS, commit({"action": "set-location", "location": place + "/d"})),
             "transaction": (TRANSACTION, transaction({"shop.orders": commit(
                 {"action": "set-location", "location": place + "/e"})})),
             "view": (SHOP + "/views", view_body("f", location=place + "/f")),
             "view's set-location": (SHOP + "/views/v", commit(
                 {"action": "set-location", "location": place + "/g"})),
             "view's metadata": (SHOP + "/views/v",
                                 properties({"write.metadata.path": place + "/h"})),
             "namespace": ("/v1/lake/namespaces", {"namespace": ["shop", "i"],
                                                   "properties": {"location": place + "/i"}})}
    for number, name in enumerate(PATHS):
        found[name] = ORDERS, properties({name: f"{place}/p{number}"})
        found[f"create with {name}"] = SHOP + "/tables", table_body(
            f"p{number}", properties={name: f"{place}/q{number}"})
    found["namespace's location"] = SHOP + "/properties", {"updates": {"location": place + "/j"}}
    return found


def test_chosen_locations(lab: Lab) -> None:
    for allowed in ("inside", "with locate"):
        admin = lab.shop()
        admin.ok("POST", SHOP + "/views", view_body("v"))
        eve = admin.user("eve", "own", IN_SHOP)
        home = folder(admin)
        vault = home.removesuffix("shop") + "vault"
        for place in (vault, home + "2", home + "/../vault"):
            got = {name: eve.send("POST", *request).status
                   for name, request in located(place).items()}
            wrong = {name: status for name, status in got.items()
                     if status != 403 and (status != 400 or ".." not in place)}
            assert not wrong, f"{place}: {wrong}"
        assert len(list(pathlib.Path(vault.removeprefix("file://")).iterdir())) == 1
        if allowed == "with locate":
            admin.grant("eve", "locate", on("warehouse"))
        for name, request in located(home if allowed == "inside" else vault).items():
            if allowed == "inside" and ".path" in name:  # these must lie inside their table
                eve.lacks("locate", "POST", *request)
            elif allowed != "inside" or name != "view's metadata":
                eve.ok("POST", *request)
        own = eve.metadata()["location"]
        eve.ok("POST", ORDERS, properties({name: f"{own}/{name}" for name in PATHS}))


def test_register(lab: Lab) -> None:
    admin = lab.shop()
    eve = admin.user("eve", "create", IN_SHOP)
    file = admin.ok("POST", SALARIES + "/unregister")["metadata-location"]
    for location in (file, file + "-none"):
        eve.lacks("locate", "POST", SHOP + "/register",
                  {"name": "mine", "metadata-location": location})
    admin.grant("eve", "locate", on("warehouse"))
    before = admin.metadata()
    over = {"name": "orders", "metadata-location": file, "overwrite": True}
    assert eve.send("POST", SHOP + "/register", over).status in (403, 404, 409)
    admin.grant("eve", "append", IN_SHOP)
    eve.gets(403, "POST", SHOP + "/register", over)
    assert admin.metadata() == before
    eve.ok("POST", SHOP + "/register", {"name": "mine", "metadata-location": file})
    eve.ok("DELETE", SHOP + "/tables/mine")


def ref(name: str, number: int, kind: str = "branch", **more: int) -> Json:
    return {"action": "set-snapshot-ref", "ref-name": name, "type": kind, "snapshot-id": number,
            **{key.replace("_", "-"): value for key, value in more.items()}}


def kinds_of_commits() -> dict[str, tuple[str, Callable[[Json, int], Json]]]:
    """Who may make a commit, and how to make it from a true append and the oldest snapshot."""
    def added(body: Json) -> Json:
        return body["updates"][0]["snapshot"]

    def with_snapshot(body: Json, **members: object) -> Json:
        added(body).update({key.replace("_", "-"): value for key, value in members.items()})
        return body

    def ending(body: Json, *updates: Json) -> Json:
        return body | {"updates": [body["updates"][0], *updates]}

    def twice(body: Json, operation: str) -> Json:
        more = append(added(body)["snapshot-id"], added(body)["sequence-number"] + 1, operation,
                      added(body)["manifest-list"].partition("/metadata/")[0])
        return ending(body, *more["updates"])

    def statistics(number: int) -> Json:
        return {"action": "set-statistics", "statistics": {
            "snapshot-id": number, "statistics-path": "file:///nowhere/s.puffin",
            "file-size-in-bytes": 9, "file-footer-size-in-bytes": 4, "blob-metadata": []}}

    def new(body: Json) -> int:
        return added(body)["snapshot-id"]

    appenders, writers = "append write", "write"
    return {
        "append": (appenders, lambda b, old: b),
        "two appends": (appenders, lambda b, old: twice(b, "append")),
        "append, then overwrite": (writers, lambda b, old: twice(b, "overwrite")),
        "overwrite": (writers, lambda b, old: with_snapshot(b, summary={"operation": "overwrite"})),
        "no operation": (writers, lambda b, old: with_snapshot(b, summary={})),
        "replace": ("write maintain",
                    lambda b, old: with_snapshot(b, summary={"operation": "replace"})),
        "on an old parent": (writers, lambda b, old: with_snapshot(b, parent_snapshot_id=old)),
        "without a parent": (writers, lambda b, old: with_snapshot(b, parent_snapshot_id=None)),
        "without an assertion": (writers, lambda b, old: b | {"requirements": []}),
        "asserts another branch": (writers, lambda b, old: with_snapshot(
            b, parent_snapshot_id=old) | {"requirements": [
                {"type": "assert-ref-snapshot-id", "ref": "side", "snapshot-id": old}]}),
        "rollback": (writers, lambda b, old: b | {"updates": [ref("main", old)]}),
        "append, but back": (writers, lambda b, old: ending(b, ref("main", old))),
        "append, then back": (writers,
                              lambda b, old: ending(b, ref("main", new(b)), ref("main", old))),
        "moves a second branch": (writers, lambda b, old: ending(
            b, ref("main", new(b)), ref("side", new(b)))),
        "sets retention": (writers, lambda b, old: ending(
            b, ref("main", new(b), max_snapshot_age_ms=1))),
        "drops retention": (writers, lambda b, old: ending(
            with_snapshot(b, parent_snapshot_id=old), ref("side", new(b))) | {"requirements": [
                {"type": "assert-ref-snapshot-id", "ref": "side", "snapshot-id": old}]}),
        "keeps retention": (appenders, lambda b, old: ending(
            with_snapshot(b, parent_snapshot_id=old),
            ref("side", new(b), min_snapshots_to_keep=5)) | {"requirements": [
                {"type": "assert-ref-snapshot-id", "ref": "side", "snapshot-id": old}]}),
        "moves a tag": (writers, lambda b, old: ending(
            with_snapshot(b, parent_snapshot_id=old), ref("v1", new(b))) | {"requirements": [
                {"type": "assert-ref-snapshot-id", "ref": "v1", "snapshot-id": old}]}),
        "tags": (writers, lambda b, old: commit(ref("v2", old, "tag"))),
        "removes a branch": (writers, lambda b, old: commit(
            {"action": "remove-snapshot-ref", "ref-name": "side"})),
        "removes a snapshot": ("write maintain", lambda b, old: commit(
            {"action": "remove-snapshots", "snapshot-ids": [old + 1]})),
        "sets statistics": ("append write maintain", lambda b, old: commit(statistics(old))),
        "removes statistics": ("write maintain", lambda b, old: commit(
            {"action": "remove-statistics", "snapshot-id": old})),
        "sets a property": ("alter", lambda b, old: properties({"gc.enabled": "false"})),
        "upgrades": ("alter", lambda b, old: commit(
            {"action": "upgrade-format-version", "format-version": 3})),
        "append and a property": ("", lambda b, old: ending(
            b, ref("main", new(b)), *properties({"k": "v"})["updates"])),
        "sets access.class": ("", lambda b, old: properties({"access.class": "public"})),
        "removes access.class": ("", lambda b, old: commit(
            {"action": "remove-properties", "removals": ["access.class"]}))}


def test_what_counts_as_an_append(lab: Lab) -> None:
    admin = lab.shop()
    users = {name: admin.user(name, name, IN_SHOP)
             for name in ("read", "append", "write", "maintain", "alter", "own")}
    wrong, home = [], folder(admin)
    for number, (kind, (allowed, make)) in enumerate(kinds_of_commits().items()):
        for name, client in users.items():
            path = f"{SHOP}/tables/t{number}{name}"
            place = f"{home}/t{number}{name}"
            history = [{"action": "add-snapshot",
                        "snapshot": harness.snapshot(n, n, n - 1 or None, place)}
                       for n in (1, 2, 3)]
            before = admin.ok("POST", path, creation(
                place, *history, ref("main", 3),
                ref("side", 1, min_snapshots_to_keep=5),
                ref("v1", 1, "tag"), *properties({"access.class": "closed"})["updates"]))
            answer = client.send("POST", path, make(append_to(before["metadata"]), 1))
            if answer.status != (200 if name in (*allowed.split(), "own") else 403):
                wrong.append(f"{kind} with {name}: {str(answer)[:200]}")
            elif answer.status == 403:
                assert admin.ok("GET", path)["metadata-location"] == before["metadata-location"]
    assert not wrong, "\n".join(wrong)


def test_a_fence_gives_no_privilege(lab: Lab) -> None:
    """Only with `maintain` does a task widen a commit, and only the task's true fence."""
    admin = lab.shop()
    admin.ok("POST", MANAGE + "/tasks", {"kind": "load", "queue": "q"})
    session = admin.ok("POST", MANAGE + "/workers", {"name": "w", "queues": ["q"]})["session"]
    (task,) = admin.ok("POST", MANAGE + "/workers/w/claim", {"session": session})["tasks"]
    fence, body = f"{task['id']}:{task['fence']}", append(operation="delete")
    admin.grant("etl", "work", SERVER)
    admin.user("etl", "append", IN_SHOP).gets(403, "POST", ORDERS, body, {"Tarn-Task": fence})
    keeper = admin.user("keeper", "maintain")
    keeper.gets(403, "POST", ORDERS, body)
    keeper.gets(409, "POST", ORDERS, body, {"Tarn-Task": f"{task['id']}:{task['fence'] + 1}"})
    keeper.ok("POST", ORDERS, body, {"Tarn-Task": fence})


def borrowed(lab: Lab) -> tuple[Client, Client, Any]:
    """The administrator; eve, whose shop.orders names the files of a hidden table; that table."""
    admin = lab.shop()
    catalog = harness.engines.pyiceberg_catalog(lab.node.uri, "lake", token=admin.token)
    victim = catalog.create_table("vault.victim", ROWS.schema)
    victim.append(ROWS)
    eve = admin.user("eve", "own", IN_SHOP)
    body = append()
    body["updates"][0]["snapshot"]["manifest-list"] = victim.current_snapshot().manifest_list
    eve.ok("POST", ORDERS, body)
    return admin, eve, victim


def nothing_is_being_removed(admin: Client) -> bool:
    return admin.ok("GET", MANAGE + "/warehouse/lake/purges") == {"purges": []} and \
        not admin.ok("GET", MANAGE + "/warehouse/lake/deleted-tabulars")["tabulars"]


def test_a_purge_stays_inside_its_table(lab: Lab) -> None:
    admin, eve, victim = borrowed(lab)
    admin.without_window()
    own = pathlib.Path(eve.metadata()["location"].removeprefix("file://"))
    eve.ok("DELETE", ORDERS + "?purgeRequested=true")
    until(lambda: nothing_is_being_removed(admin))
    assert not list(own.rglob("*.json"))
    assert victim.scan().to_arrow() == ROWS


def test_an_expiry_stays_inside_its_table(lab: Lab) -> None:
    admin, eve, victim = borrowed(lab)
    admin.without_window()
    metadata = eve.metadata()
    body = append_to(metadata, "overwrite")
    empty = body["updates"][0]["snapshot"]["manifest-list"]
    with write_manifest_list(2, victim.io.new_output(empty), 1, None, 2, "deflate"):
        pass
    eve.ok("POST", ORDERS, body)
    result = run_task(eve, "expire-snapshots", "catalog", table="orders",
                      **{"older-than-ms": 2**42, "keep": 1, "grace-ms": 1})
    assert result["removed-snapshots"] == 1, result
    until(lambda: nothing_is_being_removed(admin))
    assert victim.scan().to_arrow() == ROWS


def test_a_plan_stays_inside_its_table(lab: Lab) -> None:
    """The node reads manifests with its own rights, and they have the bounds of columns."""
    _, eve, _ = borrowed(lab)
    answer = eve.send("POST", ORDERS + "/plan", {"stats-fields": ["id"]})
    while answer.status == 200 and answer.json["status"] == "submitted":
        answer = eve.send("GET", f"{ORDERS}/plan/{answer.json['plan-id']}")
    assert b".parquet" not in answer.body, answer


def test_a_compaction_stays_inside_its_table(lab: Lab) -> None:
    """The worker may read all tables, and must not copy rows of one into another."""
    admin, eve, _ = borrowed(lab)
    own = pathlib.Path(eve.metadata()["location"].removeprefix("file://"))
    task = eve.ok("POST", MANAGE + "/tasks", {
        "kind": "compact", "queue": "tables", "attempts-max": 1, "input": {
            "warehouse": "lake", "namespace": ["shop"], "table": "orders", "rewrite-all": True}})
    path = f"{MANAGE}/tasks/{task['id']}"
    until(lambda: admin.ok("GET", path)["state"] in ("done", "parked"))
    assert not list(own.rglob("*.parquet")), admin.ok("GET", path)


def test_an_engine_gets_no_file_of_another_table(lab: Lab) -> None:
    """Without a plan the engine would choose the files, and it may have keys for all tables."""
    admin = lab.shop()
    catalog = harness.engines.pyiceberg_catalog(lab.node.uri, "lake", token=admin.token)
    victim, table = (catalog.create_table(name, ROWS.schema) for name in ("vault.victim", "shop.t"))
    for each in victim, table, table:
        each.append(ROWS)
    own = {task.file.file_path for task in table.scan().plan_files()}
    with table.transaction() as change, change.update_snapshot().fast_append() as more:
        more.append_data_file(next(iter(victim.scan().plan_files())).file)
    worker = subprocess.Popen([lab.binary, "worker", "--uri", lab.node.uri, "--queue", "engine",
                               "--run", f"compact={shutil.which('cat')}", "--scratch",
                               str(lab.folder / "scratch")], stderr=subprocess.DEVNULL,
                              env={"TARN_TOKEN": str(admin.token)})
    lab.stack.callback(worker.wait)
    lab.stack.callback(worker.kill)
    plan = run_task(admin, "compact", "engine", **{"rewrite-all": True})["plan"]
    assert {file["path"] for group in plan["groups"] for file in group["files"]} == own


def test_pages_have_only_what_is_seen(lab: Lab) -> None:
    admin = lab.shop()
    names = [f"t{number:02}" for number in range(40)]
    for name in names:
        admin.table(f"shop.{name}")
    eve, shown = admin.user("eve"), names[17::5]
    admin.change(*(change("grant", "eve", "read", on("table", f"shop.{name}")) for name in shown))
    listed, token = [], ""
    while token is not None:
        page = eve.ok("GET", f"{SHOP}/tables?pageSize=2&pageToken={token}")
        listed += [each["name"] for each in page["identifiers"]]
        token = page.get("next-page-token")
        for hidden in set(names) - set(shown):
            assert hidden.encode().hex() not in (token or "") and hidden != token, token
    assert listed == shown


def test_a_waiting_reader_of_the_feed(lab: Lab) -> None:
    admin = lab.shop()
    eve = admin.user("eve", "audit", on("warehouse"))
    token = eve.ok("POST", "/v1/lake/events", {})["continuation-token"]
    with concurrent.futures.ThreadPoolExecutor(1) as pool:
        waiting = pool.submit(eve.send, "POST", "/v1/lake/events",
                              {"continuation-token": token, "wait-ms": 3000})
        for _ in range(200):  # lets the reader arrive; the test holds in either order
            admin.ok("GET", SHOP)
        admin.revoke("eve", "audit", on("warehouse"))
        admin.table("vault.unseen")
        answer = waiting.result()
    assert answer.status == 404 or answer.json["events"] == [], answer


def test_changes_are_all_or_nothing(lab: Lab) -> None:
    admin = lab.shop()
    eve = admin.user("eve", "grant", IN_SHOP)
    bob = admin.user("bob")
    fine = change("grant", "bob", "read", IN_SHOP)
    for status, second in ((404, change("grant", "bob", "read", on("namespace", "vault"))),
                           (403, change("grant", "bob", "read", on("warehouse"))),
                           (403, {"action": "create-role", "role": "r"}),
                           (403, {"action": "revoke-all", "subject": "admin"}),
                           (400, change("grant", "bob", "fly", IN_SHOP))):
        eve.gets(status, "POST", CHANGES, {"changes": [fine, second]})
    assert eve.send("POST", CHANGES, {"changes": [
        change("revoke", "eve", "grant", IN_SHOP), fine]}).status in (403, 404)
    assert eve.ok("POST", CHANGES, {"changes": [fine], "dry-run": True}) == {"changed": 1}
    bob.gets(404, "GET", ORDERS)
    assert (eve.change(fine, fine), eve.change(fine)) == (1, 0)
    admin.revoke("eve", "grant", IN_SHOP)
    bob.ok("GET", ORDERS)


def test_statements_that_are_refused(lab: Lab) -> None:
    admin = lab.shop()
    admin.ok("POST", SHOP + "/views", view_body("v"))
    table, keys = on("table", "shop.orders"), {"type": "keys", "prefix": "/a/"}
    misplaced = [("describe alter append create drop", keys), ("create locate audit work", table),
                 ("append write maintain", on("view", "shop.v")), ("locate audit", IN_SHOP),
                 ("work operate", on("warehouse"))]
    bad = [change("grant", "bob", name, place) for names, place in misplaced
           for name in names.split()]
    bad += [change("grant", "bob", "read", table, condition=condition) for condition in (
        {"until": "tomorrow"}, {"network": "10.0.0.0/33"}, {"property": "class", "value": "a"},
        {"netwrok": "10.0.0.0/8"}, {"until": 5}, "always")]
    bad += [change("grant", "bob", "read", table, grant_option=True,
                   condition={"network": "10.0.0.0/8"}),
            change("grant", "", "read", table), change("grant", "robot:x", "read", table),
            change("grant", "user:corp~" + "x" * 250, "read", table),
            change("grant", "bob", "read", {"type": "keys", "prefix": "k" * 201}),
            change("grant", "bob", "read", {"type": "table", "namespace": ["shop"]}),
            change("grant", "bob", "read", {}), change("allow", "bob", "read", table),
            {"action": "set-managed", "on": table, "managed": True},
            {"action": "create-role", "role": "a b"}]
    taken = [each for each in bad if admin.send("POST", CHANGES, {"changes": [each]}).status != 400]
    assert not taken, "\n".join(json.dumps(each) for each in taken)
    admin.gets(400, "POST", CHANGES, {"changes": [change("grant", "bob", "read", SERVER)] * 10001})


def test_roles_in_a_circle(lab: Lab) -> None:
    """Refused or not, the node goes on answering."""
    admin = lab.shop()
    bob = admin.user("bob")
    admin.change(*({"action": "create-role", "role": role} for role in "ab"),
                 {"action": "add-member", "role": "a", "subject": "bob"},
                 {"action": "add-member", "role": "b", "subject": "role:a"},
                 change("grant", "role:b", "read", IN_SHOP))
    circle = {"action": "add-member", "role": "a", "subject": "role:b"}
    assert admin.send("POST", CHANGES, {"changes": [circle]}).status in (200, 400, 409)
    assert sorted(bob.ok("GET", MANAGE + "/access/whoami")["subjects"]) == \
        ["everyone", "role:a", "role:b", "user:bob"]
    bob.ok("GET", ORDERS)


def test_other_spellings_of_a_request(lab: Lab) -> None:
    """The check and the work must read a request in the same way."""
    admin = lab.shop()
    eve = admin.user("eve", "own", IN_SHOP)
    for path in ("/v1/namespaces/vault/tables/salaries", SALARIES.replace("vault", "%76ault"),
                 SALARIES + "/", SHOP + "/tables/orders/../../../vault/tables/salaries",
                 SHOP + "%1F..%1Fvault/tables/salaries", SHOP + "/tables/..%2Fvault%2Fsalaries",
                 SALARIES + "?warehouse=other&parent=shop", "/" + SALARIES):
        for method in ("GET", "DELETE"):
            assert eve.send(method, path).status in (400, 404), (method, path)
    for query in ("parent=shop&parent=vault", "parent=vault&parent=shop"):
        answer = eve.send("GET", f"/v1/lake/namespaces?{query}")
        assert answer.status != 200 or answer.json["namespaces"] == [], answer

    def twice(first: Json, second: Json) -> bytes:
        return (json.dumps(first)[:-1] + ", " + json.dumps(second)[1:]).encode()

    def task(name: str) -> Json:
        return {"kind": "verify-table", "queue": "q", "input": {
            "warehouse": "lake", "namespace": ident(name)["namespace"],
            "table": ident(name)["name"]}}

    for names in (("shop.orders", "vault.salaries"), ("vault.salaries", "shop.orders")):
        eve.send("POST", TRANSACTION,
                 twice(*(transaction({name: properties({"k": "v"})}) for name in names)))
        eve.send("POST", MANAGE + "/tasks", twice(*map(task, names)))
        eve.send("POST", MANAGE + "/tasks", task(names[0]) | {"tasks": [task(names[1])]})
        eve.send("POST", CHANGES, twice(*({"changes": [change("grant", "bob", "read", on(
            "table", name))]} for name in names)))
    assert "k" not in admin.metadata(SALARIES)["properties"]
    assert "vault" not in str(admin.ok("GET", MANAGE + "/tasks"))
    admin.user("bob").gets(404, "GET", SALARIES)


def test_a_unique_task_of_another(lab: Lab) -> None:
    """Who submits a taken `unique` gets the first task as the answer, but not a hidden one."""
    admin = lab.shop()
    eve = admin.user("eve", "maintain", IN_SHOP)
    work = {"kind": "compact", "queue": "q", "unique": "nightly"}
    admin.ok("POST", MANAGE + "/tasks", work | {"input": {
        "warehouse": "lake", "namespace": ["vault"], "table": "salaries"}})
    answer = eve.send("POST", MANAGE + "/tasks", work | {"input": {
        "warehouse": "lake", "namespace": ["shop"], "table": "orders"}})
    assert b"salaries" not in answer.body, answer


def test_a_condition_on_a_property_lets_a_client_in(lab: Lab) -> None:
    """A client asks for the configuration of the warehouse before it loads a table."""
    admin = lab.shop()
    admin.ok("POST", ORDERS, properties({"access.class": "public"}))
    for name, place in (("a", on("table", "shop.orders")), ("b", IN_SHOP), ("c", on("warehouse"))):
        client = admin.user(name)
        admin.grant(name, "read", place, condition={"property": "access.class", "value": "public"})
        client.ok("GET", ORDERS)
        client.gets(404, "GET", SALARIES)
        client.ok("GET", "/v1/config?warehouse=lake")
        assert client.ok("GET", SHOP + "/tables")["identifiers"] == [ident("shop.orders")], name
