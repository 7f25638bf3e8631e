# SPDX-License-Identifier: Apache-2.0
"""limits.md: the rows of limits.def, with the values that the source enforces."""

import itertools
import re
from collections.abc import Iterator

from markdown import filled, table
from source import Mismatch, Source


def cells(source: Source, what: str, value: str, note: str = "") -> list[str]:
    if "{" not in value:
        raise Mismatch(f"the limit '{what}' must take its value from a constant or a setting")
    flags = [f"Set it with `--{name}`." for name in re.findall(r"\{setting (.*?)\}", value)]
    return [what, filled(source, value), " ".join([filled(source, note), *flags]).strip()]


def lines(source: Source) -> Iterator[str]:
    all_rows = source.rows("tools/reference/limits.def")
    for section, group in itertools.groupby(all_rows, lambda row: row.section):
        rows = list(group)
        yield from ("", f"## {section}")
        yield from table(["What is limited", "Limit", "Notes"],
                         (cells(source, *row.columns) for row in rows if row.macro == "LIMIT"))
        for row in rows:
            if row.macro == "NOTE":
                yield from ("", filled(source, row.columns[0]))
