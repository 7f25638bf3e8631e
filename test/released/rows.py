# SPDX-License-Identifier: Apache-2.0
"""Reads every table of a warehouse with PyIceberg: how many rows, and a checksum of them.

Each line of standard input is a question in JSON: [TOKEN, ADDRESS, WAREHOUSE, perhaps APPEND-TO].

An answer is a line of JSON, {"namespace.table@reference": [rows, checksum]}; what PyIceberg cannot
read is left out and told on standard error. With APPEND-TO a row is appended to that table first,
and only that table is read.
"""

import hashlib
import json
import os
import sys
from typing import Any

import pyarrow as pa
from expected import namespaces
from pyiceberg.catalog.rest import RestCatalog
from pyiceberg.manifest import clear_manifest_cache
from pyiceberg.table import Table
from wire import TOKEN, token


def plain(value: Any) -> Any:
    """A value as text that no version of a library writes otherwise."""
    if isinstance(value, dict):
        return {key: plain(item) for key, item in value.items()}
    if isinstance(value, (list, tuple)):
        return [plain(item) for item in value]
    if isinstance(value, bytes):
        return value.hex()
    return value if value is None or isinstance(value, (bool, int, str)) else str(value)


def checksum(table: pa.Table) -> tuple[int, str]:
    """Of the rows in any order."""
    lines = sorted(json.dumps(plain(row), sort_keys=True) for row in table.to_pylist())
    return len(lines), hashlib.sha256("\n".join(lines).encode()).hexdigest()[:16]


def read(table: Table, name: str) -> dict[str, tuple[int, str]]:
    """Of each branch and tag, and of the oldest snapshot."""
    seen = {ref: at.snapshot_id for ref, at in table.metadata.refs.items()}
    if table.metadata.snapshots:
        seen["(first)"] = table.metadata.snapshots[0].snapshot_id
    return {f"{name}@{ref}": checksum(table.scan(snapshot_id=snapshot).to_arrow())
            for ref, snapshot in sorted(seen.items())}


def append(catalog: RestCatalog, name: str) -> Table:
    """One row more."""
    table = catalog.load_table(tuple(name.split(".")))
    table.append(pa.Table.from_pylist([{"id": 424242}], schema=table.schema().as_arrow()))
    return table


def answer(address: str, warehouse: str, append_to: str = "") -> None:
    """Reads all files again, so that a manifest that was lost since the last answer is missed."""
    clear_manifest_cache()
    catalog = RestCatalog("tarn", uri=f"http://{address}", warehouse=warehouse,
                          **({"token": token()} if token() else {}))
    found: dict[str, tuple[int, str]] = {}
    if append_to:
        found = read(append(catalog, append_to), append_to)
    # PyIceberg encodes a parent's name twice, and finds no odd ones.
    for namespace in [] if append_to else namespaces(address, warehouse):
        for name in catalog.list_tables(namespace):
            try:
                found.update(read(catalog.load_table(name), ".".join(name)))
            except Exception as failure:  # told, and left out
                print(f"{'.'.join(name)}: {type(failure).__name__}: {failure}"[:300],
                      file=sys.stderr)
    print(json.dumps(found, ensure_ascii=False, sort_keys=True), flush=True)


if __name__ == "__main__":
    for question in sys.stdin:
        os.environ[TOKEN], *words = json.loads(question)
        answer(*words)
