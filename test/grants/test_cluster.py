# SPDX-License-Identifier: Apache-2.0
"""Three nodes: revocations that race with commits and a killed leader; forwarded requests."""

import itertools
import pathlib
import threading
from typing import Any

from harness import uuid7
from lab import MANAGE, ORDERS, SHOP, Client, Json, Lab, append, change, on, properties
from test_audit import check_chain
from trio import Trio, Writer, attempt, decided, writers
from waiting import until

ROUNDS = 18
KILLS = {5: "during", 11: "after", 16: "during"}  # when the leader dies, beside the revocation
PROBE = "/v1/lake/namespaces/side/tables/probe"


def rights(action: str) -> list[Json]:
    return [change(action, "etl", "append", on("namespace", name)) for name in ("shop", "side")]


def all_commit(running: list[Writer]) -> None:
    before = [len(writer.accepted) for writer in running]
    until(lambda: all(len(writer.accepted) > count for writer, count in zip(running, before)))


def all_refuse(etl: Client, nodes: list[Any], reads_first: bool) -> None:
    """The first answer of each node is a refusal."""
    requests = [("GET", PROBE, None, 404), ("POST", ORDERS, append(), 403)]
    for method, path, body, status in requests if reads_first else reversed(requests):
        for node in nodes:
            answer = decided(etl.at(node.api), method, path, body)
            assert answer.status == status, f"{node.name} after the revocation: {answer}"


def check_history(admin: Client, running: list[Writer]) -> str:
    """Each snapshot has one record, at a log index at which the privilege was granted."""
    records = admin.audit()
    check_chain(records)
    granted, committed, denied = False, [], set()
    for record in records:
        if record["operation"] == "TABLE_COMMIT":
            assert (record["outcome"] == "ok") == granted, f"granted: {granted}, and {record}"
            if granted:
                committed.append(int(record["request"]))
            else:
                denied.add(record["request"])
        elif record.get("changes") in (rights("grant"), rights("revoke")):
            granted = record["changes"] == rights("grant")
    kept = [each["snapshot-id"] for writer in running
            for each in admin.metadata(writer.path)["snapshots"]]
    assert sorted(kept) == sorted(committed), set(kept) ^ set(committed)
    for writer in running:
        assert not writer.strange, writer.strange[0]
        assert set(writer.accepted) <= set(kept) and not set(writer.refused) & set(kept)
        assert {str(number) for number in writer.refused} <= denied
    assert admin.metadata().get("snapshots", []) == []
    return f"{len(kept)} commits, {len(denied)} refusals"


def test_revocations_race_with_commits(lab: Lab) -> str:
    trio = Trio(lab)
    trio.admin.namespace("side")
    for name in ("shop.orders", "side.probe"):
        trio.admin.table(name)
    etl = trio.admin.user("etl", "describe", on("namespace", "shop"))
    running = writers(lab, trio, etl, 1)
    for number, node in zip(range(ROUNDS), itertools.cycle(trio.nodes)):
        trio.change(node, *rights("grant"))
        for each in trio.nodes:
            assert decided(etl.at(each.api), "GET", PROBE).status == 200
        all_commit(running)
        victim = trio.group.leader() if number in KILLS else None
        alive = [each for each in trio.nodes if each is not victim]
        killer = threading.Thread(target=victim.kill if victim else None)
        if KILLS.get(number) == "during":
            killer.start()
        trio.change(alive[number // 3 % len(alive)], *rights("revoke"))
        if KILLS.get(number) != "during":
            killer.start()
        killer.join()
        all_refuse(etl, alive, number % 2 == 0)
        if victim:
            victim.start()  # its own state may be from before the revocation
            all_refuse(etl, [victim], True)
    for writer in running:
        writer.end()
    trio.group.same_state()
    chains = [trio.admin.at(node.api).audit() for node in trio.nodes]
    assert chains[0] == chains[1] == chains[2]
    return check_history(trio.admin.at(trio.nodes[0].api), running)


def test_a_revoked_token_ends_on_every_node(lab: Lab) -> None:
    trio = Trio(lab)
    trio.admin.grant("etl", "describe", on("warehouse"))
    for number in range(30):
        admin = trio.admin.at(trio.nodes[number % 3].api)
        made = admin.ok("POST", MANAGE + "/access/tokens", {"user": "etl"})
        clients = [Client(node.api, made["token"]) for node in trio.nodes]
        assert [decided(each, "GET", SHOP).status for each in clients] == [200] * 3
        admin.ok("DELETE", f"{MANAGE}/access/tokens/{made['id']}")
        assert [decided(each, "GET", SHOP).status for each in clients] == [401] * 3
    for node in trio.nodes:
        file = pathlib.Path(node.data, "bootstrap.token")
        if file.exists():
            Client(node.api, file.read_text().strip()).gets(
                401, "POST", MANAGE + "/access/init", {"name": "second"})


def test_a_follower_passes_on_the_true_caller(lab: Lab) -> None:
    trio = Trio(lab)
    admin = trio.admin
    admin.table("shop.orders")
    bob = admin.user("bob", "describe", on("namespace", "shop"))
    admin.grant("bob", "alter", on("namespace", "shop"), condition={"network": "10.0.0.0/8"})
    eve = admin.user("eve", "alter", on("namespace", "shop"))
    claims = [{}, {"tarn-forwarded": "1"}, {"tarn-caller": "user:admin"},
              {"tarn-forwarded": "1", "tarn-caller": "user:admin"},
              {"X-Forwarded-For": "10.0.0.7", "Forwarded": "for=10.0.0.7",
               "X-Real-IP": "10.0.0.7", "X-Forwarded-User": "admin"}]
    for node, headers in itertools.product(trio.nodes, claims):
        for client, refusal in ((Client(node.api), 401), (bob.at(node.api), 403)):
            for path, body in ((ORDERS, properties({"forged": "yes"})), (
                    MANAGE + "/access/changes",
                    {"changes": [change("grant", "bob", "own", on("warehouse"))]})):
                # A follower does not forward what says that it was forwarded already: 503.
                ask = attempt if "tarn-forwarded" in headers else decided
                answer = ask(client, "POST", path, body, headers)
                assert not answer or answer.status == refusal, \
                    f"{node.name} {headers} {path}: {answer}"
    assert "forged" not in admin.metadata()["properties"]
    last = admin.audit()[-1]["sequence"]
    for node in trio.nodes:
        key, body = {"Idempotency-Key": uuid7()}, properties({"through": node.name})
        assert decided(eve.at(node.api), "POST", ORDERS, body, key | claims[2]).status == 200
        assert decided(bob.at(node.api), "POST", ORDERS, body, key).status in (400, 403)
    said = [(each["user"], each["proof"], each["address"]) for each in admin.audit(last)
            if each["outcome"] == "ok"]
    assert said == [("user:eve", "token", "127.0.0.1")] * 3, said
    for node in trio.nodes:
        assert not any(client.token in node.said() for client in (admin, bob, eve))
