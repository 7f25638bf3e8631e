# SPDX-License-Identifier: Apache-2.0
"""What scripts expect of the start and the end of a node with etcd's flags."""

import json
import socket

from by_flags import ask, cluster_flag, start, until_serving
from client import Client, lone_node, same
from harness import PATIENCE_S, Group, expect

SNAPSHOT = "/etcdserverpb.Maintenance/Snapshot"


def test_a_ready_node_votes(group: Group) -> None:
    """So a script can move the leader to it, or stop another one."""
    nodes = [group.node(f"n{i}") for i in range(5)]
    for node in nodes:
        start(node, cluster_flag(nodes))
    for node in nodes:
        url = f"http://127.0.0.1:{until_serving(node).api}"
        status = json.loads(ask(url + "/v3/maintenance/status", body={})[1])
        expect(not status.get("isLearner"), status)
        member = int(status["header"]["member_id"])
        expect(f'etcd_server_id{{server_id="{member:x}"}} 1' in ask(url + "/metrics")[1], "its id")


def test_a_stop_does_not_wait_for_a_stalled_snapshot(group: Group) -> None:
    """Neither of gRPC nor of the gateway."""
    node = lone_node(group)
    etcd = Client(node.api)
    for number in range(24):
        etcd.put(b"%d" % number, bytes(1 << 20))
    call = etcd.channel.unary_stream(SNAPSHOT)(b"")
    expect(next(call).endswith(b"\x22\x053.6.0"), "the version of the file")
    with socket.create_connection(("127.0.0.1", node.api), PATIENCE_S) as connection:
        connection.sendall(b"POST /v3/maintenance/snapshot HTTP/1.1\r\nHost: localhost\r\n"
                           b"Content-Length: 2\r\n\r\n{}")
        same(connection.makefile("rb").read(1 << 20)[:12], b"HTTP/1.1 200")
        # While a whole snapshot is read, the buffers of the other two fill.
        list(Client(node.api).channel.unary_stream(SNAPSHOT)(b"", timeout=PATIENCE_S))
        same(node.stop(), 0)
    same(node.events("drain.cut"), [])
