# SPDX-License-Identifier: Apache-2.0
"""A forbid never fails open: unknown groups, stopping a user, subjects that are mistakes."""

import concurrent.futures
import urllib.parse
from typing import Any

from gateway import BAD_TOKEN, DENIED, Gateway, b64, keys
from issuer import Issuer
from lab import MANAGE, ORDERS, SERVER, SHOP, Client, Json, Lab, change, on, properties, view_body
from trio import Patient, Trio
from waiting import until
from webhook_receiver import receiver

CHANGES, WHOAMI = MANAGE + "/access/changes", MANAGE + "/access/whoami"
OVERAGE: Json = {"_claim_names": {"groups": "src1"}}
WHY = "the provider has left the groups out"


def session(admin_port: int, token: str | None) -> dict[str, str]:
    """The cookie of a login at the console."""
    answer = Client(admin_port).gets(
        303, "POST", "/console/login", urllib.parse.urlencode({"token": token}).encode(),
        {"Content-Type": "application/x-www-form-urlencoded",
         "Origin": f"http://127.0.0.1:{admin_port}"})
    return {"Cookie": answer.headers["Set-Cookie"].split(";")[0]}


def member(role: str, subject: str) -> Json:
    return {"action": "add-member", "role": role, "subject": subject}


def test_unknown_groups_through_a_follower(lab: Lab) -> None:
    issuer = Issuer(lab)
    trio = Trio(lab, *issuer.flags)
    admin, follower = trio.admin, trio.group.followers()[-1]
    for name in ("shop.orders", "shop.salaries", "shop.open"):
        admin.table(name)
    admin.change(change("grant", "everyone", "write alter", on("namespace", "shop")),
                 change("grant", "everyone", "write", keys("/")),
                 change("grant", "group:corp~leads", "drop", on("namespace", "shop")),
                 *({"action": "create-role", "role": name} for name in ("outer", "inner")),
                 member("inner", "group:corp~temps"), member("outer", "role:inner"),
                 change("forbid", "role:outer", "alter", on("table", "shop.orders")),
                 change("forbid", "group:corp~temps", "describe", on("table", "shop.salaries")),
                 change("forbid", "group:corp~temps", "write", keys("/closed/")))
    staff, many = (Patient(follower.api, issuer.token("ann", **claims))
                   for claims in ({"groups": ["staff"]}, OVERAGE))
    for method, body in (("GET", None), ("POST", properties({"k": "v"}))):
        staff.ok(method, SHOP + "/tables/salaries", body)
        many.ok(method, SHOP + "/tables/open", body)
        hidden, absent = (many.gets(404, method, f"{SHOP}/tables/{name}", body).body
                          for name in ("salaries", "nothing"))
        assert hidden.replace(b"salaries", b"nothing") == absent and WHY.encode() in hidden, hidden
    staff.ok("POST", ORDERS, properties({"k": "v"}))
    many.lacks(WHY, "POST", ORDERS, properties({"k": "v"}))
    many.lacks("drop", "DELETE", SHOP + "/tables/open")
    me = many.ok("GET", WHOAMI)
    assert me["subjects"] == ["user:corp~ann", "everyone"] and WHY in me["unknown-groups"], me
    for client, refusal in ((staff, ""), (many, DENIED)):
        token = Gateway(follower.api).ok("auth/authenticate", name="any", password=client.token)
        etcd = Gateway(follower.api, token["token"])
        assert [etcd.error("kv/put", key=key) for key in ("/a", "/closed/a")] == ["", refusal]
        page = Client(follower.admin).gets(
            200, "GET", "/console/namespace?warehouse=lake&name=shop", None,
            session(follower.admin, client.token)).body
        assert b"orders" in page and (b"salaries" in page) == (client is staff), page
    admin.change(change("forbid", "group:corp~temps", "all", on("warehouse")))
    hidden, absent = (many.gets(404, "GET", f"/v1/{name}/namespaces").body
                      for name in ("lake", "pond"))
    assert hidden.replace(b"lake", b"pond") == absent, (hidden, absent)


def test_the_groups_of_an_author_are_unknown(lab: Lab) -> None:
    issuer = Issuer(lab)
    admin = lab.shop(*issuer.flags)
    admin.grant("corp~ann", "create", on("namespace", "shop"))
    admin.grant("corp~ann", "read", on("table", "vault.salaries"), grant_option=True)
    Client(admin.port, issuer.token("ann", groups=["temps"])).ok(
        "POST", SHOP + "/views", view_body("sums"))
    engine = admin.user("engine", "read", on("view", "shop.sums"))
    admin.grant("engine", "delegate", SERVER)
    through = "/v1/lake/namespaces/vault/tables/salaries?referenced-by=shop%1Fsums"
    engine.ok("GET", through)
    admin.change(change("forbid", "group:corp~temps", "read", on("namespace", "vault")))
    engine.gets(404, "GET", through)


def test_one_forbid_stops_a_user(lab: Lab) -> None:
    admin = lab.shop()
    eve, ports = admin.user("eve", "own"), lab.node
    etcd, root = Gateway(eve.port, eve.token), Gateway(admin.port, admin.token)
    lease = etcd.ok("lease/grant", TTL=600)["ID"]
    watch = etcd.stream("watch", create_request={"key": "/a"})
    assert not next(watch).get("canceled")
    cookie = session(ports.admin_port, eve.token)
    requests: list[Any] = [
        ("GET", "/v1/config"), ("GET", ORDERS), ("POST", ORDERS, properties({"k": "v"})),
        ("POST", "/v1/lake/events", {}), ("GET", MANAGE + "/info"), ("GET", MANAGE + "/warehouse"),
        ("GET", MANAGE + "/tasks"), ("POST", MANAGE + "/tasks", {"kind": "load", "queue": "q"}),
        ("GET", WHOAMI), ("GET", MANAGE + "/access/tokens"),
        ("POST", MANAGE + "/access/tokens", {"user": "eve2"}),
        ("POST", CHANGES, {"changes": [change("unforbid", "eve", "all", SERVER)]})]
    for request in requests:
        eve.ok(*request)
    position = eve.ok("POST", "/v1/lake/events", {})["continuation-token"]
    with concurrent.futures.ThreadPoolExecutor() as pool:
        waiting = pool.submit(eve.at(eve.port).send, "POST", "/v1/lake/events",
                              {"continuation-token": position, "wait-ms": 20000})
        admin.change(change("forbid", "eve", "all", SERVER))
        admin.namespace("later")
        assert waiting.result().status == 401
    for request in requests:
        assert b"user:eve is stopped" in eve.gets(401, *request).body
    assert admin.audit()[-1]["outcome"] == "denied"
    eve.at(ports.admin_port).gets(401, "GET", "/v1/cluster")
    Client(ports.admin_port).gets(401, "GET", "/console/", None, cookie)
    calls: list[Any] = [
        *((f"lease/{name}", {"ID": lease}) for name in ("keepalive", "timetolive", "revoke")),
        ("lease/grant", {"TTL": 5}), ("lease/leases", {}), ("kv/range", {"key": "/a"}),
        ("kv/txn", {}), ("lock/lock", {"name": b64("/l")}), ("maintenance/status", {}),
        ("cluster/member/list", {}), ("watch", {"create_request": {"key": "/a"}})]
    for path, message in calls:
        assert etcd.error(path, **message) == BAD_TOKEN, path
    assert "failed" in Gateway(eve.port).error("auth/authenticate", name="eve", password=eve.token)
    root.ok("kv/put", key="/a")
    assert [each.get("message") for each in watch] == [BAD_TOKEN]
    admin.change(change("unforbid", "eve", "all", SERVER))
    eve.ok("GET", ORDERS)


def test_a_stop_holds_the_webhooks_of_a_user(lab: Lab) -> None:
    admin, hooks = lab.shop(), MANAGE + "/warehouse/lake/webhooks"
    server = lab.stack.enter_context(receiver())
    admin.user("eve", "own").ok("POST", hooks, {"name": "h", "url": server.url,
                                                "allow-private-endpoint": True})
    admin.table("shop.before")
    until(lambda: server.tables() == ["before"])
    admin.change(change("forbid", "eve", "all", SERVER))
    admin.table("shop.after")
    until(lambda: "user:eve is stopped" in admin.ok("GET", hooks + "/h")["error"])
    assert server.tables() == ["before"]
    admin.change(change("unforbid", "eve", "all", SERVER))
    admin.ok("POST", hooks + "/h/resume")
    until(lambda: server.tables() == ["before", "after"])


def test_a_stop_ends_the_progress_of_a_watch(lab: Lab) -> None:
    admin = lab.serve("--watch-progress-interval", "100ms")
    eve = Gateway(admin.port, admin.user("eve", "read", keys("/")).token)
    watch = eve.stream("watch", create_request={"key": "/a", "progress_notify": True})
    assert not next(watch).get("canceled")
    admin.change(change("forbid", "eve", "all", SERVER))
    until(lambda: next(watch).get("message") == BAD_TOKEN)


def test_subjects_that_are_mistakes(lab: Lab) -> None:
    admin = lab.shop(*Issuer(lab).flags)
    shop = on("namespace", "shop")
    admin.change({"action": "create-role", "role": "analysts"},
                 member("analysts", "group:corp~/sales"), member("analysts", "corp~ann"))
    for subject, said in (("analysts", "role:analysts is"), ("Everyone", "everyone is"),
                          ("group:crop~a", "no identity provider crop"), ("crop~a", "crop"),
                          ("group:cert~a", "no groups"), ("acme/bob", "no tenant acme"),
                          ("corp~/sales", "group:corp~/sales is"), ("ann", "user:corp~ann is"),
                          ("group:corp~sales", "group:corp~/sales is"),
                          ("group:corp~ann", "user:corp~ann is"), ("group:corp~a ", "a blank")):
        for one in (change("grant", subject, "read", shop), change("forbid", subject, "read", shop),
                    member("analysts", subject)):
            assert said.encode() in admin.gets(400, "POST", CHANGES, {"changes": [one]}).body, one
            admin.ok("POST", CHANGES, {"changes": [one], "as-written": True, "dry-run": True})
    admin.user("deputy", "own")
    for subject, said in (("alcie", "would stop nobody"), ("admin", "would stop you"),
                          ("everyone", "would lock out the last administrator")):
        stop = {"changes": [change("forbid", subject, "all", SERVER)]}
        assert said.encode() in admin.gets(400, "POST", CHANGES, stop).body
    admin.user("analysts")
    admin.change(change("grant", "new", "read", shop), change("revoke", "crop~a", "read", shop),
                 *(change("forbid", subject, "read", shop)
                   for subject in ("analysts", "new", "corp~bob", "cert~etl", "group:corp~new")))
    # The user of a tenant learns nothing about the names of others.
    admin.change({"action": "create-tenant", "tenant": "acme"},
                 {"action": "set-tenant", "on": on("warehouse"), "tenant": "acme"})
    root = admin.user("acme/root", "own", {"type": "tenant", "name": "acme"})
    root.change(*(change("forbid", subject, "read", shop)
                  for subject in ("alcie", "beta/bob", "group:corp~sales")))
    admin.user("acme/bob")
    assert b"user:acme/bob is" in root.gets(
        400, "POST", CHANGES, {"changes": [change("forbid", "bob", "read", shop)]}).body


def test_an_administrator_can_revoke_every_forbid(lab: Lab) -> None:
    admin = lab.shop()
    eve = admin.user("eve", "create", on("namespace", "shop"))
    lead = admin.user("lead", "own", on("warehouse"))
    eve.table("shop.hers")
    hers, path = on("table", "shop.hers"), SHOP + "/tables/hers"
    eve.change(change("forbid", "everyone", "all", hers))
    admin.gets(404, "GET", path)
    undo = change("unforbid", "everyone", "all", hers)
    for client in (eve, lead):
        client.gets(404, "POST", CHANGES, {"changes": [undo]})
    admin.change(undo)
    admin.ok("GET", path)
