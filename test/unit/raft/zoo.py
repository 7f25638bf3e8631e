#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Puts known bugs back into the consensus core and says which tests catch them.

usage: test/unit/raft/zoo.py [BUILD] [NUMBER…]     (default: build, every number in the sources)

Compiles raft with -DTARN_BUG=n for each `RAFT_BUG == n` or `!= n` in the sources, runs every
test of this folder with it, and fails if a bug is caught by none. Needs BUILD to have been built.
"""

import pathlib
import re
import subprocess
import sys
import tempfile

HERE = pathlib.Path(__file__).resolve().parent
ROOT = HERE.parents[2]
TESTS = ["election", "replicate", "read", "member", "raft", "random"]
SECONDS = 60


def numbers():
    text = "".join(path.read_text() for path in sorted((ROOT / "src/replica/raft").glob("*.c")))
    return sorted({int(n) for n in re.findall(r"RAFT_BUG [!=]= (\d+)", text)} - {0})


def build(bug, folder, base):
    core = sorted((ROOT / "src/replica/raft").glob("*.c")) + [HERE / "cluster.c"]
    objects = []
    for source in core:
        objects.append(folder / f"{source.stem}.o")
        subprocess.run(["cc", "-c", "-O1", "-D_GNU_SOURCE", f"-DTARN_BUG={bug}", f"-I{ROOT}/src",
                        "-o", objects[-1], source], check=True)
    for test in TESTS:
        subprocess.run(["cc", "-O1", "-D_GNU_SOURCE", f"-I{ROOT}/src", "-o", folder / test,
                        HERE / f"{test}_test.c", *objects, base, "-lcmocka", "-lyyjson",
                        "-lxxhash", "-lisal"], check=True)


def catchers(folder):
    found = []
    for test in TESTS:
        try:
            run = subprocess.run([folder / test], capture_output=True, text=True, timeout=SECONDS,
                                 check=False)
        except subprocess.TimeoutExpired:
            found.append(f"{test}: runs for ever")
            continue
        said = run.stdout + run.stderr
        failed = sorted(set(re.findall(r"^\[  FAILED  \] (\w+)$", said, re.MULTILINE)))
        if run.returncode != 0 and not failed:
            begun = re.findall(r"^\[ RUN      \] (\w+)$", said, re.MULTILINE)
            failed = [f"{begun[-1] if begun else test} (assertion)"]
        found += failed
    return found


def main():
    words = sys.argv[1:]
    place = pathlib.Path(words.pop(0)) if words and not words[0].isdigit() else ROOT / "build"
    missed = 0
    for bug in [int(word) for word in words] or numbers():
        with tempfile.TemporaryDirectory() as name:
            folder = pathlib.Path(name)
            build(bug, folder, place / "src/base/libbase.a")
            found = catchers(folder)
        missed += 0 if found else 1
        print(f"B{bug}: {', '.join(found) or 'NOT CAUGHT'}", flush=True)
    sys.exit(1 if missed else 0)


main()
