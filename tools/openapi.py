#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Writes openapi.yaml and the tables of docs/reference/management-api.md from routes.def.

With --check it writes nothing, and fails if either file is out of date.
"""

import argparse
import json
import re
import sys
from collections.abc import Iterator
from typing import Any

from routes import FOLDER, ROOT, Api, Fields, Route, Section, rows_of

Json = dict[str, Any]
PAGE = ROOT / "docs/reference/management-api.md"
NOTICE = "tools/openapi.py writes the rest of this file from routes.def."
SIMPLE: dict[str, Json] = {
    "string": {"type": "string"}, "boolean": {"type": "boolean"}, "any": {},
    "integer": {"type": "integer", "format": "int64"},
    "number": {"type": "number", "format": "double"}}
IN_PATH = {"warehouse": "Give the warehouse's name.",
           "namespace": "Put the character U+001F between the levels."}


# --- the OpenAPI document ---

class Document:
    """OpenAPI 3.0, which more generators read than 3.1."""

    def __init__(self, api: Api) -> None:
        self.api = api
        self.schemas: Json = {}
        rules = rows_of((ROOT / "src/state/access/rules.def").read_text())
        self.open_rules = {words[0] for _, words in rules if words[2:] == ["nothing", "0", ""]}

    def schema(self, type_: str) -> Json:
        if type_.endswith("?"):
            return beside(self.schema(type_[:-1]), {"nullable": True})
        if type_.startswith("["):
            return {"type": "array", "items": self.schema(type_[1:-1])}
        if type_.startswith("{"):
            return {"type": "object", "additionalProperties": self.schema(type_[1:-1]) or True}
        if "/" in type_:
            return {"anyOf": [self.schema(each) for each in type_.split("/")]}
        if "|" in type_:
            # With `enum`, a generated client would fail when a later release adds a value.
            return {"type": "string", "x-extensible-enum": type_.split("|")}
        if type_ in SIMPLE:
            return SIMPLE[type_]
        if type_ not in self.schemas:
            self.schemas[type_] = self.object(type_)
        return {"$ref": f"#/components/schemas/{type_}"}

    def object(self, name: str) -> Json:
        fields = dict(self.api.fields(name))
        required = [field for field, row in fields.items() if row.is_required]
        # Unless more fields are allowed explicitly, Go's generated client refuses new fields.
        return {"type": "object", "description": self.api.objects[name].text,
                "additionalProperties": True,
                **({"required": required} if required else {}),
                "properties": {field: beside(self.schema(row.type), description(row))
                               for field, row in fields.items()}}

    def content(self, type_: str) -> Json:
        if type_ == "YAML":
            return {"content": {"text/yaml": {"schema": SIMPLE["string"]}}}
        return {"content": {"application/json": {"schema": self.schema(type_)}}} if type_ else {}

    def parameters(self, route: Route) -> Iterator[Json]:
        for name in re.findall(r"\{(\w+)\}", route.path):
            type_ = "integer" if f"tasks/{{{name}}}" in route.path else "string"
            yield {"name": name, "in": "path", "required": True, "schema": SIMPLE[type_],
                   **({"description": IN_PATH[name]} if name in IN_PATH else {})}
        for name, row in self.api.fields(route.query) if route.query else ():
            yield {"name": name, "in": "query", "schema": self.schema(row.type), **description(row)}

    def operation(self, section: Section, route: Route) -> Json:
        made: Json = {"operationId": route.id, "tags": [section.title], "summary": route.text,
                      "x-access-rule": route.rule}
        if route.rule in self.open_rules:
            made["security"] = []
        if parameters := list(self.parameters(route)):
            made["parameters"] = parameters
        if route.body:
            # For an optional body, Go's generated client would send null, which is refused.
            made["requestBody"] = {"required": True, **self.content(route.body.rstrip("?"))}
        return made | {"responses": {
            route.status: {"description": "Success", **self.content(route.answer)},
            "default": {"$ref": "#/components/responses/Error"}}}

    def whole(self) -> Json:
        paths: Json = {}
        for section in self.api.sections:
            for route in section.routes:
                paths.setdefault(route.path, {})[route.method.lower()] = self.operation(
                    section, route)
        error = {"description": "Failure", **self.content("ErrorAnswer")}
        return {
            "openapi": "3.0.3",
            "info": {"title": "tarn management API", "version": "1",
                     "description": "Later releases may add routes, fields and values.",
                     "license": {"name": "Apache-2.0"}},
            "servers": [{"url": "/"}], "security": [{"bearer": []}, {}],
            "tags": [{"name": each.title, "description": f"See docs/{each.page}."}
                     for each in self.api.sections],
            "paths": paths,
            "components": {"securitySchemes": {"bearer": {"type": "http", "scheme": "bearer"}},
                           "responses": {"Error": error},
                           "schemas": dict(sorted(self.schemas.items()))}}


def beside(schema: Json, more: Json) -> Json:
    """OpenAPI 3.0 ignores what stands beside a reference."""
    return ({"allOf": [schema]} if more and "$ref" in schema else schema) | more


def description(row: Fields) -> Json:
    values = f"Known values are {row.type.rstrip('?').replace('|', ', ')}." * ("|" in row.type)
    text = f"{row.text} {values}".strip()
    return {"description": text} if text else {}


def yaml_lines(mapping: Json, indent: str = "") -> Iterator[str]:
    """JSON is valid YAML, so each field, parameter and answer is one line of JSON."""
    for key, value in mapping.items():
        # Without quotes, YAML would read "on" as true and "200" as a number.
        name = key if re.fullmatch(r"[A-Za-z][\w-]{5,}", key) else json.dumps(key)
        if isinstance(value, dict) and len(indent) < 8:
            yield f"{indent}{name}:"
            yield from yaml_lines(value, indent + "  ")
        elif isinstance(value, list) and value and isinstance(value[0], dict):
            yield f"{indent}{name}:"
            yield from (f"{indent}  - {json.dumps(item)}" for item in value)
        else:
            yield f"{indent}{name}: {json.dumps(value)}"


# --- the reference page ---

def type_text(type_: str) -> str:
    if type_.endswith("?"):
        return f"{type_text(type_[:-1])}, or null"
    if type_.startswith(("[", "{")):
        return f"{'array' if type_[0] == '[' else 'map'} of {type_text(type_[1:-1])}"
    if "/" in type_:
        return " or ".join(map(type_text, type_.split("/")))
    if "|" in type_:
        return ", ".join(f"`{value}`" for value in type_.split("|"))
    return type_ if type_ in (*SIMPLE, "YAML", "") else f"[{type_}](#{type_.lower()}-object)"


def page_lines(api: Api) -> Iterator[str]:
    for section in api.sections:
        yield from ("", f"## {section.title}", "", f"See also docs/{section.page}.", "",
                    "| request | what it does | input | answer | access rule |",
                    "| --- | --- | --- | --- | --- |")
        for route in section.routes:
            given = f"query: {type_text(route.query)}" if route.query else (
                type_text(route.body.rstrip("?")) + " (optional)" * route.body.endswith("?"))
            yield (f"| `{route.method} {route.path.removeprefix(api.roots['OWN'])}` | "
                   f"`{route.id}`: {route.text} | {given} | "
                   f"{route.status} {type_text(route.answer)} | `{route.rule}` |")
    yield from ("", "## Objects")
    for name, each in sorted(api.objects.items()):
        included = " and ".join(type_text(row) for row in each.rows if isinstance(row, str))
        yield from ("", f"### {name} object", "",
                    each.text + f" It has all fields of {included}." * bool(included))
        if rows := [row for row in each.rows if isinstance(row, Fields)]:
            yield from ("", "| field | type | notes |", "| --- | --- | --- |")
        for row in rows:
            bold = "**" * row.is_required
            names = ", ".join(f"{bold}`{field}`{bold}" for field in row.names)
            yield f"| {names} | {type_text(row.type)} | {row.text} |"


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--check", action="store_true")
    is_check = parser.parse_args().check
    api, mark = Api(), f"<!-- {NOTICE} -->"
    wanted = {
        FOLDER / "openapi.yaml": ["# SPDX-License-Identifier: Apache-2.0", f"# {NOTICE}",
                                  *yaml_lines(Document(api).whole())],
        PAGE: [PAGE.read_text().partition(mark)[0] + mark,
               *(re.sub(r"docs/((?:\w+/)?([\w-]+\.md))", r"[\2](../\1)", line)
                 for line in page_lines(api))]}
    for path, lines in wanted.items():
        text = "\n".join(lines) + "\n"
        if path.exists() and path.read_text() == text:
            continue
        if is_check:
            print(f"{path.relative_to(ROOT)} is out of date; run tools/openapi.py")
            return 1
        path.write_text(text)
    return 0


if __name__ == "__main__":
    sys.exit(main())
