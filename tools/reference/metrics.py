# SPDX-License-Identifier: Apache-2.0
"""metrics.md: the rows of src/base/metrics.def."""

import itertools
from collections.abc import Iterator

from markdown import table
from source import Source


def label_text(name: str, values: list[str]) -> str:
    """Long lists of values, such as the status codes of HTTP, would hide the other labels."""
    is_listed = 1 < len(values) < 10
    return f"`{name}`" + f" ({', '.join(f'`{value}`' for value in values)})" * is_listed


def lines(source: Source) -> Iterator[str]:
    rows = source.rows("src/base/metrics.def")
    labels = {row.columns[0]: label_text(row.columns[1], row.columns[3:])
              for row in rows if row.macro == "LABEL"}

    def cells(_id: str, kind: str, name: str, *rest: str) -> list[str]:
        kind = kind.removesuffix("_NS").lower()
        return [f"`{name}{'_total' * (kind == 'counter')}`", kind,
                ", ".join(labels[label] for label in rest[:-1] if label != "NONE"), rest[-1]]

    metrics = (row for row in rows if row.macro == "METRIC")
    for section, members in itertools.groupby(metrics, lambda row: row.section):
        yield from ("", f"## {section}")
        yield from table(["Metric", "Type", "Labels", "Meaning"],
                         (cells(*row.columns) for row in members))
