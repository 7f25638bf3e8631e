# SPDX-License-Identifier: Apache-2.0
"""Two more S3 servers beside the MinIO of the production setup, and warehouses in them.

moto has storage classes and takes any keys, but checks neither signatures nor policies. versitygw
checks every signature and keeps its objects as plain files, but has no token service.
"""

import contextlib
import json
import os
import shutil
import socket
import subprocess
import sys
import urllib.error
import urllib.request
from collections.abc import Iterator
from typing import Any

from node import free_ports
from pyiceberg.catalog.rest import RestCatalog
from waiting import until

ROOT = os.path.dirname(os.path.dirname(os.path.dirname(os.path.abspath(__file__))))
ROLE = "arn:aws:iam::123456789012:role/lake"
KEYS = {"access-key-id": "AKIATARN", "secret-access-key": "tarn-planted-secret"}


def call(uri: str, method: str = "GET", body: Any = None,
         headers: dict[str, str] | None = None) -> tuple[int, Any, Any]:
    """(status, headers, JSON or None) of one request."""
    data = None if body is None else json.dumps(body).encode()
    request = urllib.request.Request(uri, data=data, method=method,
                                     headers={"content-type": "application/json",
                                              **(headers or {})})
    try:
        with urllib.request.urlopen(request, timeout=120) as answer:
            text = answer.read()
            return answer.status, answer.headers, json.loads(text) if text else None
    except urllib.error.HTTPError as error:
        text = error.read()
        return error.code, error.headers, json.loads(text) if text else None


def until_it_listens(server: subprocess.Popen[bytes], port: int) -> None:
    def listens() -> bool:
        assert server.poll() is None, f"{server.args!r} ended with status {server.returncode}"
        with contextlib.suppress(OSError), socket.create_connection(("127.0.0.1", port), 1):
            return True
        return False
    until(listens, f"{server.args!r} listens")


@contextlib.contextmanager
def versitygw(folder: str) -> Iterator[str | None]:
    """An S3 server that checks every signature, with a bucket; its URL, or None."""
    program = os.path.join(ROOT, "build", "stores", "versitygw")
    program = os.environ.get("VERSITYGW", program)
    if not os.path.exists(program):
        yield None
        return
    (port,), files = free_ports(1), os.path.join(folder, "files")
    os.makedirs(os.path.join(files, "lake"))
    side = os.path.join(folder, "side")
    os.mkdir(side)
    with open(os.path.join(folder, "versitygw.log"), "wb") as log:
        server = subprocess.Popen(
            [program, "--quiet", "--access", KEYS["access-key-id"], "--secret",
             KEYS["secret-access-key"], "--port", f"127.0.0.1:{port}", "posix", "--sidecar", side,
             files], stdout=log, stderr=log)
    try:
        until_it_listens(server, port)
        yield f"http://127.0.0.1:{port}"
    finally:
        server.terminate()
        server.wait(60)


@contextlib.contextmanager
def moto(program: Any, folder: str) -> Iterator[str]:
    """A moto server with a bucket; its URL."""
    (port,) = free_ports(1)
    url = f"http://127.0.0.1:{port}"
    with open(os.path.join(folder, "moto.log"), "wb") as log:
        server = subprocess.Popen([program, "-H", "127.0.0.1", "-p", str(port)], stdout=log,
                                  stderr=log)
    try:
        until_it_listens(server, port)
        with urllib.request.urlopen(urllib.request.Request(f"{url}/lake", method="PUT")) as made:
            assert made.status == 200
        yield url
    finally:
        server.terminate()
        server.wait(60)


class Warehouses:
    """Those of one node in one store."""

    def __init__(self, uri: str, store: str, name: str = "") -> None:
        self.uri, self.store, self.name = uri, store, name

    def warehouse(self, name: str, bucket: str = "lake", **storage: Any) -> None:
        """A new warehouse in a bucket, or in a folder of one."""
        profile = {"endpoint": self.store, "region": "us-east-1", "path-style": True,
                   "allow-private-endpoint": True, **KEYS, **storage}
        code, _, answer = call(f"{self.uri}/management/v1/warehouse", "POST",
                               {"name": name, "location": f"s3://{bucket}/{name}",
                                "storage": profile})
        assert code in (200, 201), answer
        assert KEYS["secret-access-key"] not in json.dumps(answer)

    def catalog(self, name: str, delegation: str, planning: str = "client") -> Any:
        """PyIceberg, which knows nothing but the catalog's address."""
        return RestCatalog(name, uri=self.uri, warehouse=name,
                           **{"header.X-Iceberg-Access-Delegation": delegation,
                              "scan-planning-mode": planning})

    def table(self, warehouse: str, name: str = "t") -> str:
        """The URL of a table."""
        return f"{self.uri}/v1/{warehouse}/namespaces/ns/tables/{name}"


def moto_program() -> str | None:
    """The one beside this Python, else one on the path."""
    beside = os.path.join(os.path.dirname(sys.executable), "moto_server")
    return beside if os.access(beside, os.X_OK) else shutil.which("moto_server")
