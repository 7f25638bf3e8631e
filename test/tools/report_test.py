#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""bench/report.py puts results into the tables, and knows the rows of the summary."""

import json
import pathlib
import sys
import tempfile
import unittest

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[2] / "bench"))
import report  # noqa: E402

LABEL = "loading a table of 10,000 snapshots (us)"
ROWS = [{"bench": "load", "case": "10000 snapshots, all", "metric": "latency_p50", "value": 4321.5,
         "unit": "us"}]


class Report(unittest.TestCase):
    def test_every_headline_is_one_row_of_the_summary(self):
        page = report.SUMMARY.read_text()
        for label in report.HEADLINES:
            self.assertEqual(page.count(f"\n| {label} | "), 1, label)

    def test_no_figure_of_a_benchmark_is_typed_by_hand(self):
        rows = [line[2:] for line in report.SUMMARY.read_text().split("\n") if line.endswith("` |")]
        self.assertEqual([row.split(" | ")[0] for row in rows[1:]], list(report.HEADLINES))

    def test_cases_with_other_metrics_get_tables_of_their_own(self):
        rows = [{"case": case, "metric": metric}
                for case, metrics in {"a": "xy", "b": "xvw", "c": "xyz"}.items()
                for metric in metrics]
        self.assertEqual(["".join(row["case"] for row in each) for each in report.groups(rows)],
                         ["aaccc", "bbb"])

    def test_a_small_figure_has_no_exponent(self):
        self.assertEqual(report.text_of(7.24e-05), "0.000072")

    def test_every_headline_has_its_table(self):
        page = report.TABLES.read_text()
        for bench, case, metric in report.HEADLINES.values():
            section = "".join(each for each in page.split("\n### ") if each.split()[0] == bench)
            self.assertIn(f"| {case} |", section)
            self.assertIn(f"{metric} (", section)

    def test_a_headline_gets_its_figure_and_keeps_the_rest(self):
        page = f"| figure | measured | goal |\n| {LABEL} | 1 | ≤ 2 | `load` |\n| other | 1 | |\n"
        self.assertEqual(report.with_headlines(page, ROWS), page.replace("| 1 | ≤", "| 4,322 | ≤"))

    def test_a_ratio_to_a_peer_needs_five_rounds_and_shows_their_range(self):
        page = "| keep-alives per second over etcd's | 1 | ≥ 5 | `etcd` |"
        row = {"bench": "etcd", "case": "tarn / etcd 3.7.3", "metric": "keepalive_ratio",
               "value": 6, "unit": "ratio", "min": 5.5, "max": 7, "rounds": 5}
        self.assertIn("| 6 (5.5 to 7) |", report.with_headlines(page, [row]))
        with self.assertRaises(SystemExit):
            report.with_headlines(page, [row | {"rounds": 4}])

    def test_a_table_is_replaced_and_others_stay(self):
        page = "# R\n<!-- results: begin. x -->\n\n### commit\n\nold\n\n### load\n\nold load\n\n" \
               "<!-- results: end -->\ntail\n"
        made = report.with_tables(page, ROWS)
        self.assertIn("### commit\n\nold\n", made)
        self.assertIn("| 10000 snapshots, all | 4,322 |", made)
        self.assertNotIn("old load", made)
        self.assertTrue(made.endswith("<!-- results: end -->\ntail\n"))

    def test_a_part_is_replaced_and_other_parts_stay(self):
        page = "<!-- results: begin. x -->\n\n### load a\n\nold a\n\n### load b\n\nold b\n\n" \
               "<!-- results: end -->\n"
        with tempfile.TemporaryDirectory() as folder:
            path = pathlib.Path(folder, "load-a.json")
            path.write_text(json.dumps(ROWS[0]))
            made = report.with_tables(page, report.rows_of(path))
        self.assertNotIn("old a", made)
        self.assertIn("| 4,322 |\n\n### load b\n\nold b\n", made)


if __name__ == "__main__":
    unittest.main()
