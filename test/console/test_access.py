# SPDX-License-Identifier: Apache-2.0
"""Who may see what in the console."""

import base64
import json
import os
import pathlib
import time

import showcase
from cryptography.hazmat.primitives import hashes
from cryptography.hazmat.primitives.asymmetric import padding, rsa
from harness import Group, expect
from showcase import MANAGE
from visitor import Visitor, address
from waiting import until

ORDERS = {"type": "table", "warehouse": "lake", "namespace": ["shop"], "name": "orders"}
SERVER = {"type": "server"}


def test_each_page_answers_as_the_api(group: Group) -> None:
    admin = showcase.guarded(group)
    pages = showcase.fill(admin)
    pages["hidden"] = address("table", warehouse="lake", name="shop.salaries")
    orders = "/v1/lake/namespaces/shop/tables/orders"
    routes = dict.fromkeys(("table", "schema", "history", "refs", "files"), orders) | {
        "cluster": "/v1/cluster", "warehouse": MANAGE + "/warehouse/lake",
        "namespace": "/v1/lake/namespaces/shop", "jobs": MANAGE + "/jobs",
        "hidden": "/v1/lake/namespaces/shop/tables/salaries", "job": MANAGE + "/jobs/nightly",
        "view": "/v1/lake/namespaces/shop/views/large_orders", "audit": MANAGE + "/audit",
        "task": f"{MANAGE}/tasks/{pages['task'].split('=')[1]}",
        "pipeline": MANAGE + "/warehouse/lake/pipelines/clicks"}
    users = {"nobody": admin.user("nobody"), "reader": admin.user("reader", ("read", ORDERS)),
             "describer": admin.user("describer", ("describe", ORDERS)), "admin": admin} | {
        each: admin.user(each, (each, SERVER)) for each in ("operate", "work", "audit")}
    seen = set()
    for user in users.values():
        visitor = user.visitor()
        for name, route in routes.items():
            code = (user.status_at_admin_port(route) if name == "cluster"
                    else user.send("GET", route)[0])
            visitor.get(pages[name], code)
            seen.add(code)
    expect(seen == {200, 403, 404}, seen)
    for path in pages.values():
        expect("orders" not in admin.stranger().get(path, 401).text, "without a login")

    reader = users["reader"].visitor()
    expect("secret" not in reader.get("/console/").shows("shop.orders").source, "first page")
    found = reader.get(address("search", q="*")).rows
    expect([row[0] for row in found] == ["shop", "shop.orders"], found)
    expect(len(admin.visitor().get(address("search", q="orders")).rows) == 3, "the others exist")
    for name in ("warehouse", "namespace", "grants", "tasks", "pipelines"):
        source = reader.get(pages[name]).source
        for hidden in ("secret", "salaries", "large_orders", "nightly", "clicks", "user:admin"):
            expect(hidden not in source, f"{name} shows {hidden}")
    reader.get(pages["grants"]).shows("user:reader")
    missing = reader.get(pages["hidden"].replace("salaries", "nothing"), 404)
    expect(reader.get(pages["hidden"], 404).text == missing.text.replace("nothing", "salaries"),
           "a hidden table looks like a missing one")
    reader.get(pages["files"]).shows(".parquet")
    described = users["describer"].visitor().get(pages["files"]).shows("cannot be shown")
    expect(".parquet" not in described.source, "files need read")


def test_the_session(group: Group) -> None:
    admin = showcase.administrator(showcase.single(group))
    user = admin.user("ann", ("operate", SERVER))
    visitor, cluster = admin.stranger(), address("cluster")
    for wrong in ("tarn_" + "0" * 64, user.token[:-1], "a.b.c", showcase.MARKUP):
        page = visitor.send("POST", "/console/login", {"token": wrong})
        expect(page.status == 401 and not visitor.cookie and wrong not in page.source, wrong)
    for wanted, given in (("/console/jobs?kind=a", "/console/jobs?kind=a"),
                          ("//example.org", "/console/"), ("/console/\\a", "/console/")):
        page = visitor.send("POST", "/console/login", {"token": user.token, "next": wanted})
        expect(page.headers["location"] == given, f"after the login: {page.headers['location']}")
    cookie = page.headers["set-cookie"]
    expect(cookie.split("; ")[1:] == ["Path=/console/", "HttpOnly", "SameSite=Strict"], cookie)
    expect(user.token[5:] not in cookie + admin.node.said(), "the token is not kept")
    policy = visitor.get(cluster).headers["content-security-policy"]
    expect("default-src 'none'" in policy and "frame-ancestors 'none'" in policy
           and "unsafe" not in policy, policy)

    proxied = admin.stranger().send("GET", cluster, None,
                                    {"authorization": f"Bearer {user.token}"})
    expect(proxied.status == 200, "a header needs no session")

    # The cookie opens nothing else, neither as a cookie nor as a token.
    visitor.get("/v1/cluster", 401)
    at_api = Visitor(admin.node.api)
    at_api.cookie = visitor.cookie
    at_api.get(MANAGE + "/info", 401)
    as_token = showcase.Client(admin.node, visitor.cookie.split("=")[1])
    expect(as_token.send("GET", MANAGE + "/info")[0] == 401, "the cookie is no token")
    for path, headers in (("/console/logout", {"origin": "http://127.0.0.1:1"}),
                          ("/console/login", {"sec-fetch-site": "cross-site"})):
        expect(visitor.send("POST", path, {"token": admin.token}, headers).status == 403, headers)
    framed = {"sec-fetch-site": "cross-site", "sec-fetch-mode": "navigate",
              "sec-fetch-dest": "iframe"}
    expect(visitor.send("GET", cluster, None, framed).status == 403, "a frame of another site")

    kept = visitor.cookie
    visitor.send("POST", "/console/logout")
    visitor.cookie = kept
    visitor.get(cluster, 401)
    first = user.visitor()
    others = [user.visitor() for _ in range(16)]
    first.get(cluster, 401)  # a user has 16 sessions
    others[0].get(cluster)
    admin.post(MANAGE + "/access/changes",
               {"changes": [{"action": "revoke-all", "subject": "ann"}]})
    others[0].get(cluster, 403)
    token = user.send("GET", MANAGE + "/access/tokens")[1]["tokens"][0]["id"]
    expect(admin.send("DELETE", f"{MANAGE}/access/tokens/{token}")[0] == 204, "revoked")
    others[0].get(address("warehouses"), 401)


def encoded(data: bytes) -> str:
    return base64.urlsafe_b64encode(data).decode().rstrip("=")


def test_a_providers_token_under_tls(group: Group) -> None:
    key = rsa.generate_private_key(65537, 2048)
    keys, tls = pathlib.Path(group.folder, "keys.json"), os.path.join(group.folder, "tls")
    keys.write_text(json.dumps({"keys": [{
        "kty": "RSA", "kid": "k", "e": "AQAB",
        "n": encoded(key.public_key().public_numbers().n.to_bytes(256, "big"))}]}))

    def token(seconds: int) -> str:
        claims = {"iss": "http://127.0.0.1:1", "aud": "tarn", "sub": "ann",
                  "exp": int(time.time()) + seconds}
        text = ".".join(encoded(json.dumps(each).encode())
                        for each in ({"alg": "RS256", "kid": "k"}, claims))
        return f"{text}.{encoded(key.sign(text.encode(), padding.PKCS1v15(), hashes.SHA256()))}"

    node = showcase.single(group, "--oidc",
                           f"corp=http://127.0.0.1:1,audience=tarn,leeway=0,jwks={keys}")
    showcase.administrator(node)
    node.stop()
    group.tarn("cert", "ca", "--out", tls)
    group.tarn("cert", "node", "--out", tls, "--name", "n1", "--host", "127.0.0.1")
    node.extra += ["--tls.cert", f"{tls}/n1.crt", "--tls.key", f"{tls}/n1.key"]
    node.start()
    visitor = Visitor(node.admin, f"{tls}/ca.crt")
    page = visitor.send("POST", "/console/login", {"token": token(600)})
    expect(page.headers.get("set-cookie", "").endswith("; Secure"), f"{page.headers} {page.text}")
    expect("user:corp~ann" in visitor.get(address("warehouses")).source, "the user's name")
    expect(visitor.send("POST", "/console/login", {"token": token(-5)}).status == 401, "expired")
    until(lambda: visitor.send("POST", "/console/login", {"token": token(2)}).status == 303,
          "a login with a short token")
    until(lambda: visitor.send("GET", address("warehouses")).status == 401,
          "the session ends with its token")
