# SPDX-License-Identifier: Apache-2.0
"""Upgrades, and going back, while clients commit through all nodes."""

import contextlib
import threading

from careful import CarefulClient, table_of
from harness import NEWEST, TARN, demo, expect, make_namespace
from programs import HOLD, PREVIOUS, PREVIOUS_VERSION, WITH_ACCESS, WITHOUT_ACCESS, roll, run, three
from waiting import until


@contextlib.contextmanager
def load(group):
    """Gives a function that waits for more commits. No commit may fail or be lost."""
    stop = threading.Event()
    clients = [CarefulClient(i, group.nodes, stop) for i in range(3)]
    make_namespace(group.nodes[0])
    for client in clients:
        client.create()
        client.start()

    def go_on():
        for number, client in enumerate(clients):
            client.at = number
        counts = [len(client.acknowledged) for client in clients]
        until(lambda: all(len(client.acknowledged) > count + 10
                          for client, count in zip(clients, counts)), "more commits")

    try:
        go_on()
        yield go_on
    finally:
        stop.set()
        for client in clients:
            client.join(demo.GIVE_UP_S + 30)
    for client in clients:
        expect(not client.failed and not client.lost, (client.failed[:2], client.lost[:2]))
        for node in group.nodes:
            expect(table_of(client, node) == client.acknowledged, f"{client.table} at {node.name}")
    group.same_state()
    print(f"      {sum(len(each.acknowledged) for each in clients)} commits, longest "
          f"{max(each.longest_s for each in clients) * 1000:.0f} ms", flush=True)


def roll_under_load(group, go_on, program, flags=(), nodes=None):
    """Each node also leads with its new program."""
    for node in nodes or group.nodes:
        roll(group, program, flags, [node])
        go_on()
        group.tarn("cluster", "transfer-leader", node.name, node=node)
        go_on()


def until_risen(group):
    until(lambda: all(node.status()["cluster-version"] == NEWEST for node in group.nodes),
          "the rise")


def test_upgrade_goes_back_half_way_and_then_through(group):
    nodes = three(group, WITH_ACCESS)
    with load(group) as go_on:
        roll_under_load(group, go_on, TARN, nodes=nodes[:2])
        seen = nodes[0].status()
        expect(seen["cluster-version"] == 2 and "n3 runs tarn 0.2.0" in seen["version-waits-for"],
               seen)
        expect([nodes[0].member(node.name)["version"] for node in nodes] == [NEWEST, NEWEST, 2],
               seen)
        for leader in ("n2", "n3"):
            group.tarn("cluster", "transfer-leader", leader, node=nodes[0])
            until(lambda leader=leader: nodes[0].member(leader)["is-leader"], "a new leader")
            code, text = group.tarn("cluster", "upgrade", node=nodes[0], code=None)
            expect(code != 0 and "n3 runs tarn 0.2.0" in text, text)
        roll_under_load(group, go_on, WITH_ACCESS, nodes=nodes[:2])
        roll_under_load(group, go_on, TARN)
        until_risen(group)
        go_on()


def test_upgrade_from_the_previous_version(group):
    nodes = three(group, PREVIOUS)
    with load(group) as go_on:
        roll_under_load(group, go_on, TARN, ("--hold-version", str(PREVIOUS_VERSION)))
        roll_under_load(group, go_on, PREVIOUS, nodes=nodes[:1])
        roll_under_load(group, go_on, TARN)
        until_risen(group)
        go_on()
    run(nodes[0], PREVIOUS)
    expect(nodes[0].until_ended() == 1 and f"has format {NEWEST}" in nodes[0].said(), "it starts")


def test_a_held_cluster_goes_back_whole(group):
    nodes = three(group, WITH_ACCESS)
    with load(group) as go_on:
        roll_under_load(group, go_on, TARN, HOLD)
        until(lambda: "holds it back" in (group.leader().status()["version-waits-for"] or ""),
              "the leader knows that only the hold is left")
        go_on()
        expect(nodes[0].status()["cluster-version"] == 2, nodes[0].status())
        roll_under_load(group, go_on, WITH_ACCESS)
        roll_under_load(group, go_on, TARN, HOLD)
        group.tarn("cluster", "upgrade", node=group.followers()[0])
        until_risen(group)
        go_on()


def test_upgrade_from_a_program_without_access_control(group):
    nodes = three(group, WITHOUT_ACCESS)
    with load(group) as go_on:
        roll_under_load(group, go_on, TARN, nodes=nodes[:2])
        code, text = group.tarn("auth", "init", "--data", nodes[1].data, node=nodes[1], code=None)
        expect(code != 0 and "n3 runs a tarn without access control" in text, text)
        roll_under_load(group, go_on, WITHOUT_ACCESS, nodes=nodes[:1])
        roll_under_load(group, go_on, TARN, nodes=[nodes[0], nodes[2]])
        until_risen(group)
