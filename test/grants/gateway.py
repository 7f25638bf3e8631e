# SPDX-License-Identifier: Apache-2.0
"""A client of etcd's JSON gateway, which sends its token as etcd's clients do."""

import base64
import http.client
import json
from typing import Any, Iterator

from lab import Json
from waiting import until

DENIED = "etcdserver: permission denied"
BAD_TOKEN = "etcdserver: invalid auth token"
NO_TOKEN = "etcdserver: user name is empty"
BYTES = ("key", "range_end", "value")


def keys(prefix: str) -> Json:
    return {"type": "keys", "prefix": prefix}


def b64(text: str) -> str:
    return base64.b64encode(text.encode("latin-1")).decode()


def encoded(message: Any) -> Any:
    """Keys and values are given as texts."""
    if not isinstance(message, dict):
        return message
    return {name: b64(value) if name in BYTES else encoded(value)
            for name, value in message.items()}


class Gateway:
    def __init__(self, port: int, token: str | None = None) -> None:
        self.port, self.token = port, token

    def open(self, path: str, message: Json) -> http.client.HTTPResponse:
        connection = http.client.HTTPConnection("127.0.0.1", self.port, timeout=60)
        head = {"Connection": "close"} | ({"Authorization": self.token} if self.token else {})
        connection.request("POST", f"/v3/{path}", json.dumps(encoded(message)), head)
        return connection.getresponse()

    def stream(self, path: str, **message: Any) -> Iterator[Json]:
        """Each result, and at last the error, if there is one."""
        with self.open(path, message) as answer:
            for line in answer:
                found = json.loads(line)
                yield found.get("result") or found.get("error") or found

    def call(self, path: str, **message: Any) -> Json:
        """The first message. What surely was not done is asked again."""
        def once() -> list[Json]:
            answer = next(self.stream(path, **message))
            is_early = answer.get("message") in ("etcdserver: no leader",
                                                 "etcdserver: too many requests")
            return [] if is_early else [answer]
        return until(once)[0]

    def error(self, path: str, **message: Any) -> str:
        """The text of the refusal; empty after a success."""
        answer = self.call(path, **message)
        return answer.get("message") or answer.get("cancel_reason", "").split("desc = ")[-1]

    def ok(self, path: str, **message: Any) -> Json:
        answer = self.call(path, **message)
        assert "code" not in answer, (path, message, answer)
        return answer
