# SPDX-License-Identifier: Apache-2.0
"""The pods' network, in namespaces of the test: a new address for each pod, and network policies.

The calling thread moves into a new network namespace, the machine of all nodes. Its later threads
and processes are there too. It routes between the pods, and has no way out.
"""

import contextlib
import ctypes
import itertools
import os
import socket
import subprocess
import threading
from collections.abc import Iterator

from harness import Skip

from stand_in.api import NAMESPACE, NODE_IP, Api, Object
from waiting import until

CLONE_NEWNET = 0x40000000
POD_RANGE, SERVICE_RANGE = "10.244.0.0/16", "10.96.0.0/24"
LIBC = ctypes.CDLL(None, use_errno=True)


def ip(*lines: str) -> None:
    """Runs commands of ip."""
    subprocess.run(["ip", "-batch", "-"], input="\n".join(lines), text=True, check=True)


@contextlib.contextmanager
def network_of(pid: int | None) -> Iterator[None]:
    """This thread is in the network namespace of a process, or in a new one."""
    with open("/proc/thread-self/ns/net", "rb") as home:
        if pid is None:
            if LIBC.unshare(CLONE_NEWNET) != 0:
                raise Skip("this user may not make namespaces")
        else:
            with open(f"/proc/{pid}/ns/net", "rb") as other:
                if LIBC.setns(other.fileno(), CLONE_NEWNET) != 0:
                    raise OSError(ctypes.get_errno(), "setns")
        try:
            yield
        finally:
            LIBC.setns(home.fileno(), CLONE_NEWNET)


@contextlib.contextmanager
def own_network() -> Iterator[None]:
    """Packets to the address of a pod that is gone get no answer."""
    with network_of(None):
        ip("link set lo up", "link add node type veth peer name nowhere", "link set node up",
           "link set nowhere up", f"address add {NODE_IP}/32 dev node",
           f"route add {SERVICE_RANGE} dev node", f"route add blackhole {POD_RANGE}")
        with open("/proc/sys/net/ipv4/ip_forward", "w", encoding="ascii") as file:
            file.write("1")
        yield


def selects(selector: Object, labels: dict[str, str]) -> bool:
    """Only matchLabels is known here."""
    assert set(selector) <= {"matchLabels"}, selector
    return bool(selector.get("matchLabels", {}).items() <= labels.items())


class Sandbox:
    """The network and host name of one pod. A process that waits for its input holds them."""

    def __init__(self, number: int, labels: dict[str, str]) -> None:
        self.labels, self.link = labels, f"pod{number}"
        self.address = f"10.244.{number // 250}.{number % 250 + 2}"
        self.holder = subprocess.Popen(["unshare", "--net", "--uts", "cat"], stdin=subprocess.PIPE)
        pid, here = self.holder.pid, os.readlink("/proc/thread-self/ns/net")
        until(lambda: os.readlink(f"/proc/{pid}/ns/net") != here, "the pod's namespace")
        ip(f"link add {self.link} type veth peer name eth0 netns {pid}",
           f"link set {self.link} up", f"route add {self.address}/32 dev {self.link}")
        with network_of(pid):
            ip("link set lo up", "link set eth0 up", f"address add {self.address}/32 dev eth0",
               f"route add default via {NODE_IP} dev eth0 onlink")

    def connects(self, address: str, port: int, seconds: float) -> bool:
        """Whether a program in this pod gets a connection."""
        with network_of(self.holder.pid), socket.socket() as probe:
            probe.settimeout(seconds)
            return probe.connect_ex((address, port)) == 0


class Network:
    """All sandboxes. Policies hold between pods; a pod's own machine always reaches it."""

    def __init__(self, api: Api) -> None:
        self.lock, self.numbers = threading.RLock(), itertools.count()
        self.sandboxes: list[Sandbox] = []
        with self.lock:
            self.policies = api.mirror(
                f"/apis/networking.k8s.io/v1/namespaces/{NAMESPACE}/networkpolicies",
                lambda _: self.enforce())

    @contextlib.contextmanager
    def sandbox(self, labels: dict[str, str]) -> Iterator[Sandbox]:
        """No address is given twice."""
        with self.lock:
            made = Sandbox(next(self.numbers), labels)
            self.sandboxes.append(made)
            self.enforce()
        try:
            yield made
        finally:
            with self.lock:
                self.sandboxes.remove(made)
            ip(f"link delete {made.link}")
            made.holder.communicate()

    def selected(self, peer: Object) -> list[str]:
        """The addresses of the pods of a NetworkPolicyPeer. All pods are in one namespace."""
        assert set(peer) <= {"podSelector", "namespaceSelector"}, peer
        if not selects(peer.get("namespaceSelector", {}),
                       {"kubernetes.io/metadata.name": NAMESPACE}):
            return []
        return [each.address for each in self.sandboxes
                if selects(peer.get("podSelector", {}), each.labels)]

    def enforce(self) -> None:
        """Replaces the packet filter by one for the present pods and policies."""
        with self.lock:
            allowed, isolated = [], []
            for spec in [each["spec"] for each in list(self.policies.values())]:
                assert spec["policyTypes"] == ["Ingress"], spec
                for target in self.selected({"podSelector": spec["podSelector"]}):
                    isolated.append(f"ip daddr {target} drop")
                    for rule in spec.get("ingress", []):
                        sources = [each for peer in rule.get("from") or [{}]
                                   for each in self.selected(peer)]
                        allowed += [f"ip saddr {source} ip daddr {target} tcp dport {port['port']}"
                                    " accept" for source in sources for port in rule["ports"]]
            subprocess.run(["nft", "-f", "-"], text=True, check=True, input="\n".join([
                "add table ip pods", "flush table ip pods", "table ip pods { chain between {",
                "type filter hook forward priority 0", "ct state established,related accept",
                *allowed, *isolated, "}", "}", ""]))
