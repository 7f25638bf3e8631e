# SPDX-License-Identifier: Apache-2.0
"""A proxy in front of the node, so that a test can act between a client's look and its commit."""

import http.client
import http.server
import threading
from collections.abc import Callable


class Proxy:
    """Passes everything on. `before_commit` is called once, and then cleared."""

    def __init__(self, uri: str) -> None:
        self.before_commit: Callable[[], None] | None = None
        proxy = self

        class Handler(http.server.BaseHTTPRequestHandler):
            """One connection."""

            def relay(self) -> None:
                """One request."""
                body = self.rfile.read(int(self.headers.get("content-length", 0)))
                if b'"add-snapshot"' in body and proxy.before_commit is not None:
                    act, proxy.before_commit = proxy.before_commit, None
                    act()
                node = http.client.HTTPConnection(uri.removeprefix("http://"), timeout=60)
                node.request(self.command, self.path, body, dict(self.headers))
                answer = node.getresponse()
                content = answer.read()
                node.close()
                self.send_response_only(answer.status)
                for name, value in answer.getheaders():
                    if name.lower() != "transfer-encoding":
                        self.send_header(name, value)
                self.end_headers()
                self.wfile.write(content)

            do_GET = do_HEAD = do_POST = relay

        self.server = http.server.ThreadingHTTPServer(("127.0.0.1", 0), Handler)
        self.uri = f"http://127.0.0.1:{self.server.server_port}"
        threading.Thread(target=self.server.serve_forever, daemon=True).start()
