# SPDX-License-Identifier: Apache-2.0
"""Each condition links to a section of the runbooks that says what to do."""

import os
import re

from harness import ROOT, Group, expect


def text_of(path: str) -> str:
    """Of a file of the repository."""
    with open(os.path.join(ROOT, path), encoding="utf-8") as file:
        return file.read()


def test_each_condition_has_its_runbook(_: Group) -> None:
    table = text_of("src/base/conditions.def")
    rows = re.findall(r'^CONDITION\(\w+, "([^"]+)", \w+, \w+, \d+, "([^"]*)"', table, re.MULTILINE)
    expect(len(rows) == table.count("\nCONDITION(") > 50, "each row is read")
    parts = re.split(r"^#+ (.*)\n", text_of("docs/operations/runbooks.md"), flags=re.MULTILINE)
    anchors = [title.lower().replace(" ", "-") for title in parts[1::2]]
    expect(len(set(anchors)) == len(anchors), "no two headings have the same anchor")
    sections = dict(zip(anchors, parts[2::2], strict=True))
    for name, page in rows:
        path, _hash, anchor = page.partition("#")
        expect(path == "operations/runbooks.md" and anchor in sections, f"{name} links to {page}")
        meaning, _mark, steps = sections[anchor].partition("**Confirm.**")
        expect(f"`{name}`" in meaning, f"#{anchor} says what {name} means")
        expect("**Fix.**" in steps and re.search(r"`[a-z]+ [^`]+`", steps) is not None,
               f"#{anchor} says how to confirm and fix {name}, with a command")
