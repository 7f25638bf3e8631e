#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Runs the cluster tests: every function test_…(group) of every test_*.py beside this file.

Each test has a folder and nodes of its own, so a few run at once: they mostly wait.
"""

import os
import sys

import harness
import runner


def main():
    parser = runner.parser(__doc__, jobs=3)
    parser.add_argument("--tests", default=os.path.dirname(os.path.abspath(__file__)),
                        help="another folder with such tests")
    options = parser.parse_args()
    return runner.main(runner.discover(options.tests), options, harness.fresh_group)


if __name__ == "__main__":
    sys.exit(main())
