#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""tools/reference takes values from the source, and fails if a page and the source disagree."""

import pathlib
import sys
import tempfile
import unittest

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[2] / "tools/reference"))
import main  # noqa: E402
from markdown import filled  # noqa: E402
from source import Mismatch, Row, Source, rows_of  # noqa: E402

HELP = """# The command line

The program prints this page.

### tarn serve

Takes every setting below as a flag.

## Settings of a node

| `--limits.body SIZE` | `TARN_LIMITS_BODY` | `32MiB` | size of a body |
"""
CODE = """/* ROWS_MAX = 1 in a comment does not count. */
enum { KIB = 1 << 10, ROWS_MAX = 10000, BYTES_MAX = 1536 * KIB };
#define GRACE_MS (UINT64_C(24) * 3600 * 1000)
struct rules rules = {.ratio = (double)3 / 10, .page = number_or(p, "page-bytes", 1 << 20)};
"""


class Reference(unittest.TestCase):
    def setUp(self):
        self.root = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.write("src/base/rows.c", CODE)
        self.write("tarn", f"#!/bin/sh\ncat <<'END'\n{HELP}END\n").chmod(0o755)

    def write(self, path, text):
        (self.root / path).parent.mkdir(parents=True, exist_ok=True)
        (self.root / path).write_text(text)
        return self.root / path

    def source(self):
        return Source(self.root, str(self.root / "tarn"))

    def page(self, name):
        path = self.write(f"docs/reference/{name}.md", f"# By hand\n\n{main.MARK}\nstale\n")
        main.update(self.source(), name, is_check=False)
        return path.read_text()

    def test_a_row_spans_lines_and_joins_its_strings(self):
        text = '#define A(x) \\\n  B(x)\n/* --- Part --- */\nROW(F(a) | F(b), "a, \\"b\\" "\n "(c")'
        self.assertEqual(rows_of(text), [Row("Part", "ROW", ["F(a)|F(b)", 'a, "b" (c'])])

    def test_values_come_from_constants_and_settings(self):
        for text, wanted in {"{count rows.c ROWS_MAX}": "10,000", "{count rows.c .ratio}": "0.3",
                             "{count rows.c ROWS_MAX - 1}": "9,999",
                             "{bytes rows.c BYTES_MAX}": "1.5 MiB", "{ms rows.c GRACE_MS}": "1 day",
                             "{bytes base/rows.c page-bytes}": "1 MiB",
                             "{setting limits.body}": "32 MiB"}.items():
            self.assertEqual(filled(self.source(), text), wanted)

    def test_a_missing_or_ambiguous_value_fails(self):
        self.write("src/base/twice.c", "int size = 1;\nint size = 2;\n")
        for text in ("{count rows.c MAX}", "{count gone.c ROWS_MAX}", "{count twice.c size}",
                     "{setting limits.gone}", "{miles rows.c ROWS_MAX}"):
            with self.subTest(text), self.assertRaises(Mismatch):
                filled(self.source(), text)

    def test_the_check_notices_a_changed_constant_and_writes_nothing(self):
        self.write("tools/reference/limits.def", 'LIMIT("Rows", "{count rows.c ROWS_MAX}")')
        page = self.page("limits")
        self.assertTrue(page.startswith("# By hand\n"))
        self.assertIn("| Rows | 10,000 |", page)
        main.update(self.source(), "limits", is_check=True)
        self.write("src/base/rows.c", CODE.replace("10000", "20000"))
        with self.assertRaisesRegex(Mismatch, "out of date"):
            main.update(self.source(), "limits", is_check=True)
        self.assertEqual((self.root / "docs/reference/limits.md").read_text(), page)

    def test_a_limit_cannot_be_a_plain_number(self):
        self.write("tools/reference/limits.def", 'LIMIT("Rows", "10,000")')
        with self.assertRaisesRegex(Mismatch, "must take its value"):
            self.page("limits")

    def test_the_help_is_split_in_two(self):
        commands, settings = self.page("cli"), self.page("settings")
        self.assertIn("[setting of a node](settings.md)", commands)
        self.assertNotIn("--limits.body", commands)
        self.assertIn("--limits.body", settings)
        self.assertNotIn("tarn serve", settings)

    def test_properties_must_agree_in_both_directions(self):
        self.write("src/base/properties.def", 'PROPERTY("write.a.COLUMN", "1", "About.")')
        known = 'f("write.a.%s"); LOG(log, WARN, "commit.failed");\n'
        self.write("src/base/rows.c", known)
        self.assertIn("| `write.a.COLUMN` | 1 | About. |", self.page("table-properties"))
        for code in ('f("write.new");', '#define NEW "tarn.new"', 'table_property(table, "new");',
                     'json_text(table->properties, "new");'):
            self.write("src/base/rows.c", known + code)
            with self.subTest(code), self.assertRaisesRegex(Mismatch, "new, which .* lacks"):
                self.page("table-properties")
        self.write("src/base/rows.c", '/* "write.a." */')
        with self.assertRaisesRegex(Mismatch, "which no C file has"):
            self.page("table-properties")

    def test_a_condition_needs_its_trigger(self):
        self.write("src/base/conditions.def", 'CONDITION(A, "a", NOTICE, NODE, 5, NULL, 0, "", "")')
        self.write("tools/reference/triggers.def", 'TRIGGER("a", "It fails.")')
        self.assertIn("It fails. The condition appears after 5 seconds.", self.page("conditions"))
        self.write("tools/reference/triggers.def", "")
        with self.assertRaisesRegex(Mismatch, "has a$"):
            self.page("conditions")


if __name__ == "__main__":
    unittest.main()
