# SPDX-License-Identifier: Apache-2.0
"""A cluster of Kubernetes in a network namespace. API server, controllers, scheduler and kube-proxy
are the real programs, and tarn is their etcd. The kubelet and DNS are those of stand_in/."""

import contextlib
import json
import os
import pathlib
import shutil
import subprocess
from collections.abc import Callable, Iterator
from typing import Any

import programs
from harness import Group, Skip, expect
from stand_in.api import API_PORT, CORE, NAMESPACE, NODE_IP, TOKEN, Api
from stand_in.dns import Dns
from stand_in.image import Image
from stand_in.kubelet import Kubelet
from stand_in.network import POD_RANGE, SERVICE_RANGE, own_network
from waiting import until

ISSUER = "https://kubernetes.default.svc.cluster.local"
MACHINES = 4
CONTROLLERS = ("statefulset,deployment,replicaset,job,cronjob,disruption,endpointslice,"
               "serviceaccount,garbagecollector,persistentvolume-binder,pvc-protection,"
               "root-ca-cert-publisher,horizontalpodautoscaling")


class Kubernetes:
    """The images tarn:new and tarn:old exist, and the namespace admits only restricted pods."""

    def __init__(self, group: Group, stack: contextlib.ExitStack, dns_cache_s: float) -> None:
        self.folder, self.stack, self.api = pathlib.Path(group.folder), stack, Api()
        self.processes: dict[str, subprocess.Popen[bytes]] = {}
        self.start_api_server(group.binary)
        new = Image(os.environ.get("TARN_IMAGE") or group.binary, self.folder / "new")
        old = os.environ.get("TARN_OLD")
        images = {"tarn:new": new, "tarn:old": Image(old, self.folder / "old") if old else new}
        self.until(self.answers, "the API server")
        self.add_machines()
        self.start_controllers()
        self.api.need("POST", "/api/v1/namespaces", {"metadata": {
            "name": NAMESPACE, "labels": {"pod-security.kubernetes.io/enforce": "restricted"}}})
        self.dns = Dns(self.api, dns_cache_s)
        self.kubelet = Kubelet(self.api, self.folder, images)
        stack.callback(self.kubelet.close)
        self.until(lambda: self.api.call("GET", f"{CORE}/serviceaccounts/default")[0] == 200,
                   "the controllers")

    def start(self, path: str, *flags: str) -> None:
        """Runs a program until the test ends, however it ends."""
        name = os.path.basename(path)
        with open(self.folder / f"{name}.log", "wb") as log:
            process = subprocess.Popen(
                ["setpriv", "--pdeathsig=KILL", path, *flags], cwd=self.folder, stdout=log,
                stderr=log, env=programs.environment(self.folder) | {"GOGC": "400"})
        self.processes[name] = self.stack.enter_context(process)
        self.stack.callback(process.kill)

    def start_api_server(self, tarn: str) -> None:
        """Its certificate is one of `tarn cert`."""
        for words in (["ca"], ["node", "--name=api", f"--host={NODE_IP},kubernetes.default.svc"]):
            subprocess.run([tarn, "cert", *words], cwd=self.folder, capture_output=True, check=True)
        subprocess.run(["openssl", "genrsa", "-out", "sa.key", "2048"], cwd=self.folder, check=True)
        (self.folder / "tokens.csv").write_text(f"{TOKEN},admin,admin,system:masters\n")
        (self.folder / "kubeconfig").touch(0o600)
        (self.folder / "kubeconfig").write_text(json.dumps({
            "apiVersion": "v1", "kind": "Config", "current-context": "c",
            "clusters": [{"name": "c", "cluster": {"server": f"https://{NODE_IP}:{API_PORT}",
                                                   "certificate-authority": "ca.crt"}}],
            "users": [{"name": "u", "user": {"token": TOKEN}}],
            "contexts": [{"name": "c",
                          "context": {"cluster": "c", "user": "u", "namespace": NAMESPACE}}]}))
        self.start(tarn, "serve", "--data=etcd", "--listen=127.0.0.1:2379",
                   "--watch-progress-interval=1s")
        self.start(
            programs.program("kube-apiserver"), f"--bind-address={NODE_IP}",
            f"--advertise-address={NODE_IP}", f"--secure-port={API_PORT}",
            "--etcd-servers=http://127.0.0.1:2379", "--tls-cert-file=api.crt",
            "--tls-private-key-file=api.key", "--token-auth-file=tokens.csv",
            f"--service-account-issuer={ISSUER}", "--service-account-key-file=sa.key",
            "--service-account-signing-key-file=sa.key", "--authorization-mode=RBAC",
            f"--service-cluster-ip-range={SERVICE_RANGE}",
            "--disable-admission-plugins=TaintNodesByCondition")

    def answers(self) -> bool:
        """Whether the API server is ready."""
        with contextlib.suppress(OSError), self.api.send("GET", "/readyz") as answer:
            return answer.status == 200
        return False

    def add_machines(self) -> None:
        """Nodes for the scheduler."""
        for name in (f"machine-{i}" for i in range(MACHINES)):
            room = {"cpu": "16", "memory": "64Gi", "pods": "100"}
            self.api.need("POST", "/api/v1/nodes", {
                "metadata": {"name": name, "labels": {"kubernetes.io/hostname": name}},
                "status": {"capacity": room, "allocatable": room,
                           "addresses": [{"type": "InternalIP", "address": NODE_IP}],
                           "conditions": [{"type": "Ready", "status": "True"}]}})

    def start_controllers(self) -> None:
        """The zeros keep kube-proxy from changing settings of the kernel."""
        config = "--kubeconfig=kubeconfig"
        alone = config, "--secure-port=0", "--leader-elect=false"
        self.start(programs.program("kube-controller-manager"), *alone, "--root-ca-file=ca.crt",
                   f"--controllers={CONTROLLERS}", "--pvclaimbinder-sync-period=1s",
                   "--flex-volume-plugin-dir=plugins")
        self.start(programs.program("kube-scheduler"), *alone)
        self.start(programs.program("kube-proxy"), config, "--proxy-mode=nftables",
                   "--hostname-override=machine-0", f"--cluster-cidr={POD_RANGE}",
                   "--conntrack-max-per-core=0", "--conntrack-tcp-timeout-established=0",
                   "--conntrack-tcp-timeout-close-wait=0", "--oom-score-adj=0")

    def until(self, condition: Callable[[], Any], what: str) -> Any:
        """Waits, but not after a part of the cluster has failed."""
        def holds() -> Any:
            expect(not self.api.problems, lambda: self.api.problems[0])
            for name, process in self.processes.items():
                expect(process.poll() is None, f"{name} has ended: see {self.folder}/{name}.log")
            return condition() or self.api.has_ended.wait(0.2)

        return until(holds, f"{what} (logs in {self.folder})", programs.PATIENCE_S)

    def run(self, name: str, *words: str, given: str = "") -> str:
        """The output of helm or kubectl, which must succeed."""
        done = programs.run(self.folder, name, *words, given=given)
        expect(done.returncode == 0, f"{name} {' '.join(words)}: {done.stderr}")
        return done.stdout


@contextlib.contextmanager
def kubernetes(group: Group, dns_cache_s: float = 30) -> Iterator[Kubernetes]:
    """30 s is the cache of the CoreDNS that kubeadm installs."""
    for name in ("helm", "kubectl", "kube-apiserver", "kube-controller-manager", "kube-scheduler",
                 "kube-proxy"):
        programs.program(name)
    if not (shutil.which("nft") and shutil.which("ip")):
        raise Skip("there is no nft or no ip: run ./dev setup kubernetes")
    with own_network(), contextlib.ExitStack() as stack:
        made = Kubernetes(group, stack, dns_cache_s)
        yield made
        expect(not made.api.problems, lambda: made.api.problems[0])
