# SPDX-License-Identifier: Apache-2.0
"""The file interfaces.jsonl: the interfaces of all releases, each one once.

The first line names the releases in their order. Each further line is an interface `at` a place of
the inventory. It `is` so `since` a release, and `until` the last one in which it was so.
"""

import json
import pathlib
from collections.abc import Iterator
from typing import Any

FILE = pathlib.Path(__file__).with_name("interfaces.jsonl")
LISTS = ("log-events", "environment", "metric-names")  # looked for in the program itself
Inventory = dict[str, Any]
Entry = tuple[tuple[str, ...], str]  # a place, and its value as JSON


def _entries(inventory: Inventory) -> Iterator[Entry]:
    for kind, members in inventory.items():
        for name, value in (dict.fromkeys(members, True) if kind in LISTS else members).items():
            # Most releases add a flag to many commands, so each flag is an entry of its own.
            flags = members[name]["flags"] if kind == "commands" else {}
            yield (kind, name), json.dumps({"flags": {}} if flags else value, sort_keys=True)
            for flag, about in flags.items():
                yield (kind, name, flag), json.dumps(about, sort_keys=True)


def read() -> dict[str, Inventory]:
    """The inventory of each release."""
    releases, *lines = FILE.read_text(encoding="utf-8").splitlines()
    order: list[str] = json.loads(releases)
    found: dict[str, Inventory] = {release: {} for release in order}
    for line in lines:
        entry = json.loads(line)
        kind, name, *flag = entry["at"]
        last = order.index(entry.get("until", order[-1]))
        for release in order[order.index(entry["since"]):last + 1]:
            members = found[release].setdefault(kind, [] if kind in LISTS else {})
            if kind in LISTS:
                members.append(name)
            else:
                place = members[name]["flags"] if flag else members
                place[flag[0] if flag else name] = json.loads(line)["is"]  # a copy of its own
    return found


def write(inventories: dict[str, Inventory]) -> None:
    order = list(inventories)
    lines: list[dict[str, Any]] = []
    begun: dict[Entry, str] = {}

    def end(entry: Entry, **last: str) -> None:
        place, value = entry
        lines.append({"at": place, "since": begun.pop(entry), **last, "is": json.loads(value)})
    for before, release in zip([""] + order, order):
        present = set(_entries(inventories[release]))
        for entry in begun.keys() - present:
            end(entry, until=before)
        begun |= dict.fromkeys(present - begun.keys(), release)
    for entry in list(begun):
        end(entry)
    lines.sort(key=lambda line: (line["at"], order.index(line["since"])))
    text = "".join(json.dumps(each, ensure_ascii=False) + "\n" for each in (order, *lines))
    FILE.write_text(text, encoding="utf-8")
