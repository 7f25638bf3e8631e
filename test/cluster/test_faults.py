# SPDX-License-Identifier: Apache-2.0
"""Damage and absence: logs that rot, members that come back late, transfers that are cut."""

import glob
import os
import shutil
import sys
import time

from harness import ROOT, expect, fill, make_namespace, make_table, namespaces

sys.path.append(os.path.join(ROOT, "test", "crash", "kill"))

from disk import Disk  # noqa: E402
from waiting import until  # noqa: E402

SMALL = ["--snapshot-after", "1MiB"]
LARGE = ["--snapshot-after", "70MiB"]


def flip(path, offset, count=64):
    """Inverts bytes in place, as a disk that rots."""
    with open(path, "r+b") as file:
        file.seek(offset)
        data = file.read(count)
        file.seek(offset)
        file.write(bytes(each ^ 0xff for each in data))


def segments(node):
    """Paths of the log's segments, the one with the oldest entries first."""
    found = [each for each in glob.glob(os.path.join(node.data, "wal", "*"))
             if os.path.getsize(each) > (1 << 20)]
    return sorted(found)


def used_bytes(path):
    """Where the written part of a segment ends, roughly: after it all is zero."""
    with open(path, "rb") as file:
        data = file.read()
    return len(data.rstrip(b"\0"))


def written(node):
    """(path, bytes) of the segment in use."""
    best = max(segments(node), key=used_bytes)
    return best, used_bytes(best)


def _repair(group, damage, more=lambda node: None):
    nodes = group.three()
    make_namespace(nodes[0])
    fill(nodes[0], 60, 20000)
    more(nodes[0])
    victim = group.followers()[0]
    group.same_state()
    expect(victim.stop() == 0, "it stops")
    damage(victim)
    make_namespace(group.leader(), "meanwhile")
    victim.start()
    group.whole()
    digest = group.same_state()
    expect(namespaces(victim) == namespaces(group.leader()), "the same namespaces")
    # Its log is whole again: it starts once more without any repair.
    expect(victim.stop() == 0, "it stops")
    before = len(victim.said())
    victim.start()
    group.whole()
    expect(group.same_state() == digest, "the digest")
    expect("damage" not in victim.said()[before:], lambda: victim.said()[before:])


def test_a_log_damaged_in_the_middle_is_repaired(group):
    def damage(victim):
        path, used = written(victim)
        flip(path, used // 2)
    _repair(group, damage)


def test_a_log_damaged_at_its_end_is_repaired(group):
    def damage(victim):
        path, used = written(victim)
        flip(path, used - 3000)
    _repair(group, damage)


def test_a_lost_old_segment_is_repaired(group):
    def damage(victim):
        found = [each for each in segments(victim) if used_bytes(each) > (1 << 20)]
        expect(len(found) >= 2, f"more than one segment is in use: {found}")
        os.unlink(min(found, key=os.path.getmtime))
    _repair(group, damage, lambda node: fill(node, 75, 960000, "big"))


def test_without_the_newest_segment_it_must_come_anew(group):
    group.three()
    victim = group.followers()[0]
    make_namespace(victim)
    old = victim.status()["node-id"]
    victim.kill()
    os.unlink(written(victim)[0])
    victim.start()
    expect(victim.until_ended() == 1, "its votes may be lost: it does not start")
    expect("empty data folder" in victim.said(), victim.said())
    shutil.rmtree(victim.data)
    victim.start()
    group.whole()
    expect(victim.status()["node-id"] != old, "a new id")
    expect(namespaces(victim) == ["demo"], "the data is back")


def test_one_alone_refuses_a_damaged_log(group):
    node = group.node("n1")
    for flag in ("--node-name", "--peer-listen"):
        node.drop(flag)
    node.start()
    node.until_ready()
    fill(node, 30, 20000)
    node.kill()
    path, used = written(node)
    flip(path, used // 2)
    node.start()
    expect(node.until_ended() == 1, "it ends with 1")
    text = node.said()
    expect("damaged" in text and "backup" in text, text)


def test_one_far_behind_gets_what_the_log_has(group):
    nodes = group.three(SMALL)
    late = group.followers()[0]
    late.kill()
    leader = group.leader()
    make_namespace(leader)
    make_table(leader, "t1")
    fill(leader, 300, 30000)
    until(lambda: len(leader.events("snapshot.taken")) >= 2, "snapshots")
    late.start()
    # It is killed again and again while it catches up.
    for pause in (0.15, 0.3, 0.4):
        time.sleep(pause)
        late.kill()
        late.start()
    group.whole()
    group.same_state()
    expect(namespaces(late) == namespaces(leader), "the same namespaces")
    expect(len(nodes) == len(late.status()["members"]), "the members")
    expect(not late.events("snapshot.offered"), "no snapshot was needed")


def fill_segments(leader):
    """Until the log has given up a segment, of 64 MiB, behind the older of two snapshots."""
    fill(leader, 150, 999996)
    until(lambda: len(leader.events("snapshot.taken")) >= 2, "the log is compacted", 60)


def test_one_far_behind_gets_a_snapshot(group):
    group.three(LARGE)
    late = group.followers()[0]
    late.kill()
    leader = group.leader()
    fill_segments(leader)
    late.start()
    # It is killed again and again while it fetches, restores and installs.
    for pause in (0.3, 0.6, 0.9, 1.2):
        time.sleep(pause)
        late.kill()
        late.start()
    group.whole()
    group.same_state()
    until(lambda: late.events("snapshot.installed"), "it came as a snapshot")
    expect(namespaces(late) == namespaces(leader), "the same namespaces")
    until(lambda: len(glob.glob(os.path.join(late.data, "state*"))) == 1, "nothing is left")


def test_the_sender_of_a_snapshot_is_killed(group):
    nodes = group.three(LARGE)
    late = group.followers()[0]
    late.kill()
    leader = group.leader()
    fill_segments(leader)
    late.start()
    until(lambda: late.events("snapshot.offered"), "an offer")
    leader.kill()
    until(lambda: group.leader() and group.leader() is not leader, "another leads")
    make_namespace(until(lambda: group.leader(), "a leader"), "meanwhile")
    leader.start()
    group.whole()
    group.same_state()
    expect(len(namespaces(late)) == 151, "all namespaces")
    expect(len(nodes) == 3, "three")


def test_a_node_joins_when_its_disk_has_space(group):
    """A full disk delays joining, and no restart is needed when there is space again."""
    nodes = group.listed(3)
    disk = Disk(group.folder, 400)
    try:
        ballast = os.path.join(disk.path, "ballast")
        with open(ballast, "wb") as file:
            os.posix_fallocate(file.fileno(), 0, disk.free_bytes() - (512 << 10))
        late = nodes[2]
        at = late.command.index("--data") + 1
        late.command[at] = os.path.join(disk.path, "data")
        for each in nodes:
            each.start()
        until(lambda: late.events("cluster.join.delayed"), "it says why it does not join")
        make_namespace(nodes[0])
        expect(late.is_up() and not late.is_ready(), "it waits")
        os.remove(ballast)
        group.whole()
        expect(namespaces(late) == ["demo"], "it has what was written meanwhile")
        expect(late.stop() == 0, "it stops")
        late.start()
        group.whole()
    finally:
        group.close()
        disk.remove()
