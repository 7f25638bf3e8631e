# SPDX-License-Identifier: Apache-2.0
"""A client of the API server, and copies of its objects that follow a watch."""

import contextlib
import http.client
import json
import ssl
import threading
import traceback
from collections.abc import Callable
from typing import Any

Object = dict[str, Any]
NODE_IP, API_PORT, TOKEN = "10.200.0.1", 6443, "secret"
NAMESPACE = "lake"
CORE = f"/api/v1/namespaces/{NAMESPACE}"


def unverified() -> ssl.SSLContext:
    """For probes, whose certificates the kubelet does not check either."""
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    context.check_hostname, context.verify_mode = False, ssl.CERT_NONE
    return context


class Api:
    """The API server of one test, and the threads that work with it."""

    def __init__(self) -> None:
        self.has_ended = threading.Event()
        self.problems: list[str] = []
        self.context = unverified()

    def send(self, method: str, path: str, body: Any = None) -> http.client.HTTPResponse:
        """A PATCH is a merge patch."""
        connection = http.client.HTTPSConnection(NODE_IP, API_PORT, context=self.context)
        kind = "merge-patch+json" if method == "PATCH" else "json"
        connection.request(method, path, None if body is None else json.dumps(body), {
            "Authorization": f"Bearer {TOKEN}", "Content-Type": f"application/{kind}",
            "Connection": "close"})
        return connection.getresponse()

    def call(self, method: str, path: str, body: Any = None) -> tuple[int, Object]:
        """Status and body."""
        with self.send(method, path, body) as answer:
            return answer.status, json.load(answer)

    def need(self, method: str, path: str, body: Any = None) -> Object:
        """The body of a request that must succeed."""
        status, answer = self.call(method, path, body)
        assert status < 300, f"{method} {path}: {status} {answer}"
        return answer

    def thread(self, work: Callable[[], None]) -> threading.Thread:
        """Starts a thread whose failure fails the test."""
        def run() -> None:
            try:
                work()
            except Exception:
                if not self.has_ended.is_set():
                    self.problems.append(traceback.format_exc())

        made = threading.Thread(target=run, daemon=True)
        made.start()
        return made

    def mirror(self, path: str,
               on_change: Callable[[Object], None] = lambda _: None) -> dict[str, Object]:
        """The objects of a collection by their names, from now on."""
        objects: dict[str, Object] = {}

        def follow() -> None:
            version = ""
            while not self.has_ended.is_set():
                with (contextlib.suppress(http.client.IncompleteRead),
                      self.send("GET", f"{path}?watch=1&resourceVersion={version}") as events):
                    for event in map(json.loads, events):
                        assert event["type"] != "ERROR", event
                        about = event["object"]["metadata"]
                        version = about["resourceVersion"]
                        if event["type"] == "DELETED":
                            objects.pop(about["name"], None)
                        else:
                            objects[about["name"]] = event["object"]
                        on_change(event["object"])

        self.thread(follow)
        return objects
