# SPDX-License-Identifier: Apache-2.0
"""The chart as its user installs and operates it."""

import base64
import json
from typing import Any

from control_plane import ISSUER, Kubernetes
from harness import expect
from programs import CHART
from stand_in.api import CORE, NAMESPACE, Object
from stand_in.kubelet import Pod

NAME = "tarn"
SET = f"/apis/apps/v1/namespaces/{NAMESPACE}/statefulsets/{NAME}"


class Release:
    """The chart's defaults, with a warehouse on a shared claim."""

    def __init__(self, kube: Kubernetes, **values: Any) -> None:
        self.kube, self.api, self.token = kube, kube.api, ""
        self.values = {"image": {"repository": "tarn", "tag": "new"},
                       "warehouses": {"lake": "/srv/lake/lake"},
                       "storage": {"existingClaim": "lake"},
                       "auth": {"kubernetesIssuer": ISSUER}, **values}
        self.api.need("POST", f"{CORE}/persistentvolumeclaims", {
            "metadata": {"name": "lake"},
            "spec": {"accessModes": ["ReadWriteMany"],
                     "resources": {"requests": {"storage": "1Gi"}}}})

    def helm(self, verb: str, **values: Any) -> str:
        """Installs or upgrades, with these values beside the earlier ones; the notes."""
        self.values |= values
        return self.kube.run("helm", verb, NAME, str(CHART), "-f", "-",
                             given=json.dumps(self.values))

    def install(self) -> None:
        """Makes the administrator with the commands that the notes print."""
        notes = self.helm("install")
        self.until_whole()
        commands = [line.split(" -- tarn ")[1].split() for line in notes.splitlines()
                    if f" exec {NAME}-0 -- tarn " in line]
        self.token = self.tarn(0, *commands[0]).strip()
        for words in commands[1:]:
            self.tarn(0, *words)

    def pods(self, component: str = "node") -> list[Pod]:
        """Those that exist and are not being deleted, by their names."""
        return sorted((pod for pod in list(self.kube.kubelet.pods.values())
                       if pod.object["metadata"]["labels"]["app.kubernetes.io/component"]
                       == component and pod.grace_s() is None), key=lambda pod: pod.name)

    def node(self, number: int) -> Pod:
        """The present pod of a node."""
        return next(pod for pod in self.pods() if pod.name == f"{NAME}-{number}")

    def until_whole(self, without: tuple[Pod, ...] = ()) -> None:
        """Waits until the controller has rolled out, all nodes are ready, and none is one of
        these."""
        def is_whole() -> bool:
            found = self.api.need("GET", SET)
            status, count = found["status"], found["spec"]["replicas"]
            return bool(status.get("observedGeneration") == found["metadata"]["generation"]
                        and status.get("updatedReplicas") == status.get("readyReplicas") == count
                        and sum(pod.is_ready and pod not in without
                                for pod in self.pods()) == count)

        self.kube.until(is_whole, "all nodes are ready")

    def tarn(self, number: int, *words: str) -> str:
        """The output of `kubectl exec POD -- tarn ...`, as the administrator."""
        done = self.node(number).execute("tarn", *words, *([f"--token={self.token}"]
                                                           if self.token else []))
        expect(done.returncode == 0, f"tarn {' '.join(words)}: {done.stdout}{done.stderr}")
        return done.stdout

    def status(self, number: int = 0) -> Object:
        """What a node says of its cluster."""
        return dict(json.loads(self.tarn(number, "cluster", "status", "--json")))

    def address(self, service: str = NAME) -> str:
        """The cluster IP of a Service."""
        return str(self.api.need("GET", f"{CORE}/services/{service}")["spec"]["clusterIP"])

    def secret(self, name: str) -> dict[str, str]:
        """The keys of one of the release's Secrets."""
        data = self.api.need("GET", f"{CORE}/secrets/{NAME}-{name}")["data"]
        return {key: base64.b64decode(value).decode() for key, value in data.items()}

    def evict(self, number: int) -> int:
        """The status of an eviction, as `kubectl drain` asks for it."""
        return self.api.call("POST", f"{CORE}/pods/{NAME}-{number}/eviction", {
            "apiVersion": "policy/v1", "kind": "Eviction",
            "metadata": {"name": f"{NAME}-{number}"}})[0]

    def expect_clean_ends(self) -> None:
        """No node has been restarted or killed, or has failed."""
        for pod in list(self.kube.kubelet.pods.values()):
            if pod.container["name"] == "tarn":
                expect(pod.exit_codes == ([0] if pod.exit_codes and pod.grace_s() is not None
                                          else []), f"{pod.folder} ended with {pod.exit_codes}")
