# SPDX-License-Identifier: Apache-2.0
"""Three nodes with access control, and writers that commit through all of them."""

import http.client
import importlib.util
import threading
import time
from typing import Any

from harness import Response
from lab import MANAGE, ROOT, SHOP, Client, Json, Lab, append_to, initialize
from waiting import until

# test/cluster and test/clients both call their module `harness`.
_spec = importlib.util.spec_from_file_location("cluster_harness", ROOT / "test/cluster/harness.py")
assert _spec and _spec.loader
cluster: Any = importlib.util.module_from_spec(_spec)
_spec.loader.exec_module(cluster)

UNDECIDED = (500, 502, 503, 504)


def attempt(client: Client, method: str, path: str, body: Any = None,
            headers: dict[str, str] | None = None) -> Response | None:
    """The answer, or None when the node is away or has no leader."""
    try:
        answer = client.send(method, path, body, headers)
    except (OSError, http.client.HTTPException):
        return None
    return None if answer.status in UNDECIDED else answer


def decided(client: Client, method: str, path: str, body: Any = None,
            headers: dict[str, str] | None = None) -> Response:
    """The first answer that says yes or no."""
    return until(lambda: attempt(client, method, path, body, headers))


class Patient(Client):
    """Repeats what was surely not done: on a busy machine the leadership may move at any time."""

    def at(self, port: int) -> Client:
        return Patient(port, self.token)

    def send(self, *request: Any, **more: Any) -> Response:
        return until(lambda: (answer := Client.send(self, *request, **more)).status != 503
                     and answer)


class Trio:
    """A cluster with an administrator and the namespace `shop`."""

    def __init__(self, lab: Lab, *flags: str) -> None:
        self.group = cluster.Group(lab.binary, str(lab.folder))
        lab.stack.callback(self.group.close)
        self.nodes = self.group.three(["--maintenance", "off", "--audit.readers-every", "1d",
                                       *flags])
        first = self.group.followers()[0]
        self.admin = initialize(first.api, first.data, kind=Patient)
        for node in self.nodes:
            node.look = lambda node=node: self.look(node)
        self.admin.namespace("shop")

    def look(self, node: Any) -> Json | None:
        """What the harness asks the admin port, with the token that it now needs."""
        answer = attempt(Client(node.admin, self.admin.token), "GET", "/v1/cluster")
        return answer.json if answer and answer.status == 200 else None

    def change(self, node: Any, *changes: Json) -> None:
        """Returns when the changes are answered; a change may be sent twice without harm."""
        answer = decided(self.admin.at(node.api), "POST", MANAGE + "/access/changes",
                         {"changes": changes})
        assert answer.status == 200, answer


class Writer(threading.Thread):
    """Appends to a table of its own through one node, whatever the answers are."""

    def __init__(self, client: Client, table: str) -> None:
        super().__init__(daemon=True)
        self.client, self.table, self.path = client, table, f"{SHOP}/tables/{table}"
        self.stop = threading.Event()
        self.accepted: dict[int, float] = {}  # snapshot id: when its request was sent
        self.refused: list[int] = []
        self.strange: list[Response] = []

    def run(self) -> None:
        while not self.stop.is_set():
            loaded = attempt(self.client, "GET", self.path + "?snapshots=refs")
            if loaded is None or loaded.status != 200:
                self.strange += [loaded] if loaded else []
                time.sleep(0.02)
                continue
            body = append_to(loaded.json["metadata"])
            number, sent = body["updates"][1]["snapshot-id"], time.monotonic()
            answer = attempt(self.client, "POST", self.path, body, {"x-request-id": str(number)})
            if answer is None or answer.status == 409:
                continue
            if answer.status == 200:
                self.accepted[number] = sent
            elif answer.status == 403:
                self.refused.append(number)
            else:
                self.strange.append(answer)

    def end(self) -> None:
        self.stop.set()
        self.join()


def writers(lab: Lab, trio: Trio, etl: Client, each: int) -> list[Writer]:
    """So many running writers for each node."""
    made = [Writer(etl.at(node.api), f"{node.name}_{i}")
            for node in trio.nodes for i in range(each)]
    for writer in made:
        trio.admin.table(f"shop.{writer.table}")
        writer.start()
        lab.stack.callback(writer.end)
    return made
