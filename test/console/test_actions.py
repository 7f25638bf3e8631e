# SPDX-License-Identifier: Apache-2.0
"""What a visitor can change, what it is offered, and its login at a provider."""

import contextlib
import html
import re
import urllib.request
from typing import Any

import showcase
import pyarrow
from harness import Group, expect
from showcase import MANAGE
from pyiceberg.catalog.rest import RestCatalog
from visitor import Visitor, address
from waiting import until

ORDERS = {"warehouse": "lake", "name": "shop.orders"}
ON_ORDERS = {"type": "table", "warehouse": "lake", "namespace": ["shop"], "name": "orders"}
ON_SHOP = {"type": "namespace", "warehouse": "lake", "namespace": ["shop"]}
CLICKS = MANAGE + "/warehouse/lake/pipelines/clicks"


def test_each_action_works_and_is_recorded(group: Group) -> None:
    admin = showcase.guarded(group)
    pages = showcase.fill(admin)
    visitor = admin.user("owner", ("own", {"type": "server"})).visitor()
    access = address("grants", **ORDERS)

    def press(page: str, button: str) -> str:
        return str(visitor.act(visitor.get(page).links[button]).headers["location"])

    def state(path: str) -> str:
        return str(admin.send("GET", path)[1]["state"])
    visitor.get(address("act", kind="grant", subject="loader", value="read", **ORDERS))
    expect("loader" not in visitor.get(access).text.split("Grant")[-1], "a link has granted it")
    visitor.act(address("act", kind="grant", subject="loader", value="read", **ORDERS))
    visitor.get(access).shows("user:loader")
    expect(press(access, "Revoke") == access and "user:loader" not in visitor.get(access).text,
           "revoke")

    task = press(pages["files"], "Compact")
    visitor.get(task).shows("compact", "orders", "user:owner")
    press(pages["task"], "Retry")
    expect(state(f"{MANAGE}/tasks/{pages['task'].split('=')[1]}") == "ready", "retry")
    press(pages["job"], "Pause")
    press(pages["job"], "Resume")
    press(pages["pipeline"], "Pause")
    expect(state(CLICKS) == "paused", "pause")
    press(pages["pipeline"], "Resume")

    task = showcase.claim(admin, "streams")
    admin.post(CLICKS + "/report", {
        "task": task["id"], "fence": task["fence"], "question": {
            "kind": "truncated", "topic": "clicks", "partitions": [0],
            "text": "messages are gone"}})
    until(lambda: "lake/clicks" in visitor.get(pages["lake"]).links, "the first page names it")
    expect("Healthy" not in visitor.get(pages["lake"]).text + visitor.get(pages["cluster"]).text,
           "")
    answer = visitor.get(pages["pipeline"]).links["Answer earliest"]
    form = visitor.get(answer).shows("messages are gone").fields
    visitor.act(answer)
    expect(state(CLICKS) == "running", "answer")
    expect(visitor.send("POST", "/console/act", form).status == 409, "an answer to no question")

    group.tarn("warehouse", "update", "lake", "--undrop-seconds", "600", "--token", admin.token,
               "--uri", f"http://127.0.0.1:{admin.node.api}")
    admin.send("DELETE", "/v1/lake/namespaces/shop/tables/orders")
    press(pages["warehouse"], "Restore")
    visitor.get(pages["table"])
    done = [row[3] for row in visitor.get(address("audit", subject="owner", kind="ok")).rows]
    expect(done[::-1] == ["ACCESS_CHANGE", "ACCESS_CHANGE", "TASK_SUBMIT", "TASK_RETRY",
                          "JOB_PAUSE",
                          "JOB_RESUME", "PIPELINE_PAUSE", "PIPELINE_RESUME", "PIPELINE_RESUME",
                          "OBJECT_UNDROP"], done)


def test_a_pipeline_offers_to_restore_its_dropped_table(group: Group) -> None:
    admin = showcase.guarded(group)
    showcase.make_tables(admin)
    visitor = admin.visitor()
    page = address("pipeline", warehouse="lake", name="clicks")
    admin.post(MANAGE + "/warehouse/lake/pipelines", {
        "name": "clicks", "brokers": "127.0.0.1:1", "topics": ["clicks"], "namespace": ["shop"],
        "table": "orders"})
    visitor.act(visitor.get(page).shows("has rows already").links["Answer same"])
    admin.send("DELETE", "/v1/lake/namespaces/shop/tables/orders")
    task = showcase.claim(admin, "streams")
    admin.post(CLICKS + "/report", {"task": task["id"], "fence": task["fence"]})
    links = visitor.get(page).links
    expect("Answer same" not in links and "Answer recreate" in links, links)
    visitor.act(links["Restore the table"])
    visitor.act(visitor.get(page).links["Answer same"])
    expect(admin.send("GET", CLICKS)[1]["state"] == "running", "it runs again")


def test_rollbacks_tags_and_policies(group: Group) -> None:
    admin = showcase.guarded(group)
    pages = showcase.fill(admin)
    visitor = admin.user("owner", ("own", {"type": "server"})).visitor()
    reader = admin.user("reader", ("read", ON_SHOP)).visitor()
    catalog = RestCatalog("tarn", uri=f"http://127.0.0.1:{admin.node.api}", warehouse="lake",
                          token=admin.token)
    newest = catalog.load_table("shop.orders").snapshots()[-1].snapshot_id

    def press(page: str, button: str, status: int = 303, **typed: str) -> str:
        """Of several buttons with this text it takes the last one."""
        link = visitor.get(pages[page]).links[button]
        visitor.act(link, status, **typed)
        return link
    for page in ("history", "refs", "policies"):
        expect(not {"Tag", "Roll back", "Drop", "Attach"} & set(reader.get(pages[page]).links),
               page)
    press("history", "Tag", subject="first")
    press("history", "Tag", 409, subject="first")
    stale = press("history", "Roll back")
    table = catalog.load_table("shop.orders")
    expect(len(table.scan().to_arrow()) == 100, "the first snapshot is current")
    expect(table.refs()[f"undo-{newest}"].snapshot_id == newest, table.refs())
    visitor.get(stale, 409)
    rows = visitor.get(pages["history"]).rows
    expect("undone" in rows[0][0] and "user:admin" in rows[0][1], rows[0])
    expect(all(each in rows[-1][0] for each in ("current", "by user:owner", "tag first")), rows[-1])
    press("history", "Make current")
    expect(len(catalog.load_table("shop.orders").scan().to_arrow()) == 500, "the second snapshot")
    count = len(catalog.load_table("shop.orders").refs())
    press("refs", "Drop")
    expect(len(catalog.load_table("shop.orders").refs()) == count - 1, "one ref is dropped")

    press("namespace-policies", "Attach")
    expect(visitor.get(pages["policies"]).rows[0][::3] == ["shop.month", "yes"], "it is inherited")
    press("namespace-policies", "Drop", 400)
    press("namespace-policies", "Detach")
    press("namespace-policies", "Drop")
    form = visitor.get(pages["policies"]).shows("No policy applies", "has no policy").fields
    visitor.act(address("act", **form, subject="year", id="system.snapshot-expiry",
                        value='{"enable": true, "config": {"max_snapshot_age_days": 365}}'))
    press("policies", "Attach")
    applied, = admin.send("GET", "/polaris/v1/lake/applicable-policies?namespace=shop"
                                 "&target-name=orders")[1]["applicable-policies"]
    expect("365" in applied["content"] and not applied["inherited"], applied)


def test_orders_columns_and_unknown_lags(group: Group) -> None:
    admin = showcase.guarded(group)
    pages = showcase.fill(admin)
    catalog = RestCatalog("tarn", uri=f"http://127.0.0.1:{admin.node.api}", warehouse="lake",
                          token=admin.token)
    few = pyarrow.table({"Name": ["Ada"]})
    for name in ("shop.a_few", "secret.people"):
        catalog.create_table(name, few.schema).append(few)
    visitor, reader = admin.visitor(), admin.user("reader", ("read", ON_SHOP)).visitor()
    for order, names in (("by name", "a_few orders salaries"),
                         ("most rows", "orders a_few salaries"),
                         ("latest snapshot", "a_few orders salaries")):
        rows = visitor.get(visitor.get(pages["namespace"]).links[order]).rows
        expect([row[0] for row in rows] == names.split(), (order, rows))
    found = [["shop.a_few", "Name", "string"], ["shop.orders", "buyer.name", "string"]]
    expect([row[:3] for row in reader.get(pages["columns"]).rows] == found, "only its own tables")
    expect(len(visitor.get(pages["columns"]).rows) == 3, "all tables")
    expect(len(visitor.get(pages["columns"] + "&subject=secret").rows) == 1, "one namespace")
    expect(visitor.get(pages["jobs"]).rows[0][:2] == ["nightly", "failing"], "the job's state")

    retry = "tarn job retry " + pages["task"].split("=")[1]
    until(lambda: retry in visitor.get(pages["lake"]).text, "the advice has the task's id")

    admin.post(CLICKS + "/pause", {})
    admin.post(MANAGE + "/warehouse/lake/pipelines", {
        "name": "idle", "brokers": "127.0.0.1:1", "topics": ["idle"], "namespace": ["shop"],
        "table": "idle"})
    task = showcase.claim(admin, "streams")
    for report in ({"partitions": [{"topic": "idle", "partition": 0, "first": 0, "end": 0}]},
                   {"question": {"kind": "topic-changed", "topic": "idle", "partitions": [0],
                                 "text": "it was made anew"}}):
        admin.post(MANAGE + "/warehouse/lake/pipelines/idle/report",
                   {"task": task["id"], "fence": task["fence"]} | report)
    page = visitor.get(address("pipeline", warehouse="lake", name="idle"))
    expect({"Answer earliest", "Answer latest", "Answer same"} <= set(page.links), page.links)
    expect("unknown" in page.rows[0] and not page.pictures, page.text)
    listed = visitor.get(pages["pipelines"])
    expect([row[2] for row in listed.rows] == ["at least 49,500", "unknown"], listed.rows)
    expect("idle" not in str(listed.pictures), listed.pictures)


def test_forged_requests_on_a_follower(group: Group) -> None:
    group.three(["--worker", "off"])
    admin = showcase.Client(group.followers()[0], showcase.administrator(group.leader()).token)
    admin.post("/v1/lake/namespaces", {"namespace": ["shop"]})
    visitor, other, reader = admin.visitor(), admin.visitor(), admin.user("reader").visitor()
    link = address("act", kind="grant", type="namespace", warehouse="lake", name="shop",
                   subject="thief", value="own", next="https://example.org/")
    form = visitor.get(link).fields
    for sender, fields, headers in (
            (visitor, form | {"proof": ""}, {}), (other, form, {}),
            (visitor, form, {"origin": "http://127.0.0.1:1"}),
            (visitor, form, {"sec-fetch-site": "cross-site"}),
            (reader, reader.get(link).fields, {})):
        code = sender.send("POST", "/console/act", fields, headers).status
        expect(code in (403, 404), f"{fields} {headers}: {code}")
    expect(admin.stranger().send("POST", "/console/act", form).status == 401, "no login")
    expect("thief" not in str(admin.post(MANAGE + "/access/grants", {})), "it was granted")
    expect(visitor.act(link).headers["location"] == "/console/", "it leads to another site")
    visitor.get(address("grants", subject="thief")).shows("user:thief")


def test_no_link_is_refused(group: Group) -> None:
    admin = showcase.guarded(group)
    showcase.fill(admin)
    server: dict[str, Any] = {"type": "server"}
    warehouse: dict[str, Any] = {"type": "warehouse", "warehouse": "lake"}
    for number, grant in enumerate([("describe", ON_ORDERS), ("read", ON_SHOP),
                                    ("grant", ON_ORDERS),
                                    ("maintain", ON_ORDERS), ("own", warehouse), ("audit", server),
                                    ("work", server), ("operate", server), ("create", ON_SHOP)]):
        visitor = admin.user(f"u{number}", grant).visitor()
        found = {"/console/": "", address("search", q="*"): ""}
        waiting = list(found)
        while waiting:
            page = visitor.send("GET", path := waiting.pop())
            expect(page.status == 200, f"{grant}: {found[path]} links to {path}: {page.text}")
            for link in map(html.unescape,
                            re.findall(r'<a [^>]*href="(/console/[^"]*)', page.source)):
                if link not in found and "/act?" not in link:
                    found[link] = path
                    waiting.append(link)


def test_readers_rows_and_filters(group: Group) -> None:
    admin = showcase.guarded(group, "--worker", "auto")
    showcase.make_tables(admin)
    admin.post(MANAGE + "/access/changes", {"changes": [
        {"action": "create-role", "role": "all"}, {"action": "create-role", "role": "eu"},
        {"action": "add-member", "role": "all", "subject": "role:eu"},
        {"action": "add-member", "role": "eu", "subject": "eva"},
        {"action": "grant", "subject": "role:all", "privileges": ["write"], "on": ON_SHOP}]})
    visitor, looker = admin.visitor(), admin.user("looker", ("describe", ON_ORDERS)).visitor()
    readers = visitor.get(address("grants", **ORDERS)).rows
    expect(["role:all", "grant", "write", "", "namespace lake: shop",
            "role:eu, user:eva"] in readers,
           readers)
    rows = admin.user("eva").visitor().get(address("table/rows", **ORDERS)).rows
    expect(len(rows) == 20 and rows[2][:2] == ["2", "2.74"] and "n15838" in rows[2][2], rows)
    expect("n7919" not in looker.get(address("table/rows", **ORDERS), 403).source, "it sees rows")
    odd = pyarrow.table({"a": ["x"], "A": ["y"], "f": pyarrow.array([b"ab"], pyarrow.binary(2))})
    RestCatalog("tarn", uri=f"http://127.0.0.1:{admin.node.api}", warehouse="lake",
                token=admin.token).create_table("shop.odd", odd.schema).append(odd)
    page = visitor.get(address("table/rows", warehouse="lake", name="shop.odd"))
    expect(page.shows("A, f").rows == [["x"]], page.text)
    visitor.get(address("table/files", **ORDERS)).shows("deletes: 1 of 1.")
    expect(len(visitor.get(address("grants", text="DESCRIBE")).rows) == 1 + 2,
           "one grant, two roles")
    looker.act(address("act", kind="compact", **ORDERS), 403)
    (denied,) = until(lambda: visitor.get(address("audit", kind="denied", text="submit")).rows,
                      "the record of the refusal")
    expect(denied[2] == "user:looker", denied)
    admin.post(MANAGE + "/tasks", {"tasks": [{"kind": "load"}, {"kind": "unload"}]})
    expect([row[2] for row in visitor.get(address("tasks", text="unl")).rows] == ["unload"],
           "tasks")


def test_logins_at_a_provider_that_must_fail(group: Group) -> None:
    with contextlib.ExitStack() as at_end:
        admin, provider = showcase.with_provider(group, at_end)
        origin = f"http://127.0.0.1:{admin.node.admin}"
        provider.redirects.append(origin + "/console/login/end")

        def begin() -> tuple[Visitor, str]:
            visitor = admin.stranger()
            left = visitor.get(visitor.get("/console/", 401).links["Log in at corp"], 303)
            with urllib.request.urlopen(left.headers["location"]) as page:
                return visitor, page.read().decode().split('"')[1].removeprefix(origin)
        (ann, anns), (thief, thiefs) = begin(), begin()
        ann.get(thiefs, 401).shows("another login")
        admin.stranger().get(anns, 401).shows("no login")
        thief.get(anns.split("&")[0] + "&" + thiefs.split("&")[1], 401).shows("invalid_grant")
        thief.get(re.sub("code=[^&]*", "error=access_denied", thiefs), 401).shows("access_denied")
        provider.audience = "another"
        thief.get(thiefs, 401).shows("audience")
        provider.audience = "tarn"
        ann, anns = begin()
        ann.get(anns)
        ann.get(address("audit"))
        ann.get(address("login/begin", name="other"), 404)
    ann.get(address("login/begin", name="corp"), 503)
    ann.get(address("")).shows("identity provider corp")


def test_a_revocation_takes_one_grant_and_no_last_administrator(group: Group) -> None:
    admin = showcase.guarded(group)
    admin.post("/v1/lake/namespaces", {"namespace": ["shop"]})
    admin.user("ann", ("read", ON_SHOP))
    temporary = {"action": "grant", "subject": "ann", "privileges": ["read"], "on": ON_SHOP,
                 "condition": {"until": "2099-01-01T00:00:00Z"}}
    admin.post(MANAGE + "/access/changes", {"changes": [temporary]})
    visitor, page = admin.visitor(), address("grants", subject="ann")
    links = [html.unescape(link) for link in
             re.findall(r'href="([^"]*kind=revoke[^"]*)"', visitor.get(page).source)]
    (link,) = (link for link in links if "2099" in link)
    visitor.get(link).shows("2099", "Other grants and forbids stay")
    visitor.act(link)
    left = visitor.get(page)
    expect("Revoke" in left.links and "2099" not in left.text, left.text)
    own = visitor.get(address("grants", subject="admin", text="server")).links["Revoke"]
    visitor.act(own, 400).shows("lock out the last administrator")
