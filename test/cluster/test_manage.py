# SPDX-License-Identifier: Apache-2.0
"""Warehouses, sealed secrets and undrop in a cluster: through any node, and with another leader."""

import os
import secrets

from harness import expect, make_namespace, make_table, request
from node import contents_below
from waiting import until

ROOT = "/management/v1/warehouse"


def manage(node, method, path="", body=None):
    return request(node.api, method, ROOT + path, body)


def profile(secret):
    return {"region": "eu", "access-key-id": "AK", "secret-access-key": secret}


def test_secrets_need_the_same_key_everywhere(group):
    """Without a key file no secret is taken; with one, no file of a node shows it."""
    nodes = group.three()
    secret = "cluster-canary-" + secrets.token_hex(8)
    body = {"name": "cold", "location": "s3://bucket/cold", "storage": profile(secret)}
    for node in nodes:
        code, answer = manage(node, "POST", body=body)
        expect(code == 400 and "--secrets-key-file" in str(answer), f"{code} {answer}")
    path = os.path.join(group.folder, "key")
    with open(path, "w", encoding="ascii") as file:
        file.write(secrets.token_hex(32) + "\n")
    for node in nodes:
        node.stop()
        node.extra += ["--secrets-key-file", path]
        node.start()
    group.whole(nodes)
    code, answer = manage(group.followers()[0], "POST", body=body)
    expect(code == 201, f"create through a follower: {code} {answer}")
    group.same_state()
    for node in nodes:
        code, answer = manage(node, "GET", "/cold")
        expect(code == 200 and answer["has-secret"] and secret not in str(answer),
               f"show at {node.name}: {code} {answer}")
    for path, data in contents_below(group.folder).items():
        expect(secret.encode() not in data, f"the secret is in {path}")


def test_undrop_with_another_leader(group):
    """Dropped under one leader, restored under the next; the rest ends by the log's clock."""
    nodes = group.three()
    make_namespace(nodes[0])
    made = [make_table(nodes[0], name) for name in ("kept", "lost")]
    for name, seconds in (("kept", 3600), ("lost", 4)):
        code, answer = manage(group.followers()[0], "POST", "/lake", {
            "history-seconds": 1,
            "delete-profile": {"type": "soft", "expiration-seconds": seconds}})
        expect(code == 200, f"update through a follower: {code} {answer}")
        code, answer = request(nodes[0].api, "DELETE",
                               f"/v1/lake/namespaces/demo/tables/{name}?purgeRequested=true")
        expect(code == 204, f"drop: {code} {answer}")
    old = group.leader()
    old.kill()
    rest = [node for node in nodes if node is not old]
    leader = until(lambda: group.leader(rest), "another one leads")
    code, answer = until(lambda: ok(manage(leader, "GET", "/lake/deleted-tabulars")),
                         "what was dropped is listed")
    ids = {each["name"]: each["id"] for each in answer["tabulars"]}
    expect("kept" in ids, f"listed: {ids}")
    code, answer = manage(leader, "POST", "/lake/deleted-tabulars/undrop",
                          {"targets": [{"id": ids["kept"], "type": "table"}]})
    expect(code == 200, f"restore: {code} {answer}")
    code, answer = request(leader.api, "GET", "/v1/lake/namespaces/demo/tables/kept")
    expect(code == 200 and answer["metadata"] == made[0]["metadata"], f"load: {code} {answer}")
    until(lambda: manage(leader, "GET", "/lake/deleted-tabulars")[1]["tabulars"] == [],
          "the time of the other one is over")
    until(lambda: manage(leader, "GET", "/lake/purges")[1]["purges"] == [], "it is removed")
    old.start()
    group.same_state()


def ok(answer):
    return answer if answer[0] == 200 else None


def test_what_a_task_said_with_another_leader(group):
    """Told to a follower, read at every node once the leader is gone."""
    nodes = group.three()

    def jobs(node, method, path, body=None):
        code, answer = request(node.api, method, f"/management/v1{path}", body)
        expect(code in (200, 204), f"{method} {path} at {node.name}: {code} {answer}")
        return answer

    at = group.followers()[0]
    session = jobs(at, "POST", "/workers", {"name": "w"})["session"]
    task = jobs(at, "POST", "/tasks", {"kind": "x"})["id"]
    given, = jobs(at, "POST", "/workers/w/claim", {"session": session})["tasks"]
    jobs(at, "POST", "/workers/w/heartbeat", {"session": session, "logs": [
        {"id": task, "fence": given["fence"], "lines": ["hello"]}]})
    old = group.leader()
    old.kill()
    rest = [node for node in nodes if node is not old]
    until(lambda: group.leader(rest), "another one leads")
    path = f"/management/v1/tasks/{task}/logs"
    for node in rest:
        _, answer = until(lambda node=node: ok(request(node.api, "GET", path)),
                          f"{node.name} answers")
        texts = [line["text"] for line in answer["lines"]]
        expect(texts == ["hello"], f"at {node.name}: {texts}")
