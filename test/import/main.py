#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Runs every function test_…(catalogs) of the test_*.py beside this file."""

import contextlib
import functools
import sys

import harness
import runner
from world import PRODUCTION


def run_test(test):
    is_production = PRODUCTION and not hasattr(test, "in_a_folder")
    with contextlib.closing(harness.Catalogs(is_production)) as catalogs:
        return test(catalogs)


if __name__ == "__main__":
    sys.exit(runner.main({name: functools.partial(run_test, test)
                          for name, test in runner.discover(harness.HERE).items()},
                         runner.parser(__doc__).parse_args()))
