# SPDX-License-Identifier: Apache-2.0
"""etcd's Auth service: the same answers as etcd's, on top of tarn's roles and grants."""

import json
import os
import pathlib
import shutil
import subprocess
import types
from typing import Any, Callable

from gateway import BAD_TOKEN, DENIED, NO_TOKEN, Gateway, b64, keys
from lab import MANAGE, ORDERS, ROOT, SERVER, Client, Lab, Skip, change, initialize, nodes
from secured import MUTUAL, site_of
from test_audit import check_chain
from trio import Trio
from waiting import until

FAILED = "etcdserver: authentication failed, invalid user ID or password"
NOT_ENABLED = "etcdserver: authentication is not enabled"
SECRET = "correct.horse.battery"


def login(port: int, name: str, password: str = SECRET) -> Gateway:
    answer = Gateway(port).ok("auth/authenticate", name=name, password=password)
    return Gateway(port, answer["token"])


def claim(port: int) -> Gateway:
    """Does what etcd's manual says; root."""
    anybody = Gateway(port)
    anybody.ok("auth/user/add", name="root", password=SECRET)
    anybody.ok("auth/user/grant", user="root", role="root")
    anybody.ok("auth/enable")
    return login(port, "root")


def promote(lab: Lab) -> Client:
    """The owner of the node makes etcd's root an administrator too."""
    admin = initialize(lab.node.port, lab.node.data)
    admin.grant("role:root", "own", SERVER)
    return admin


def add(root: Gateway, name: str, *permissions: tuple[str, str, str]) -> Gateway:
    """A user with a role of the same name."""
    root.ok("auth/user/add", name=name, password=SECRET)
    root.ok("auth/role/add", name=name)
    root.ok("auth/user/grant", user=name, role=name)
    for kind, key, end in permissions:
        root.ok("auth/role/grant", name=name, perm={"permType": kind, "key": key, "range_end": end})
    return login(root.port, name)


def tarn(lab: Lab, token: str | None, *words: str) -> str:
    done = subprocess.run([lab.binary, *words], capture_output=True, text=True, timeout=60,
                          env={**os.environ, "TARN_URI": lab.node.uri, "TARN_TOKEN": token or ""})
    assert done.returncode == 0, (words, done.stdout, done.stderr)
    return done.stdout


# --- scripts that etcd passes too ---

def recipe(port: int) -> None:
    if shutil.which("etcdctl") is None:
        raise Skip("etcdctl is not installed")
    root, app = "--user root:pw", "--user app:a.b.c"
    for words, printed in (
            ("auth enable", "root user does not exist"),
            ("user add root:pw", "User root created"),
            ("user add app:a.b.c", "User app created"),
            ("role add app", "Role app created"),
            ("role grant-permission app readwrite /app/ --prefix", "Role app updated"),
            ("role grant-permission app read /one", "Role app updated"),
            ("role grant-permission app read a d", "Role app updated"),
            ("user grant-role app app", "Role app is granted to user app"),
            ("auth enable", "Authentication Enabled"),
            ("put /app/a 1", NO_TOKEN),
            ("--user app:wrong get /app/a", FAILED),
            (f"{app} put /app/a 1", "OK"),
            (f"{app} put /one 1", DENIED),
            (f"{app} user list", DENIED),
            (f"{app} role get app", "KV Read:\n\t[/app/, /app0) (prefix /app/)\n\t/one\n\t[a, d)\n"
                                    "KV Write:\n\t[/app/, /app0) (prefix /app/)\n"),
            (f"{root} user list", "app\nroot\n"),
            (f"{root} user get root", "Roles: root"),
            (f"{root} role revoke-permission app /app/ --prefix", "is revoked from role app"),
            (f"{app} get /app/a", DENIED),
            (f"{root} auth disable", "Authentication Disabled"),
            ("get /app/a", "/app/a\n1\n"),
            ("--user app:wrong get /app/a", "/app/a\n1\n")):
        done = subprocess.run(
            ["etcdctl", "--endpoints", f"127.0.0.1:{port}", "--dial-timeout", "60s",
             "--command-timeout", "60s", *words.split()], stdout=subprocess.PIPE, text=True,
            stderr=subprocess.STDOUT, timeout=90, env={**os.environ, "ETCDCTL_API": "3"})
        assert printed in done.stdout, (words, done.stdout)


def refusals(port: int) -> None:
    anybody = Gateway(port)
    assert anybody.error("auth/authenticate", name="root", password=SECRET) == NOT_ENABLED
    assert not anybody.ok("auth/status").get("enabled")
    anybody.ok("auth/user/add", name="root", password=SECRET)
    assert anybody.error("auth/enable") == "etcdserver: root user does not have root role"
    anybody.ok("auth/role/add", name="root")
    anybody.ok("auth/user/grant", user="root", role="root")
    anybody.ok("auth/enable")
    root = login(port, "root")
    add(root, "app")
    root.ok("auth/user/add", name="silent", options={"no_password": True})
    before = root.ok("auth/status")
    calls: list[Any] = [
        ("user/add", {"password": "x"}, "user name is empty"),
        ("user/add", {"name": "app", "password": "x"}, "user name already exists"),
        *((f"user/{verb}", {"name": "no"}, "user name not found")
          for verb in ("get", "delete", "changepw", "revoke")),
        ("user/grant", {"user": "no", "role": "app"}, "user name not found"),
        ("user/grant", {"user": "app", "role": "no"}, "role name not found"),
        ("user/revoke", {"name": "app", "role": "root"}, "role is not granted to the user"),
        ("role/add", {}, "role name is empty"),
        ("role/add", {"name": "app"}, "role name already exists"),
        *((f"role/{verb}", {"role": "no"}, "role name not found")
          for verb in ("get", "delete", "revoke")),
        ("role/grant", {"name": "no", "perm": {"key": "a"}}, "role name not found"),
        ("role/revoke", {"role": "app", "key": "a"}, "permission is not granted to the role"),
        ("role/grant", {"name": "app"}, "permission not given"),
        *(("role/grant", {"name": "app", "perm": perm}, "invalid auth management")
          for perm in ({}, {"key": "b", "range_end": "a"}, {"key": "b", "range_end": "b"})),
        ("user/delete", {"name": "root"}, "invalid auth management"),
        ("role/delete", {"role": "root"}, "invalid auth management"),
        ("user/revoke", {"name": "root", "role": "root"}, "invalid auth management"),
        ("authenticate", {"name": "no", "password": "x"}, FAILED.removeprefix("etcdserver: "))]
    for path, message, text in calls:
        assert (got := root.error(f"auth/{path}", **message)) == f"etcdserver: {text}", (path, got)
    assert "authentication failed" in anybody.error("auth/authenticate", name="silent")
    assert root.ok("auth/status")["authRevision"] == before["authRevision"] and before["enabled"]
    root.ok("auth/role/delete", role="app")
    assert int(root.ok("auth/status")["authRevision"]) > int(before["authRevision"])
    assert "roles" not in root.ok("auth/user/get", name="app")
    assert root.ok("auth/role/list")["roles"] == ["root"]
    assert anybody.error("auth/user/list") == NO_TOKEN


def permissions(port: int) -> None:
    root = claim(port)
    app = add(root, "app", ("READ", "b", "d"), ("READWRITE", "d", "f"), ("READ", "f", ""),
              ("READ", "g", "h"), ("WRITE", "w", "x"), ("READ", "\xfe\x00", "\0"))
    for key, end, is_allowed in (("b", "f", True), ("c", "f\0", True), ("f", "", True),
                                 ("\xff", "\0", True), ("a", "c", False), ("c", "f\0\0", False),
                                 ("fa", "", False), ("b", "h", False), ("b", "\0", False),
                                 ("w", "", False), ("\xfe", "", False)):
        assert app.error("kv/range", key=key, range_end=end) == ("" if is_allowed else DENIED), key
    for path in ("kv/put", "kv/deleterange"):
        app.ok(path, key="w1")
        app.ok(path, key="e", prev_kv=True)
        assert app.error(path, key="w1", prev_kv=True) == app.error(path, key="c") == DENIED
    assert app.error("kv/txn", compare=[{"key": b64("w1")}]) == DENIED
    assert app.error("kv/deleterange", key="c", range_end="e") == DENIED
    root.ok("auth/role/grant", name="app", perm={"key": "d", "range_end": "f"})  # replaces it
    root.ok("auth/role/revoke", role="app", key="f")
    assert app.error("kv/put", key="e") == app.error("kv/range", key="f") == DENIED
    assert app.ok("auth/role/get", role="app")["perm"] == [
        *({"key": b64(key), "range_end": b64(end)} for key, end in ("bd", "df", "gh")),
        {"permType": "WRITE", "key": b64("w"), "range_end": b64("x")},
        {"key": b64("\xfe\x00"), "range_end": b64("\0")}]
    root.ok("auth/user/revoke", name="app", role="app")
    assert app.error("kv/range", key="b") == DENIED


SCRIPTS: list[Callable[[int], None]] = [recipe, refusals, permissions]


def test_the_recipe_of_etcdctl(lab: Lab) -> None:
    recipe(lab.start().port)


def test_refusals(lab: Lab) -> None:
    refusals(lab.start().port)


def test_permissions(lab: Lab) -> None:
    permissions(lab.start().port)


def test_etcd_passes_these_scripts(lab: Lab) -> None:
    binary = os.environ.get("ETCD", str(ROOT / "build/bench-etcd/etcd"))
    if not os.path.exists(binary):
        raise Skip("there is no etcd")
    for script in SCRIPTS:
        port, peer = nodes.free_ports(2)
        client, peers = f"http://127.0.0.1:{port}", f"http://127.0.0.1:{peer}"
        etcd = subprocess.Popen(
            [binary, "--data-dir", str(lab.folder / script.__name__), "--listen-client-urls",
             client, "--advertise-client-urls", client, "--listen-peer-urls", peers,
             "--initial-advertise-peer-urls", peers, "--initial-cluster", f"default={peers}",
             "--bcrypt-cost", "4"], stderr=subprocess.DEVNULL)
        lab.stack.callback(etcd.wait)
        lab.stack.callback(etcd.kill)
        until(lambda port=port: nodes.http_status(port, "/health") == 200)
        script(port)


# --- the other face ---

def test_both_faces(lab: Lab) -> None:
    root = claim(lab.start().port)
    app = add(root, "app", ("READWRITE", "/app/", "/app0"), ("READ", "/one", ""),
              ("WRITE", "a.", "c \xff"))
    promote(lab)
    admin, token = Client(root.port, root.token), root.token
    for words in ("write on keys /app/x", "read on key /one", "modify on range a%2E..c%20%FF"):
        assert "role:app" in tarn(lab, token, "who-can", *words.split()), words
    tarn(lab, token, *"grant read on range m..p to role:app".split())
    tarn(lab, token, *"revoke read on key /one from role:app".split())
    assert [each["key"] for each in app.ok("auth/role/get", role="app")["perm"]] == [
        b64("/app/"), b64("a."), b64("m")]
    file = lab.folder / "rights.yaml"
    file.write_text(tarn(lab, token, "access", "export"))
    before = admin.ok("POST", MANAGE + "/access/grants", {})
    root.ok("auth/role/delete", role="app")
    tarn(lab, token, "access", "apply", str(file), "--yes")
    assert admin.ok("POST", MANAGE + "/access/grants", {}) == before
    for privilege in ("read", "write", "modify"):  # each of these forbids stops changes
        forbid = change("forbid", "app", privilege, {"type": "key", "name": "b"})
        admin.change(forbid)
        assert app.error("kv/put", key="b") == DENIED and not app.error("kv/put", key="bb")
        admin.change(forbid | {"action": "unforbid"})
    for kind, name in (("range", "a..b"), ("range", "b..a"), ("range", "a"), ("key", ""),
                       ("key", "%61"), ("key", "%"), ("key", "k" * 201),
                       ("range", "a" * 200 + ".." + "c" * 33)):
        admin.gets(400, "POST", MANAGE + "/access/changes",
                   {"changes": [change("grant", "app", "read", {"type": kind, "name": name})]})
    tarn(lab, token, "role", "remove", "app", "app")
    assert "roles" not in root.ok("auth/user/get", name="app")
    assert app.error("auth/user/add", name="more", password=SECRET) == DENIED
    records = admin.audit()
    check_chain(records)
    seen = [(each.get("user"), each.get("detail"), each["outcome"]) for each in records]
    assert seen[0] == (None, "add user root", "ok"), seen
    assert seen[2] == (None, "auth enable: access control on", "ok"), seen
    assert ("user:root", "grant modify to role app", "ok") in seen, seen
    assert seen[-1] == ("user:app", "add user more", "denied"), seen


def test_who_may_call(lab: Lab) -> None:
    admin = lab.serve()
    root = Gateway(admin.port, admin.token)
    add(root, "app", ("READ", "k", ""))
    calls: list[Any] = [
        *(("grant own", path, {"name": "no"}) for path in ("user/delete", "user/changepw")),
        ("grant own", "user/add", {"name": "app"}), ("grant own", "role/add", {"name": "app"}),
        *(("grant own", path, {"name": "acme/new"}) for path in ("user/add", "role/add")),
        ("grant own", "user/grant", {"user": "app", "role": "app"}),
        ("grant own", "user/revoke", {"name": "app", "role": "no"}),
        ("grant own", "role/delete", {"role": "no"}),
        ("grant own", "role/grant", {"name": "app", "perm": {"key": "k"}}),
        ("grant own", "role/revoke", {"role": "app", "key": "no"}),
        *(("grant own audit", path, {"name": "app", "role": "app"})
          for path in ("user/get", "user/list", "role/get", "role/list")),
        ("own", "enable", {}), ("own", "disable", {})]
    admin.change({"action": "create-tenant", "tenant": "acme"})
    users = {"tenant": admin.user("acme/root", "own", {"type": "tenant", "name": "acme"}),
             "keys": admin.user("keys", "write", keys(""))}
    users |= {name: admin.user(name, name) for name in "write operate audit grant own".split()}
    for _ in range(2):  # the last call turns access control off, which changes nothing here
        for needs, path, message in calls:
            assert Gateway(admin.port).error(f"auth/{path}", **message) == NO_TOKEN, path
            for name, user in users.items():
                got = Gateway(admin.port, user.token).error(f"auth/{path}", **message)
                assert (got != DENIED) == (name in needs.split()), (path, name, got)
    assert not Gateway(admin.port).ok("auth/status").get("enabled")

    admin.grant("lead", "read", keys("/team/"), grant_option=True)
    lead = Gateway(admin.port, admin.user("lead").token)
    root.ok("auth/role/grant", name="app", perm={"permType": "READWRITE", "key": "/team/w"})
    for kind, key, text in (("READ", "/team/a", ""), ("WRITE", "/team/a", DENIED),
                            ("READ", "/other", DENIED), ("READ", "/team/w", DENIED)):
        perm = {"permType": kind, "key": key}
        assert lead.error("auth/role/grant", name="app", perm=perm) == text, perm
    assert lead.error("auth/role/revoke", role="app", key="/team/w") == DENIED
    lead.ok("auth/role/revoke", role="app", key="/team/a")


def test_no_way_around_the_first_token(lab: Lab) -> None:
    anybody = Gateway(lab.start().port)
    anybody.ok("auth/user/add", name="early", password=SECRET)
    anybody.ok("auth/user/grant", user="early", role="root")
    anybody.ok("auth/role/grant", name="root", perm={"key": "k"})
    anybody.ok("auth/disable")
    assert anybody.error("auth/authenticate", name="early", password=SECRET) == NOT_ENABLED
    admin = initialize(anybody.port, lab.node.data)
    assert anybody.error("auth/authenticate", name="early", password=SECRET) == FAILED
    for listed in (admin.ok("POST", MANAGE + "/access/grants", {}),
                   *(admin.ok("GET", f"{MANAGE}/access/{part}") for part in ("roles", "tokens"))):
        assert "early" not in json.dumps(listed) and "root" not in json.dumps(listed), listed
    admin.change({"action": "create-role", "role": "root"})  # a role like any other
    add(Gateway(admin.port, admin.token), "app")
    Gateway(admin.port, admin.token).ok("auth/user/grant", user="app", role="root")
    assert login(admin.port, "app").error("kv/range", key="k") == DENIED

    anybody = Gateway(lab.start("--auth").port)
    assert anybody.ok("auth/status")["enabled"]
    for path in ("user/add", "role/add", "enable"):
        assert anybody.error(f"auth/{path}", name="root") == NO_TOKEN


def test_root_gets_nothing_of_the_catalog(lab: Lab) -> None:
    anybody = Client(lab.start().port)
    anybody.namespace("shop")
    anybody.table("shop.orders")
    root = claim(anybody.port)
    app, as_root = add(root, "admin", ("READ", "k", "")), Client(root.port, root.token)
    assert root.ok("auth/user/list")["users"] == ["admin", "root"]

    def check_root() -> None:
        anybody.gets(401, "GET", ORDERS)
        as_root.gets(404, "GET", ORDERS)
        as_root.gets(403, "POST", MANAGE + "/access/tokens", {"user": "owner"})
        as_root.gets(403, "POST", MANAGE + "/access/changes",
                     {"changes": [change("grant", "root", "read", SERVER)]})
        root.ok("kv/put", key="k")
        root.ok("maintenance/defragment")
        app.ok("kv/range", key="k")
    check_root()
    assert anybody.ok("GET", MANAGE + "/access") == {"enabled": True, "initialized": False}

    first = Client(root.port, pathlib.Path(lab.node.data, "bootstrap.token").read_text().strip())
    assert b"--name" in first.gets(400, "POST", MANAGE + "/access/init", {}).body
    owner = initialize(root.port, lab.node.data, "owner")
    first.gets(401, "POST", MANAGE + "/access/init", {"name": "second"})
    owner.ok("GET", ORDERS)
    check_root()
    for path, message in (("user/add", {"name": "owner", "password": SECRET}), ("disable", {}),
                          ("user/grant", {"user": "admin", "role": "root"})):
        assert root.error(f"auth/{path}", **message) == DENIED, path
    owner.grant("role:root", "grant", SERVER)
    root.ok("auth/user/add", name="more", password=SECRET)


def test_passwords(lab: Lab) -> None:
    root = claim(lab.start("--log-level", "debug").port)
    app, anybody = add(root, "app", ("READ", "k", "")), Gateway(root.port)
    admin = promote(lab)
    assert login(root.port, "app").token == app.token != root.token
    assert len(admin.ok("GET", MANAGE + "/access/tokens")["tokens"]) == 3
    root.ok("auth/user/changepw", name="app", password=SECRET)
    assert app.error("kv/range", key="k") == BAD_TOKEN
    app, other = login(root.port, "app"), Gateway(root.port, admin.user("app", "own", SERVER).token)
    app.ok("kv/range", key="k")
    root.ok("auth/user/delete", name="app")
    assert app.error("kv/range", key="k") == other.error("kv/range", key="k") == BAD_TOKEN
    root.ok("auth/user/add", name="app", password=SECRET)
    assert login(root.port, "app").error("kv/range", key="k") == DENIED
    for message in ({"password": "x" * 1025}, {"password": root.token}, {"name": "a b"},
                    {"hashedPassword": "x" * 48}, {"name": "everyone"}, {"name": "cert~a"},
                    {"name": "no/a"}):
        assert root.error("auth/user/add", **{"name": "new", **message}), message

    def attempt(name: str, password: str) -> str:
        return next(anybody.stream("auth/authenticate", name=name, password=password))["message"]
    assert [attempt("app", SECRET + "!") for _ in range(10)] == [FAILED] * 10
    until(lambda: attempt("app", SECRET + "!") == "etcdserver: too many requests")
    for _ in range(12):  # neither other users nor right passwords count
        assert "token" in next(anybody.stream("auth/authenticate", name="root", password=SECRET))
    texts = [json.dumps(admin.audit()).encode(), lab.log().encode(),
             *nodes.contents_below(lab.node.data, 100 << 20).values()]
    assert not any(each.encode() in text for each in (SECRET, root.token or "") for text in texts)


def test_a_hash_of_bcrypt(lab: Lab) -> None:
    """It is set through a follower, holds on every node, and is not stored."""
    hashed = "$2a$04$tarntarntarntarntarnt.0NPIuSHEUSuM/T.pSUH67AVjweiZmEG"  # of SECRET
    of_nothing = "$2a$04$tarntarntarntarntarnt.PO.jOMaNLvHmILK.rLGTFZ6PY31InIS"
    trio = Trio(lab)
    port = trio.group.followers()[0].api
    root = Gateway(port, trio.admin.token)
    root.ok("auth/user/add", name="app", hashedPassword=b64(hashed))
    root.ok("auth/user/add", name="empty", hashedPassword=b64(of_nothing))
    for node in trio.nodes:
        assert login(node.api, "app").error("kv/range", key="k") == DENIED
        assert not any(hashed[29:].encode() in data
                       for data in nodes.contents_below(node.data, 100 << 20).values())
    for name, password in (("app", "wrong"), ("app", hashed[29:]), ("app", SECRET + "\0more"),
                           ("app", "x" * 1000), ("empty", "")):
        assert Gateway(port).error("auth/authenticate", name=name, password=password) == FAILED
    for wrong in (hashed.replace("$04$", "$15$"), hashed.replace("$2a$", "$6$$"), hashed[:57]):
        assert "bcrypt" in root.error("auth/user/changepw", name="app", hashedPassword=b64(wrong))
    root.ok("auth/user/changepw", name="empty", hashedPassword=b64(hashed))
    login(port, "empty")
    root.ok("auth/user/changepw", name="app", password="another")
    login(port, "app", "another")


def test_certificates(lab: Lab) -> None:
    target = types.SimpleNamespace(node=types.SimpleNamespace(binary=lab.binary))
    site = lab.stack.enter_context(site_of(target))
    site.serve(*MUTUAL)
    etl, root = Client(site.api), Client(site.api)
    for client in (etl, root):
        client.connection = site.connect(site.context("tls/etl"))
    for name in ("root", "etl"):
        root.ok("POST", "/v3/auth/user/add", {"name": name, "options": {"no_password": True}}
                if name == "etl" else {"name": name, "password": SECRET})
        root.ok("POST", "/v3/auth/user/grant", {"user": name, "role": "root"})
    etl.gets(403, "POST", MANAGE + "/access/tokens", {"user": "etl"})  # no administrator yet
    root.ok("POST", "/v3/auth/enable", {})
    etl.ok("POST", "/v3/kv/put", {"key": b64("k")})
    root.token = root.ok("POST", "/v3/auth/authenticate",
                         {"name": "root", "password": SECRET})["token"]
    for path, message in (("delete", {"name": "etl"}), ("add", {"name": "etl", "password": SECRET}),
                          ("grant", {"user": "etl", "role": "root"})):
        root.ok("POST", f"/v3/auth/user/{path}", message)
        etl.gets(403, "POST", "/v3/kv/put", {"key": b64("k")})


def test_a_login_holds_on_every_node(lab: Lab) -> None:
    trio = Trio(lab)
    root = Gateway(trio.group.followers()[0].api, trio.admin.token)
    token = add(root, "app", ("READWRITE", "k", "")).token
    for node in trio.nodes:
        Gateway(node.api, token).ok("kv/put", key="k")
    root.ok("auth/user/changepw", name="app", password="another")
    for node in trio.nodes:
        assert Gateway(node.api, token).error("kv/range", key="k") == BAD_TOKEN
        login(node.api, "app", "another").ok("kv/range", key="k")
