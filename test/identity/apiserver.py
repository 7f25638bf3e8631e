# SPDX-License-Identifier: Apache-2.0
"""A real API server of Kubernetes, with an etcd of its own. It has no nodes, so no pod runs."""

import contextlib
import os
import shutil
import subprocess
import time
from pathlib import Path
from typing import Any

import requests
from cryptography.hazmat.primitives.asymmetric import rsa

import kubernetes
from guarded import ROOT, TIMEOUT_S, nodes

FOLDER = os.environ.get("TARN_KUBERNETES", "")
ADMINISTRATOR = "token-of-the-tests"
START_TIMEOUT_S = 300


def find(program: str) -> str:
    """A program in FOLDER, on the PATH, or where ./dev unpacks etcd."""
    unpacked = ROOT / "build" / "bench-etcd" / "debian" / "usr" / "bin"
    found = shutil.which(program, path=os.pathsep.join([FOLDER, os.environ["PATH"], str(unpacked)]))
    if found is None:
        raise RuntimeError(f"there is no {program} in TARN_KUBERNETES or on the PATH")
    return found


class ApiServer:
    """Returns when the server is ready. `at_end` stops it."""

    def __init__(self, folder: Path, at_end: contextlib.ExitStack) -> None:
        port, etcd_port, peer_port = nodes.free_ports(3)
        self.issuer = f"https://127.0.0.1:{port}"
        self.ca_file = folder / "certs" / "apiserver.crt"
        self.folder, self.at_end, self.log = folder, at_end, folder / "kubernetes.log"
        etcd, peer = f"http://127.0.0.1:{etcd_port}", f"http://127.0.0.1:{peer_port}"
        kubernetes.write_certificate(rsa.generate_private_key(65537, 2048), folder / "signer.crt",
                                     folder / "signer.key")
        (folder / "tokens.csv").write_text(f"{ADMINISTRATOR},admin,admin,system:masters\n")
        children = [
            self.start("etcd", "--data-dir=etcd", f"--listen-client-urls={etcd}",
                       f"--advertise-client-urls={etcd}", f"--listen-peer-urls={peer}",
                       f"--initial-advertise-peer-urls={peer}",
                       f"--initial-cluster=default={peer}"),
            self.start("kube-apiserver", f"--etcd-servers={etcd}", "--bind-address=127.0.0.1",
                       "--advertise-address=127.0.0.1", f"--secure-port={port}", "--cert-dir=certs",
                       f"--service-account-issuer={self.issuer}",
                       "--service-account-key-file=signer.crt",
                       "--service-account-signing-key-file=signer.key",
                       "--token-auth-file=tokens.csv", "--authorization-mode=RBAC",
                       "--service-cluster-ip-range=10.0.0.0/24", "--endpoint-reconciler-type=none")]
        deadline = time.monotonic() + START_TIMEOUT_S
        while not self.is_ready():
            if any(child.poll() is not None for child in children) or time.monotonic() > deadline:
                raise RuntimeError(f"Kubernetes did not start:\n{nodes.tail(self.log)}")
            time.sleep(0.2)

    def start(self, program: str, *flags: str) -> "subprocess.Popen[bytes]":
        """Starts one of the two programs."""
        with self.log.open("ab") as log:
            child = subprocess.Popen([find(program), *flags], cwd=self.folder,
                                     stdin=subprocess.DEVNULL, stdout=log, stderr=log)
        self.at_end.callback(child.wait)
        self.at_end.callback(child.kill)
        return child

    def is_ready(self) -> bool:
        """The server writes its certificate only when it starts."""
        try:
            self.send("/readyz")
        except OSError:
            return False
        return True

    def send(self, path: str, body: Any = None) -> requests.Response:
        """A POST of the body, or a GET, which must succeed."""
        answer = requests.request(
            "GET" if body is None else "POST", self.issuer + path, json=body, timeout=TIMEOUT_S,
            headers={"Authorization": f"Bearer {ADMINISTRATOR}"}, verify=str(self.ca_file))
        answer.raise_for_status()
        return answer

    def add_pod(self, namespace: str, account: str) -> None:
        """Makes a namespace, with a service account and a pod that both have the name `account`."""
        inside, named = f"/api/v1/namespaces/{namespace}", {"metadata": {"name": account}}
        self.send("/api/v1/namespaces", {"metadata": {"name": namespace}})
        self.send(f"{inside}/serviceaccounts", named)
        self.send(f"{inside}/pods", {**named, "spec": {
            "serviceAccountName": account, "containers": [{"name": "main", "image": "none"}]}})

    def token(self, namespace: str, account: str, audience: str = "tarn") -> str:
        """What the kubelet asks for to fill a projected volume of the pod."""
        wish = {"audiences": [audience], "expirationSeconds": 3600,
                "boundObjectRef": {"apiVersion": "v1", "kind": "Pod", "name": account}}
        answer = self.send(f"/api/v1/namespaces/{namespace}/serviceaccounts/{account}/token",
                           {"spec": wish})
        return str(answer.json()["status"]["token"])
