# SPDX-License-Identifier: Apache-2.0
"""Clients that keep their connections while nodes end: every request that was taken is answered."""

import errno
import http.client
import json
import socket
import threading
import time
import uuid

from harness import demo, expect
from waiting import until


class Balancer(threading.Thread):
    """Knows who is ready, as one that asks /readyz every 200 ms and believes the second no."""

    def __init__(self, nodes):
        super().__init__(daemon=True)
        self.nodes, self.refusals = nodes, {each.name: 2 for each in nodes}
        self.stop = threading.Event()

    def run(self):
        while not self.stop.wait(0.2):
            for each in self.nodes:
                self.refusals[each.name] = 0 if each.is_ready() else self.refusals[each.name] + 1

    def ready(self):
        return [each for each in self.nodes if self.refusals[each.name] < 2]


class KeptClient(threading.Thread):
    """Writes, and repeats nothing: where the balancer sends it, on one connection until an answer
    ends it."""

    def __init__(self, number, balancer, stop, pause_s):
        super().__init__(daemon=True)
        self.number, self.balancer, self.stop, self.pause_s = number, balancer, stop, pause_s
        self.connection, self.answered, self.failed = None, 0, []

    def connect(self):
        nodes = self.balancer.ready()
        node = nodes[(self.number + self.answered) % len(nodes)]
        self.connection = http.client.HTTPConnection("127.0.0.1", node.api, timeout=60)
        self.connection.connect()
        self.connection.sock.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)

    def write(self):
        if self.connection is None:
            self.connect()
        self.connection.request(
            "POST", "/v1/lake/namespaces", json.dumps({"namespace": [f"k{uuid.uuid4().hex}"]}),
            {"content-type": "application/json"})
        answer = self.connection.getresponse()
        answer.read()
        expect(answer.status == 200, f"status {answer.status}")
        if answer.will_close:
            self.connection.close()
            self.connection = None

    def run(self):
        while not self.stop.wait(self.pause_s):
            try:
                self.write()
                self.answered += 1
            except (OSError, http.client.HTTPException, AssertionError) as problem:
                self.failed.append(f"{time.strftime('%T')} {problem!r}")
                self.connection = None


def test_no_request_fails_while_nodes_end(group):
    nodes = group.three(["--election-timeout", "5s"])  # a busy machine changes no leader
    balancer, stop = Balancer(nodes), threading.Event()
    balancer.start()
    until(lambda: len(balancer.ready()) == 3, "the balancer knows all nodes")
    clients = [KeptClient(i, balancer, stop, (0, 0, 0.003, 0.02, 0.3)[i % 5]) for i in range(10)]
    for each in clients:
        each.start()
    for each in nodes:
        time.sleep(2.5)
        expect(each.stop() == 0, f"{each.name} ends well")
        each.start()
        group.whole()
        until(lambda: len(balancer.ready()) == 3, "the balancer knows all nodes")
    stop.set()
    for each in clients:
        each.join(demo.GIVE_UP_S)
    balancer.stop.set()
    failed = [problem for each in clients for problem in each.failed]
    answered = sum(each.answered for each in clients)
    expect(not failed, f"{len(failed)} of {answered + len(failed)} failed: {failed[:4]}")
    print(f"      kept connections: {answered} writes, none failed", flush=True)


class Caller(threading.Thread):
    """Reads from one node, over a new connection each time or over one that it keeps. While nobody
    listens it tries again; whoever let it in must answer."""

    def __init__(self, node, stop, keeps):
        super().__init__(daemon=True)
        self.node, self.stop, self.keeps = node, stop, keeps
        self.answered, self.failed, self.reset = 0, [], 0

    def call(self, connection):
        """Whether the connection can be used again."""
        connection.request("GET", "/v1/config")
        answer = connection.getresponse()
        answer.read()
        self.answered += 1
        return self.keeps and not answer.will_close

    def run(self):
        while not self.stop.is_set():
            connection = http.client.HTTPConnection("127.0.0.1", self.node.api, timeout=60)
            try:
                connection.connect()
            except OSError:
                time.sleep(0.002)
                continue
            before = self.answered
            try:
                while self.call(connection):
                    pass
            except (OSError, http.client.HTTPException) as problem:
                if self.answered == before and getattr(problem, "errno", None) == errno.ECONNRESET:
                    self.reset += 1
                else:
                    self.failed.append(repr(problem))
            connection.close()


def test_who_is_let_in_is_answered(group):
    node, stop = group.listed(1)[0], threading.Event()
    callers = [Caller(node, stop, number % 2 == 0) for number in range(8)]
    for each in callers:
        each.start()
    for _ in range(12):
        node.start()
        time.sleep(0.5)
        expect(node.stop() == 0, "it ends well")
    stop.set()
    for each in callers:
        each.join(demo.GIVE_UP_S)
    failed = [problem for each in callers for problem in each.failed]
    expect(all(each.answered for each in callers), "all were served")
    expect(not failed, f"{len(failed)} got no answer: {failed[:4]}")
    # A client is connected one packet before the node can accept it, and the port may close between
    # the two. That is rare. A port that closed with its queue unread resets more.
    expect(sum(each.reset for each in callers) <= 1, "new connections are reset")


def test_a_stop_is_quick_when_nobody_asks(group):
    node = group.listed(1)[0]
    node.start()
    node.until_ready()
    kept = http.client.HTTPConnection("127.0.0.1", node.api)
    kept.request("GET", "/v1/config")
    kept.getresponse().read()
    begin = time.monotonic()
    expect(node.stop() == 0, "it ends well")
    expect(time.monotonic() - begin < 4, f"it took {time.monotonic() - begin:.1f} s")
    kept.close()
