# SPDX-License-Identifier: Apache-2.0
"""A checksum of a table's rows that no reader and no format changes.

It is the SHA-256 of the sorted rows, each a line of compact JSON with its columns by name. Times
are microseconds, dates days, floats and bytes hexadecimal, and maps sorted lists of pairs.
"""

import hashlib
import json

import pyarrow as pa
from pyarrow import types

NANOSECONDS = {"s": 10**9, "ms": 10**6, "us": 10**3, "ns": 1}


def leaf(scalar):
    if types.is_timestamp(scalar.type):
        return scalar.value * NANOSECONDS[scalar.type.unit] // 1000
    if types.is_date32(scalar.type):
        return scalar.value
    value = scalar.as_py()
    if types.is_decimal(scalar.type):
        whole, _, fraction = format(value, "f").partition(".")
        return f"{whole}.{fraction.rstrip('0')}".rstrip(".")
    if isinstance(value, float | bytes):
        return value.hex()
    return value if isinstance(value, int | str) else str(value)


def value_of(scalar):
    kind = scalar.type
    if not scalar.is_valid:
        return None
    if types.is_dictionary(kind) or isinstance(kind, pa.BaseExtensionType):
        return value_of(scalar.value)
    if types.is_struct(kind):
        return {name: value_of(member) for name, member in scalar.items()}
    if types.is_map(kind):
        return sorted(([value_of(pair[0]), value_of(pair[1])] for pair in scalar.values),
                      key=json.dumps)
    return [value_of(item) for item in scalar.values] if types.is_nested(kind) else leaf(scalar)


def lines(table):
    columns = [map(value_of, table[name]) for name in sorted(table.column_names)]
    return sorted(json.dumps(row, sort_keys=True, ensure_ascii=False,
                             separators=(",", ":")).encode() + b"\n"
                  for row in zip(*columns, strict=True))


def checksum(table):
    return hashlib.sha256(b"".join(lines(table))).hexdigest()
