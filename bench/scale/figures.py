# SPDX-License-Identifier: Apache-2.0
"""The lines of the result: one JSON object each."""

import json


def say(case: str, metric: str, value: float, unit: str) -> None:
    """One line of the result."""
    print(json.dumps({"bench": "scale", "case": case, "metric": metric,
                      "value": float(f"{value:.3g}"), "unit": unit}), flush=True)
