# SPDX-License-Identifier: Apache-2.0
"""What the tests stand on: nodes with an administrator, clients with tokens, and request bodies."""

import contextlib
import http.client
import json
import logging
import pathlib
import random
import sys
import tempfile
import warnings
from typing import Any, Iterator

ROOT = pathlib.Path(__file__).resolve().parents[2]
sys.path += [str(ROOT / "test" / name) for name in ("clients", "openapi")]

import harness  # noqa: E402
import node as nodes  # noqa: E402
import runner  # noqa: E402
import traffic  # noqa: E402
from harness import SCHEMA, Response  # noqa: E402
from node import Node  # noqa: E402
from world import World  # noqa: E402

Json = dict[str, Any]
Skip = runner.Skip
MANAGE = "/management/v1"
SERVER: Json = {"type": "server"}
SHOP = "/v1/lake/namespaces/shop"
ORDERS = SHOP + "/tables/orders"


def on(kind: str, name: str = "", warehouse: str = "lake") -> Json:
    """An object of the access API, from a name such as `shop.orders`."""
    found: Json = {"type": kind, "warehouse": warehouse}
    levels = name.split(".")
    if kind in ("table", "view"):
        found["name"] = levels.pop()
    if kind != "warehouse":
        found["namespace"] = levels
    return found


def change(action: str, subject: str, privileges: str, target: Json, **more: Any) -> Json:
    """A grant, forbid, revoke or unforbid of privileges that are separated by spaces."""
    return {"action": action, "subject": subject, "privileges": privileges.split(), "on": target,
            **{name.replace("_", "-"): value for name, value in more.items()}}


def ident(name: str) -> Json:
    *levels, last = name.split(".")
    return {"namespace": levels, "name": last}


def rename(source: str, destination: str) -> Json:
    return {"source": ident(source), "destination": ident(destination)}


def commit(*updates: Json) -> Json:
    return {"requirements": [], "updates": list(updates)}


def properties(values: dict[str, str]) -> Json:
    return commit({"action": "set-properties", "updates": values})


def append(parent: int | None = None, sequence: int = 1, operation: str = "append",
           location: str = "file:///nowhere") -> Json:
    """The commit of one snapshot on top of `main`, as engines send it."""
    number = random.getrandbits(62)
    made = harness.snapshot(number, sequence, parent, location)
    made["summary"]["operation"] = operation
    return {"requirements": [{"type": "assert-ref-snapshot-id", "ref": "main",
                              "snapshot-id": parent}],
            "updates": [{"action": "add-snapshot", "snapshot": made},
                        {"action": "set-snapshot-ref", "ref-name": "main", "type": "branch",
                         "snapshot-id": number}]}


def append_to(metadata: Json, operation: str = "append") -> Json:
    head = metadata.get("refs", {}).get("main", {}).get("snapshot-id")
    return append(head, metadata["last-sequence-number"] + 1, operation, metadata["location"])


def table_body(name: str, **more: Any) -> Json:
    return {"name": name, "schema": SCHEMA, **more}


def view_body(name: str, **more: Any) -> Json:
    return {"name": name, "schema": SCHEMA, "properties": {}, "view-version": {
        "version-id": 1, "timestamp-ms": harness.now_ms(), "schema-id": 0, "summary": {},
        "default-namespace": [],
        "representations": [{"type": "sql", "sql": "select 1", "dialect": "spark"}]}, **more}


class Client:
    """One connection that stays open, and the token that goes with each request."""

    def __init__(self, port: int, token: str | None = None) -> None:
        self.port, self.token = port, token
        self.connection = http.client.HTTPConnection("127.0.0.1", port, timeout=60)

    def at(self, port: int) -> "Client":
        """The same user at another port."""
        return Client(port, self.token)

    def send(self, method: str, path: str, body: Any = None,
             headers: dict[str, str] | None = None) -> Response:
        """A body that is not bytes is sent as JSON."""
        head = {"Authorization": f"Bearer {self.token}"} if self.token else {}
        if body is not None:
            head["Content-Type"] = harness.JSON
            body = body if isinstance(body, bytes) else json.dumps(body).encode()
        try:
            self.connection.request(method, path, body, {**head, **(headers or {})})
            answer = self.connection.getresponse()
            text = answer.read()
            traffic.check(method, path, body, answer.status, text)
            return Response(answer.status, answer.headers, text)
        except (OSError, http.client.HTTPException):
            self.connection.close()
            raise

    def gets(self, status: int, method: str, path: str, body: Any = None,
             headers: dict[str, str] | None = None) -> Response:
        """The answer, which must have this status."""
        answer = self.send(method, path, body, headers)
        assert answer.status == status, f"{method} {path} {body}: wanted {status}, got {answer}"
        return answer

    def ok(self, method: str, path: str, body: Any = None,
           headers: dict[str, str] | None = None) -> Any:
        """The JSON of an answer that must be a success."""
        answer = self.send(method, path, body, headers)
        assert answer.status // 100 == 2, f"{method} {path} {body}: {answer}"
        return answer.json if answer.body else None

    def without_window(self) -> "Client":
        """For a test of what happens after the history window."""
        self.ok("POST", MANAGE + "/warehouse/lake", {"history-seconds": 0})
        return self

    def lacks(self, privilege: str, method: str, path: str, body: Any = None,
              headers: dict[str, str] | None = None) -> None:
        """The request is refused with 403, and the message names the privilege."""
        harness.assert_error(self.gets(403, method, path, body, headers), 403,
                             "ForbiddenException", privilege)

    def change(self, *changes: Json) -> int:
        return self.ok("POST", MANAGE + "/access/changes", {"changes": changes})["changed"]

    def grant(self, subject: str, privileges: str, target: Json, **more: Any) -> None:
        self.change(change("grant", subject, privileges, target, **more))

    def revoke(self, subject: str, privileges: str, target: Json) -> None:
        self.change(change("revoke", subject, privileges, target))

    def user(self, name: str, privileges: str = "", target: Json = SERVER) -> "Client":
        """A client with a new token of this user, who also gets these privileges."""
        made = self.ok("POST", MANAGE + "/access/tokens", {"user": name})
        if privileges:
            self.grant(name, privileges, target)
        return Client(self.port, made["token"])

    def namespace(self, name: str, warehouse: str = "lake") -> None:
        self.ok("POST", f"/v1/{warehouse}/namespaces", {"namespace": name.split(".")})

    def table(self, name: str, warehouse: str = "lake", **more: Any) -> Json:
        """Creates a table; the LoadTableResult."""
        *levels, last = name.split(".")
        return self.ok("POST", f"/v1/{warehouse}/namespaces/{'%1F'.join(levels)}/tables",
                       table_body(last, **more))

    def metadata(self, path: str = ORDERS) -> Json:
        return self.ok("GET", path)["metadata"]

    def audit(self, after: int = 0) -> list[Json]:
        """All audit records after this one."""
        records: list[Json] = []
        while page := self.ok("GET", f"{MANAGE}/audit?after={after}&pageSize=500")["records"]:
            records += page
            after = page[-1]["sequence"]
        return records


def initialize(port: int, data: str, name: str = "admin", enabled: bool = True,
               kind: type[Client] = Client) -> Client:
    """The administrator, made with the token of a data folder."""
    first = kind(port, pathlib.Path(data, "bootstrap.token").read_text().strip())
    made = first.ok("POST", MANAGE + "/access/init", {"name": name, "enabled": enabled})
    return kind(port, made["token"])


class Lab:
    """The folder of one test. `node` is its newest node; `stack` ends what the test started."""

    node: Node

    def __init__(self, binary: str, folder: str, stack: contextlib.ExitStack) -> None:
        self.binary, self.folder, self.stack = binary, pathlib.Path(folder), stack

    def start(self, *flags: str) -> Node:
        """A node whose access control is not initialized."""
        world = World("--maintenance", "off", "--drain-wait", "1ms", "--log-format", "json",
                      "--audit.readers-every", "1d", *flags, is_production=False, has_root=False,
                      folder=tempfile.mkdtemp(prefix="world-", dir=self.folder))
        self.stack.callback(world.stop)
        self.node = world.nodes[0]
        return self.node

    def serve(self, *flags: str) -> Client:
        """The administrator of a new node with access control on."""
        self.start(*flags)
        return initialize(self.node.port, self.node.data)

    def shop(self, *flags: str) -> Client:
        """The same, with the tables shop.orders and vault.salaries."""
        admin = self.serve(*flags)
        for name in ("shop.orders", "vault.salaries"):
            admin.namespace(name.split(".")[0])
            admin.table(name)
        return admin

    def log(self) -> str:
        return self.node.said()


@contextlib.contextmanager
def opened() -> Iterator[Lab]:
    warnings.simplefilter("ignore")
    logging.getLogger("pyiceberg").setLevel(logging.CRITICAL)
    with contextlib.ExitStack() as stack:
        yield Lab(nodes.TARN, runner.scratch("tarn-grants-"), stack)
