# SPDX-License-Identifier: Apache-2.0
"""The lines of the result, one JSON object each; and the numbers that the manual plans with."""

import pathlib
import re

from rounds import Lines

CAPACITY = pathlib.Path(__file__).resolve().parents[2] / "docs/operations/capacity.md"
LINES = Lines("scale")
say = LINES.value


def planned(name: str) -> float:
    """A number of the formulas."""
    row, = re.findall(rf"(?m)^\| `{name}` \|.*\| ([\d,]+) \|$", CAPACITY.read_text("utf-8"))
    return float(row.replace(",", ""))
