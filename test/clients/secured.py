# SPDX-License-Identifier: Apache-2.0
"""Nodes with TLS in a temporary folder, with the certificates that `tarn cert` makes.

The folder `tls` has an authority, the node `n1` (for localhost only) and the client `etl`.
"""

import contextlib
import http.client
import os
import pathlib
import ssl
import subprocess
import tempfile
from typing import Iterator

import harness
from node import Node, Process

SERVER = ("--tls.cert", "tls/n1.crt", "--tls.key", "tls/n1.key")
MUTUAL = (*SERVER, "--tls.client-ca", "tls/ca.crt")
TRUST = ("--ca-cert", "tls/ca.crt")
CLIENT = (*TRUST, "--client-cert", "tls/etl.crt", "--client-key", "tls/etl.key")


def ask(connection: http.client.HTTPConnection, path: str, method: str = "GET",
        headers: dict[str, str] | None = None) -> harness.Response:
    """One request; the connection stays open."""
    connection.request(method, path, headers=headers or {})
    answer = connection.getresponse()
    return harness.Response(answer.status, answer.headers, answer.read())


class Site:
    """The folder and its processes. `api` and `admin` are the ports of the newest node."""

    def __init__(self, binary: str, folder: str) -> None:
        self.binary, self.folder = binary, pathlib.Path(folder)
        self.processes: list[Process] = []
        self.api = self.admin = 0
        # Python's requests prefers these variables to what a program says.
        self.environment = {name: value for name, value in os.environ.items()
                            if not name.endswith("_CA_BUNDLE")}
        self.make_certificates("tls")

    @property
    def uri(self) -> str:
        """The root of the REST catalog."""
        return f"https://localhost:{self.api}"

    def make_certificates(self, folder: str) -> None:
        """A new authority, with a node and a client."""
        self.tarn("cert", "ca", "--out", folder)
        self.tarn("cert", "node", "--out", folder, "--name", "n1", "--host", "localhost")
        self.tarn("cert", "client", "--out", folder, "--name", "etl")

    def run(self, *words: str, code: int | None = 0) -> str:
        """All output of a program that ends with this code (None: any)."""
        done = subprocess.run(words, cwd=self.folder, env=self.environment, text=True, check=False,
                              stdout=subprocess.PIPE, stderr=subprocess.STDOUT, timeout=200)
        assert code in (None, done.returncode), f"{words}: {done.returncode}\n{done.stdout}"
        return done.stdout

    def tarn(self, *words: str, code: int | None = 0) -> str:
        """The same for a command of tarn."""
        return self.run(self.binary, *words, code=code)

    def launch(self, process: Process) -> None:
        """In the folder, and with the variables of the site."""
        process.directory, process.environment = self.folder, dict(self.environment)
        process.own_session = False
        self.processes.append(process)
        process.launch()

    def start(self, *words: str) -> None:
        """A command of tarn in the background."""
        self.launch(Process([self.binary, *words], self.folder / "log", words[0]))

    def serve(self, *flags: str, name: str = "n1") -> None:
        """Starts a node, and waits until it listens with TLS."""
        node = Node(self.binary, self.folder / name, log=self.folder / "log",
                    arguments=["--maintenance", "off", "--drain-wait", "1ms", *flags])
        self.launch(node)
        node.wait_until(node.listens)
        assert (self.folder / f"{name}.address").read_text().count('"https://127.0.0.1:') >= 2
        self.api, self.admin = node.port, node.admin_port
        self.environment.update(TARN_URI=self.uri, TARN_ADMIN_URI=f"https://localhost:{self.admin}")

    def log(self) -> str:
        """What all processes have logged."""
        return (self.folder / "log").read_text()

    def context(self, client: str | None = "tls/etl") -> ssl.SSLContext:
        """Trusts the authority of `tls`, and shows this client's certificate."""
        context = ssl.create_default_context(cafile=self.folder / "tls/ca.crt")
        context.verify_flags |= ssl.VERIFY_X509_STRICT
        if client:
            context.load_cert_chain(self.folder / f"{client}.crt", self.folder / f"{client}.key")
        return context

    def connect(self, context: ssl.SSLContext, port: int = 0) -> http.client.HTTPSConnection:
        """One connection, which is not opened again when it ends."""
        connection = http.client.HTTPSConnection("localhost", port or self.api, context=context,
                                                 timeout=60)
        connection.connect()
        connection.auto_open = 0
        return connection


@contextlib.contextmanager
def site_of(target: harness.Target) -> Iterator[Site]:
    """A new site. All its processes must end well."""
    with tempfile.TemporaryDirectory(prefix="tarn-https-") as folder:
        site = Site(target.node.binary, folder)
        try:
            yield site
            for process in reversed(site.processes):
                assert process.stop() == 0, site.log()
        finally:
            for process in site.processes:
                process.kill()
