# SPDX-License-Identifier: Apache-2.0
"""Clients of the catalog's Service that repeat nothing: each error and each status but 200 counts.

Half of them keep their connection, and open a new one only after `Connection: close` or an error.
The others open one for each request.
"""

import contextlib
import http.client
import itertools
import json
import socket
import ssl
import threading
import time
import uuid
from collections.abc import Iterator
from typing import Any

from harness import expect
from installed import NAME, Release
from stand_in.api import NAMESPACE

WRITERS, COMMITS_OF_A_TABLE, PAUSE_S, TIMEOUT_S = 4, 100, 0.08, 30
SCHEMA = {"type": "struct", "fields": [{"id": 1, "name": "id", "type": "long", "required": True}]}


class Client(http.client.HTTPConnection):
    """Checks the certificate for the name of the Service, and connects to its cluster IP."""

    def __init__(self, release: Release, service: str = NAME, port: int = 8181) -> None:
        super().__init__(f"{service}.{NAMESPACE}.svc", port, TIMEOUT_S)
        self.address, self.token = release.address(service), release.token
        self.context = ssl.create_default_context(cadata=release.secret("api-tls")["ca.crt"])

    def connect(self) -> None:
        """http.client calls this when there is no connection."""
        plain = socket.create_connection((self.address, self.port), TIMEOUT_S)
        plain.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        self.sock = self.context.wrap_socket(plain, server_hostname=self.host)

    def ask(self, method: str, path: str, body: Any = None) -> tuple[int, str]:
        """One attempt. The status 0 is an error of the connection."""
        try:
            self.request(method, path, None if body is None else json.dumps(body).encode(), {
                "Content-Type": "application/json", "Authorization": f"Bearer {self.token}"})
            answer = self.getresponse()
            return answer.status, answer.read().decode()
        except (OSError, http.client.HTTPException) as problem:
            self.close()
            return 0, repr(problem)


class Load:
    """Each commit sets a property of its own, so that a lost one is missed later."""

    def __init__(self, release: Release) -> None:
        self.release, self.is_done = release, threading.Event()
        self.seconds: list[float] = []  # of each request
        self.failures: list[str] = []
        self.acknowledged: dict[str, set[str]] = {}
        name = f"n{uuid.uuid4().hex}"
        self.tables = f"/v1/lake/namespaces/{name}/tables"
        client = Client(release)
        release.kube.until(lambda: client.ask("GET", "/v1/config")[0] == 200, "the Service")
        expect(self.send(client, "POST", "/v1/lake/namespaces", {"namespace": [name]}),
               self.failures)

    def send(self, client: Client, method: str, path: str, body: Any = None) -> bool:
        """Counts a request."""
        begin = time.monotonic()
        status, text = client.ask(method, path, body)
        self.seconds.append(time.monotonic() - begin)
        if status != 200:
            self.failures.append(f"{time.strftime('%X')} {method}: {status} {text[:200]}")
        return status == 200

    def write(self, keeps_connection: bool) -> None:
        """Creates tables and commits to them. Every fourth request loads the table."""
        client, table = Client(self.release), ""
        for turn in itertools.count():
            if self.is_done.wait(PAUSE_S):
                break
            if not table or len(self.acknowledged[table]) == COMMITS_OF_A_TABLE:
                name, table = f"t{uuid.uuid4().hex}", ""
                if self.send(client, "POST", self.tables, {"name": name, "schema": SCHEMA}):
                    table = f"{self.tables}/{name}"
                    self.acknowledged[table] = set()
            elif turn % 4 == 0:
                self.send(client, "GET", table)
            elif self.send(client, "POST", table, {"requirements": [], "updates": [
                    {"action": "set-properties", "updates": {f"c{turn}": "1"}}]}):
                self.acknowledged[table].add(f"c{turn}")
            if not keeps_connection:
                client.close()
        client.close()

    def commits(self) -> int:
        """How many were acknowledged."""
        return sum(map(len, list(self.acknowledged.values())))

    def expect_nothing_lost(self) -> None:
        """Loads every table."""
        client = Client(self.release)
        self.release.kube.until(lambda: client.ask("GET", "/v1/config")[0] == 200, "the Service")
        for table, names in self.acknowledged.items():
            status, text = client.ask("GET", table)
            expect(status == 200, f"{table}: {status} {text}")
            lost = names - set(json.loads(text)["metadata"].get("properties", {}))
            expect(not lost, f"{table} has lost {lost}")


@contextlib.contextmanager
def under_load(release: Release, what: str, may_fail: bool = False) -> Iterator[Load]:
    """Clients commit from before the block until after it."""
    load = Load(release)
    threads = [release.api.thread(lambda keeps=i % 2 == 0: load.write(keeps))  # type: ignore[misc]
               for i in range(WRITERS)]
    try:
        release.kube.until(lambda: load.commits() > 20, "the first commits")
        yield load
        enough = load.commits() + 20
        release.kube.until(lambda: load.commits() > enough, "the last commits")
    finally:
        load.is_done.set()
        for each in threads:
            each.join()
    print(f"      {what}: {len(load.seconds)} requests, {load.commits()} commits, "
          f"{len(load.failures)} failed, the slowest took {max(load.seconds):.2f} s", flush=True)
    expect(may_fail or not load.failures, "\n".join(load.failures[:10]))
    load.expect_nothing_lost()
