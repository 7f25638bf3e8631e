# SPDX-License-Identifier: Apache-2.0
"""conditions.md: the rows of src/base/conditions.def, with the triggers of triggers.def."""

from collections.abc import Iterator

from markdown import duration, table
from source import Mismatch, Source

TRIGGERS = "tools/reference/triggers.def"


def lines(source: Source) -> Iterator[str]:
    kinds = [row.columns for row in source.rows("src/base/conditions.def")]
    triggers = {row.columns[0]: row.columns[1] for row in source.rows(TRIGGERS)}
    if odd := sorted(set(triggers) ^ {kind[1] for kind in kinds}):
        raise Mismatch(f"only one of conditions.def and {TRIGGERS} has {', '.join(odd)}")
    rows = []
    for _id, name, severity, _scope, settle_s, page, _causes, summary, *_ in kinds:
        trigger = triggers[name]
        if settle_s != "0":
            trigger += f" The condition appears after {duration(int(settle_s) * 1000)}."
        rows.append([f"`{name}`" if page == "NULL" else f"[`{name}`](../{page})", severity.lower(),
                     summary.replace("%n", "NODE").replace("%s", "NAME"), trigger])
    yield from table(["Kind", "Severity", "Summary", "When it is raised"], rows)
