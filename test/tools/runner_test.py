# SPDX-License-Identifier: Apache-2.0
"""test/support/runner.py and suite.sh: what must fail a suite does fail it."""

import contextlib
import io
import os
import pathlib
import subprocess
import sys
import time
import unittest

SUPPORT = pathlib.Path(__file__).resolve().parents[1] / "support"
sys.path.insert(0, str(SUPPORT))

import runner  # noqa: E402


def skips():
    raise runner.Skip("no\ndisk")


def fails():
    raise runner.Failure("ok is only a word here")


def suite(tests, **options):
    """The exit status, and the lines without their times."""
    with contextlib.redirect_stdout(io.StringIO()) as out:
        report = runner.Report()
        report.run_all(tests, **options)
        code = report.end()
    return code, [line.split(" (")[0] for line in out.getvalue().splitlines()]


def shell(script):
    """The exit status and the last line."""
    done = subprocess.run(["sh", "-euc", f'. "{SUPPORT}/suite.sh"; {script}; report'], text=True,
                          env={**os.environ, "suite_root": str(runner.ROOT)}, capture_output=True)
    return done.returncode, done.stdout.splitlines()[-1]


class Suites(unittest.TestCase):
    def test_lines(self):
        self.assertEqual(suite({"a": lambda: None, "b": skips, "c": fails}), (1, [
            "ok a", "skip b # no disk", "not ok c", "    ok is only a word here",
            "1 passed, 1 failed, 1 skipped"]))

    def test_nothing_passed_is_a_failure(self):
        self.assertEqual(suite({})[0], 1)
        self.assertEqual(suite({"b": skips})[0], 1)
        self.assertEqual(suite({"a": lambda: None, "b": skips}, jobs=2)[0], 0)

    def test_a_complaint_fails_its_own_test(self):
        lines = suite({"a": lambda: runner.watch(lambda: "died"), "b": lambda: None})[1]
        self.assertEqual(lines, ["not ok a", "    died", "ok b", "1 passed, 1 failed, 0 skipped"])

    def test_limit(self):
        self.assertEqual(suite({"a": lambda: time.sleep(30)}, limit_s=1)[1][0], "not ok a")

    def test_a_folder_stays_only_after_a_failure(self):
        made = []
        suite({"a": lambda: made.append(runner.scratch("tarn-runner-")),
               "b": lambda: made.append(runner.scratch("tarn-runner-")) or fails()})
        self.assertEqual([os.path.exists(each) for each in made], [False, True])
        os.rmdir(made[1])

    def test_parts(self):
        for script, counts in {
                "part p echo ok a": (1, 0, 0), "part p true": (0, 1, 0),
                "part p /no/such/program": (0, 1, 0),
                "part p sh -c 'echo ok a; exit 3'": (1, 1, 0),
                "part p sh -c 'echo not ok a; exit 1'": (0, 1, 0),
                "part p sh -c 'echo skip a; exit 1'": (0, 1, 1),
                "pass a; part p sh -c 'echo skip b; echo 0 passed, 0 failed, 1 skipped; exit 1'":
                    (1, 0, 1),
                "one a true; one b false": (1, 1, 0), "skip a why": (0, 0, 1)}.items():
            self.assertEqual(shell(script), (int(counts[1] > 0 or counts[0] == 0),
                                             "%d passed, %d failed, %d skipped" % counts), script)


if __name__ == "__main__":
    unittest.main()
