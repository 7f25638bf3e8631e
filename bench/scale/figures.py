# SPDX-License-Identifier: Apache-2.0
"""The lines of the result, one JSON object each; and the numbers that the manual plans with."""

import json
import pathlib
import re

CAPACITY = pathlib.Path(__file__).resolve().parents[2] / "docs/operations/capacity.md"


def say(case: str, metric: str, value: float, unit: str) -> None:
    """One line of the result."""
    print(json.dumps({"bench": "scale", "case": case, "metric": metric,
                      "value": float(f"{value:.3g}"), "unit": unit}), flush=True)


def planned(name: str) -> float:
    """A number of the formulas."""
    row, = re.findall(rf"(?m)^\| `{name}` \|.*\| ([\d,]+) \|$", CAPACITY.read_text("utf-8"))
    return float(row.replace(",", ""))
