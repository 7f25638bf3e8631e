# SPDX-License-Identifier: Apache-2.0
"""What is done to a cluster while clients use it; each returns what undoes it."""

import contextlib
import os
import shutil
import signal
import subprocess
import threading
import time

import nodes

REJOIN_S = 120


def _pick(cluster, chance):
    """The leader half of the time, else anybody."""
    if chance.random() < 0.5:
        with contextlib.suppress(nodes.Untrue):
            return cluster.leader(timeout=2)
    return chance.choice(cluster.nodes)


def kill(cluster, chance):
    """kill -9 of one node, a minority, a majority or all."""
    count = len(cluster.nodes)
    count = chance.choice([1, 1, 1, (count - 1) // 2, count // 2 + 1, count])
    victims = [_pick(cluster, chance)]
    victims += chance.sample([node for node in cluster.nodes if node not in victims], count - 1)
    for node in victims:
        node.kill()
    return lambda: [node.start() for node in victims]


def pause(cluster, chance):
    """SIGSTOP of one node, now and then of a majority."""
    victims = {_pick(cluster, chance)}
    if chance.random() < 0.2:
        victims |= set(chance.sample(cluster.nodes, len(cluster.nodes) // 2))
    for node in victims:
        node.pause()
    return lambda: [node.resume() for node in victims]


def partition(cluster, chance):
    """One node alone, two halves, or a ring in which nobody hears everybody; maybe one way."""
    spaces, count = cluster.spaces, len(cluster.nodes)
    kind = chance.choice(["alone", "deaf", "mute", "halves", "ring"])
    order = chance.sample(range(count), count)
    if kind == "alone":
        spaces.isolate(_pick(cluster, chance).index)
    elif kind == "ring":
        one_way = chance.random() < 0.4
        for k in range(count):
            spaces.cut(order[k], order[(k + count // 2) % count], one_way)
    elif kind == "halves":
        one_way, half = chance.random() < 0.4, order[:count // 2]
        for a in half:
            for b in set(range(count)) - set(half):
                spaces.cut(a, b, one_way)
    else:
        alone = _pick(cluster, chance).index
        for other in set(range(count)) - {alone}:
            spaces.cut(*((other, alone) if kind == "deaf" else (alone, other)), one_way=True)
    return spaces.heal


def loss(cluster, chance):
    """Every node loses a part of what it is sent."""
    for node in cluster.nodes:
        cluster.spaces.lose(node.index, chance.choice([2, 10, 30]))
    return cluster.spaces.heal


def slow(cluster, chance):
    """Slow links: delays of 1 to 50 ms, connections that end, a node whose link swallows all."""
    proxies, over = cluster.proxies, threading.Event()
    for node in cluster.nodes:
        low = chance.choice([0, 1, 5, 20])
        proxies.slow(node.index, low / 1000, (low + chance.choice([0, 5, 30])) / 1000)
    if chance.random() < 0.3:
        proxies.shut(_pick(cluster, chance).index)
    victims = [(chance.randrange(len(cluster.nodes)), chance.uniform(0.05, 0.6)) for _ in range(50)]

    def drops():
        for index, pause_s in victims:
            if over.wait(pause_s):
                return
            proxies.drop(index)

    thread = threading.Thread(target=drops, daemon=True)
    if chance.random() < 0.5:
        thread.start()

    def undo():
        over.set()
        proxies.heal()
    return undo


def clock(cluster, chance):
    """Wall clocks move apart and jump; they stay wrong until they are moved back."""
    for node in cluster.nodes:
        node.set_clock(chance.choice([0, chance.uniform(-600, 600), chance.uniform(-2, 2)]))

    def undo():
        for node in cluster.nodes:
            node.set_clock(0)
    return undo


def transfer(cluster, chance):
    """The leadership is given away again and again, to somebody or to a certain node."""
    over = threading.Event()
    plan = [(chance.choice(cluster.nodes), chance.choice([None, *cluster.nodes]),
             chance.uniform(0, 0.2)) for _ in range(200)]

    def storm():
        for asked, to, pause_s in plan:
            if over.wait(pause_s):
                return
            asked.admin("POST", "/v1/cluster/transfer", {"to": to.name} if to else {})

    thread = threading.Thread(target=storm, daemon=True)
    thread.start()

    def undo():
        over.set()
        thread.join()
    return undo


def _others(cluster, node):
    return [other for other in cluster.nodes if other is not node and other.is_up()]


def _remove(cluster, node, old_id):
    """Asks the other nodes until it is no member; False when nobody did it in time.

    By its number: a node that was stopped answers late, when the name may be another member's.
    """
    end = time.monotonic() + 10
    while time.monotonic() < end:
        for other in _others(cluster, node):
            status, _ = other.admin("DELETE", f"/v1/cluster/members/{old_id or node.alias}",
                                     timeout=12)
            if 200 <= status < 300 or status == 404:
                return True
        time.sleep(0.2)
    return False


def _new_life(seen, node, old_id):
    """The member that the node is since its folder was emptied, or None."""
    return next((m for m in seen["members"]
                 if m["name"] == node.alias and m["node-id"] != old_id), None)


def _join(cluster, node, old_id):
    """Until the group has the node under a new id as a voter, and as many members as nodes.

    A node of the static list is taken in by a leader that has the list; else by an operator.
    """
    by_hand = any(each.alias != each.name for each in cluster.nodes)
    end, seen = time.monotonic() + REJOIN_S, None
    while time.monotonic() < end:
        for other in cluster.nodes:  # the node itself may lead as soon as it is a voter
            status, answer = other.admin()
            if status != 200 or not answer["is-leader"]:
                continue
            seen = answer
            mine = _new_life(seen, node, old_id)
            if mine and mine["role"] == "voter" and not seen["joint"] and \
                    len(seen["members"]) == len(cluster.nodes):
                return
            if by_hand and not mine:
                other.admin("POST", "/v1/cluster/members",
                            {"name": node.alias, "peer-address": node.dialled}, timeout=12)
            elif by_hand and mine["role"] == "learner":
                other.admin("POST", f"/v1/cluster/members/{mine['node-id']}/promote", timeout=12)
        time.sleep(0.1)
    raise nodes.Untrue(f"{node.alias} with an empty folder was no voter within {REJOIN_S} s; "
                       f"the leader says {seen}, the node {node.admin()[1]}", cluster.tails())


def member(cluster, chance):
    """A node loses its disk, or is removed first; it joins anew, or an operator adds another."""
    node = _pick(cluster, chance)
    status, seen = node.admin()
    old_id = seen["node-id"] if status == 200 else None
    removed = chance.random() < 0.6 and _remove(cluster, node, old_id)
    if removed and chance.random() < 0.5:
        time.sleep(chance.uniform(0, 1))  # who was removed goes on for a while
    node.kill()
    shutil.rmtree(node.data)
    # The same name takes its own place again. A new one is nobody's until an operator adds it.
    if removed and chance.random() < 0.5:
        node.alias = f"{node.name}-{chance.getrandbits(24):06x}"
    node.start()
    return lambda: _join(cluster, node, old_id)


def power(cluster, _chance):
    """The disk of all nodes stops at once, without a flush of its journal, and comes back."""
    for node in cluster.nodes:
        node.may_die_of(signal.SIGBUS)  # a mapped page that needs the stopped disk
    cluster.disk.cut()
    for node in cluster.nodes:
        node.kill()
    cluster.disk.remount()
    return lambda: [node.start() for node in cluster.nodes]


def disk_full(cluster, _chance):
    """All space that is left on the nodes' disk is taken for a while."""
    ballast = os.path.join(cluster.disk.mount, "ballast")
    subprocess.run(["dd", "if=/dev/zero", f"of={ballast}", "bs=1M"], check=False,
                   capture_output=True)

    def undo():
        os.remove(ballast)
        folder = os.open(cluster.disk.mount, os.O_RDONLY | os.O_DIRECTORY)
        os.fsync(folder)  # else the next power cut brings it back
        os.close(folder)
        for node in cluster.nodes:
            if not node.is_up():
                node.start()  # a node may stop on a full disk, but not forget
    return undo


ALL = {"kill": kill, "pause": pause, "partition": partition, "loss": loss, "slow": slow,
       "clock": clock, "transfer": transfer, "member": member, "power": power,
       "disk-full": disk_full}
NEEDS_SPACES, NEEDS_DISK = {"partition", "loss"}, {"power", "disk-full"}
NEEDS_PROXIES, NEEDS_CLOCK = {"slow"}, {"clock"}
NEEDS_TARN = {"slow", "clock", "transfer", "member"}
# Made while another fault lasts. The others wait for a group that works, or end every process.
OVERLAY = {"pause", "partition", "loss", "slow", "clock", "transfer"}
