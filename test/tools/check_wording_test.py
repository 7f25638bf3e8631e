#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""tools/check_wording.py finds its phrases where users read them; and the project has none."""

import pathlib
import subprocess
import sys
import unittest

TOOLS = pathlib.Path(__file__).resolve().parents[2] / "tools"
sys.path.insert(0, str(TOOLS))
import check_wording  # noqa: E402


class CheckWording(unittest.TestCase):
    def test_a_phrase_on_a_page_is_found_with_its_line(self):
        self.assertEqual(list(check_wording.check("a.md", "Fine.\nIt is gone for good.\n")),
                         ['a.md:2: instead of "for good", write permanently'])

    def test_a_broken_string_is_read_but_a_comment_is_not(self):
        source = '/* "made anew" */\nf("the rule holds "\n  "for all");\n'
        self.assertEqual(list(check_wording.check("a.c", source)),
                         ['a.c:2: instead of "holds for", write applies to'])

    def test_the_project_has_none(self):
        done = subprocess.run([sys.executable, TOOLS / "check_wording.py"], capture_output=True,
                              text=True, check=False)
        self.assertEqual(done.stdout + done.stderr, "")


if __name__ == "__main__":
    unittest.main()
