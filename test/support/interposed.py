# SPDX-License-Identifier: Apache-2.0
"""A proxy in front of tarn, so that a test can act at a client's commit."""

import contextlib
import dataclasses
import http.client
import http.server
import threading
from collections.abc import Callable


@dataclasses.dataclass
class Answer:
    status: int
    headers: dict[str, str] = dataclasses.field(default_factory=lambda: {"content-length": "0"})
    content: bytes = b""


class Proxy:
    """Passes everything on. Each hook is called for the next request that adds a snapshot, and is
    then cleared.

    before_commit   runs before the request is sent
    around_commit   gets the function that sends the request, and returns the client's answer
    commits         the Idempotency-Key and the client's answer of each such request
    other_answers   gets the path and the answer of every other request, and may change the answer
    """

    def __init__(self, uri: str) -> None:
        self.before_commit: Callable[[], None] | None = None
        self.around_commit: Callable[[Callable[[], Answer]], Answer] | None = None
        self.commits: list[tuple[str | None, Answer]] = []
        self.other_answers: Callable[[str, Answer], None] = lambda path, answer: None
        proxy = self

        class Handler(http.server.BaseHTTPRequestHandler):
            """One connection."""

            def send(self, body: bytes) -> Answer:
                node = http.client.HTTPConnection(uri.removeprefix("http://"), timeout=120)
                node.request(self.command, self.path, body, dict(self.headers))
                answer = node.getresponse()
                content = answer.read()
                node.close()
                return Answer(answer.status, {name.lower(): value
                                              for name, value in answer.getheaders()}, content)

            def relay(self) -> None:
                """One request."""
                body = self.rfile.read(int(self.headers.get("content-length", 0)))
                if b'"add-snapshot"' in body:
                    answer = proxy.commit(lambda: self.send(body))
                    proxy.commits.append((self.headers["idempotency-key"], answer))
                else:
                    answer = self.send(body)
                    proxy.other_answers(self.path, answer)
                self.send_response_only(answer.status)
                for name, value in answer.headers.items():
                    if name != "transfer-encoding":
                        self.send_header(name, value)
                self.end_headers()
                with contextlib.suppress(ConnectionError):  # Java does not read what it retries
                    self.wfile.write(answer.content)

            do_GET = do_HEAD = do_POST = do_DELETE = relay

        self.server = http.server.ThreadingHTTPServer(("127.0.0.1", 0), Handler)
        self.uri = f"http://127.0.0.1:{self.server.server_port}"
        threading.Thread(target=self.server.serve_forever, daemon=True).start()

    def commit(self, send: Callable[[], Answer]) -> Answer:
        before, around = self.before_commit, self.around_commit
        self.before_commit = self.around_commit = None
        if before:
            before()
        return around(send) if around else send()
