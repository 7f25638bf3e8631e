# SPDX-License-Identifier: Apache-2.0
"""An identity provider with the device code flow and the code flow. Each code and each refresh
token works once.
"""

import base64
import contextlib
import hashlib
import json
import threading
import time
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from typing import Any
from urllib.parse import parse_qsl, urlencode

from cryptography.hazmat.primitives import hashes
from cryptography.hazmat.primitives.asymmetric import padding, rsa


def encode(data: bytes) -> str:
    return base64.urlsafe_b64encode(data).rstrip(b"=").decode()


class Provider:
    """`polls` are the errors with which it answers before it gives tokens."""

    def __init__(self, at_end: contextlib.ExitStack) -> None:
        self.key = rsa.generate_private_key(65537, 2048)
        self.polls: list[str] = []
        self.poll_times: list[float] = []
        self.bearers: list[str | None] = []
        self.issued = 0
        self.audience = "tarn"
        self.redirects: list[str] = []  # that the client has registered
        self.codes: dict[str, dict[str, str]] = {}
        provider = self

        class Handler(BaseHTTPRequestHandler):
            def do_GET(self) -> None:
                form = self.rfile.read(int(self.headers.get("content-length", 0))).decode()
                provider.bearers.append(self.headers.get("authorization"))
                status, answer = provider.answer(self.path, dict(parse_qsl(form)))
                body = (answer if isinstance(answer, str) else json.dumps(answer)).encode()
                self.send_response(status)
                self.send_header("content-type",
                                 "text/html" if isinstance(answer, str) else "application/json")
                self.send_header("content-length", str(len(body)))
                self.end_headers()
                self.wfile.write(body)

            do_POST = do_GET

            def log_message(self, format: str, *args: Any) -> None:
                pass

        server = ThreadingHTTPServer(("127.0.0.1", 0), Handler)
        threading.Thread(target=server.serve_forever, args=(0.05,)).start()
        at_end.callback(server.server_close)
        at_end.callback(server.shutdown)
        self.port = server.server_address[1]
        self.url = self.issuer = f"http://127.0.0.1:{self.port}"

    def sign(self, **claims: Any) -> str:
        """A token that lives for five minutes."""
        claims = {"iss": self.issuer, "exp": int(time.time()) + 300, **claims}
        text = ".".join(encode(json.dumps(part).encode())
                        for part in ({"alg": "RS256", "kid": "1"}, claims))
        return f"{text}.{encode(self.key.sign(text.encode(), padding.PKCS1v15(), hashes.SHA256()))}"

    def tokens(self) -> dict[str, Any]:
        """The answer of the token endpoint."""
        self.issued += 1
        token = self.sign(aud=self.audience, sub="ann", groups=["/analysts"], jti=str(self.issued))
        return {"access_token": token, "expires_in": 300, "refresh_token": f"refresh+{self.issued}"}

    def authorize(self, query: dict[str, str]) -> tuple[int, Any]:
        """A page whose link stands for the user's password."""
        wanted = {"response_type": "code", "client_id": "cli", "code_challenge_method": "S256"}
        if wanted.items() - query.items() or query["redirect_uri"] not in self.redirects or \
                "openid" not in query["scope"].split():
            return 400, {"error": "invalid_request"}
        code = f"c/{time.monotonic_ns()}"
        self.codes[code] = query
        back = urlencode({"code": code, "state": query["state"]})
        return 200, f'<main><a href="{query["redirect_uri"]}?{back}">I am ann</a></main>'

    def redeem(self, form: dict[str, str]) -> tuple[int, Any]:
        """RFC 6749, 4.1.3, and RFC 7636, 4.6."""
        asked, verifier = self.codes.pop(form["code"], {}), form["code_verifier"]
        if asked.get("redirect_uri") != form["redirect_uri"] or not 43 <= len(verifier) <= 128 or \
                asked["code_challenge"] != encode(hashlib.sha256(verifier.encode()).digest()):
            return 400, {"error": "invalid_grant"}
        return 200, self.tokens()

    def answer(self, path: str, form: dict[str, str]) -> tuple[int, Any]:
        """Status and body."""
        if path == "/.well-known/openid-configuration":
            return 200, {"issuer": self.issuer, "jwks_uri": f"{self.url}/keys",
                         "authorization_endpoint": f"{self.url}/authorize",
                         "token_endpoint": f"{self.url}/token",
                         "device_authorization_endpoint": f"{self.url}/device"}
        if path == "/keys":
            modulus = encode(self.key.public_key().public_numbers().n.to_bytes(256, "big"))
            return 200, {"keys": [{"kty": "RSA", "kid": "1", "n": modulus, "e": "AQAB"}]}
        if path.startswith("/authorize?"):
            return self.authorize(dict(parse_qsl(path.split("?", 1)[1])))
        if form.get("client_id") != "cli":
            return 404, {}
        if form.get("grant_type") == "authorization_code":
            return self.redeem(form)
        if path == "/device":
            return 200, {"device_code": "d&1", "user_code": "ABCD-EFGH", "interval": 1,
                         "verification_uri": f"{self.url}/confirm", "expires_in": 60}
        if form.get("device_code") == "d&1":
            self.poll_times.append(time.monotonic())
            if not self.polls:
                return 200, self.tokens()
            error = self.polls.pop(0)
            return 500 if error == "server_error" else 400, {"error": error}
        if form.get("refresh_token") == f"refresh+{self.issued}":
            return 200, self.tokens()
        return 400, {"error": "invalid_grant"}
