# SPDX-License-Identifier: Apache-2.0
"""Clocks that are wrong: what the log's time does then."""

import os
import shutil
import struct
import subprocess
import time

from harness import ROOT, Skip, expect, make_namespace, make_table
from waiting import until

DAY_NS = 86400 * 10**9


class Clock:
    """The wall clock of one node, which the test may move."""

    def __init__(self, group, node):
        compiler = shutil.which("cc")
        if compiler is None:
            raise Skip("there is no C compiler")
        library = os.path.join(group.folder, "clock.so")
        if not os.path.exists(library):
            source = os.path.join(ROOT, "test", "chaos", "clock.c")
            subprocess.run([compiler, "-shared", "-fPIC", "-O1", "-o", library, source],
                           check=True)
        self.path = os.path.join(group.folder, f"{node.name}.clock")
        with open(self.path, "wb") as file:
            file.write(bytes(8))
        node.command = ["env", f"LD_PRELOAD={library}", f"CHAOS_CLOCK={self.path}", *node.command]

    def move(self, ahead_ns):
        with open(self.path, "r+b") as file:  # the node has it mapped, so it may not get shorter
            file.write(struct.pack("=q", ahead_ns))


def written_at(node, name):
    """What the log's clock said when this table was made: seconds of unix time."""
    return make_table(node, name)["metadata"]["last-updated-ms"] / 1000


def test_one_clock_moves_no_date(group):
    """The leader's is a day ahead, from its start on or at once."""
    nodes = group.listed(3)
    clocks = {each.name: Clock(group, each) for each in nodes}
    clocks["n2"].move(DAY_NS)
    for each in nodes:
        each.start()
    group.whole()
    make_namespace(nodes[0])
    group.tarn("cluster", "transfer-leader", "n2", node=nodes[0])
    until(lambda: group.leader() is nodes[1], "the second leads")
    expect(abs(written_at(nodes[1], "a") - time.time()) < 600, "the date is not today's")
    until(lambda: nodes[1].events("clock.differs"), "it warns")
    expect(not nodes[0].events("clock.differs"), "the others' clocks are right")
    clocks["n2"].move(0)
    group.tarn("cluster", "transfer-leader", "n3", node=nodes[0])
    until(lambda: group.leader() is nodes[2], "the third leads")
    clocks["n3"].move(DAY_NS)
    until(lambda: nodes[2].events("clock.differs"), "it has seen its clock")
    expect(abs(written_at(nodes[2], "b") - time.time()) < 600, "the date is not today's")


def test_time_goes_on_after_a_clock_was_ahead(group):
    """A node alone cannot know that its clock is wrong; when it is put right, time goes on."""
    node = group.node("n1")
    for flag in ("--node-name", "--peer-listen"):
        node.drop(flag)
    clock = Clock(group, node)
    clock.move(DAY_NS)
    node.start()
    node.until_ready()
    make_namespace(node)
    ahead = written_at(node, "ahead")
    expect(ahead > time.time() + 80000, "it takes the clock's word")
    expect(node.stop() == 0, "it stops")
    clock.move(0)
    node.start()
    node.until_ready()
    first = written_at(node, "first")
    time.sleep(3)
    second = written_at(node, "second")
    expect(first >= ahead, "time went back")
    expect(2 < second - first < 30, f"in 3 seconds {second - first} passed")
    expect(node.events("clock.differs"), "it warns")
