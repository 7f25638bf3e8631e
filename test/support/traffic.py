# SPDX-License-Identifier: Apache-2.0
"""Compares the tests' calls of the management API with its OpenAPI document.

The HTTP helpers of the suites pass each exchange to check(), and a difference fails the suite. The
comparison is stricter than the document, which leaves room for later releases: it refuses fields,
values and query parameters that are not listed. Only `./dev test` turns it on, by
TARN_CHECK_TRAFFIC, because the benchmarks use the same helpers.
"""

import functools
import json
import os
import re
import sys
import urllib.parse
from collections.abc import Iterator
from typing import Any

import runner

sys.path.append(str(runner.ROOT / "tools"))

import openapi  # noqa: E402
import routes  # noqa: E402

ITEMS_CHECKED = 10  # at each end of an array, since tests poll lists of thousands of tasks
_found: dict[str, None] = {}


def _strict(schema: Any, named: Any) -> Any:
    """A schema of OpenAPI 3.0 as a closed JSON Schema without references."""
    if schema is True:
        return schema
    if "$ref" in schema:
        return _strict(named[schema["$ref"].rpartition("/")[2]], named)
    made = dict(schema)
    for key in {"items", "additionalProperties"} & made.keys():
        made[key] = _strict(made[key], named)
    for key in {"allOf", "anyOf"} & made.keys():
        made[key] = [_strict(each, named) for each in made[key]]
    if "properties" in made:
        made["properties"] = {key: _strict(each, named) for key, each in made["properties"].items()}
        made["additionalProperties"] = False
    if "x-extensible-enum" in made:
        made["enum"] = made["x-extensible-enum"]
    return {"if": {"type": "null"}, "else": made} if made.get("nullable") else made


def _pruned(value: Any, is_request: bool) -> Any:
    """In a request, null stands for an absent field."""
    if isinstance(value, list):
        ends = value[:ITEMS_CHECKED] + value[ITEMS_CHECKED:][-ITEMS_CHECKED:]
        return [_pruned(each, is_request) for each in ends]
    if isinstance(value, dict):
        return {key: _pruned(each, is_request) for key, each in value.items()
                if each is not None or not is_request}
    return value


@functools.cache
def _document() -> openapi.Document:
    return openapi.Document(routes.Api())


@functools.cache
def _validator(type_: str) -> Any:
    import jsonschema  # it takes a moment, and many processes never need it
    return jsonschema.Draft202012Validator(_strict(_document().schema(type_), _document().schemas))


@functools.lru_cache(maxsize=256)
def _differences(type_: str, text: bytes, is_request: bool) -> list[str]:
    try:
        value = _pruned(json.loads(text), is_request)
    except ValueError:
        return [f"{type_} is not JSON"]
    return [f"{type_}{each.json_path[1:]}: {each.message[:300]}"
            for error in _validator(type_).iter_errors(value) for each in error.context or [error]]


@functools.lru_cache(maxsize=256)
def route_of(method: str, path: str) -> routes.Route | None:
    path = path.partition("?")[0].removeprefix("/api/catalog").removesuffix("/")
    return next((route for route in _document().api.routes if route.method == method
                 and re.fullmatch(re.sub(r"\{\w+\}", "[^/]+", route.path), path)), None)


def problems(method: str, path: str, sent: bytes, status: int, answer: bytes) -> Iterator[str]:
    """Tests send wrong requests on purpose, so a request is compared only if it has succeeded."""
    if method == "HEAD" or not re.match(r"(/api|/api/catalog)?/(management|polaris)/v1/", path):
        return
    if status >= 500:  # the balancer may have answered
        return
    if status >= 400:
        yield from _differences("ErrorAnswer", answer, False)
        return
    if not (route := route_of(method, path)):
        yield "the document has no such route"
        return
    known = dict(_document().api.fields(route.query)) if route.query else {}
    for name in urllib.parse.parse_qs(path.partition("?")[2]).keys() - known.keys():
        yield f"{route.id} has no parameter {name}"
    if route.body and (sent or not route.body.endswith("?")):
        yield from _differences(route.body.rstrip("?"), sent, True)
    if str(status) != route.status:
        yield f"{route.id} has answered {status} instead of {route.status}"
    elif route.answer not in ("", "YAML"):
        yield from _differences(route.answer, answer, False)


def check(method: str, path: str, sent: bytes | None, status: int, answer: bytes) -> None:
    """It raises nothing, since a test that waits or expects a refusal would swallow the error."""
    if os.environ.get("TARN_CHECK_TRAFFIC"):
        for problem in problems(method, path, sent or b"", status, answer):
            _found[f"{method} {path} differs from routes.def: {problem}\n"] = None


def _complaint() -> str:
    lines = list(_found)
    for line in lines:
        _found.pop(line, None)
    return "".join(lines[:10])


runner.of_suite(lambda: runner.watch(_complaint))
