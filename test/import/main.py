#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Runs every function test_…(world) of the test_*.py beside this file, each in a world of its own.
"""

import contextlib
import sys

import harness
import runner


def fresh_world():
    """The fixture of a test."""
    return contextlib.closing(harness.World(harness.nodes.TARN, runner.scratch("tarn-import-")))


if __name__ == "__main__":
    options = runner.parser(__doc__).parse_args()
    sys.exit(runner.main(runner.discover(harness.HERE), options, fresh_world))
