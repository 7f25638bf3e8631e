# SPDX-License-Identifier: Apache-2.0
"""Runs every function test_…(lab) of every test_*.py beside this file, a few at a time.

Each test has a folder and nodes of its own.
"""

import os
import pathlib
import sys
import tempfile

import lab
import runner

TEST_TIMEOUT_S = 600
SLOW_FIRST = ("random.", "cluster.", "engines.")


def main() -> int:
    options = runner.parser(__doc__, jobs=3).parse_args()
    # Nothing of the user's settings reaches the nodes and the clients.
    for name in list(os.environ):
        if name.startswith(("TARN_", "AWS_", "PYICEBERG_", "ETCDCTL_")) and name != "TARN_DUCKDB":
            del os.environ[name]
    tests = sorted(runner.discover(pathlib.Path(__file__).resolve().parent).items(),
                   key=lambda test: not test[0].startswith(SLOW_FIRST))
    with tempfile.TemporaryDirectory(prefix="tarn-grants-") as settings:
        # Remote signing needs a single thread: see test/credentials/main.py. PyIceberg reads this
        # setting once in a process, and the tests share their processes.
        os.environ.update(XDG_CONFIG_HOME=settings, AWS_EC2_METADATA_DISABLED="true",
                          PYICEBERG_MAX_WORKERS="1")
        return runner.main(dict(tests), options, lab.opened, TEST_TIMEOUT_S, processes=True)


if __name__ == "__main__":
    sys.exit(main())
