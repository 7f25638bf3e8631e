# SPDX-License-Identifier: Apache-2.0
"""Who has read a table."""

import time

import pyarrow as pa
from both import ON
from planted import audited, fresh, planted, sql
from waiting import until


def readers(lake, *words):
    return lake.admin.json("table", "readers", *words)


def got(lake, table, user, way):
    return sum(each[way] for each in readers(lake, table) if each["user"] == f"user:{user}")


def test_every_api_on_every_node():
    lake = fresh().guarded()
    planted(lake, properties=ON)
    lake.admin.tarn("point", "create", "p")
    route = f"/v1/{lake.warehouse}/namespaces/ns/tables/t"
    for name in "ann", "bob", "cem", "dan":
        lake.admin.tarn("grant", "read", "on", "warehouse", lake.warehouse, "to", name)
    lake.admin.tarn("grant", "describe", "on", "warehouse", lake.warehouse, "to", "eve")
    ann = lake.user("ann")
    for node in lake.world.nodes:
        ann.changed(uri=lake.world.endpoint(node)[0]).call("POST", f"{route}/plan", {})
    ann.call("GET", route.replace(lake.warehouse, f"{lake.warehouse}@p"))
    assert len(lake.user("bob").as_delta("t")) == 31
    lake.user("cem").tarn("table", "preview", "ns.t")
    assert sql(lake.changed(uri=lake.world.endpoint(token=lake.user("dan").token)[0]),
               "SELECT count(*) FROM lake.ns.t") == [(31,)]
    lake.user("eve").call("GET", route)

    until(lambda: got(lake, "ns.t", "ann", "plans") == len(lake.world.nodes), "all nodes report")
    keys = "credentials" if lake.world.is_production else "loads"
    for user, way in (("ann", "of-the-past"), ("bob", keys), ("cem", "previews"), ("dan", keys)):
        until(lambda user=user, way=way: got(lake, "ns.t", user, way), f"{user} has {way}", 15)
    seen = {each["user"]: each for each in readers(lake, "ns.t")}
    assert "user:eve" not in seen and seen["user:dan"]["engine"].lower().startswith("duckdb")
    lake.user("ann").tarn("table", "readers", "ns.t", code=5)
    lake.user("ann").tarn("table", "readers", "--for", "dan", code=5)

    lake.catalog.rename_table("ns.t", "ns.u")
    assert {each["table"] for each in readers(lake, "--for", "dan")} == {"ns.u"}
    lake.admin.tarn("table", "move", "ns.u", "--location", f"{lake.root}/elsewhere")
    assert got(lake, "ns.u", "dan", keys)
    lake.admin.tarn("table", "drop", "ns.u", "--yes")
    assert all(each["is-dropped"] for each in readers(lake, "--for", "dan"))
    records = audited(lake, "--operation", "TABLE_READ", "--for", "dan")
    assert [each["table"] for record in records for each in record["changes"]
            if each["warehouse"] == lake.warehouse] == ["ns.t"]
    lake.admin.tarn("audit", "verify")


def test_invented_engines_lose_no_count():
    lake = fresh()
    planted(lake)
    before = sum(each["loads"] for each in readers(lake, "ns.t"))
    for number in range(40):
        lake.send("GET", f"/v1/{lake.warehouse}/namespaces/ns/tables/t",
                  headers={"User-Agent": f"engine{number}/1"})
    until(lambda: sum(each["loads"] for each in readers(lake, "ns.t")) >= before + 40, "all count")
    assert len(readers(lake, "ns.t")) <= 18


def test_find_by_column_and_by_last_use():
    lake = fresh()
    for name in "read", "unread":
        planted(lake, name)
    lake.create("nested", {}, pa.schema({"who": pa.struct({"EMail": pa.string()})}))
    lake.create("plain", {})
    assert {each["name"]: each["column"] for each in lake.json("find", "--column", "email")} == \
        {"ns.read": "email", "ns.unread": "email", "ns.nested": "who.EMail"}
    assert "only since" in lake.tarn("find", "--unread-for", "90d", code=1)

    began = time.monotonic()

    def unread():
        lake.table("read")
        lake.admin.tarn("table", "verify", "ns.unread")
        return time.monotonic() > began + 5 and \
            [each["name"] for each in lake.json("find", "*read", "--unread-for", "4s")]

    assert until(unread, "a table is unread") == ["ns.unread"]
