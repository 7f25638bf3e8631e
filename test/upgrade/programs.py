# SPDX-License-Identifier: Apache-2.0
"""The programs that `build` has made, and nodes that change from one to another."""

import os

from harness import ROOT, TARN, expect

WITHOUT_ACCESS, WITH_ACCESS, LAST = EARLIER = [
    os.path.join(ROOT, "build", "earlier", commit, "tarn")
    for commit in ("462cdd7", "c0ddf19", "73f625fd")]
PREVIOUS = os.path.join(ROOT, "build", "earlier", "7953f5de", "tarn")
PREVIOUS_VERSION = 8
HOLD = ("--hold-version", "2")


def run(node, program, flags=()):
    """Stops the node in order, and starts it with that program."""
    expect(not node.is_up() or node.stop() == 0, f"{node.name} ends well")
    node.command[0], node.extra = program, list(flags)
    node.start()


def three(group, program):
    """A cluster that this program has made."""
    nodes = group.listed(3)
    for node in nodes:
        run(node, program)
    group.whole()
    return nodes


def roll(group, program=TARN, flags=(), nodes=None):
    """One node after the other, as an operator does it."""
    for node in nodes or group.nodes:
        run(node, program, flags)
        group.whole()
