# SPDX-License-Identifier: Apache-2.0
"""The records of docs/reference/audit-records.md, and their chain."""

import hashlib
import json
import threading

from lab import (MANAGE, ORDERS, SHOP, Client, Json, Lab, append, change, ident, initialize, on,
                 properties, rename, table_body)
from harness import uuid7
from trio import attempt
from waiting import until


def check_chain(records: list[Json]) -> None:
    assert records
    previous = "0" * 64 if records[0]["sequence"] == 1 else records[0]["previous"]
    for sequence, record in enumerate(records, records[0]["sequence"]):
        text = json.dumps(record, separators=(",", ":"), ensure_ascii=False)
        assert list(record)[-1] == "hash", record
        digest = hashlib.sha256(text[:text.rindex(',"hash":')].encode()).hexdigest()
        assert (record["sequence"], record["previous"], record["hash"]) == \
            (sequence, previous, digest), record
        previous = digest
    indexes = [record["index"] for record in records]
    assert indexes == sorted(indexes), indexes


def newest(admin: Client) -> int:
    return admin.ok("GET", MANAGE + "/audit?after=0&pageSize=1")["last"]


def test_a_record_says_who_did_what(lab: Lab) -> None:
    admin = lab.shop()
    etl = admin.user("etl", "append", on("namespace", "shop"))
    (token,) = etl.ok("GET", MANAGE + "/access/tokens")["tokens"]
    last = newest(admin)
    accepted = etl.gets(200, "POST", ORDERS, append())
    etl.gets(403, "DELETE", ORDERS)
    etl.gets(404, "DELETE", "/v1/lake/namespaces/vault/tables/salaries")
    done, denied, hidden = admin.audit(last)
    who = {"user": "user:etl", "proof": "token", "token": token["id"], "address": "127.0.0.1"}
    assert done == done | who | {
        "request": accepted.headers["x-request-id"], "operation": "TABLE_COMMIT", "outcome": "ok",
        "objects": [on("table", "shop.orders")]}, done
    assert denied == denied | who | {"operation": "TABLE_DROP", "outcome": "denied",
                                     "objects": [on("table", "shop.orders")]}, denied
    assert "drop" in denied["reason"] and denied["index"] > done["index"], denied
    assert (hidden["outcome"], hidden["objects"]) == ("denied", [on("table", "vault.salaries")])

    sent = change("grant", "bob", "read", on("table", "shop.orders"))
    admin.change(sent)
    admin.ok("POST", "/v1/lake/tables/rename", rename("shop.orders", 'shop.ä "\\,"hash":'))
    admin.ok("POST", "/v1/lake/tables/rename", rename('shop.ä "\\,"hash":', "shop.orders"))
    admin.ok("POST", "/v1/lake/transactions/commit", {"table-changes": [
        {"identifier": ident(name), **properties({"a": "b"})}
        for name in ("shop.orders", "vault.salaries")]})
    granted, renamed, _, both = admin.audit(hidden["sequence"])
    assert granted["changes"] == [sent], granted
    assert on("table", "shop.orders") in renamed["objects"], renamed
    assert both["objects"] == [on("table", "shop.orders"), on("table", "vault.salaries")], both
    check_chain(admin.audit())


def test_what_has_no_record(lab: Lab) -> None:
    admin = lab.shop()
    bob = admin.user("bob", "describe", on("namespace", "shop"))
    key, body = {"Idempotency-Key": uuid7()}, append()
    admin.ok("POST", ORDERS, body, key)
    last = newest(admin)
    admin.ok("POST", ORDERS, body, key)
    bob.ok("GET", ORDERS)
    bob.gets(403, "GET", ORDERS + "/credentials")
    Client(admin.port).gets(401, "DELETE", ORDERS)
    admin.gets(409, "POST", SHOP + "/tables", table_body("orders"))
    admin.gets(409, "POST", ORDERS, append())
    admin.gets(404, "DELETE", SHOP + "/tables/none")
    admin.grant("bob", "describe", on("namespace", "shop"))
    admin.ok("POST", MANAGE + "/access/changes",
             {"changes": [change("grant", "bob", "own", on("warehouse"))], "dry-run": True})
    assert admin.audit(last) == []
    until(lambda: '"access.denied"' in lab.log())
    metrics = Client(lab.node.admin_port).gets(200, "GET", "/metrics").body.decode()
    assert sum(float(line.split()[-1]) for line in metrics.splitlines()
               if line.startswith("tarn_access_refused_total")) >= 1


def test_while_off_only_access_is_recorded(lab: Lab) -> None:
    node = lab.start()
    admin = initialize(node.port, node.data, enabled=False)
    last = newest(admin)
    Client(node.port).namespace("shop")
    admin.namespace("vault")
    assert admin.audit(last) == []
    admin.user("etl", "read", on("namespace", "shop"))
    assert [each["user"] for each in admin.audit(last)] == ["user:admin"] * 2
    for enabled in (True, False):
        admin.ok("POST", MANAGE + "/access", {"enabled": enabled})
    assert len(admin.audit(last)) == 4


def test_only_the_newest_are_kept(lab: Lab) -> None:
    admin = lab.shop("--audit.keep", "20")
    for number in range(100):
        admin.ok("POST", ORDERS, properties({"n": str(number)}))
    records = admin.audit()
    assert len(records) == 20 and records[-1]["sequence"] == newest(admin) > 100, len(records)
    check_chain(records)


def test_the_chain_survives_kills(lab: Lab) -> None:
    """Changes and records stay one to one, whenever the node dies."""
    admin = lab.shop("--snapshot-after", "1MiB")
    etl = admin.user("etl", "create", on("warehouse"))
    gone = admin.user("gone", "own", on("warehouse"))
    admin.revoke("gone", "own", on("warehouse"))
    answered: list[str] = []

    def create(stem: str) -> None:
        client = etl.at(etl.port)
        for number in range(10**6):
            name = f"{stem}_{number}"
            if not attempt(client, "POST", "/v1/lake/namespaces",
                           {"namespace": [name], "properties": {"text": "x" * 9000}}):
                return
            answered.append(name)

    before = admin.audit()
    for kill in range(1, 4):
        threads = [threading.Thread(target=create, args=(f"n{kill}_{i}",)) for i in range(3)]
        for thread in threads:
            thread.start()
        until(lambda kill=kill: len(answered) > 80 * kill)
        lab.node.kill()
        for thread in threads:
            thread.join()
        lab.node.start()
        admin = admin.at(admin.port)
        gone.at(gone.port).gets(404, "GET", ORDERS)
        records = admin.audit()
        check_chain(records)
        assert records[:len(before)] == before
        before = records
        recorded = [each["objects"][-1]["namespace"] for each in records
                    if each["operation"] == "NAMESPACE_CREATE"]
        listed = admin.ok("GET", "/v1/lake/namespaces")["namespaces"]
        assert sorted(recorded) == sorted(listed)
        assert set(answered) <= {name for name, in listed}
