# SPDX-License-Identifier: Apache-2.0
"""The first administrator, tokens and the ways to send them, certificates, the rate limit."""

import base64
import json
import pathlib
import secrets
import subprocess
import time
import types
import urllib.parse

import judge
import secured
from harness import Response, assert_error, uuid7
from lab import MANAGE, ORDERS, SERVER, SHOP, Client, Lab, append, initialize, on
from node import contents_below
from waiting import until

INIT, TOKENS, WHOAMI = (f"{MANAGE}/access/{name}" for name in ("init", "tokens", "whoami"))


def basic(user: str, password: str | None) -> dict[str, str]:
    return {"Authorization": "Basic " + base64.b64encode(f"{user}:{password}".encode()).decode()}


def login(port: int, headers: dict[str, str] | None = None, **form: str | None) -> Response:
    return Client(port).send(
        "POST", "/v1/oauth/tokens", urllib.parse.urlencode(form).encode(),
        {"Content-Type": "application/x-www-form-urlencoded", **(headers or {})})


def altered(token: str | None) -> str:
    assert token
    return token[:-1] + ("0" if token[-1] != "0" else "1")


def test_the_first_token_works_once(lab: Lab) -> None:
    node = lab.start()
    file = pathlib.Path(node.data, "bootstrap.token")
    assert file.stat().st_mode & 0o077 == 0
    nobody, first = Client(node.port), Client(node.port, file.read_text().strip())
    assert nobody.ok("GET", MANAGE + "/access") == {"enabled": False, "initialized": False}
    assert nobody.ok("GET", WHOAMI)["proof"] == "none"
    for client in (nobody, Client(node.port, altered(first.token))):
        client.gets(401, "POST", INIT, {"name": "eve"})
    first.gets(401, "POST", TOKENS, {"user": "eve"})
    admin = initialize(node.port, node.data)
    assert admin.ok("GET", MANAGE + "/access") == {"enabled": True, "initialized": True}
    first.gets(401, "POST", INIT, {"name": "eve"})
    first.gets(401, "GET", "/v1/config")
    assert nobody.ok("GET", MANAGE + "/access")["enabled"]
    assert nobody.ok("GET", MANAGE + "/access/login") == {"issuers": []}
    assert admin.user("eve").send("POST", INIT, {"name": "eve"}).status in (401, 403)
    node.kill()
    file.write_text(f"{first.token}\n")
    node.start()
    first.at(node.port).gets(401, "POST", INIT, {"name": "eve"})

    recovery = Client(node.port, "tarn_recovery_" + secrets.token_hex(32))
    recovery.gets(401, "POST", INIT, {"name": "eve"})
    file.write_text(f"{recovery.token}\n")
    initialize(node.port, node.data, "second").namespace("shop")
    recovery.gets(401, "POST", INIT, {"name": "eve"})


def test_on_and_off(lab: Lab) -> None:
    node = lab.start()
    nobody = Client(node.port)
    nobody.namespace("shop")
    nobody.table("shop.orders")
    admin = initialize(node.port, node.data, enabled=False)
    etl = admin.user("etl")
    for enabled in (False, True, False):
        nobody.gets(401, "POST", MANAGE + "/access", {"enabled": enabled})
        etl.gets(403, "POST", MANAGE + "/access", {"enabled": enabled})
        admin.ok("POST", MANAGE + "/access", {"enabled": enabled})
        nobody.gets(401, "POST", TOKENS, {"user": "admin"})
        etl.gets(403, "POST", TOKENS, {"user": "admin"})
        assert [client.send("GET", ORDERS).status for client in (nobody, etl, admin)] == \
            ([401, 404, 200] if enabled else [200] * 3)


def test_a_node_that_demands_it_from_the_start(lab: Lab) -> None:
    node = lab.start("--auth")
    Client(node.port).gets(401, "GET", "/v1/lake/namespaces")
    Client(node.admin_port).gets(401, "GET", "/v1/cluster")
    admin = initialize(node.port, node.data, enabled=False)
    admin.namespace("shop")
    Client(node.port).gets(401, "GET", SHOP)
    admin.user("etl").gets(404, "GET", SHOP)
    # An address for documentation, which no machine has: without TLS it is refused by rule.
    refused = subprocess.run(
        [lab.binary, "serve", "--auth", "--data", str(lab.folder / "open"), "--listen",
         "192.0.2.1:0", "--admin", "127.0.0.1:0"], capture_output=True, text=True, timeout=60)
    assert refused.returncode != 0 and "tls" in refused.stderr.lower(), refused


def test_ways_to_send_a_token(lab: Lab) -> None:
    admin = lab.shop()
    etl, port = admin.user("etl", "read", on("namespace", "shop")), admin.port
    nobody, wrong = Client(port), altered(etl.token)
    for headers in (basic("etl", etl.token), {"Authorization": f"bearer {etl.token}"}):
        assert nobody.ok("GET", WHOAMI, None, headers)["user"] == "user:etl"
    for value in ("", "Bearer", "Bearer tarn_", f"Bearer {wrong}", f"Bearer {etl.token}0",
                  f"Bearer {str(etl.token)[:-1]}", "Bearer tarn-task:1:1", "Basic !", "Basic ZXRs",
                  basic("etl", wrong)["Authorization"], "Bearer " + "a." * 2000):
        answer = nobody.send("GET", ORDERS, None, {"Authorization": value})
        assert_error(answer, 401, "NotAuthorizedException")
        assert answer.headers["WWW-Authenticate"], value
    forgotten = Client(port, "None").send("GET", ORDERS)  # PyIceberg without a token
    assert "has sent none" in forgotten.json["error"]["message"], forgotten
    named = nobody.send("GET", WHOAMI, None, basic("admin", etl.token))
    assert named.status == 401 or named.json["user"] == "user:etl", named

    grant = {"grant_type": "client_credentials"}
    exchange = {"grant_type": "urn:ietf:params:oauth:grant-type:token-exchange",
                "subject_token_type": "urn:ietf:params:oauth:token-type:access_token"}
    for token, status in ((etl.token, 200), (wrong, 401)):
        for answer in (login(port, None, **grant, client_id="etl", client_secret=token),
                       login(port, basic("etl", token), **grant),
                       login(port, None, **exchange, subject_token=token)):
            assert answer.status in (status, 400 if status == 401 else 200), answer
            assert answer.json.get("access_token") == (token if status == 200 else None), answer
    assert login(port, None, **grant).status in (400, 401)


def test_tokens_end(lab: Lab) -> None:
    admin = lab.shop()
    bob, eve = admin.user("bob"), admin.user("eve")
    (own,) = bob.ok("GET", TOKENS)["tokens"]
    assert own["user"] == "user:bob" and "token" not in own, own
    assert len(admin.ok("GET", TOKENS)["tokens"]) == 3
    foreign, missing = (eve.send("DELETE", f"{TOKENS}/{name}") for name in (own["id"], "0" * 16))
    assert foreign.status == missing.status in (403, 404), (foreign, missing)
    bob.gets(204, "DELETE", f"{TOKENS}/{own['id']}")
    bob.gets(401, "GET", "/v1/config")
    brief = Client(admin.port,
                   admin.ok("POST", TOKENS, {"user": "bob", "lifetime-seconds": 1})["token"])
    until(lambda: brief.send("GET", "/v1/config").status == 401)
    brief.gets(401, "POST", ORDERS, append())
    for ended in (bob, brief):
        assert login(admin.port, basic("bob", ended.token),
                     grant_type="client_credentials").status in (400, 401)
    for user in ("", "a" * 129, "a b", "role:r", "everyone", "corp~1", "cert~etl"):
        admin.gets(400, "POST", TOKENS, {"user": user})


def test_a_token_carries_a_fence(lab: Lab) -> None:
    admin = lab.shop()
    etl = admin.user("etl", "append", on("namespace", "shop"))
    admin.ok("POST", MANAGE + "/tasks", {"kind": "load", "queue": "q"})
    session = admin.ok("POST", MANAGE + "/workers", {"name": "w", "queues": ["q"]})["session"]
    (task,) = admin.ok("POST", MANAGE + "/workers/w/claim", {"session": session})["tasks"]
    fence = f"{task['id']}:{task['fence']}"
    Client(etl.port, f"tarn-task:{fence}").gets(401, "POST", ORDERS, append())
    fenced = Client(etl.port, f"{etl.token}~tarn-task:{fence}")
    fenced.lacks("work", "POST", ORDERS, append())
    admin.grant("etl", "work", SERVER)
    late = Client(etl.port, f"{etl.token}~tarn-task:{task['id']}:{task['fence'] + 1}")
    assert_error(late.send("POST", ORDERS, append()), 409, "TaskFencedException")
    fenced.ok("POST", ORDERS, append())
    fenced.lacks("drop", "DELETE", ORDERS)


def test_tokens_are_nowhere(lab: Lab) -> None:
    """Not in the log, the data folder, a backup, an error, a record or a metric."""
    node = lab.start("--log-level", "debug")
    first = pathlib.Path(node.data, "bootstrap.token").read_text().strip()
    admin = initialize(node.port, node.data)
    admin.namespace("shop")
    admin.table("shop.orders")
    key = {"Idempotency-Key": uuid7()}
    token = admin.ok("POST", TOKENS, {"user": "etl"}, key)["token"]
    admin.grant("etl", "append", on("namespace", "shop"))
    etl, nobody = Client(node.port, token), Client(node.port)
    answers = [etl.send("POST", ORDERS, append(), key), etl.send("DELETE", ORDERS),
               etl.send("POST", ORDERS, b"{"), etl.send("GET", "/v1/none"), etl.send("GET", WHOAMI),
               nobody.send("DELETE", ORDERS, None, basic("etl", token)),
               nobody.send("DELETE", ORDERS, None, basic(token, "etl")),
               Client(node.port, altered(token)).send("GET", ORDERS),
               Client(node.port, f"{token}~tarn-task:x").send("POST", ORDERS, append()),
               Client(node.port, f"{token}~tarn-task:1:1").send("POST", ORDERS, append()),
               etl.at(node.admin_port).send("GET", "/v1/cluster"),
               login(node.port, None, grant_type="password", client_secret=token),
               login(node.port, None, grant_type="client_credentials", client_id="etl",
                     client_secret=altered(token)),
               admin.send("GET", TOKENS), admin.send("GET", MANAGE + "/audit?after=0"),
               admin.send("POST", "/v1/lake/events", {}),
               Client(node.admin_port).send("GET", "/metrics")]
    backup = admin.at(node.admin_port).ok("POST", "/v1/snapshot")["path"]  # a backup is its copy
    places = {str(answer): answer.body + bytes(answer.headers) for answer in answers}
    places |= {path: data for path, data in contents_below(lab.folder).items()
               if not path.endswith("/bootstrap.token")}
    assert any(name.startswith(backup) for name in places)
    for secret in (first, str(admin.token), token):
        part = secret[-34:-2]  # a token begins with its id, which is no secret
        forms = [part.encode(), basic("etl", secret)["Authorization"][-40:].encode()]
        if set(part) <= set("0123456789abcdef"):
            forms.append(bytes.fromhex(part))
        found = [name for name, content in places.items() if any(f in content for f in forms)]
        assert not found, found


def test_the_admin_port(lab: Lab) -> None:
    admin = lab.shop()
    port = lab.node.admin_port
    for path in ("/readyz", "/livez", "/metrics"):
        Client(port).gets(200, "GET", path)
    operator = admin.user("ops", "operate")
    others = [admin.user("nobody"), admin.user("owner", "own", on("warehouse")),
              *(admin.user(name, name) for name in judge.ALL - {"operate", "own"})]
    for method, path, body in (
            ("GET", "/v1/cluster", None), ("POST", "/v1/snapshot", None),
            ("POST", "/v1/cluster/members", {}), ("POST", "/v1/cluster/transfer", {}),
            ("GET", "/v1/debug/recorder", None), ("GET", "/v1/debug/recorder?before=1", None),
            ("DELETE", "/v1/cluster/members/none", None)):
        Client(port).gets(401, method, path, body)
        for other in others:
            other.at(port).gets(403, method, path, body)
        assert operator.at(port).send(method, path, body).status not in (401, 403), path
    piece = f"/v1/snapshot/{1:020}-{0:020}/manifest/0"
    Client(port).gets(401, "GET", piece)
    for other in (operator, *others):
        other.at(port).gets(403, "GET", piece)
    admin.at(port).gets(404, "GET", piece)
    for other in others:
        other.gets(403, "GET", "/management/v1/admin-address")
    operator.gets(200, "GET", "/management/v1/admin-address")
    operator.gets(404, "GET", ORDERS)
    admin.revoke("ops", "operate", SERVER)
    operator.at(port).gets(403, "GET", "/v1/cluster")


def test_the_rate_limit(lab: Lab) -> None:
    """Whatever the machine's speed: never more than the rate allows, and always the burst."""
    admin = lab.serve("--limits.rate", "5")
    busy, again, other = admin.user("busy"), admin.user("busy"), admin.user("other")
    begin, served = time.monotonic(), 0
    while (answer := (busy, again)[served % 2].send("GET", "/v1/config")).status == 200:
        served += 1
        assert served <= 11 + 5 * (time.monotonic() - begin)
    assert_error(answer, 429)
    assert served >= 10 and int(answer.headers["Retry-After"]) >= 1, (served, answer.headers)
    for _ in range(10):
        other.ok("GET", "/v1/config")
    until(lambda: busy.send("GET", "/v1/config").status == 200)


def test_certificates(lab: Lab) -> None:
    target = types.SimpleNamespace(node=types.SimpleNamespace(binary=lab.binary))
    site = lab.stack.enter_context(secured.site_of(target))
    site.serve(*secured.MUTUAL, "--auth")

    def client(certificate: str | None, token: str | None = None) -> Client:
        made = Client(site.api, token)
        made.connection = site.connect(site.context(certificate))
        return made

    first = (site.folder / "n1" / "bootstrap.token").read_text().strip()
    admin = client(None, client(None, first).ok("POST", INIT, {"name": "admin"})["token"])
    admin.namespace("shop")
    client(None).gets(401, "GET", SHOP)
    etl = client("tls/etl")
    said = etl.ok("GET", WHOAMI)
    assert (said["user"], said["proof"]) == ("user:cert~etl", "certificate"), said
    admin.grant("etl", "describe", on("namespace", "shop"))
    etl.gets(404, "GET", SHOP)
    admin.grant("user:cert~etl", "describe", on("namespace", "shop"))
    etl.ok("GET", SHOP)
    etl.lacks("drop", "DELETE", SHOP)
    assert '"user:cert~etl"' in json.dumps(admin.audit()[-1])
    client("tls/etl", altered(admin.token)).gets(401, "GET", SHOP)
