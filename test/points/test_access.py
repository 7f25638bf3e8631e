# SPDX-License-Identifier: Apache-2.0
"""Today's grants apply to the past, to diffs and to restores."""

import json

from both import ids, rows
from lake import refused
from past import fresh


def on(lake, *name):
    kind = ("warehouse", "namespace", "table")[len(name)]
    return {"type": kind, "warehouse": lake.warehouse,
            **dict(zip(("namespace", "name"), (name[:1], *name[1:])) if name else {})}


def change(lake, action, user, privileges, *name):
    lake.admin.call("POST", "/management/v1/access/changes", {"changes": [
        {"action": action, "subject": user, "privileges": privileges.split(),
         "on": on(lake, *name)}]})


def user(lake, name, privileges, *where):
    change(lake, "grant", name, privileges, *where)
    return lake.user(name)


def shop():
    """With the tables ns.orders and vault.salaries, and the point `p` after them."""
    lake = fresh()
    lake.catalog.create_namespace("vault")
    lake.create("orders", {}).append(rows(1))
    lake.catalog.create_table("vault.salaries", rows().schema)
    lake.point("p")
    return lake


def move(lake, source, target):
    lake.admin.rest("POST", "tables/rename", {
        key: {"namespace": name.split(".")[:1], "name": name.split(".")[1]}
        for key, name in (("source", source), ("destination", target))})


def load(client, namespace, name):
    """The status of a load at the point. A list there must agree with it."""
    path = f"/v1/{client.warehouse}@p/namespaces/{namespace}/tables"
    status, listed = client.send("GET", f"{path}/{name}").status_code, client.send("GET", path)
    names = [each["name"] for each in listed.json()["identifiers"]] if listed.ok else []
    assert (name in names) == (status == 200), (status, listed.text)
    return status


def restore(client, **members):
    return client.manage("POST", "restore", {"to": "p", **members})


def test_later_grants_revocations_and_forbids_apply_to_the_past():
    lake = shop()
    reader = user(lake, "reader", "read", "ns")
    assert ids(reader.at("p").as_iceberg("orders")) == [1]
    assert load(reader, "vault", "salaries") == 404
    lake.point("granted")
    change(lake, "forbid", "reader", "describe", "ns", "orders")
    assert load(reader, "ns", "orders") == 404
    change(lake, "unforbid", "reader", "describe", "ns", "orders")
    assert load(reader, "ns", "orders") == 200
    change(lake, "revoke", "reader", "read", "ns")
    with refused(": 404 "):
        reader.at("granted").rest("GET", "namespaces/ns/tables/orders")


def test_a_moved_table_has_the_grants_of_its_present_namespace():
    lake = shop()
    reader = user(lake, "reader", "read", "ns")
    move(lake, "ns.orders", "vault.orders")
    assert load(reader, "ns", "orders") == 404
    assert "orders" not in json.dumps(reader.manage("POST", "diff", {"from": "p"}))
    change(lake, "grant", "reader", "read", "vault")
    assert load(reader, "ns", "orders") == 200
    change(lake, "revoke", "reader", "read", "vault")
    lake.admin.rest("DELETE", "namespaces/vault/tables/orders")
    assert load(reader, "ns", "orders") == 404


def test_a_dropped_namespace_keeps_its_grants_and_forbids():
    lake = shop()
    insider, outsider = user(lake, "insider", "read", "vault"), user(lake, "outsider", "read")
    change(lake, "grant", "insider", "read", "ns")
    change(lake, "forbid", "outsider", "describe", "vault")
    lake.catalog.drop_table("vault.salaries")
    lake.catalog.drop_namespace("vault")
    assert [load(each, "vault", "salaries") for each in (insider, outsider)] == [200, 404]
    # Another namespace of the same name opens nothing of the earlier one.
    lake.catalog.create_namespace("vault")
    assert load(user(lake, "heir", "own", "vault"), "vault", "salaries") == 404
    lake.catalog.drop_namespace("vault")
    lake.restore("p")
    path = f"/v1/{lake.warehouse}/namespaces/vault/tables/salaries"
    assert [each.send("GET", path).status_code for each in (insider, outsider)] == [200, 404]


def test_a_point_is_hidden_with_its_namespace():
    lake = shop()
    reader = user(lake, "reader", "read", "ns")
    lake.point("audit", namespace=["vault"])
    assert [each["name"] for each in reader.manage("GET", "points")["points"]] == ["p"]
    root = f"/management/v1/warehouse/{lake.warehouse}"
    for request in (lambda name: ("GET", f"{root}/points/{name}"),
                    lambda name: ("DELETE", f"{root}/points/{name}"),
                    lambda name: ("GET", f"/v1/config?warehouse={lake.warehouse}@{name}"),
                    lambda name: ("POST", f"{root}/diff", {"from": name}),
                    lambda name: ("POST", f"{root}/restore", {"to": name})):
        hidden, absent = (reader.send(*request(name)) for name in ("audit", "other"))
        assert hidden.status_code == 404, hidden.text
        assert hidden.text == absent.text.replace("other", "audit")


def test_a_diff_and_a_restore_name_nothing_that_is_hidden():
    lake = shop()
    owner = user(lake, "owner", "own", "ns")
    lake.set("orders", {"k": "v"})
    lake.changed(namespace="vault").set("salaries", {"k": "v"})
    lake.catalog.create_table("vault.bonuses", rows().schema)
    move(lake, "vault.salaries", "ns.published")
    changes = owner.manage("POST", "diff", {"from": "p"})["changes"]
    assert [(each["name"], each["by"]) for each in changes][0] == ("orders", ["user:etl"])
    assert [each["name"] for each in changes] == ["orders", "published"]
    answers = [json.dumps(changes)]
    for scope in {}, {"namespace": ["ns"]}, {"namespace": ["ns"], "table": "published"}:
        for more in {"dry-run": True}, {}:
            answer = owner.send("POST", f"/management/v1/warehouse/{lake.warehouse}/restore",
                                {"to": "p", **scope, **more})
            assert answer.status_code == 403, answer.text
            answers.append(answer.text)
    for text in answers:
        assert not any(name in text for name in ("vault", "salaries", "bonuses")), text
    assert lake.table("orders").properties["k"] == "v"


def test_a_restore_needs_the_privilege_of_each_effect():
    """Each damage is undone only with its privilege, and a refusal changes nothing."""
    lake = shop()
    path = "namespaces/ns/tables"
    damages = (
        ("write", ("ns",), lambda: lake.table("orders").append(rows(2))),
        ("alter", ("ns",), lambda: lake.set("orders", {"k": "v"})),
        ("alter", ("ns",), lambda: lake.rest("POST", "namespaces/ns/properties",
                                             {"updates": {"k": "v"}})),
        ("drop", ("ns",), lambda: lake.create("new", {})),
        ("drop", ("ns",), lambda: move(lake, "ns.orders", "ns.other")),
        ("create", ("ns",), lambda: move(lake, "ns.orders", "ns.other")),
        ("own", (), lambda: lake.rest("DELETE", f"{path}/orders")))
    for number, (needed, where, damage) in enumerate(damages):
        name = f"restorer{number}"
        others = " ".join({"read", "write", "alter", "drop", "create", "maintain"} - {needed})
        client = user(lake, name, others, "ns")
        damage()
        before = lake.manage("POST", "diff", {"from": "p"})["changes"], lake.manage("GET", "points")
        for more in {"dry-run": True}, {}, {"partial": True}:
            with refused(f"lacks the privilege {needed}"):
                restore(client, namespace=["ns"], **more)
        assert before == (lake.manage("POST", "diff", {"from": "p"})["changes"],
                          lake.manage("GET", "points"))
        change(lake, "grant", name, needed, *where)
        assert len(restore(client, namespace=["ns"])["steps"]) == 1
        assert lake.catalog.list_tables("ns") == [("ns", "orders")]
        assert restore(client, namespace=["ns"], **{"dry-run": True})["steps"] == []
    assert ids(lake.as_iceberg("orders")) == [1]


def test_a_restore_has_one_audit_record_with_its_objects():
    lake = shop()
    lake.set("orders", {"k": "v"})
    lake.catalog.drop_table("vault.salaries")
    lake.restore("p", **{"dry-run": True})
    lake.restore("p")
    records, path = [], "/management/v1/audit?pageSize=500&after="
    while page := lake.admin.call("GET", f"{path}{records[-1]['sequence'] if records else 0}")[
            "records"]:
        records += page
    text, = (json.dumps(each) for each in records if each["operation"] == "HISTORY_RESTORE"
             and f'"{lake.warehouse}"' in json.dumps(each))
    assert all(word in text for word in ("user:admin", "orders", "salaries")), text


def test_a_table_does_not_return_to_a_namespace_that_has_lost_a_forbid():
    lake = shop()
    reader = user(lake, "reader", "read")
    change(lake, "forbid", "reader", "read", "vault")
    lake.catalog.drop_table("vault.salaries")
    lake.catalog.drop_namespace("vault")
    lake.admin.tarn("restriction", "rm", "namespace", "vault")
    lake.catalog.create_namespace("vault")
    left, = lake.restore("p", **{"dry-run": True})["left"]
    assert "has lost a forbid for user:reader" in left["why"], left
    with refused("Nothing was restored"):
        lake.restore("p")
    change(lake, "forbid", "reader", "read", "vault")
    assert "the grants of the new one apply" in json.dumps(lake.restore("p"))
    assert reader.send("GET", f"/v1/{lake.warehouse}/namespaces/vault/tables/salaries/credentials"
                       ).status_code == 403
