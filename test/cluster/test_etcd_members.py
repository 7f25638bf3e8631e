# SPDX-License-Identifier: Apache-2.0
"""Members, the leader, alarms and health of a cluster, through etcd's API."""

import http.client
import json
import re
import subprocess
from typing import Any

from harness import Group, Node, expect
from test_etcd import etcdctl
from waiting import until

Json = dict[str, Any]


def fetch(node: Node, path: str, body: Json | None = None) -> tuple[int, str]:
    connection = http.client.HTTPConnection("127.0.0.1", node.api, timeout=60)
    try:
        connection.request("GET" if body is None else "POST", path,
                           None if body is None else json.dumps(body))
        answer = connection.getresponse()
        return answer.status, answer.read().decode()
    finally:
        connection.close()


def call(node: Node, name: str, **request: Any) -> Json:
    return json.loads(fetch(node, f"/v3/{name}", request)[1])


def refused(node: Node, name: str, text: str, **request: Any) -> None:
    answer = call(node, name, **request)
    expect(text in answer.get("message", ""), f"{name} {request}: {answer}")


def members(node: Node) -> dict[str, Json]:
    return {each["name"]: each
            for each in call(node, "cluster/member/list", linearizable=True).get("members", [])}


def peer_url(node: Node) -> str:
    return f"http://127.0.0.1:{node.peer}"


def test_members_come_and_go(group: Group) -> None:
    nodes = group.three()
    follower = group.followers()[0]
    learner, voter = group.node("n4"), group.node("n5")
    refused(follower, "cluster/member/add", "already exists", peerURLs=[peer_url(nodes[0])])
    for each in (learner, voter):
        each.start()
        each.status()
    expect(fetch(learner, "/livez")[0] == 200 and fetch(learner, "/readyz")[0] == 503, "it waits")

    added = call(follower, "cluster/member/add", peerURLs=[peer_url(learner)], isLearner=True)
    expect(added["member"]["isLearner"] and len(added["members"]) == 4, added)
    number = added["member"]["ID"]
    until(lambda: call(learner, "maintenance/status").get("isLearner"), "it is a learner")
    expect("[-]non_learner failed" in fetch(learner, "/readyz")[1], "a learner is not ready")
    refused(group.leader(), "maintenance/transfer-leadership", "transferee", targetID=number)
    until(lambda: "members" in call(follower, "cluster/member/promote", ID=number), "promoted")
    expect("isLearner" not in members(follower)["n4"], "it votes")

    text = etcdctl(follower, "member", "add", "n5", "--peer-urls", peer_url(voter))
    expect("added to cluster" in text, text)
    group.whole()
    expect("members" in call(follower, "cluster/member/update", ID=number,
                             peerURLs=[peer_url(learner)]), "its own address is confirmed")
    etcdctl(follower, "member", "remove", f"{int(number):x}")
    expect(set(members(follower)) == {"n1", "n2", "n3", "n5"}, "n4 has left")
    refused(follower, "cluster/member/remove", "member not found", ID=number)


def test_leader_alarms_and_hashes(group: Group) -> None:
    nodes = group.three()
    leader = group.leader()
    heir, other = (each for each in nodes if each is not leader)
    number = members(leader)[heir.name]["ID"]
    refused(other, "maintenance/transfer-leadership", "etcdserver: not leader", targetID=number)
    etcdctl(leader, "move-leader", f"{int(number):x}")
    until(lambda: group.leader() is heir, "the leadership has moved")

    etcdctl(other, "put", "k", "v")
    counted = [fetch(each, "/metrics")[1].count(
        'grpc_code="OK",grpc_method="Put",grpc_service="etcdserverpb.KV",grpc_type="unary"} 1\n')
        for each in (other, heir)]
    expect(counted == [1, 0], f"a forwarded call counts where its client is: {counted}")
    call(other, "maintenance/alarm", action="ACTIVATE", memberID=number, alarm="NOSPACE")
    for each in nodes:
        expect("alarm:NOSPACE" in etcdctl(each, "alarm", "list"), f"the alarm at {each.name}")
        refused(each, "kv/put", "database space exceeded", key="aw==")
    hashes = {call(each, "maintenance/hashkv", revision=2)["hash"] for each in nodes}
    expect(len(hashes) == 1, hashes)
    etcdctl(leader, "alarm", "disarm")

    other.stop()
    other.extra = ["--limits.disk-reserve", "1000000GiB"]
    other.start()
    full = [{"memberID": members(heir)[other.name]["ID"], "alarm": "NOSPACE"}]
    until(lambda: call(heir, "maintenance/alarm").get("alarms") == full, "the disk is full")
    expect(fetch(other, "/health") == (503, '{"health":"false","reason":"ALARM NOSPACE"}\n'), "ill")
    etcdctl(other, "put", "k", "the others have room")


def test_without_a_quorum(group: Group) -> None:
    alone, *others = group.three()
    for each in others:
        each.kill()
    until(lambda: call(alone, "maintenance/status").get("errors") == ["etcdserver: no leader"],
          "it has no leader")
    health = fetch(alone, "/health")
    expect(health == (503, '{"health":"false","reason":"RAFT NO LEADER"}\n'), health)
    expect("[-]linearizable_read failed" in fetch(alone, "/readyz")[1], "not ready")
    for path in ("/health?serializable=true", "/livez", "/readyz?exclude=linearizable_read"):
        expect(fetch(alone, path)[0] == 200, path)
    expect(len(call(alone, "cluster/member/list")["members"]) == 3, "it knows the members")
    expect("hash" in call(alone, "maintenance/hashkv"), "it has a hash")
    done = subprocess.run(
        ["curl", "-si", "--http2-prior-knowledge", "-m", "60", "-H", "grpc-timeout: 200m", "-H",
         "content-type: application/grpc", "--data-binary", "@-",
         f"http://127.0.0.1:{alone.api}/etcdserverpb.Cluster/MemberList"],
        input=b"\0\0\0\0\2\x08\1", capture_output=True, timeout=90, check=False)
    expect(re.search(rb"grpc-status: 1?4", done.stdout), f"a linearizable list: {done.stdout!r}")
