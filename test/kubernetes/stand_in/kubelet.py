# SPDX-License-Identifier: Apache-2.0
"""The kubelet of all nodes: it runs the pods that the real scheduler has placed.

It follows "Pod Lifecycle" in the documentation of Kubernetes. A pod that uses a field which is not
known here fails the test. A request of processor time gives a higher priority than the machine's
other work has. Limits and seccomp are not applied.
"""

import contextlib
import http.client
import json
import os
import pathlib
import re
import signal
import subprocess
import sys
import threading
import time
from collections.abc import Callable


from stand_in.api import CORE, NAMESPACE, NODE_IP, Api, Object, unverified
from stand_in.dns import DOMAIN
from stand_in.image import Image
from stand_in.network import Network, Sandbox
from stand_in.volumes import Missing, Volumes, field
from waiting import until

CONTAINER_FIELDS = {
    "name", "image", "imagePullPolicy", "command", "args", "env", "envFrom", "ports", "resources",
    "startupProbe", "livenessProbe", "readinessProbe", "lifecycle", "volumeMounts",
    "securityContext", "terminationMessagePath", "terminationMessagePolicy"}
BACK_OFF_S, BACK_OFF_MAX_S, RENEW_FILES_S = 10, 300, 10


def now() -> str:
    """As the API writes times."""
    return time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime())


def expand(text: str, variables: dict[str, str]) -> str:
    """$(NAME) is replaced if there is such a variable, and $$ is one $."""
    return re.sub(r"\$\$|\$\((\w+)\)",
                  lambda found: variables.get(found[1], found[0]) if found[1] else "$", text)


class Run:
    """One run of a pod's container, with its probes."""

    def __init__(self, pod: "Pod", plan: Object) -> None:
        self.pod, self.plan, self.started_at = pod, plan, now()
        self.has_ended = threading.Event()
        self.has_started = "startupProbe" not in pod.container
        self.passes_readiness, self.is_unhealthy = "readinessProbe" not in pod.container, False
        self.signals: list[tuple[float, int]] = []  # what is sent when, after stop()
        self.is_stopping = False
        id_file = pod.folder / "pid"
        id_file.write_text("")
        (pod.folder / "plan.json").write_text(json.dumps(plan))
        with open(pod.folder / "log", "ab") as log:
            self.process = subprocess.Popen(
                [sys.executable, "-IS", pathlib.Path(__file__).with_name("container.py"),
                 pod.folder / "plan.json"], stdin=subprocess.DEVNULL, stdout=log, stderr=log)
        self.pid = int(until(id_file.read_text, "the container's process"))
        pod.api.thread(self.probe_start)

    def passes(self, probe: Object) -> bool:
        """An HTTP probe, on a new connection to the pod's address."""
        get = probe["httpGet"]
        ports = {each["name"]: each["containerPort"] for each in self.pod.container["ports"]}
        target = self.pod.sandbox.address, ports.get(get["port"], get["port"])
        seconds = probe["timeoutSeconds"]
        connection = (http.client.HTTPSConnection(*target, timeout=seconds, context=unverified())
                      if get["scheme"] == "HTTPS" else http.client.HTTPConnection(*target, seconds))
        try:
            connection.request("GET", get["path"], headers={"Connection": "close"})
            return 200 <= connection.getresponse().status < 400
        except (OSError, http.client.HTTPException):
            return False
        finally:
            connection.close()

    def probe(self, kind: str, decided: Callable[[bool], bool]) -> None:
        """Calls `decided` whenever a threshold is reached, until that returns True."""
        probe = self.pod.container.get(kind)
        if probe is None:
            return
        due, last, count = time.monotonic() + probe.get("initialDelaySeconds", 0), None, 0
        while not self.has_ended.wait(max(due - time.monotonic(), 0)):
            due = time.monotonic() + probe["periodSeconds"]
            result = self.passes(probe)
            last, count = result, count + 1 if result == last else 1
            if count >= probe["successThreshold" if result else "failureThreshold"]:
                if decided(result):
                    return

    def probe_start(self) -> None:
        """The other probes wait for the startup probe."""
        def started(result: bool) -> bool:
            self.has_started, self.is_unhealthy = result, not result
            return True

        def lives(result: bool) -> bool:
            self.is_unhealthy = not result
            return not result

        def is_ready(result: bool) -> bool:
            self.passes_readiness = result
            return False

        self.probe("startupProbe", started)
        if self.has_started:
            self.pod.api.thread(lambda: self.probe("livenessProbe", lives))
            self.probe("readinessProbe", is_ready)

    def stop(self, grace_s: float) -> None:
        """The time of preStop is a part of the grace period."""
        hook = self.pod.container.get("lifecycle", {"preStop": {"sleep": {"seconds": 0}}})
        begin, self.is_stopping = time.monotonic(), True
        self.signals = [(begin + min(hook["preStop"]["sleep"]["seconds"], grace_s), signal.SIGTERM),
                        (begin + grace_s, signal.SIGKILL)]

    def send(self, number: int) -> None:
        """Sends a signal to the program."""
        if self.process.poll() is None:
            with contextlib.suppress(ProcessLookupError):
                os.kill(self.pid, number)


class Pod:
    """One pod, from its placement to its removal."""

    sandbox: Sandbox

    def __init__(self, kubelet: "Kubelet", placed: Object) -> None:
        self.kubelet, self.api, self.object = kubelet, kubelet.api, placed
        self.name, self.uid = placed["metadata"]["name"], placed["metadata"]["uid"]
        self.spec = placed["spec"]
        (self.container,) = self.spec["containers"]
        assert set(self.container) <= CONTAINER_FIELDS and "initContainers" not in self.spec
        self.folder = kubelet.folder / f"{self.name}-{self.uid[:8]}"
        self.folder.mkdir(parents=True)
        self.run: Run | None = None
        self.exit_codes: list[int] = []
        self.reported: Object = {}
        self.is_ready, self.changed_at, self.placed_at = False, now(), now()
        self.thread = self.api.thread(self.live)

    def grace_s(self) -> float | None:
        """The time for its end, if it was deleted."""
        present = self.kubelet.objects.get(self.name)
        if self.api.has_ended.is_set() or not present or present["metadata"]["uid"] != self.uid:
            return 0
        seconds: float | None = present["metadata"].get("deletionGracePeriodSeconds")
        return seconds

    def log(self) -> str:
        """The output of all its runs."""
        path = self.folder / "log"
        return path.read_text(errors="replace") if path.exists() else ""

    def variables(self, image: Image) -> dict[str, str]:
        """Later sources win."""
        found = {**image.environment, "HOSTNAME": self.name}
        if self.spec["enableServiceLinks"]:
            for each in self.api.need("GET", f"{CORE}/services")["items"]:
                name = each["metadata"]["name"].upper().replace("-", "_")
                found[f"{name}_PORT"] = f"tcp://{each['spec']['clusterIP']}"
        for source in self.container.get("envFrom", []):
            data = self.kubelet.volumes.data("secret", source["secretRef"]["name"])
            found |= {key: value.decode() for key, value in data.items()}
        known = {**self.object, "status": {"podIP": self.sandbox.address}}
        for each in self.container.get("env", []):
            found[each["name"]] = (field(known, each["valueFrom"]["fieldRef"]["fieldPath"])
                                   if "valueFrom" in each else expand(each.get("value", ""), found))
        return found

    def plan(self) -> Object:
        """What container.py needs."""
        container, image = self.container, self.kubelet.images[self.container["image"]]
        volumes = self.kubelet.volumes.prepare(self.object, self.folder)
        security = self.spec["securityContext"] | container.get("securityContext", {})
        variables = self.variables(image)
        own = f"{self.name}.{self.spec['subdomain']}.{NAMESPACE}.{DOMAIN}" if (
            "subdomain" in self.spec) else ""
        files = {"hosts": f"127.0.0.1 localhost\n{self.sandbox.address} {own} {self.name}\n",
                 "resolv.conf": f"search {NAMESPACE}.{DOMAIN} {DOMAIN} cluster.local\n"
                                f"nameserver {NODE_IP}\noptions ndots:5\n"}
        mounts = []
        for name, text in files.items():
            (self.folder / name).write_text(text)
            (self.folder / name).chmod(0o644)
            mounts.append((f"/etc/{name}", str(self.folder / name), True))
        for each in container.get("volumeMounts", []):
            assert set(each) <= {"name", "mountPath", "readOnly"}, each
            source, is_read_only = volumes[each["name"]]
            mounts.append((each["mountPath"], source, is_read_only or each.get("readOnly", False)))
        words = container.get("args", [] if "command" in container else image.command)
        return {"folder": str(self.folder), "image": str(image.root), "mounts": mounts,
                "sandbox": self.sandbox.holder.pid, "host_name": self.name,
                "command": [expand(each, variables)
                            for each in container.get("command", image.entrypoint) + words],
                "environment": variables, "user": security.get("runAsUser", image.user),
                "groups": [security.get("runAsGroup", image.group),
                           security.get("fsGroup", image.group)],
                "niceness": -5 if "cpu" in container["resources"].get("requests", {}) else 0,
                "is_read_only": security.get("readOnlyRootFilesystem", False)}

    def report(self, phase: str, state: Object, is_ready: bool = False) -> None:
        """Writes the pod's status if it has changed."""
        if is_ready != self.is_ready:
            self.is_ready, self.changed_at = is_ready, now()
        status = {
            "phase": phase, "startTime": self.placed_at, "hostIP": NODE_IP,
            "podIP": self.sandbox.address, "podIPs": [{"ip": self.sandbox.address}],
            "conditions": [
                {"type": kind, "status": str(holds), "lastTransitionTime": self.changed_at}
                for kind, holds in (("PodScheduled", True), ("Initialized", True),
                                    ("ContainersReady", is_ready), ("Ready", is_ready))],
            "containerStatuses": [{
                "name": self.container["name"], "image": self.container["image"], "imageID": "",
                "ready": is_ready, "state": state,
                "restartCount": len(self.exit_codes) - ("terminated" in state)}]}
        if status != self.reported:
            code, answer = self.api.call("PATCH", f"{CORE}/pods/{self.name}/status",
                                         {"metadata": {"uid": self.uid}, "status": status})
            assert code in (200, 404) or "uid" in answer["message"].lower(), answer
            self.reported = status

    def watch(self, run: Run) -> int:
        """Follows a run to its end, and gives its exit code."""
        renew_at = time.monotonic() + RENEW_FILES_S
        while run.process.poll() is None:
            grace_s = self.grace_s()
            if grace_s == 0:
                run.send(signal.SIGKILL)
                break
            if not run.is_stopping and (grace_s is not None or run.is_unhealthy):
                run.stop(grace_s or self.spec["terminationGracePeriodSeconds"])
            if run.signals and run.signals[0][0] <= time.monotonic():
                run.send(run.signals.pop(0)[1])
            if renew_at < time.monotonic():
                renew_at += RENEW_FILES_S
                with contextlib.suppress(Missing):
                    self.kubelet.volumes.prepare(self.object, self.folder)
            self.report("Running", {"running": {"startedAt": run.started_at}},
                        run.has_started and run.passes_readiness)
            time.sleep(0.1)
        run.has_ended.set()
        return run.process.wait()

    def run_container(self) -> None:
        """Again and again, as the restart policy says."""
        start_at = 0.0
        while self.grace_s() is None:
            try:
                if time.monotonic() < start_at:
                    raise Missing("the end of the back-off")
                self.run = Run(self, self.plan())
            except Missing as missing:
                self.report("Running" if self.run else "Pending",
                            {"waiting": {"reason": "Waiting", "message": str(missing)}})
                time.sleep(0.2)
                continue
            self.exit_codes.append(self.watch(self.run))
            if self.spec["restartPolicy"] == "Never" or (
                    self.spec["restartPolicy"] == "OnFailure" and self.exit_codes[-1] == 0):
                return
            if (count := len(self.exit_codes)) > 1:  # the first restart is at once
                start_at = time.monotonic() + min(BACK_OFF_S * 2 ** (count - 2), BACK_OFF_MAX_S)

    def live(self) -> None:
        """The pod's thread."""
        with self.kubelet.network.sandbox(self.object["metadata"].get("labels", {})) as sandbox:
            self.sandbox = sandbox
            self.run_container()
        if self.api.has_ended.is_set():
            return
        self.exit_codes = self.exit_codes or [128 + signal.SIGKILL]
        self.report("Failed" if self.exit_codes[-1] else "Succeeded",
                    {"terminated": {"exitCode": self.exit_codes[-1], "finishedAt": now()}})
        while self.grace_s() is None:
            time.sleep(0.1)
        self.api.call("DELETE", f"{CORE}/pods/{self.name}",
                      {"gracePeriodSeconds": 0, "preconditions": {"uid": self.uid}})

    def execute(self, *words: str) -> subprocess.CompletedProcess[str]:
        """As `kubectl exec`."""
        assert self.run is not None
        plan = self.run.plan
        return subprocess.run(
            ["/usr/bin/nsenter", f"--target={self.run.pid}", "--mount", "--net", "--uts", "--pid",
             "--root", "--wd", f"--setuid={plan['user']}", f"--setgid={plan['groups'][0]}", *words],
            env=plan["environment"], stdin=subprocess.DEVNULL, capture_output=True, text=True,
            timeout=120, check=False)


class Kubelet:
    """`pods` has every pod that it has ever run, by its uid."""

    def __init__(self, api: Api, folder: pathlib.Path, images: dict[str, Image]) -> None:
        self.api, self.folder, self.images = api, folder / "pods", images
        self.network, self.volumes = Network(api), Volumes(api, folder / "claims")
        self.pods: dict[str, Pod] = {}
        self.lock = threading.Lock()
        with self.lock:
            self.objects = api.mirror(f"{CORE}/pods", self.notice)

    def notice(self, pod: Object) -> None:
        """Starts a pod that has got its node."""
        with self.lock:
            uid = pod["metadata"]["uid"]
            if "nodeName" in pod["spec"] and uid not in self.pods:
                self.pods[uid] = Pod(self, pod)

    def close(self) -> None:
        """Kills all pods."""
        self.api.has_ended.set()
        for pod in list(self.pods.values()):
            pod.thread.join(60)
