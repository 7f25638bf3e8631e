#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Runs the client tests: every function test_…(target) of every test_*.py beside this file.

The server is the one at TARN_URI (with TARN_WAREHOUSE), or the reference server with --reference,
or a node of TARN started here in a temporary directory. Against the reference server, a failure of
a test that is marked as a known difference is a skip.

With TARN_SETUP=production the tests run in that setup, except those that are about a single node.
"""

import contextlib
import functools
import logging
import os
import sys
import warnings

import harness
import runner
from world import PRODUCTION, World

TEST_TIMEOUT_S = 300
# These files are about the settings, the limits or the ports of one node.
SINGLE_NODE = ("etcd", "etcd_move", "etcd_operations", "fences", "https", "judges", "manage",
               "memory", "pipelines")


def run_one(function, target):
    """One test. Our own node is started again if the test before has ended it."""
    if target.node is None and getattr(function, "needs_node", False):
        raise runner.Skip("needs a node of its own")
    if getattr(function, "needs_engine", False) and not harness.has_engine():
        raise runner.Skip("there is no DuckDB library; ./dev setup engine fetches it")
    if target.node is not None and not target.node.is_up():
        target.node.start()
    try:
        function(target)
    except Exception as error:
        differs = target.reference and getattr(function, "reference_differs", None)
        if not differs or isinstance(error, runner.Skip):
            raise
        raise runner.Skip(f"differs: {differs} ({type(error).__name__}: {error!s:.160})") from None


def run_all(report, patterns, target, world=None):
    """The tests whose name holds one of the patterns; all without any."""
    user, admin = ((harness.Production(world, token) for token in (world.token, world.admin_token))
                   if world else (target, target))

    def target_of(name, test):
        if name.split(".")[0] in SINGLE_NODE or hasattr(test, "single_node"):
            return target
        return admin if hasattr(test, "as_admin") else user
    tests = runner.chosen(runner.discover(harness.HERE), patterns)
    report.run_all({name: functools.partial(run_one, test, target_of(name, test))
                    for name, test in tests.items()}, limit_s=TEST_TIMEOUT_S)


def start_server(options):
    """(server to stop or None, target)"""
    uri = os.environ.get("TARN_URI")
    if uri and not options.reference:
        return None, harness.Target(uri, os.environ.get("TARN_WAREHOUSE"),
                                    reference=bool(os.environ.get("TARN_IS_REFERENCE")))
    if options.reference:
        server = harness.ReferenceServer()
        return server, harness.Target(server.uri, reference=True)
    server = harness.OwnNode()
    return server, harness.Target(server.uri, "lake", node=server.node)


def main():
    """The exit status is 0 only when nothing failed and something ran."""
    parser = runner.parser(__doc__)
    parser.add_argument("--reference", action="store_true",
                        help="start and test the Iceberg reference server")
    options = parser.parse_args()
    warnings.simplefilter("ignore")
    logging.getLogger("pyiceberg").setLevel(logging.ERROR)
    if options.list:
        return runner.main(runner.discover(harness.HERE), options)
    report, (server, target) = runner.Report(), start_server(options)
    try:
        with World() if PRODUCTION and target.node else contextlib.nullcontext() as world:
            run_all(report, options.patterns, target, world)
    finally:
        if server:
            server.stop()
    return report.end()


if __name__ == "__main__":
    sys.exit(main())
