# SPDX-License-Identifier: Apache-2.0
"""Runs every function test_…(lab) of every test_*.py beside this file, a few at a time.

Each test has a folder and nodes of its own. The last line is `N passed, N failed`.
"""

import argparse
import concurrent.futures
import importlib
import logging
import multiprocessing
import os
import pathlib
import re
import signal
import sys
import tempfile
import time
import traceback
import warnings

HERE = pathlib.Path(__file__).resolve().parent
TEST_TIMEOUT_S = 600
SLOW_FIRST = ("test_random", "test_cluster", "test_engines")


def title(module: str, name: str) -> str:
    return f"{module.removeprefix('test_')}.{name.removeprefix('test_')}"


def discover(patterns: list[str]) -> list[tuple[str, str]]:
    """Module and function of each test whose name holds a pattern; all without any."""
    paths = sorted(HERE.glob("test_*.py"), key=lambda path: (path.stem not in SLOW_FIRST, path))
    tests = [(path.stem, name) for path in paths
             for name in re.findall(r"^def (test_\w+)", path.read_text(), re.MULTILINE)]
    return [test for test in tests if not patterns or any(p in title(*test) for p in patterns)]


def give_up(*_: object) -> None:
    raise AssertionError(f"longer than {TEST_TIMEOUT_S} s")


def run_one(module: str, name: str, binary: str) -> tuple[str, str]:
    """The verdict, and what to print."""
    labs = importlib.import_module("lab")
    warnings.simplefilter("ignore")
    logging.getLogger("pyiceberg").setLevel(logging.CRITICAL)
    signal.signal(signal.SIGALRM, give_up)
    signal.alarm(TEST_TIMEOUT_S)
    begin = time.monotonic()
    verdict, text = "ok", ""
    try:
        with labs.opened(binary) as lab:
            text = getattr(importlib.import_module(module), name)(lab) or ""
    except labs.Skip as reason:
        verdict, text = "skip", str(reason)
    except Exception:  # a test may fail in any way
        verdict, text = "FAIL", "\n" + traceback.format_exc()
    signal.alarm(0)
    seconds = time.monotonic() - begin
    return verdict, f"{verdict:4}  {seconds:5.1f} s  {title(module, name)}  {text}".rstrip()


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("patterns", nargs="*", help="parts of names of tests; all without any")
    parser.add_argument("--binary", default=str(HERE.parent.parent / "build" / "tarn"))
    parser.add_argument("--jobs", type=int, default=3)
    options = parser.parse_args()
    counts = {"ok": 0, "FAIL": 0, "skip": 0}
    # Nothing of the user's settings reaches the nodes and the clients.
    for name in list(os.environ):
        if name.startswith(("TARN_", "AWS_", "PYICEBERG_", "ETCDCTL_")):
            if name != "TARN_DUCKDB":
                del os.environ[name]
    with tempfile.TemporaryDirectory(prefix="tarn-grants-") as settings:
        os.environ.update(XDG_CONFIG_HOME=settings, AWS_EC2_METADATA_DISABLED="true")
        with concurrent.futures.ProcessPoolExecutor(
                options.jobs, multiprocessing.get_context("spawn")) as pool:
            runs = [pool.submit(run_one, *test, os.path.abspath(options.binary))
                    for test in discover(options.patterns)]
            for run in concurrent.futures.as_completed(runs):
                verdict, text = run.result()
                counts[verdict] += 1
                print(text, flush=True)
    if counts["skip"]:
        print(f"{counts['skip']} skipped")
    print(f"{counts['ok']} passed, {counts['FAIL']} failed")
    return 1 if counts["FAIL"] or not counts["ok"] else 0


if __name__ == "__main__":
    sys.exit(main())
