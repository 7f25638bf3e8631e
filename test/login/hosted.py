# SPDX-License-Identifier: Apache-2.0
"""`tarn login` at mocks of Google, Auth0 and Entra ID, which refuse what their documentation
refuses; keys through a proxy."""

import json
import socket
import socketserver
import threading
import time
from typing import Any

from logins import change_profile
from provider import Provider
from terminal import Terminal

DEVICE_GRANT = "urn:ietf:params:oauth:grant-type:device_code"


class Google(Provider):
    """Its access tokens are no JWTs. A refresh gives no new refresh token."""

    def tokens(self) -> dict[str, Any]:
        self.issued += 1
        return {"access_token": "ya29.opaque", "expires_in": 3599, "id_token": self.sign(
            aud="cli", sub="1", hd="example.org", email="ann@example.org", email_verified=True,
            at_hash="h", iat=int(time.time()))}

    def answer(self, path: str, form: dict[str, str]) -> tuple[int, Any]:
        if path == "/device":
            if not set(form["scope"].split()) <= {"openid", "email", "profile"}:
                return 400, {"error": "invalid_scope"}
            return 200, {"device_code": "d", "user_code": "ABCD", "interval": 1, "expires_in": 1800,
                         "verification_url": f"{self.url}/confirm"}
        if path != "/token":
            return super().answer(path, form)
        if (form.get("client_id"), form.get("client_secret")) != ("cli", "GOCSPX-1"):
            return 401, {"error": "invalid_client"}
        if (form["grant_type"], form.get("refresh_token")) == ("refresh_token", "1//r"):
            return 200, self.tokens()
        if (form["grant_type"], form.get("device_code")) != (DEVICE_GRANT, "d"):
            return 400, {"error": "invalid_grant"}
        if self.polls:
            return 428, {"error": self.polls.pop()}
        return 200, {**self.tokens(), "refresh_token": "1//r"}


class Auth0(Provider):
    """Its issuer ends with a slash. A token is a JWT only if the login names an API."""

    asked: str | None = None

    def tokens(self) -> dict[str, Any]:
        claims: dict[str, Any] = {"aud": [self.asked, f"{self.url}/userinfo"], "sub": "auth0|1",
                                  "scope": "openid", "https://example.org/roles": ["sales"]}
        return {"access_token": self.sign(**claims) if self.asked else "opaque", "expires_in": 60}

    def answer(self, path: str, form: dict[str, str]) -> tuple[int, Any]:
        if path == "/device":
            self.asked = form.get("audience")
            if self.asked not in (None, "https://tarn.example.org"):
                return 403, {"error": "access_denied", "error_description": "Service not found"}
        status, answer = super().answer(path, form)
        return 403 if status == 400 else status, answer


class AllTenants(Provider):
    """Entra ID below /common/v2.0: discovery names a pattern, and a token its tenant."""

    def tokens(self) -> dict[str, Any]:
        return {"access_token": self.sign(iss=f"{self.url}/t1/v2.0", aud="tarn", tid="t1", oid="o1",
                                          scp="catalog"), "expires_in": 3599}

    def answer(self, path: str, form: dict[str, str]) -> tuple[int, Any]:
        return super().answer(path.removeprefix("/common/v2.0"), form)


def login_at_google(terminal: Terminal) -> None:
    google = Google(terminal.at_end)
    google.polls = ["authorization_pending"]
    terminal.serve_shop(f"--oidc 'g={google.url},audience=cli,client-id=cli,require=hd=example.org,"
                        "public-client-secret=GOCSPX-1,token-type=id,scope=openid email,"
                        "subject-claim=email'")
    terminal.tarn("login", "logged in as user:g~ann@example.org")
    assert json.loads(terminal.profiles.read_text())["profiles"]["default"]["expires-ms"] < (
        time.time() + 300) * 1000, "the ID token's own end counts"
    for issued in (2, 3):
        change_profile(terminal, expires_ms=1)
        terminal.tarn("whoami", "user:g~ann@example.org")
        assert google.issued == issued
    terminal.tarn("logout")
    assert "GOCSPX" not in terminal.profiles.read_text()


def login_at_auth0_and_all_tenants(terminal: Terminal) -> None:
    auth0, entra = Auth0(terminal.at_end), AllTenants(terminal.at_end)
    auth0.issuer, entra.issuer = f"{auth0.url}/", entra.url + "/{tenantid}/v2.0"
    terminal.serve_shop(
        f"--oidc a={auth0.issuer},audience=https://tarn.example.org,client-id=cli,"
        f"groups-claim=https://example.org/roles --oidc ms={entra.url}/common/v2.0,audience=tarn,"
        "client-id=cli,require=tid=t1,subject-claim=oid")
    terminal.tarn("login --issuer a", "logged in as user:a~auth0|1")
    terminal.tarn("whoami", "group:a~sales")
    terminal.tarn("login --issuer ms", "logged in as user:ms~o1")


def keys_through_a_proxy(terminal: Terminal) -> None:
    provider = Provider(terminal.at_end)
    heads: list[bytes] = []

    class Proxy(socketserver.BaseRequestHandler):
        def handle(self) -> None:
            heads.append(self.request.recv(65536))
            with socket.create_connection(("127.0.0.1", provider.port)) as onward:
                onward.sendall(heads[-1].replace(provider.url.encode(), b"", 1))
                self.request.sendall(b"".join(iter(lambda: onward.recv(65536), b"")))

    proxy = terminal.at_end.enter_context(socketserver.TCPServer(("127.0.0.1", 0), Proxy))
    threading.Thread(target=proxy.serve_forever, args=(0.05,)).start()
    terminal.at_end.callback(proxy.shutdown)
    terminal.environment["NO_PROXY"] = "*"
    terminal.serve_shop(f"--oidc corp={provider.url},audience=tarn,"
                        f"proxy=http://me:word@127.0.0.1:{proxy.server_address[1]}")
    terminal.tarn("whoami", "user:corp~ann", TARN_TOKEN=provider.tokens()["access_token"])
    assert len(heads) == 2 and all(b"Proxy-Authorization: Basic bWU6d29yZA==" in h for h in heads)


CASES = [login_at_google, login_at_auth0_and_all_tenants, keys_through_a_proxy]
