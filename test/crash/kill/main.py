#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Kills, power cuts and full disks of a whole server: see docs/concepts/durability.md.

A failure prints the seed that repeats its choices (not its timing) and keeps its folder.
"""

import argparse
import functools
import os
import sys
import time

sys.path.append(os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "..", "support"))

import full  # noqa: E402
import limits  # noqa: E402
import power  # noqa: E402
import rounds  # noqa: E402
import runner  # noqa: E402
from node import TARN  # noqa: E402

EPISODE_ROUNDS = 20
ONCE = {"disk": [full.node_disk, full.node_disk_to_the_last_byte, full.warehouse_disk],
        "limits": [limits.drain, limits.pauses, limits.few_descriptors, limits.little_memory]}


def repeated(function, seed, count):
    """So many kills or cuts of one server."""
    folder = os.path.join(runner.scratch("tarn-crash-"), "episode")
    done, failure, summary = function(TARN, folder, seed, count)
    if failure is not None:
        raise runner.Failure(f"seed {seed}, after {done}: {failure}\n{summary}")
    return f"{done} survived: {summary}"


def once(function, seed):
    """A test of another misfortune."""
    try:
        return function(TARN, runner.scratch("tarn-crash-"), seed)
    except Exception as failure:
        failure.add_note(f"seed {seed}")
        raise


def main():
    """The exit status is 0 only when nothing failed and something ran."""
    parser = argparse.ArgumentParser(description=__doc__.split("\n", 1)[0])
    parser.add_argument("--rounds", type=int, default=200, help="rounds of kill -9")
    parser.add_argument("--cuts", type=int, default=20, help="power cuts")
    parser.add_argument("--seed", type=int, default=int(time.time()) % 1000000 * 100)
    parser.add_argument("--jobs", type=int, default=2, help="episodes at the same time")
    parser.add_argument("--only", choices=["kill", "power", *ONCE], action="append",
                        help="only this part")
    options, report = parser.parse_args(), runner.Report()
    parts = options.only or ["kill", "power", *ONCE]
    if "kill" in parts:
        episodes = enumerate(range(options.rounds, 0, -EPISODE_ROUNDS), options.seed)
        report.run_all({f"kill seed {seed}": functools.partial(
            repeated, rounds.run_episode, seed, min(left, EPISODE_ROUNDS))
            for seed, left in episodes}, jobs=options.jobs, processes=True)
    if "power" in parts:
        report.run("power cuts", functools.partial(repeated, power.run, options.seed, options.cuts))
    report.run_all({test.__name__.replace("_", " "): functools.partial(once, test, options.seed)
                    for part in parts for test in ONCE.get(part, ())})
    return report.end()


if __name__ == "__main__":
    sys.exit(main())
