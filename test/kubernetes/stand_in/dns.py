# SPDX-License-Identifier: Apache-2.0
"""The cluster's DNS, from the Services and the EndpointSlices of the real controller.

Like CoreDNS, it keeps each answer for some time, also the answer that a name does not exist.
"""

import socket
import struct
import time

from stand_in.api import NODE_IP, Api

DOMAIN = "svc.cluster.local"
TYPE_A, NO_SUCH_NAME = 1, 3


class Dns:
    """A server on port 53 of the test's machine."""

    def __init__(self, api: Api, cache_s: float) -> None:
        self.api, self.cache_s = api, cache_s
        self.is_down = False  # it drops all questions
        self.cache: dict[str, tuple[float, list[str]]] = {}
        self.services = api.mirror("/api/v1/services")
        self.slices = api.mirror("/apis/discovery.k8s.io/v1/endpointslices")
        api.thread(self.serve)

    def look_up(self, name: str) -> list[str]:
        """A pod has its name only while its endpoint is ready."""
        for service in list(self.services.values()):
            about, address = service["metadata"], service["spec"].get("clusterIP", "None")
            own = f"{about['name']}.{about['namespace']}.{DOMAIN}"
            if address != "None" and name == own:
                return [address]
            if address == "None" and f".{name}".endswith(f".{own}"):
                return [endpoint["addresses"][0] for each in list(self.slices.values())
                        if each["metadata"]["labels"]["kubernetes.io/service-name"] == about["name"]
                        for endpoint in each["endpoints"] or []
                        if endpoint["conditions"]["ready"]
                        and name in (own, f"{endpoint.get('hostname')}.{own}")]
        return []

    def keep(self, name: str, address: str) -> None:
        """As if this answer had just been given."""
        self.cache[name] = time.monotonic() + self.cache_s, [address]

    def answer(self, question: bytes) -> bytes:
        """RFC 1035, section 4.1."""
        at, labels = 12, []
        while question[at]:
            labels.append(question[at + 1:at + 1 + question[at]].decode().lower())
            at += 1 + question[at]
        name = ".".join(labels)
        if name not in self.cache or self.cache[name][0] < time.monotonic():
            self.cache[name] = time.monotonic() + self.cache_s, self.look_up(name)
        addresses = self.cache[name][1]
        given = addresses if struct.unpack_from("!H", question, at + 1)[0] == TYPE_A else []
        flags = 0x8580 | (0 if addresses else NO_SUCH_NAME)
        return b"".join([
            question[:2], struct.pack("!5H", flags, 1, len(given), 0, 0), question[12:at + 5],
            *(struct.pack("!3HIH", 0xC00C, TYPE_A, 1, 0, 4) + socket.inet_aton(each)
              for each in given)])

    def serve(self) -> None:
        """Until the test ends."""
        with socket.socket(type=socket.SOCK_DGRAM) as port:
            port.bind((NODE_IP, 53))
            port.settimeout(1)
            while not self.api.has_ended.is_set():
                try:
                    question, client = port.recvfrom(512)
                    if not self.is_down:
                        port.sendto(self.answer(question), client)
                except OSError:  # nobody asks, or the pod is gone
                    continue
