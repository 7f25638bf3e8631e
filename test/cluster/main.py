#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Runs the cluster tests: every function test_…(group) of every test_*.py beside this file.

Each test has a folder and nodes of its own, so a few run at once: they mostly wait. The last line
is `N passed, N failed`; folders of failed tests stay.
"""

import argparse
import concurrent.futures
import glob
import importlib
import os
import shutil
import sys
import tempfile
import time
import traceback

HERE = os.path.dirname(os.path.abspath(__file__))
sys.path.insert(0, HERE)
sys.path.insert(0, os.path.join(os.path.dirname(HERE), "support"))

import harness  # noqa: E402


def discover(folder, patterns):
    tests = []
    sys.path.insert(0, folder)
    for path in sorted(glob.glob(os.path.join(folder, "test_*.py"))):
        module = importlib.import_module(os.path.basename(path)[:-3])
        tests += [(f"{module.__name__[5:]}.{name[5:]}", value)
                  for name, value in vars(module).items()
                  if name.startswith("test_") and callable(value)
                  and value.__module__ == module.__name__]
    return [each for each in tests if not patterns or any(p in each[0] for p in patterns)]


def run_one(name, function, binary):
    """(verdict, what to print)."""
    folder = tempfile.mkdtemp(prefix="tarn-cluster-")
    group = harness.Group(binary, folder)
    begin = time.monotonic()
    verdict, text = "ok", ""
    try:
        function(group)
    except harness.Skip as reason:
        verdict, text = "skip", str(reason)
    except Exception:  # a test may fail in any way
        verdict, text = "FAIL", traceback.format_exc()
    died = [f"{each.name} by signal {-each.process.poll()}" for each in group.nodes
            if each.process is not None and (each.process.poll() or 0) not in (0, 1, -9)]
    if died:
        verdict, text = "FAIL", f"{text}died: {died}  "
    group.close()
    crashed = [each.name for each in group.nodes
               if "Sanitizer" in each.log() or "runtime error" in each.log()]
    if crashed:
        verdict, text = "FAIL", f"{text}a sanitizer spoke in the log of {crashed}"
    if verdict == "FAIL":
        for node in group.nodes:
            text += f"  {node.log_path}:\n" + "".join(
                f"    {line[34:260]}\n" for line in node.log().splitlines()[-3:])
    else:
        shutil.rmtree(folder, ignore_errors=True)
    return verdict, f"{verdict:4}  {time.monotonic() - begin:5.1f} s  {name}  {text}"


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("patterns", nargs="*", help="parts of names of tests; all without any")
    parser.add_argument("--binary", default=os.environ.get(
        "TARN", os.path.join(harness.ROOT, "build", "tarn")))
    parser.add_argument("--jobs", type=int, default=3)
    parser.add_argument("--tests", default=HERE, help="another folder with such tests")
    args = parser.parse_args()
    counts = {"ok": 0, "FAIL": 0, "skip": 0}
    with concurrent.futures.ThreadPoolExecutor(args.jobs) as pool:
        runs = [pool.submit(run_one, name, function, os.path.abspath(args.binary))
                for name, function in discover(args.tests, args.patterns)]
        for run in concurrent.futures.as_completed(runs):
            verdict, text = run.result()
            counts[verdict] += 1
            print(text, flush=True)
    if counts["skip"]:
        print(f"{counts['skip']} skipped")
    print(f"{counts['ok']} passed, {counts['FAIL']} failed")
    return 1 if counts["FAIL"] else 0


if __name__ == "__main__":
    sys.exit(main())
