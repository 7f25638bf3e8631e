# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash
# What the pages on access control take as given.

# A node with the table shop.orders and with access control. The reader is the administrator.
given_guarded_shop() {
    given_shop && tarn auth init --data ./tarn-data >/dev/null 2>&1
}

# A stand-in for Keycloak at 127.0.0.1:8080. Whoever logs in is `analyst`, and a client with a
# secret is `etl`. test/identity has the real Keycloak.
given_provider() {
    PYTHONPATH=$DOCS_ROOT/test/login python - <<'PYTHON' >"$HOME/provider.log" 2>&1 &
import contextlib
import json
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from urllib.parse import parse_qsl
from provider import Provider

provider = Provider(contextlib.ExitStack())
provider.url = provider.issuer = "http://127.0.0.1:8080/realms/lake"


class Handler(BaseHTTPRequestHandler):
    def do_GET(self):
        form = dict(parse_qsl(self.rfile.read(int(self.headers["content-length"] or 0)).decode()))
        if self.path.endswith("/token"):
            who = {"sub": "etl"} if form["grant_type"] == "client_credentials" else {
                "sub": "analyst", "groups": ["/analysts"]}
            status, answer = 200, {"access_token": provider.sign(aud="tarn", **who),
                                   "token_type": "Bearer", "expires_in": 300}
        else:
            path = self.path.removeprefix("/realms/lake")
            status, answer = provider.answer(path, {"client_id": "cli"})
        body = json.dumps(answer).encode()
        self.send_response(status)
        self.send_header("content-type", "application/json")
        self.send_header("content-length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)

    do_POST = do_GET


ThreadingHTTPServer(("127.0.0.1", 8080), Handler).serve_forever()
PYTHON
    given_eventually curl http://127.0.0.1:8080/realms/lake/keys
}

# The cluster of docs/operations/cluster.md, with that page's functions, and the namespace shop.
given_cluster_by_hand() {
    eval "$(sed -n '/^start() {$/,/^for i in 1 2 3; do ready/p' \
        "$DOCS_ROOT/docs/operations/cluster.md")" && tarn ns create shop
}
