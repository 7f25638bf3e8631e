# SPDX-License-Identifier: Apache-2.0
"""A leader that stands still: missed by its pulses, unless the operator has asked for patience."""

import time

from harness import Group, expect
from waiting import until


def test_a_paused_leader_is_missed_by_its_pulses(group: Group) -> None:
    nodes = group.three(["--election-timeout", "300ms"])  # the default

    def is_missed() -> bool:
        """On a busy machine the election timeout may come first; then it is tried again."""
        old = group.whole()
        rest = [each for each in nodes if each is not old]
        time.sleep(0.1)  # for the first pulse
        old.pause()
        until(lambda: any(each.status()["is-leader"] for each in rest), "another leads")
        old.resume()
        return any(event["peer"] == old.name for each in rest
                   for event in each.events("peer.silent"))
    until(is_missed, "a follower misses the pulses", 120)


def test_a_long_election_timeout_is_waited_for(group: Group) -> None:
    nodes = group.three(["--election-timeout", "30s"])
    leader = group.leader()
    term = leader.status()["term"]
    leader.pause()
    time.sleep(0.5)
    leader.resume()
    for each in nodes:
        expect(not each.events("peer.silent") and each.status()["term"] == term, each.said)
