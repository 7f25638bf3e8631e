#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""tools/check_links.py finds links that lead nowhere; and the project has none."""

import pathlib
import subprocess
import sys
import tempfile
import unittest

TOOLS = pathlib.Path(__file__).resolve().parents[2] / "tools"
sys.path.insert(0, str(TOOLS))
import check_links  # noqa: E402


class CheckLinks(unittest.TestCase):
    def check(self, text, other="# Other\n"):
        with tempfile.TemporaryDirectory() as name:
            root = pathlib.Path(name)
            (root / "docs").mkdir()
            (root / "docs" / "page.md").write_text(text)
            (root / "other.md").write_text(other)
            return list(check_links.check_page(root, "docs/page.md"))

    def test_links_that_hold_pass(self):
        text = "# A `page`, and more\n[up](../other.md#other) [here](#a-page-and-more)\n" \
               "[out](https://example.org/none) [folder](../docs)\n"
        self.assertEqual(self.check(text), [])

    def test_a_missing_file_is_found_with_its_line(self):
        self.assertEqual(self.check("one\n\n[it](gone.md)\n"),
                         [(3, "gone.md: there is no such file")])

    def test_a_missing_heading_is_found(self):
        self.assertEqual(len(self.check("[it](../other.md#gone) [and](#gone)\n")), 2)

    def test_repeated_headings_are_numbered(self):
        self.assertEqual(check_links.anchors("# One\n## Two\n## Two\n"), {"one", "two", "two-1"})

    def test_code_holds_neither_links_nor_headings(self):
        text = "```\n# no heading\n[it](gone.md)\n```\n`[it](gone.md)` [here](#no-heading)\n"
        self.assertEqual(self.check(text), [(5, "#no-heading: there is no such heading")])

    def test_a_link_whose_text_is_broken_over_lines(self):
        self.assertEqual(self.check("[two\nlines](gone.md)\n"),
                         [(1, "gone.md: there is no such file")])

    def test_a_page_that_the_program_prints_must_exist(self):
        with tempfile.TemporaryDirectory() as name:
            root = pathlib.Path(name)
            (root / "docs").mkdir()
            (root / "docs" / "page.md").write_text("# Here\n")
            (root / "a.c").write_text('"docs/page.md#here",\n"see docs/page.md"\n  "#gone"\n'
                                      ', "(docs/gone.md)"\n')
            self.assertEqual([text for _, text in check_links.check_mentions(root, "a.c")],
                             ["docs/gone.md: there is no such file",
                              "docs/page.md#gone: there is no such heading"])

    def test_the_project_has_no_broken_link(self):
        done = subprocess.run([sys.executable, TOOLS / "check_links.py"], capture_output=True,
                              text=True, check=False)
        self.assertEqual(done.stdout + done.stderr, "")


if __name__ == "__main__":
    unittest.main()
