# SPDX-License-Identifier: Apache-2.0
"""Tenants: each has an administrator of its own, and none sees another."""

import os
import subprocess

from lab import MANAGE, SERVER, Client, Json, Lab, change, on

CHANGES = MANAGE + "/access/changes"


def tenant(name: str) -> Json:
    return {"type": "tenant", "name": name}


def role(action: str, name: str, **more: str) -> Json:
    return {"action": action, "role": name, **more}


def settle(admin: Client, name: str) -> Client:
    """A tenant with a warehouse of the same name, a table, a role and a user; its administrator."""
    admin.ok("POST", MANAGE + "/warehouse", {"name": name})
    admin.change({"action": "create-tenant", "tenant": name},
                 {"action": "set-tenant", "tenant": name, "on": on("warehouse", warehouse=name)})
    owner = admin.user(f"{name}/root", "own", tenant(name))
    owner.namespace("shop", name)
    owner.table("shop.orders", name)
    owner.change(role("create-role", f"{name}/readers"),
                 role("add-member", f"{name}/readers", subject=f"{name}/etl"),
                 change("grant", f"role:{name}/readers", "read", tenant(name)))
    return owner


def test_a_tenant_manages_itself(lab: Lab) -> None:
    admin = lab.serve()
    owner = settle(admin, "one")
    etl = owner.user("one/etl")
    etl.ok("GET", "/v1/one/namespaces/shop/tables/orders")
    etl.lacks("drop", "DELETE", "/v1/one/namespaces/shop/tables/orders")
    etl.lacks("grant", "POST", MANAGE + "/access/tokens", {"user": "one/other"})
    owner.lacks("grant", "POST", MANAGE + "/access/tokens", {"user": "admin"})
    owner.lacks("own", "POST", CHANGES, {"changes": [
        {"action": "set-tenant", "tenant": "one", "on": on("warehouse")}]})
    for outsider in ("everyone", "admin"):
        owner.lacks("grant", "POST", CHANGES,
                    {"changes": [role("add-member", "one/readers", subject=outsider)]})
    who = owner.ok("POST", MANAGE + "/access/who-can",
                   {"privilege": "read", "on": on("table", "shop.orders", "one")})["grants"]
    assert ("role:one/readers", tenant("one")) in [(each["subject"], each["on"]) for each in who]


def test_tenants_do_not_see_each_other(lab: Lab) -> None:
    admin = lab.serve()
    one, two = settle(admin, "one"), settle(admin, "two")
    # No grant leads through the wall.
    admin.grant("everyone", "read", SERVER)
    two.grant("one/root", "own", on("table", "shop.orders", "two"))
    for path in ("/warehouse", "/access/tenants", "/access/roles", "/access/tokens"):
        body = one.gets(200, "GET", MANAGE + path).body
        assert b"one" in body and b"two" not in body and b"lake" not in body, body
    assert b"two" not in one.gets(200, "POST", MANAGE + "/access/grants", {}).body
    token = two.ok("GET", MANAGE + "/access/tokens")["tokens"][0]["id"]
    one.gets(404, "DELETE", f"{MANAGE}/access/tokens/{token}")

    def attempts(name: str) -> list[tuple[str, str, Json | None]]:
        changes = [role("create-role", f"{name}/x"), role("drop-role", f"{name}/readers"),
                   role("add-member", f"{name}/readers", subject="one/root"),
                   change("grant", "one/root", "read", tenant(name)),
                   change("grant", f"role:{name}/readers", "read", tenant("one")),
                   {"action": "revoke-all", "subject": f"{name}/root", "on": tenant(name)}]
        return [("GET", f"/v1/{name}/namespaces/shop/tables/orders", None),
                ("GET", f"/v1/config?warehouse={name}", None),
                ("POST", MANAGE + "/access/tokens", {"user": f"{name}/root"}),
                ("POST", MANAGE + "/access/grants", {"on": tenant(name)}),
                ("POST", MANAGE + "/access/who-can", {"privilege": "read", "on": tenant(name)}),
                *(("POST", CHANGES, {"changes": [each]}) for each in changes)]

    for real, unreal in zip(attempts("two"), attempts("six")):
        hidden, missing = one.gets(404, *real), one.gets(404, *unreal)
        assert hidden.body.replace(b"two", b"six") == missing.body, (hidden, missing)


def test_a_dropped_tenant_stays_dropped(lab: Lab) -> None:
    admin = lab.serve()
    owner = settle(admin, "one")
    environment = {**os.environ, "TARN_URI": f"http://127.0.0.1:{admin.port}",
                   "TARN_TOKEN": admin.token or ""}

    def tarn(code: int, *words: str) -> str:
        run = subprocess.run([lab.binary, *words], env=environment, capture_output=True, text=True)
        assert run.returncode == code, run
        return run.stdout

    assert tarn(0, "tenant", "ls").split()[-2:] == ["one", "one"]
    tarn(0, "grant", "audit", "on", "tenant", "one", "to", "one/auditor")
    (lab.folder / "all.yaml").write_text(tarn(0, "access", "export"))
    assert "tenant one" in (lab.folder / "all.yaml").read_text()
    assert "tenant" not in tarn(0, "access", "diff", str(lab.folder / "all.yaml"))
    tarn(4, "tenant", "drop", "one", "--yes")
    tarn(0, "tenant", "release", "one")
    owner.gets(404, "GET", "/v1/one/namespaces/shop/tables/orders")  # in spite of its `own`
    tarn(0, "tenant", "drop", "one", "--yes")
    owner.gets(401, "GET", MANAGE + "/access/whoami")
    tarn(4, "tenant", "create", "one")
    tarn(0, "role", "drop", "one/readers", "--yes")
    tarn(0, "tenant", "create", "two")
    tarn(0, "tenant", "add", "two", "one")


def test_the_rate_of_a_tenant(lab: Lab) -> None:
    admin = lab.serve("--limits.tenant-rate", "5")
    admin.change(*({"action": "create-tenant", "tenant": name} for name in ("one", "two")))
    users = [admin.user(f"one/u{number}") for number in range(10)]
    answers = [user.send("GET", MANAGE + "/info") for _ in range(100) for user in users]
    refused = [answer for answer in answers if answer.status == 429]
    assert refused and refused[0].headers["Retry-After"] and b"tenant-rate" in refused[0].body
    admin.user("two/u").ok("GET", MANAGE + "/info")
