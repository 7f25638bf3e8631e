# SPDX-License-Identifier: Apache-2.0
"""Runs the cases, a few at a time."""

import contextlib
import sys
from collections.abc import Iterator
from pathlib import Path

import audit
import audit_export
import grants
import hosted
import logins
from terminal import Terminal

import runner  # terminal.py has put its folder on the path
from node import TARN


@contextlib.contextmanager
def fresh_world() -> Iterator[Terminal]:
    """The fixture of a case."""
    with contextlib.ExitStack() as at_end:
        yield Terminal(Path(TARN), Path(runner.scratch("tarn-login-")), at_end)


def main() -> int:
    cases = logins.CASES + hosted.CASES + grants.CASES + audit.CASES + audit_export.CASES
    return runner.main({f"{case.__module__}.{case.__name__}": case for case in cases},
                       runner.parser(__doc__, jobs=4).parse_args(), fresh_world)


if __name__ == "__main__":
    sys.exit(main())
