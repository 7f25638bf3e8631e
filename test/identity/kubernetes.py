# SPDX-License-Identifier: Apache-2.0
"""A mock for a cluster of Kubernetes: its tokens, and the two documents of its API server."""

import base64
import datetime
import http.server
import ipaddress
import json
import ssl
import threading
import time
from pathlib import Path
from typing import Any

from cryptography import x509
from cryptography.hazmat.primitives import hashes, serialization
from cryptography.hazmat.primitives.asymmetric import padding, rsa

READER = "token-of-the-pod"  # the API server shows its documents only to this bearer


def encode(data: bytes) -> str:
    """base64url without padding."""
    return base64.urlsafe_b64encode(data).rstrip(b"=").decode()


def write_certificate(key: rsa.RSAPrivateKey, certificate_file: Path, key_file: Path) -> None:
    """A certificate for the loopback that is its own authority."""
    name = x509.Name([x509.NameAttribute(x509.NameOID.COMMON_NAME, "kubernetes")])
    now, hour = datetime.datetime.now(datetime.timezone.utc), datetime.timedelta(hours=1)
    address = x509.SubjectAlternativeName([x509.IPAddress(ipaddress.ip_address("127.0.0.1"))])
    certificate = x509.CertificateBuilder(name, name, key.public_key(), 1, now - hour, now + hour) \
        .add_extension(address, critical=False).sign(key, hashes.SHA256())
    certificate_file.write_bytes(certificate.public_bytes(serialization.Encoding.PEM))
    key_file.write_bytes(key.private_bytes(serialization.Encoding.PEM,
                                           serialization.PrivateFormat.PKCS8,
                                           serialization.NoEncryption()))


class Handler(http.server.BaseHTTPRequestHandler):
    """Serves discovery and the key set."""

    server: "Cluster"

    def do_GET(self) -> None:
        self.server.paths.append(self.path)
        is_allowed = self.headers["Authorization"] == f"Bearer {READER}"
        body = json.dumps(self.server.documents[self.path] if is_allowed else {}).encode()
        self.send_response(200 if is_allowed else 403)
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)

    def log_message(self, format: str, *args: Any) -> None:
        """Stays silent."""


class Cluster(http.server.HTTPServer):
    """Serves with TLS from the start; `stop` ends it."""

    def __init__(self, folder: Path) -> None:
        super().__init__(("127.0.0.1", 0), Handler)
        self.issuer = f"https://127.0.0.1:{self.server_port}"
        self.ca_file = folder / "ca.crt"
        self.paths: list[str] = []
        self.key = rsa.generate_private_key(65537, 2048)
        modulus = self.key.public_key().public_numbers().n.to_bytes(256, "big")
        self.keys = {"keys": [{"use": "sig", "kty": "RSA", "kid": "one", "alg": "RS256",
                               "n": encode(modulus), "e": "AQAB"}]}
        discovery = {"issuer": self.issuer, "jwks_uri": f"{self.issuer}/openid/v1/jwks"}
        self.documents = {"/.well-known/openid-configuration": discovery,
                          "/openid/v1/jwks": self.keys}
        write_certificate(self.key, self.ca_file, folder / "server.key")
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        context.load_cert_chain(self.ca_file, folder / "server.key")
        self.socket = context.wrap_socket(self.socket, server_side=True)
        threading.Thread(target=self.serve_forever, daemon=True).start()

    def stop(self) -> None:
        """Closes the port."""
        self.shutdown()
        self.server_close()

    def token(self, namespace: str, account: str, audience: str = "tarn") -> str:
        """A projected token of a service account."""
        now = int(time.time())
        claims = {"aud": [audience], "exp": now + 3600, "iat": now, "nbf": now, "iss": self.issuer,
                  "kubernetes.io": {"namespace": namespace, "serviceaccount": {"name": account}},
                  "sub": f"system:serviceaccount:{namespace}:{account}"}
        text = ".".join(encode(json.dumps(part).encode())
                        for part in ({"alg": "RS256", "kid": "one"}, claims))
        return f"{text}.{encode(self.key.sign(text.encode(), padding.PKCS1v15(), hashes.SHA256()))}"
