# SPDX-License-Identifier: Apache-2.0
"""Nodes that are started with etcd's flags, and certificates as kubeadm makes them."""

import datetime
import http.client
import ipaddress
import json
import pathlib
import ssl
import urllib.parse
from typing import Any

from cryptography import x509
from cryptography.hazmat.primitives import hashes, serialization
from cryptography.hazmat.primitives.asymmetric import ec
from harness import PATIENCE_S, Node, expect
from waiting import until

HOSTS = ("127.0.0.1", "127.0.0.2", "127.0.0.3")
PEM = serialization.Encoding.PEM
SERVES, CONNECTS = x509.ExtendedKeyUsageOID.SERVER_AUTH, x509.ExtendedKeyUsageOID.CLIENT_AUTH
DAY = datetime.timedelta(days=1)


def _name(common: str) -> x509.Name:
    kind = x509.NameOID.ORGANIZATION_NAME if common == "nameless" else x509.NameOID.COMMON_NAME
    return x509.Name([x509.NameAttribute(kind, common)])


class Authority:
    """Writes NAME.crt and NAME.key into a folder; its own name is `ca`."""

    def __init__(self, folder: str) -> None:
        self.folder, self.now = pathlib.Path(folder), datetime.datetime.now(datetime.UTC)
        self.key = ec.generate_private_key(ec.SECP256R1())
        self.ca = self._write("ca", self.key, x509.BasicConstraints(True, None))[0]

    def _write(self, name: str, key: Any, *extensions: Any) -> tuple[str, str]:
        builder = x509.CertificateBuilder(
            _name("ca"), _name(name), key.public_key(), x509.random_serial_number(),
            self.now - DAY, self.now + DAY)
        for extension in extensions:
            builder = builder.add_extension(extension, False)
        cert, secret = self.folder / f"{name}.crt", self.folder / f"{name}.key"
        cert.write_bytes(builder.sign(self.key, hashes.SHA256()).public_bytes(PEM))
        secret.write_bytes(key.private_bytes(PEM, serialization.PrivateFormat.TraditionalOpenSSL,
                                             serialization.NoEncryption()))
        return str(cert), str(secret)

    def node(self, name: str) -> tuple[str, str]:
        """The files of a certificate for all of HOSTS."""
        return self._write(
            name, ec.generate_private_key(ec.SECP256R1()),
            x509.ExtendedKeyUsage([SERVES, CONNECTS]),
            x509.SubjectAlternativeName([x509.IPAddress(ipaddress.ip_address(h)) for h in HOSTS]))

    def revoke(self, encoding: serialization.Encoding, *names: str) -> str:
        """Replaces the revocation list, with one that is out of date; its file."""
        builder = x509.CertificateRevocationListBuilder(_name("ca"), self.now - DAY, self.now - DAY)
        for name in names:
            cert = x509.load_pem_x509_certificate((self.folder / f"{name}.crt").read_bytes())
            builder = builder.add_revoked_certificate(
                x509.RevokedCertificateBuilder(cert.serial_number, self.now - DAY).build())
        (self.folder / "new").write_bytes(
            builder.sign(self.key, hashes.SHA256()).public_bytes(encoding))
        return str((self.folder / "new").replace(self.folder / "crl"))

    def flags(self, node: Node) -> list[str]:
        """Those of a node whose clients need a certificate."""
        cert, key = self.node(node.name)
        return [f"--listen-client-urls=https://127.0.0.1:{node.api}", f"--cert-file={cert}",
                f"--key-file={key}", f"--trusted-ca-file={self.ca}"]

    def client(self, name: str | None = None) -> ssl.SSLContext:
        """Trusts the authority; with a name it also shows a certificate."""
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
        context.load_verify_locations(self.ca)
        if name is not None:
            context.load_cert_chain(*self._write(
                name, ec.generate_private_key(ec.SECP256R1()), x509.ExtendedKeyUsage([CONNECTS])))
        return context


def start(node: Node, *flags: str) -> Node:
    """Starts the node with these flags, behind defaults for its name, folder and ports."""
    node.command = [node.command[0], "etcd", f"--name={node.name}", f"--data-dir={node.data}",
                    f"--listen-client-urls=http://127.0.0.1:{node.api}",
                    f"--listen-peer-urls=http://127.0.0.1:{node.peer}", *flags]
    node.start()
    return node


def until_serving(node: Node) -> Node:
    """Waits for the line that scripts wait for."""
    until(lambda: "ready to serve client requests" in node.said() or not node.is_up(), "start")
    expect(node.is_up(), node.said)
    return node


def cluster_flag(nodes: list[Node]) -> str:
    """Lists the nodes of a new cluster."""
    return "--initial-cluster=" + ",".join(f"{n.name}=http://127.0.0.1:{n.peer}" for n in nodes)


def ask(url: str, tls: ssl.SSLContext | None = None, body: Any = None,
        headers: dict[str, str] | None = None) -> tuple[int, str]:
    """The status and the text of a GET, or with a body of a POST."""
    parts = urllib.parse.urlsplit(url)
    connection = (http.client.HTTPSConnection(parts.netloc, timeout=PATIENCE_S, context=tls)
                  if parts.scheme == "https" else
                  http.client.HTTPConnection(parts.netloc, timeout=PATIENCE_S))
    try:
        connection.request("GET" if body is None else "POST", url.split(parts.netloc)[1],
                           None if body is None else json.dumps(body), headers or {})
        answer = connection.getresponse()
        return answer.status, answer.read().decode()
    finally:
        connection.close()
