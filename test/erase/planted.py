# SPDX-License-Identifier: Apache-2.0
"""Warehouses with a marker value in them."""

import itertools
import json

import files
import pyarrow as pa
import scanner
from both import shared
from waiting import until

MARKER = "zz-4711@mark.er"
WHERE = f"email = '{MARKER}'"
PERSON = 4711

_numbers = itertools.count(1)


def people(*ids):
    emails = [MARKER if each == PERSON else f"u{each}@example.org" for each in ids]
    return pa.table({"id": pa.array(ids, pa.int64()), "email": emails})


def fresh(*flags):
    lake = shared().new_warehouse(f"erased{next(_numbers)}", *flags)
    lake.catalog.create_namespace("ns")
    return lake


def planted(lake, name="t", properties=None, **more):
    """Three files with 31 rows, of which the second file has the person."""
    table = lake.create(name, properties or {}, people(1).schema, **more)
    for ids in range(10), [*range(10, 20), PERSON], range(20, 30):
        table.append(people(*ids))
    return table


def ids_of(lake, name, snapshot=None):
    return sorted(lake.as_iceberg(name, snapshot)["id"].to_pylist())


def has_marker(name):
    try:
        return scanner.has(files.read(name), MARKER)
    except FileNotFoundError:  # It was deleted after the listing.
        return False


def holders(lake):
    return [name for name in files.below(lake.root) if has_marker(name)]


def erase(lake, *words, where=WHERE, **options):
    return json.loads(lake.admin.tarn("erase", *words, "--where", where, "--yes", "-o", "json",
                                      **options))


def status(lake, report):
    return lake.admin.json("erase", "status", report["id"])


def until_complete(lake, report):
    until(lambda: status(lake, report)["state"] == "complete", "the erasure is complete", 60)
    return status(lake, report)


def by_name(report):
    return {each["table"]: each for each in report["tables"]}


def audited(lake, *flags):
    return list(map(json.loads, lake.admin.tarn("audit", "search", "--json", *flags).splitlines()))


def sql(lake, text):
    return [tuple(each.values()) for each in lake.sql(text).to_pylist()]
