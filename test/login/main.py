# SPDX-License-Identifier: Apache-2.0
"""Runs the cases: main.py TARN [PART-OF-A-NAME]."""

import contextlib
import sys
import tempfile
import traceback
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import audit
import audit_export
import grants
import logins
from world import World


def run(case: Callable[[World], None]) -> bool:
    """Whether the case passes."""
    try:
        with tempfile.TemporaryDirectory() as folder, contextlib.ExitStack() as at_end:
            case(World(Path(sys.argv[1]).resolve(), Path(folder), at_end))
    except Exception:
        print(f"FAILED: {case.__name__}\n{traceback.format_exc()}", flush=True)
        return False
    return True


def main() -> int:
    part = sys.argv[2] if len(sys.argv) > 2 else ""
    cases = [case for case in logins.CASES + grants.CASES + audit.CASES + audit_export.CASES
             if part in f"{case.__module__}.{case.__name__}"]
    with ThreadPoolExecutor(4) as pool:
        results = list(pool.map(run, cases))
    print(f"{results.count(True)} passed, {results.count(False)} failed")
    return 0 if results and all(results) else 1


if __name__ == "__main__":
    sys.exit(main())
