# SPDX-License-Identifier: Apache-2.0
"""The console when something else is wrong."""

import concurrent.futures
import contextlib
import socket
import time

import showcase
from harness import PATIENCE_S, Group, expect
from showcase import MANAGE, Client
from visitor import Visitor, address
from waiting import until


def test_without_a_quorum(group: Group) -> None:
    nodes = group.three(["--worker", "off", "--maintenance", "off"])
    leader = group.leader()
    admin = showcase.administrator(leader)
    stays, dies = (each for each in nodes if each is not leader)
    visitor = until(lambda: Client(stays, admin.token).send("GET", MANAGE + "/info")[0] == 200
                    and Client(stays, admin.token).visitor(), "a login at a follower")

    def says(text: str) -> bool:
        return text in visitor.get(address("cluster")).text

    until(lambda: says("Healthy: writes work, and 1 more voter may fail"), "health")
    pages = showcase.fill(admin)  # its pipeline is stalled, which becomes a condition after 10 s
    until(lambda: not says("may be old"), "a confirmed page")
    until(lambda: any("Lag of followers" in picture for each in nodes for picture in Client(
        each, admin.token).visitor().get(pages["cluster"]).pictures), "the leader shows the lags")
    dies.kill()
    until(lambda: says(f"0 more voters may fail; {dies.name} is down") and says("Degraded"),
          "the loss of one node")
    leader.kill()
    until(lambda: says("Writes have stopped") and says("may be old"), "the loss of the quorum")
    visitor = Client(stays, admin.token).visitor()
    for path in pages.values():
        visitor.get(path).shows("This page may be old", "last heard from its cluster")
    visitor.get(pages["table"]).shows("5,500")
    Visitor(stays.admin).get(pages["table"], 401)


def test_a_node_that_waits_for_its_cluster(group: Group) -> None:
    node = group.listed(3)[0]
    node.start()
    visitor = Visitor(node.admin)
    visitor.get(address("cluster")).shows("Writes have stopped", "Why: ")
    visitor.get("/console/").shows("waits for a cluster")


def test_a_store_that_hangs(group: Group) -> None:
    """The store takes connections, and never answers."""
    client = Client(showcase.single(group))
    with socket.create_server(("127.0.0.1", 0)) as store, \
            concurrent.futures.ThreadPoolExecutor(12) as pool:
        client.post(MANAGE + "/warehouse", {
            "name": "far", "location": "s3://bucket/far", "publish": "async", "storage": {
                "endpoint": f"http://127.0.0.1:{store.getsockname()[1]}", "region": "us-east-1",
                "allow-private-endpoint": True, "access-key-id": "a", "secret-access-key": "b"}})
        client.post("/v1/far/namespaces", {"namespace": ["a"]})
        table = client.post("/v1/far/namespaces/a/tables", {"name": "t", "schema": showcase.SCHEMA})
        client.post("/v1/far/namespaces/a/tables/t", {"requirements": [], "updates": [
            {"action": "add-snapshot", "snapshot": {
                "snapshot-id": 1, "sequence-number": 1, "timestamp-ms": int(time.time() * 1000),
                "manifest-list": table["metadata"]["location"] + "/metadata/1.avro",
                "summary": {"operation": "append"}}},
            {"action": "set-snapshot-ref", "ref-name": "main", "type": "branch",
             "snapshot-id": 1}]})
        files = address("table/files", warehouse="far", name="a.t")
        visits = [pool.submit(client.visitor().send, "GET", files) for _ in range(12)]
        try:
            # More visits than the console has threads. Those without room in the queue end at once.
            busy = until(lambda: [each for each in visits if each.done()], "a full queue")
            expect(busy[0].result().status == 503, busy[0].result().source)
            client.visitor().get(address("table", warehouse="far", name="a.t"))
            client.visitor().get("/livez")
            expect(sum(not each.done() for each in visits) >= 8, "the others still wait")
        finally:
            client.node.kill()


def test_browsers_leave_room_for_probes(group: Group) -> None:
    node = showcase.single(group)
    expect(Visitor(node.admin).get(address("cluster")).headers["connection"] == "close",
           "a browser is told to close its connection")
    with contextlib.ExitStack() as stack:
        for _ in range(10 * 6):
            stack.enter_context(socket.create_connection(("127.0.0.1", node.admin), PATIENCE_S))
        Visitor(node.admin).get("/readyz")
