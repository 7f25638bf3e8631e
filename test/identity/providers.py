# SPDX-License-Identifier: Apache-2.0
"""Two real identity providers as child processes, with the same clients and the same user."""

import dataclasses
import json
import os
import signal
import subprocess
import time
from pathlib import Path
from typing import Any

import requests

from guarded import ROOT, TIMEOUT_S, nodes
import jvm

INSTALLED = ROOT / "build" / "identity"
SECRET = "secret-of-the-tests"  # of every account
LOGIN_CLIENT = "tarn-cli"
BRIEF_S = 6


@dataclasses.dataclass(frozen=True)
class Account:
    """A client with a secret, or a user with a password."""

    name: str
    group: str
    audience: str = "tarn"
    lifetime_s: int = 600


SERVICES = [Account("etl", "engineers"), Account("brief", "engineers", lifetime_s=BRIEF_S),
            Account("report", "analysts"), Account("mail", "engineers", audience="mail")]
PERSON = Account("analyst", "analysts", lifetime_s=BRIEF_S)


class Provider:
    """What both providers share. The object outlives the process."""

    name = ""
    issuer_path = ""
    group_prefix = ""
    start_timeout_s = TIMEOUT_S

    def __init__(self, folder: Path) -> None:
        self.port: int = nodes.free_ports(1)[0]
        self.issuer = f"http://127.0.0.1:{self.port}{self.issuer_path}"
        self.log = folder / f"provider-{self.port}.log"
        self.token_endpoint = ""
        self.process: subprocess.Popen[bytes] | None = None

    def prepare(self) -> list[str]:
        """Writes what the process needs, and returns its command."""
        raise NotImplementedError

    def start(self) -> None:
        """Returns when the provider answers."""
        # Keycloak would look for SSSD on the system's D-Bus.
        environment = {**os.environ, "DBUS_SYSTEM_BUS_ADDRESS": f"unix:path={self.log}.no-bus",
                       "JAVA_OPTS_APPEND": " ".join(jvm.SHORT_LIVED)}
        with self.log.open("ab") as log:
            self.process = subprocess.Popen(self.prepare(), stdin=subprocess.DEVNULL, stdout=log,
                                            stderr=log, env=environment, start_new_session=True)
        path = f"{self.issuer_path}/.well-known/openid-configuration"
        deadline = time.monotonic() + self.start_timeout_s
        while nodes.http_status(self.port, path) != 200:
            if self.process.poll() is not None or time.monotonic() > deadline:
                raise RuntimeError(f"{self.name} did not start:\n{nodes.tail(self.log)}")
            time.sleep(0.05)
        found = requests.get(f"http://127.0.0.1:{self.port}{path}", timeout=TIMEOUT_S)
        self.token_endpoint = found.json()["token_endpoint"]

    def stop(self) -> None:
        """Kills the process with its children, if it runs."""
        if self.process is not None and self.process.poll() is None:
            os.killpg(self.process.pid, signal.SIGKILL)
            self.process.wait()

    def setting(self, name: str = "corp") -> str:
        """The value of --oidc. Without a leeway, a token ends when it says."""
        return f"{name}={self.issuer},audience=tarn,client-id={LOGIN_CLIENT},leeway=0"

    def group(self, group: str, name: str = "corp") -> str:
        """The subject of a group."""
        return f"group:{name}~{self.group_prefix}{group}"

    def token(self, client: str) -> str:
        """A new token of one of SERVICES."""
        answer = requests.post(self.token_endpoint, {"grant_type": "client_credentials"},
                               auth=(client, SECRET), timeout=TIMEOUT_S)
        assert answer.status_code == 200, answer.text
        return str(answer.json()["access_token"])


class OidcProvider(Provider):
    """The npm package oidc-provider. It signs with ES256."""

    name = "oidc-provider"

    def prepare(self) -> list[str]:
        packages = INSTALLED / "provider"
        if not (packages / "installed").exists():
            raise RuntimeError("oidc-provider is not installed; run ./dev setup test")
        realm = {"services": [dataclasses.asdict(service) for service in SERVICES],
                 "person": dataclasses.asdict(PERSON), "secret": SECRET,
                 "login_client": LOGIN_CLIENT}
        return ["node", str(Path(__file__).parent / "provider" / "main.mjs"), str(packages),
                str(self.port), json.dumps(realm)]


class Keycloak(Provider):
    """Keycloak with its database in memory. It signs with RS256."""

    name = "keycloak"
    issuer_path = "/realms/lake"
    group_prefix = "/"
    start_timeout_s = 600
    home = INSTALLED / "keycloak"

    @classmethod
    def is_installed(cls) -> bool:
        """Whether ./dev setup keycloak has run."""
        return (cls.home / "installed").exists()

    def prepare(self) -> list[str]:
        imports = self.home / "data" / "import"
        imports.mkdir(parents=True, exist_ok=True)
        (imports / "lake-realm.json").write_text(json.dumps(keycloak_realm()))
        return [str(self.home / "bin" / "kc.sh"), "start", "--optimized", "--import-realm",
                "--cache=local", "--http-enabled=true", "--hostname-strict=false",
                "--http-host=127.0.0.1", f"--http-port={self.port}"]


def keycloak_mapper(kind: str, config: dict[str, str]) -> dict[str, Any]:
    """A rule that adds a claim to access tokens."""
    return {"name": kind, "protocol": "openid-connect", "protocolMapper": f"oidc-{kind}-mapper",
            "config": {"access.token.claim": "true", **config}}


def keycloak_client(client: str, account: Account) -> dict[str, Any]:
    """A client whose tokens have the audience and the lifetime of the account."""
    is_public = client == LOGIN_CLIENT
    return {
        "clientId": client, "secret": SECRET, "publicClient": is_public,
        "serviceAccountsEnabled": not is_public, "standardFlowEnabled": False,
        "defaultClientScopes": ["basic", "profile", "roles"],
        "optionalClientScopes": ["catalog", "offline_access"],
        "attributes": {"access.token.lifespan": str(account.lifetime_s),
                       "oauth2.device.authorization.grant.enabled": str(is_public).lower()},
        "protocolMappers": [
            keycloak_mapper("audience", {"included.custom.audience": account.audience}),
            keycloak_mapper("group-membership", {"claim.name": "groups", "full.path": "true"})],
    }


def keycloak_realm() -> dict[str, Any]:
    """The realm with SERVICES and PERSON. Each group also has a role of its name."""
    groups = sorted({account.group for account in [*SERVICES, PERSON]})
    services = [{"username": f"service-account-{service.name}", "enabled": True,
                 "serviceAccountClientId": service.name, "groups": [f"/{service.group}"]}
                for service in SERVICES]
    person = {"username": PERSON.name, "enabled": True, "groups": [f"/{PERSON.group}"],
              "email": "analyst@example.org", "firstName": "Test", "lastName": "User",
              "realmRoles": ["offline_access"],
              "credentials": [{"type": "password", "value": SECRET}]}
    return {
        "realm": "lake", "enabled": True, "oauth2DevicePollingInterval": 1,
        "attributes": {"CreateDefaultClientScopes": "true"},
        "clientScopes": [{"name": "catalog", "protocol": "openid-connect"}],
        "roles": {"realm": [{"name": group} for group in groups]},
        "groups": [{"name": group, "realmRoles": [group]} for group in groups],
        "clients": [*(keycloak_client(service.name, service) for service in SERVICES),
                    keycloak_client(LOGIN_CLIENT, PERSON)],
        "users": [*services, person],
    }
