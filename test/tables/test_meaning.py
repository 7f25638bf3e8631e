# SPDX-License-Identifier: Apache-2.0
"""A commit means what its writer meant, whatever other commits have changed."""

import json

import pyarrow as pa
from both import shared
from lake import refused

MAPPING = "schema.name-mapping.default"


def field(number, name, kind="long"):
    return {"id": number, "name": name, "type": kind, "required": False}


def schema(*fields, **members):
    return ({"action": "add-schema", "schema": {"type": "struct", "fields": fields} | members},
            {"action": "set-current-schema", "schema-id": -1})


def spec(source):
    return ({"action": "add-spec", "spec": {"spec-id": 1, "fields": [
        {"source-id": source, "transform": "identity", "name": "ab"[source - 1]}]}},
            {"action": "set-default-spec", "spec-id": -1})


def order(source):
    return ({"action": "add-sort-order", "sort-order": {"order-id": 1, "fields": [
        {"source-id": source, "transform": "identity", "direction": "asc",
         "null-order": "nulls-first"}]}}, {"action": "set-default-sort-order", "sort-order-id": -1})


def renamed(source):
    return schema(field(1, f"a{source}"), field(2, "b"), **{"schema-id": 1})


def test_files_do_not_get_the_definition_of_another_commit():
    lake = shared()
    for define, key in (renamed, "schema-id"), (spec, "spec-id"), (order, "sort-order-id"):
        name = f"raced_{define.__name__}"
        table = lake.create(name, {}, pa.schema([("a", pa.int64()), ("b", pa.int64())]))
        change = table.transaction()
        change.append(pa.table({"a": [1], "b": [2]}))
        rows = [json.loads(each.model_dump_json()) for each in change._updates]
        rows[0]["snapshot"]["schema-id"] = 1 if define is renamed else 0
        lake.commit(name, *define(1))
        added, chosen = define(2)
        for updates in (added, chosen, *rows), (added, chosen | {key: 1}):
            with refused("CommitFailedException"):
                lake.commit(name, *updates)
        lake.commit(name, *define(1), *rows)
        lake.commit(name, added, chosen)


def test_the_name_mapping_follows_the_schema():
    lake = shared()
    lake.create("names_follow", {MAPPING: json.dumps([{"field-id": 1, "names": ["a"]}])},
                pa.schema([("a", pa.int64()), ("left_out", pa.int64())]))

    def names_after(*fields):
        made = lake.commit("names_follow", *schema(field(2, "left_out"), *fields))
        return json.loads(made["metadata"]["properties"][MAPPING])
    tags = field(3, "tags", {"type": "list", "element-id": 4, "element-required": False,
                             "element": {"type": "struct", "fields": [field(5, "n")]}})
    mapping = names_after(field(1, "b"), tags)
    assert mapping == [
        {"field-id": 1, "names": ["a", "b"]},
        {"field-id": 3, "names": ["tags"], "fields": [
            {"field-id": 4, "names": ["element"], "fields": [{"field-id": 5, "names": ["n"]}]}]}]
    assert names_after(field(6, "a"), field(1, "b"), field(7, "tags")) == mapping, (
        "older files mean other columns by these names")
