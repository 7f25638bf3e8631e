# SPDX-License-Identifier: Apache-2.0
"""A revocation takes what it names, and never the last administrator."""

import os
import subprocess

from gateway import Gateway
from lab import MANAGE, ORDERS, SERVER, Client, Json, Lab, change, on

CHANGES, TOKENS = MANAGE + "/access/changes", MANAGE + "/access/tokens"
END = "2099-01-01T00:00:00Z"
LOCKED_OUT = "lock out the last administrator"


def tarn(lab: Lab, client: Client, words: str) -> str:
    done = subprocess.run([lab.binary, *words.split()], capture_output=True, text=True, timeout=60,
                          env={**os.environ, "TARN_URI": lab.node.uri,
                               "TARN_TOKEN": client.token or ""})
    return done.stdout + done.stderr


def test_one_grant_of_several(lab: Lab) -> None:
    admin, orders = lab.shop(), on("table", "shop.orders")
    ann = admin.user("ann")
    kinds: dict[str, Json] = {
        "--unconditional": {}, f"--until {END}": {"until": END},
        "--network 127.0.0.0/8": {"network": "127.0.0.0/8"}}

    def left() -> list[str]:
        listed = admin.ok("POST", MANAGE + "/access/grants", {"subject": "ann"})["grants"]
        return [flags for flags, condition in kinds.items()
                for each in listed if (each.get("condition") or {}) == condition]

    for action, undo, flag in ("grant", "revoke", ""), ("forbid", "unforbid", "--forbid"):
        for flags, condition in kinds.items():
            for way in "api", "command":
                admin.change(*(change(action, "ann", "read", orders, condition=each)
                               for each in kinds.values()))
                if way == "api":
                    admin.change(change(undo, "ann", "read", orders, condition=condition))
                else:
                    tarn(lab, admin, f"revoke read on table shop.orders from ann {flag} {flags}")
                assert left() == [each for each in kinds if each != flags], (action, way, flags)
        admin.change(change(undo, "ann", "read", orders))
        assert left() == []

    admin.grant("ann", "read", orders)
    admin.grant("ann", "read", orders, grant_option=True)
    assert "nothing changed" in tarn(
        lab, admin, f"revoke read on table shop.orders from ann --until {END}")
    assert "name its privileges" in tarn(lab, admin, f"revoke all on server from ann --until {END}")
    tarn(lab, admin, "revoke read on table shop.orders from ann --grant-option")
    ann.ok("GET", ORDERS + "/credentials")
    ann.gets(403, "POST", CHANGES, {"changes": [change("grant", "admin", "read", orders)]})


def test_the_last_administrator_stays(lab: Lab) -> None:
    admin = lab.serve()

    def is_refused(*changes: Json) -> None:
        for is_dry in True, False:
            answer = admin.gets(400, "POST", CHANGES,
                                {"changes": changes, "as-written": True, "dry-run": is_dry})
            assert LOCKED_OUT.encode() in answer.body, (changes, answer)

    def token_of(user: str) -> str:
        return next(f"{TOKENS}/{each['id']}" for each in admin.ok("GET", TOKENS)["tokens"]
                    if each["user"] == f"user:{user}")

    # None of these could take over: a grant that ends, a user without a token, an empty role.
    admin.user("guest")
    admin.grant("guest", "own", SERVER, condition={"until": END})
    admin.user("gone", "own")
    admin.ok("DELETE", token_of("gone"))
    admin.change({"action": "create-role", "role": "admins"},
                 change("grant", "role:admins", "own", SERVER))
    resign = change("revoke", "admin", "own", SERVER)
    is_refused(resign)
    is_refused({"action": "revoke-all", "subject": "admin"})
    is_refused(change("forbid", "admin", "all", SERVER))
    is_refused(change("forbid", "everyone", "grant", SERVER, condition={"from": END}))
    assert LOCKED_OUT.encode() in admin.gets(400, "DELETE", token_of("admin")).body
    assert LOCKED_OUT in tarn(lab, admin, "revoke own on server from admin")

    member = {"role": "admins", "subject": "admin"}
    admin.change({"action": "add-member", **member}, resign)
    is_refused({"action": "remove-member", **member})
    is_refused({"action": "drop-role", "role": "admins"})
    (lab.folder / "none.yaml").write_text("roles: {}\n")
    assert LOCKED_OUT in tarn(lab, admin, f"access apply {lab.folder}/none.yaml --yes")
    etcd = Gateway(admin.port, admin.token)
    etcd.ok("auth/user/add", name="admin", password="of-etcd")
    for path, message in (("role/delete", {"role": "admins"}), ("user/delete", {"name": "admin"}),
                          ("user/revoke", {"name": "admin", "role": "admins"})):
        assert LOCKED_OUT in etcd.error(f"auth/{path}", **message), path

    heir = admin.user("heir", "grant")
    admin.change({"action": "drop-role", "role": "admins"})
    heir.grant("heir", "own", SERVER)
