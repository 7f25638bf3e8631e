# SPDX-License-Identifier: Apache-2.0
"""Reads routes.def, whose opening comment explains the rows."""

import csv
import dataclasses
import pathlib
import re
from collections.abc import Iterator

ROOT = pathlib.Path(__file__).resolve().parents[1]
FOLDER = ROOT / "src/server/api/manage"
PATH_NAMES = {"w": "warehouse", "ns": "namespace", "t": "table", "v": "view", "n": "name"}


@dataclasses.dataclass
class Fields:
    """Fields that have their type and their description in common."""
    is_required: bool
    type: str
    names: list[str]
    text: str = ""


@dataclasses.dataclass
class Object:
    name: str
    text: str
    rows: list[Fields | str] = dataclasses.field(default_factory=list)  # str: an included object


@dataclasses.dataclass
class Route:
    method: str
    path: str
    rule: str
    id: str = ""
    body: str = ""
    status: str = ""
    answer: str = ""
    text: str = ""
    query: str = ""


@dataclasses.dataclass
class Section:
    title: str
    page: str
    routes: list[Route] = dataclasses.field(default_factory=list)
    objects: list[Object] = dataclasses.field(default_factory=list)


def rows_of(text: str) -> Iterator[tuple[str, list[str]]]:
    """The macro and the arguments of each row of a .def file."""
    for line in re.sub(r"(?ms)/\*.*?\*/|^#.*?$", "", text).splitlines():
        if found := re.fullmatch(r"\s*([A-Z_]+)\((.*)\)\s*", line):
            yield found[1], next(csv.reader([found[2]], skipinitialspace=True))
        elif line.strip():
            raise ValueError(f"a row must be one macro on one line: {line}")


def roots() -> list[tuple[str, str]]:
    """Each path below which routes lie, with its API. The first path of an API is its usual one."""
    return re.findall(r'\{"(/[^"]+)", MANAGE_(\w+)\}', (FOLDER / "manage_route.c").read_text())


class Api:
    """All rows of a routes.def."""

    def __init__(self, text: str | None = None) -> None:
        self.sections: list[Section] = []
        self.roots = {api: path for path, api in reversed(roots())}
        for macro, words in rows_of(text or (FOLDER / "routes.def").read_text()):
            if macro == "SECTION":
                self.sections.append(Section(words[0], words[1]))
            else:
                self._add(self.sections[-1], macro, words)
        self.routes = [route for section in self.sections for route in section.routes]
        objects = [each for section in self.sections for each in section.objects]
        self.objects = {each.name: each for each in objects}
        names = [route.id for route in self.routes] + [each.name for each in objects]
        if bare := [route.path for route in self.routes if not route.id]:
            raise ValueError(f"the route {bare[0]} needs an ABOUT row")
        if twice := [name for name in names if names.count(name) > 1]:
            raise ValueError(f"{twice[0]} is defined twice")
        if taken := [name for name in self.objects if f"New{name}" in self.objects]:
            raise ValueError(f"a generated Go client needs the name New{taken[0]} for a function")

    def _add(self, section: Section, macro: str, words: list[str]) -> None:
        if macro.endswith("ROUTE"):
            path = re.sub(r"\{(\w+)\}", lambda name: f"{{{PATH_NAMES[name[1]]}}}", words[2])
            path = re.sub(r"(tasks|tokens)/\{name\}", r"\1/{id}", path)
            section.routes.append(Route(words[1], self.roots[words[0]] + path, words[3]))
        elif macro == "ABOUT":
            route = section.routes[-1]
            route.id, route.body, route.status, route.answer, route.text = words
        elif macro == "QUERY":
            section.routes[-1].query = words[0]
        elif macro == "OBJECT":
            section.objects.append(Object(words[0], words[1]))
        elif macro == "INCLUDE":
            section.objects[-1].rows.append(words[0])
        elif macro in ("REQUIRED", "OPTIONAL"):
            section.objects[-1].rows.append(
                Fields(macro == "REQUIRED", words[0], words[1].split(), *words[2:]))
        else:
            raise ValueError(f"routes.def has no rows of the kind {macro}")

    def fields(self, name: str) -> Iterator[tuple[str, Fields]]:
        """Each field of an object, also of the objects that it includes."""
        if name not in self.objects:
            raise ValueError(f"{name} is neither a simple type nor an OBJECT")
        for row in self.objects[name].rows:
            if isinstance(row, str):
                yield from self.fields(row)
            else:
                yield from ((field, row) for field in row.names)
