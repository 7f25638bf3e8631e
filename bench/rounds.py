# SPDX-License-Identifier: Apache-2.0
"""The lines that a benchmark prints, and ratios that are measured in rounds."""

import json
import statistics
import sys
from collections.abc import Callable, Sequence
from typing import TypeVar

ROUNDS = 5  # report.py publishes no ratio to a peer that has fewer
Result = TypeVar("Result")


def in_turns(rounds: int, ours: Callable[[], Result],
             theirs: Callable[[], Result]) -> list[tuple[Result, Result]]:
    """Both results of each round. The sides take turns in being first, because the first side
    may leave warm caches or a busy disk."""
    found = []
    for number in range(rounds):
        if number % 2 == 0:
            first = ours()
            found.append((first, theirs()))
        else:
            first = theirs()
            found.append((ours(), first))
    return found


class Lines:
    """One JSON object for each figure, on the process's own standard output."""

    def __init__(self, bench: str) -> None:
        self.bench = bench

    def value(self, case: str, metric: str, value: float, unit: str, **more: float) -> float:
        row = {"bench": self.bench, "case": case, "metric": metric, "value": value, "unit": unit}
        print(json.dumps({name: float(f"{each:.7g}") if isinstance(each, float) else each
                          for name, each in (row | more).items()}), file=sys.__stdout__, flush=True)
        return value

    def median(self, case: str, metric: str, values: Sequence[float], unit: str = "ratio") -> float:
        """Of the values of all rounds, with their range."""
        return self.value(case, metric, statistics.median(values), unit, min=min(values),
                          max=max(values), rounds=len(values))
