# SPDX-License-Identifier: Apache-2.0
"""A location belongs to one table, from its creation until its files are gone."""

import pathlib

import harness
from lab import MANAGE, ORDERS, SHOP, Client, Lab, append, on, properties, table_body, view_body
from test_engines import ROWS
from test_pitfalls import IN_SHOP, creation, folder, nothing_is_being_removed
from waiting import until

TABLES = SHOP + "/tables"


def refuses(client: Client, place: str, why: str) -> None:
    """Every way to put a table there."""
    for path, body in ((TABLES, table_body("x", location=place)),
                       (TABLES, table_body("x", location=place, **{"stage-create": True})),
                       (TABLES + "/x", creation(place))):
        assert why in client.gets(400, "POST", path, body).json["error"]["message"], place


def files_in(place: str) -> list[pathlib.Path]:
    return list(pathlib.Path(place.removeprefix("file://")).rglob("*.parquet"))


def test_a_data_folder(lab: Lab) -> None:
    admin = lab.shop().without_window()
    eve = admin.user("eve", "create", IN_SHOP)
    for name, data in (("a", "/short/data"), ("b", "/long" + "/folder" * 70)):
        data = folder(admin) + data
        admin.table(f"shop.{name}", properties={"write.data.path": data})
        for client in (eve, admin):
            for place in (data, data + "/year=2026", data + "/a/b", data.rpartition("/")[0]):
                refuses(client, place, "is taken")
        for place in (data, data + "/year=2026", data.rpartition("/")[0]):
            admin.gets(400, "POST", ORDERS, properties({"write.data.path": place}))
        eve.table(f"shop.beside_{name}", location=data + "2")
        admin.gets(400, "POST", ORDERS, properties({"write.data.path": folder(admin)}))
        admin.ok("POST", f"{TABLES}/{name}", properties({"write.metadata.path": data + "/m"}))
        admin.ok("DELETE", f"{TABLES}/{name}")
        refuses(eve, data + "/year=2026", "locate")


def test_the_folder_of_a_dropped_table(lab: Lab) -> None:
    admin = lab.shop().without_window()
    eve = admin.user("eve", "create drop", IN_SHOP)
    home = folder(admin)
    for name, method, end in (("a", "DELETE", ""), ("b", "POST", "/unregister")):
        place = admin.table(f"shop.{name}", location=f"{home}/{name}/t")["metadata"]["location"]
        eve.ok(method, f"{TABLES}/{name}{end}")
        for chosen in (place, place + "/data", f"{home}/{name}"):
            refuses(eve, chosen, "locate")
    named = admin.metadata()["location"]
    admin.ok("DELETE", ORDERS)
    until(lambda: nothing_is_being_removed(admin))
    for chosen in (named, named + "/data", f"{home}/a/t"):
        refuses(eve, chosen, "locate")
    admin.table("shop.again", location=f"{home}/a/t")

    for _ in range(2):  # her own files
        eve.table("shop.mine", location=f"{home}/mine")
        eve.ok("DELETE", TABLES + "/mine")


def test_the_folder_of_a_dropped_view(lab: Lab) -> None:
    admin = lab.shop().without_window()
    eve = admin.user("eve", "create", IN_SHOP)
    place = admin.ok("POST", SHOP + "/views", view_body("v"))["metadata"]["location"]
    admin.ok("DELETE", SHOP + "/views/v")
    until(lambda: nothing_is_being_removed(admin))
    refuses(eve, place, "locate")
    eve.ok("POST", SHOP + "/views", view_body("v") | {"location": place})


def test_a_table_and_a_namespace_of_one_name(lab: Lab) -> None:
    admin = lab.shop()
    admin.ok("POST", MANAGE + "/warehouse/lake", {"layout": "plain"})
    admin.namespace("shop.early")
    for name in ("early", "late"):
        admin.table(f"shop.{name}")
    for name in ("late", "late.inner"):
        admin.namespace(f"shop.{name}")
    for name in ("early", "late", "late.inner"):
        admin.table(f"shop.{name}.t")


def test_a_purge_frees_the_folder(lab: Lab) -> None:
    admin = lab.shop().without_window()
    eve = admin.user("eve", "create", IN_SHOP)
    for name, kept in (("gone", {}), ("kept", {"gc.enabled": "false"})):
        admin.table(f"shop.{name}", location=f"{folder(admin)}/{name}", properties=kept)
        admin.ok("DELETE", f"{TABLES}/{name}?purgeRequested=true")
    until(lambda: nothing_is_being_removed(admin))
    eve.table("shop.new", location=folder(admin) + "/gone")
    refuses(eve, folder(admin) + "/kept", "locate")


def test_the_plain_layout_and_staged_tables(lab: Lab) -> None:
    admin = lab.shop()
    admin.ok("POST", MANAGE + "/warehouse/lake", {"layout": "plain"})
    eve, bob = (admin.user(name, "create", IN_SHOP) for name in ("eve", "bob"))
    home = folder(admin).rstrip("/")
    assert bob.table("shop.pay")["metadata"]["location"] == home + "/pay"
    bob.ok("DELETE", TABLES + "/pay")
    assert eve.table("shop.pay")["metadata"]["location"].startswith(home + "/pay-")

    feed = admin.ok("POST", "/v1/lake/events", {})["events"]
    body = table_body("next", **{"stage-create": True})
    staged = eve.ok("POST", TABLES, body)["metadata"]["location"]
    assert admin.ok("POST", "/v1/lake/events", {})["events"] == feed
    assert staged == home + "/next" != admin.table("shop.next")["metadata"]["location"]
    refuses(bob, staged, "staged")
    eve.ok("POST", TABLES + "/hers", creation(staged))


def test_a_purge_deletes_only_its_own_files(lab: Lab) -> None:
    admin = lab.shop().without_window()
    catalog = harness.engines.pyiceberg_catalog(lab.node.uri, "lake", token=admin.token)
    data, loose = folder(admin, "vault") + "/data", folder(admin, "vault") + "/loose"
    tables = [catalog.create_table("vault.victim", ROWS.schema,
                                   properties={"write.data.path": data}),
              catalog.create_table("vault.gone", ROWS.schema, location=loose)]
    eve = admin.user("eve", "own", IN_SHOP)
    parent = None
    for number, table in enumerate(tables):
        table.append(ROWS)
        body = append(parent, number + 1)
        body["updates"][0]["snapshot"]["manifest-list"] = table.current_snapshot().manifest_list
        parent = eve.ok("POST", ORDERS, body)["metadata"]["current-snapshot-id"]
    catalog.drop_table("vault.gone")
    until(lambda: nothing_is_being_removed(admin))
    eve.ok("DELETE", ORDERS + "?purgeRequested=true")
    until(lambda: nothing_is_being_removed(admin))
    assert tables[0].scan().to_arrow() == ROWS and files_in(loose)
    catalog.purge_table("vault.victim")
    until(lambda: nothing_is_being_removed(admin))
    assert not files_in(data)


def test_namespaces_share_no_folder(lab: Lab) -> None:
    admin = lab.shop()
    names = ["销售", "人事", "a b", "a_b", "a+b", "a~20b", "x" * 128, "x" * 129, "x" * 130]
    folders = [admin.ok("POST", "/v1/lake/namespaces", {"namespace": [name]})
               ["properties"]["location"] for name in names]
    assert len(set(folders)) == len(names), folders
    eve = admin.user("eve", "create alter", on("namespace", "销售"))
    path = "/v1/lake/namespaces/%E9%94%80%E5%94%AE"
    eve.ok("POST", path + "/properties", {"removals": ["location"]})
    for place in (folders[1], folders[1].rpartition("/")[0] + "/______"):
        eve.lacks("locate", "POST", path + "/tables", table_body("t", location=place + "/t"))
    eve.ok("POST", path + "/tables", table_body("t", location=folders[0] + "/t"))
