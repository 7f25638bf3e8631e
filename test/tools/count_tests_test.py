#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""tools/count_tests.py counts cases, and lets no kind of failure pass for a success."""

import pathlib
import sys
import unittest

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[2] / "tools"))
from count_tests import results_of  # noqa: E402


def lines(result="OK", stdout="", returncode=0, name="tarn:unit/base / t"):
    entry = {"name": name, "result": result, "stdout": stdout, "returncode": returncode}
    return [f"{each.verdict} {each.name}" for each in results_of(entry)]


class CountTests(unittest.TestCase):
    def test_cases_are_counted(self):
        self.assertEqual(lines(stdout="1..2\nok 1 - a\nok 2 - b\n"), ["ok t.a", "ok t.b"])

    def test_a_failed_case(self):
        text = "1..2\nok 1 - a\nnot ok 2 - b\n# b.c:1: error\n"
        self.assertEqual(lines("FAIL", text, 1), ["ok t.a", "not ok t.b"])

    def test_a_program_without_tap_is_one(self):
        self.assertEqual(lines(stdout="fine\n"), ["ok t"])
        self.assertEqual(lines(name="unit/base - tarn:t"), ["ok t"])
        self.assertEqual(lines("TIMEOUT"), ["not ok t"])

    def test_a_crash_after_good_cases_fails(self):
        self.assertEqual(lines("ERROR", "1..1\nok 1 - a\n", -6), ["ok t.a", "not ok t"])
        self.assertEqual(lines("OK", "1..3\nok 1 - a\n"), ["ok t.a", "not ok t"])

    def test_several_groups_in_one_program(self):
        self.assertEqual(lines(stdout="1..1\nok 1 - a\n1..1\nok 1 - b\n"), ["ok t.a", "ok t.b"])

    def test_skips_are_reported(self):
        self.assertEqual(lines(stdout="1..1\nok 1 - a # SKIP\n"), ["skip t.a"])
        self.assertEqual(lines(stdout="1..1\nnot ok 1 # SKIP a\n"), ["skip t.a"])
        self.assertEqual(lines("SKIP", returncode=77), ["skip t"])


if __name__ == "__main__":
    unittest.main()
