#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Random schemas and rows, written by src/table/writer: PyArrow and DuckDB must read the same
rows, and the manifest entries must be true.

usage: test_rows.py WRITE-ROWS SPLICE-FILES [SEEDS]        the programs of this folder
"""

import base64
import contextlib
import copy
import datetime
import decimal
import functools
import itertools
import json
import math
import pathlib
import random
import struct
import subprocess
import sys
import uuid
from collections.abc import Iterator
from typing import Any

import duckdb
import pyarrow as pa
import pyarrow.parquet as pq

sys.path.append(str(pathlib.Path(__file__).resolve().parents[1] / "support"))
import runner  # noqa: E402
from parquet_pages import page_locations  # noqa: E402
from pyiceberg.transforms import parse_transform
from pyiceberg.types import PrimitiveType

PRIMITIVES = ["boolean", "int", "long", "float", "double", "decimal(5, 2)", "decimal(15, 3)",
              "decimal(21, 0)", "decimal(38, 10)", "date", "time", "timestamp", "timestamptz",
              "timestamp_ns", "timestamptz_ns", "string", "string", "uuid", "fixed[3]", "binary"]
NARROWER = {"long": "int", "double": "float", "decimal(15, 3)": "decimal(4, 3)",
            "decimal(21, 0)": "decimal(12, 0)", "decimal(38, 10)": "decimal(20, 10)"}
TRANSFORMS = {"int": ["bucket[3]", "truncate[1000]"], "long": ["bucket[4]"], "date": ["year"],
              "string": ["identity", "truncate[1]", "bucket[2]"], "boolean": ["identity"],
              "timestamptz": ["hour", "day", "month"], "decimal(5, 2)": ["identity", "bucket[2]"],
              "binary": ["truncate[1]"]}
EPOCH = datetime.datetime(1970, 1, 1, tzinfo=datetime.UTC)
decimal.getcontext().prec = 80

# A type is Iceberg's JSON. A value is an int (also of decimals and times), a float, a str, bytes,
# a list, a dict for a struct, or a list of pairs for a map.
Json = Any


def kind_of(type_: Json) -> str:
    return type_.split("(")[0].split("[")[0] if isinstance(type_, str) else type_["type"]


def digits_of(type_: str) -> list[int]:
    return [int(number) for number in type_[8:-1].split(",")]


def random_type(rng: random.Random, ids: Iterator[int], depth: int, kind: str = "") -> Json:
    kind = kind or rng.choice(["", "", "", "struct", "list", "map"] if depth < 4 else [""])
    if kind == "struct":
        return {"type": kind, "fields": [
            {"id": next(ids), "name": f"f{i}", "required": rng.random() < 0.3,
             "type": random_type(rng, ids, depth + 1)}
            for i in range(rng.randint(1, 3) if depth else rng.randint(3, 9))]}
    if kind == "list":
        return {"type": kind, "element-id": next(ids), "element-required": rng.random() < 0.3,
                "element": random_type(rng, ids, depth + 1)}
    if kind == "map":
        return {"type": kind, "key-id": next(ids), "key": rng.choice(["string", "int", "date"]),
                "value-id": next(ids), "value-required": rng.random() < 0.3,
                "value": random_type(rng, ids, depth + 1)}
    return rng.choice(PRIMITIVES)


def narrower(rng: random.Random, type_: Json) -> Json:
    """An earlier form of the type: fewer fields, more required ones, narrower numbers."""
    if isinstance(type_, str):
        return NARROWER.get(type_, type_) if rng.random() < 0.6 else type_
    type_ = dict(type_)
    if type_["type"] == "struct":
        kept = rng.choice(type_["fields"])
        type_["fields"] = [
            {**field, "required": field["required"] or rng.random() < 0.4,
             "type": narrower(rng, field["type"])}
            for field in type_["fields"] if field is kept or rng.random() < 0.6]
    else:
        part = "element" if type_["type"] == "list" else "value"
        type_[part] = narrower(rng, type_[part])
        type_[f"{part}-required"] |= rng.random() < 0.4
    return type_


def random_primitive(rng: random.Random, type_: str) -> Any:
    kind = kind_of(type_)
    if kind == "boolean":
        return rng.random() < 0.5
    if kind in ("float", "double"):
        value = rng.choice([rng.uniform(-1e3, 1e3), round(rng.random() * 99, 2), 0.0, -0.0, 1e30])
        value = rng.choice([math.nan, math.inf, -math.inf]) if rng.random() < 0.01 else value
        return struct.unpack("f", struct.pack("f", value))[0] if kind == "float" else value
    if kind == "string":
        return "".join(rng.choices('ab/. "%\0é😀', k=rng.choice([0, 1, 2, 7, 8, 9, 20])))
    if kind in ("uuid", "fixed", "binary"):
        return rng.randbytes({"uuid": 16, "fixed": 3}.get(kind, rng.randrange(20)))
    if kind == "time":
        return rng.randrange(86400 * 10**6)
    limit = {"int": 2**31 - 1000, "long": 2**63, "date": 100000, "timestamp": 5 * 10**15,
             "timestamptz": 5 * 10**15}.get(kind, 5 * 10**18)
    limit = 10 ** digits_of(type_)[0] if kind == "decimal" else limit
    return rng.randrange(1 - limit, limit)


def random_value(rng: random.Random, type_: Json, is_required: bool, few: bool) -> Any:
    if not is_required and rng.random() < 0.2:
        return None
    kind = kind_of(type_)
    if kind == "struct":
        return {field["name"]: random_value(rng, field["type"], field["required"], few)
                for field in type_["fields"]}
    if kind == "list":
        return [random_value(rng, type_["element"], type_["element-required"], few)
                for _ in range(rng.randrange(3))]
    if kind == "map":
        keys = {random_primitive(rng, type_["key"]): 0 for _ in range(rng.randrange(3))}
        return [(key, random_value(rng, type_["value"], type_["value-required"], few))
                for key in keys]
    return random_primitive(random.Random(rng.randrange(6)) if few else rng, type_)


def to_json(type_: Json, value: Any) -> Json:
    kind = kind_of(type_)
    if value is None:
        return None
    if kind == "struct":
        return {field["name"]: to_json(field["type"], value[field["name"]])
                for field in type_["fields"]
                if value[field["name"]] is not None or field["id"] % 2}
    if kind == "list":
        return [to_json(type_["element"], element) for element in value]
    if kind == "map":
        return {to_json(type_["key"], k): to_json(type_["value"], v) for k, v in value}
    if kind in ("float", "double") and not math.isfinite(value):
        return json.dumps(value)
    if kind == "decimal":
        return str(decimal.Decimal(value).scaleb(-digits_of(type_)[1]))
    if kind == "uuid":
        return str(uuid.UUID(bytes=value))
    if kind in ("fixed", "binary"):
        return base64.b64encode(value).decode()
    if kind == "date":
        return (EPOCH + datetime.timedelta(days=value)).date().isoformat()
    if kind.startswith("time"):
        digits = 9 if kind.endswith("_ns") else 6
        seconds, fraction = divmod(value, 10**digits)
        text = f"{EPOCH + datetime.timedelta(seconds=seconds):%Y-%m-%dT%H:%M:%S}"
        text += f".{fraction:0{digits}}"
        return text[11:] if kind == "time" else text + "Z" * ("tz" in kind)
    return value


def from_arrow(type_: Json, scalar: Any) -> Any:
    kind = kind_of(type_)
    if not scalar.is_valid:
        return None
    if kind == "struct":
        return {field["name"]: from_arrow(field["type"], scalar[field["name"]])
                for field in type_["fields"]}
    if kind == "list":
        return [from_arrow(type_["element"], element) for element in scalar.values]
    if kind == "map":
        return [(from_arrow(type_["key"], pair[0]), from_arrow(type_["value"], pair[1]))
                for pair in scalar.values]
    if kind == "date" or kind.startswith("time"):
        return scalar.value
    value = scalar.as_py()
    if kind == "uuid" and not isinstance(value, bytes):
        return uuid.UUID(str(value)).bytes
    return int(value.scaleb(digits_of(type_)[1])) if kind == "decimal" else value


def filled(type_: Json, value: Any, by_duckdb: bool = False) -> Any:
    """The value with nulls for the fields that it lacks."""
    kind = kind_of(type_)
    if value is None:
        return None
    if kind == "struct":
        return {field["name"]: filled(field["type"], value.get(field["name"]), by_duckdb)
                for field in type_["fields"]}
    if kind == "list":
        return [filled(type_["element"], element, by_duckdb) for element in value]
    if kind == "map":
        return [(k, filled(type_["value"], v, by_duckdb)) for k, v in value]
    return "only microseconds" if by_duckdb and kind == "timestamptz_ns" else value


def check_read(schema: Json, table: pa.Table, rows: list[Any], by_duckdb: bool) -> None:
    read = [from_arrow(schema, row) for row in table.to_struct_array()]
    assert len(read) == len(rows), (len(read), len(rows))
    for got, row in zip(read, rows):
        texts = [repr(filled(schema, one, by_duckdb)) for one in (got, row)]
        assert texts[0] == texts[1], texts


def from_bound(kind: str, text: str) -> Any:
    data = bytes.fromhex(text)
    if kind in ("float", "double"):
        return struct.unpack("<" + kind[0], data)[0]
    if kind in ("string", "uuid", "fixed", "binary"):
        return data.decode() if kind == "string" else data
    return int.from_bytes(data, "big" if kind == "decimal" else "little", signed=True)


def check_metrics(type_: Json, values: list[Any], metrics: Json) -> None:
    for field in type_["fields"]:
        kind = kind_of(field["type"])
        column = [value and value.get(field["name"]) for value in values]
        if kind == "struct":
            check_metrics(field["type"], column, metrics)
        if not isinstance(field["type"], str):
            continue
        count, nulls, nans, lower, upper = metrics[str(field["id"])]
        present = [value for value in column if value is not None]
        assert (count, nulls) == (len(column), len(column) - len(present)), field
        assert nans == (sum(map(math.isnan, present)) if kind in ("float", "double") else -1), field
        if not present or nans > 0 or (kind == "uuid" and lower is None):
            assert lower is None and upper is None, field
        else:
            assert from_bound(kind, lower) == min(present), field
            assert from_bound(kind, upper) == max(present), field


def field_ids(type_: Json) -> list[tuple[int, bool]]:
    if isinstance(type_, str):
        return []
    parts = [(f["id"], f["required"], f["type"]) for f in type_.get("fields", [])]
    parts += [(type_[f"{part}-id"], type_.get(f"{part}-required", True), type_[part])
              for part in ("element", "key", "value") if part in type_]
    return [one for id_, required, inner in parts for one in [(id_, required), *field_ids(inner)]]


def arrow_ids(field: pa.Field) -> list[tuple[int, bool]]:
    own = [(int(field.metadata[b"PARQUET:field_id"]), not field.nullable)]
    parts = ([field.type.key_field, field.type.item_field] if pa.types.is_map(field.type)
             else [field.type.field(i) for i in range(field.type.num_fields)])
    return own + [one for part in parts for one in arrow_ids(part)]


def transformed(field: Json, transform: str, row: Any) -> Any:
    """By PyIceberg. As write-rows prints it."""
    value, type_ = row[field["name"]], field["type"]
    if value is not None and transform != "identity":
        value = decimal.Decimal(value).scaleb(-2) if kind_of(type_) == "decimal" else value
        value = parse_transform(transform).transform(PrimitiveType.model_validate(type_))(value)
    elif value is not None and kind_of(type_) == "decimal":
        value = value.to_bytes((value + (value < 0)).bit_length() // 8 + 1, "big", signed=True)
    value = value.encode() if isinstance(value, str) else value
    return value.hex().upper() if isinstance(value, bytes) else value


class Folder:
    def __init__(self, folder: pathlib.Path):
        self.folder = folder
        self.duckdb = duckdb.connect(config={"threads": 1})

    def write(self, schema: Json, lines: list[str], file_bytes: int = 0, **more: Any) -> Json:
        metadata = {
            "format-version": 3, "location": str(self.folder), "last-column-id": 1000,
            "current-schema-id": 0, "schemas": [{**schema, "schema-id": 0}], "default-spec-id": 0,
            "partition-specs": [{"spec-id": 0, "fields": more.get("parts", [])}],
            "default-sort-order-id": 1,
            "sort-orders": [{"order-id": 1, "fields": more.get("sorts", [])}],
            "properties": {"write.metadata.metrics.default": "full", **more.get("properties", {})}}
        (self.folder / "metadata").write_text(json.dumps(metadata))
        (self.folder / "rows").write_text("\n".join(lines))
        return json.loads(subprocess.run(
            [sys.argv[1], self.folder / "metadata", self.folder / "rows", str(file_bytes),
             "evolves"], check=True, stdout=subprocess.PIPE, timeout=120).stdout)

    def check_rows(self, schema: Json, path: str, rows: list[Any]) -> None:
        table = pq.ParquetFile(path).read()
        assert [one for field in table.schema for one in arrow_ids(field)] == field_ids(schema)
        check_read(schema, table, rows, False)
        query = self.duckdb.execute("FROM read_parquet(?, hive_partitioning = false)", [path])
        check_read(schema, pa.table(query.arrow()), rows, True)

    def check(self, schema: Json, made: Json, rows: list[Any]) -> None:
        schema = made["schema"] or schema
        assert sorted(n for file in made["files"] for n in file["numbers"]) == [*range(len(rows))]
        for file in made["files"]:
            own = [rows[number] for number in file["numbers"]]
            assert pathlib.Path(file["path"]).stat().st_size == file["size"]
            self.check_rows(schema, file["path"], own)
            check_metrics(schema, own, file["metrics"])


def check_order(rows: list[Any], numbers: list[int], sorts: list[tuple[Json, Json]]) -> None:
    wanted = sorted(numbers)
    for field, sort in reversed(sorts):
        def key(number: int, name: str = field["name"]) -> Any:
            value = rows[number][name]
            if isinstance(value, float):
                return (1, 0, 0) if math.isnan(value) else (0, value, math.copysign(1, value))
            return value
        nulls = [number for number in wanted if key(number) is None]
        others = sorted((number for number in wanted if key(number) is not None), key=key,
                        reverse=sort["direction"] == "desc")
        wanted = nulls + others if sort["null-order"] == "nulls-first" else others + nulls
    assert numbers == wanted


def random_table(place: Folder, seed: int) -> None:
    rng = random.Random(seed)
    full = random_type(rng, itertools.count(1), 0, "struct")
    first = narrower(rng, full) if seed % 2 else copy.deepcopy(full)
    plain = [field for field in first["fields"] if isinstance(field["type"], str)]
    parts = [(field, rng.choice(TRANSFORMS[field["type"]])) for field in plain
             if field["type"] in TRANSFORMS and field in full["fields"] and seed % 3 == 0][:1]
    sorts = [(field, {"source-id": field["id"], "transform": "identity",
                      "direction": rng.choice(["asc", "desc"]),
                      "null-order": rng.choice(["nulls-first", "nulls-last"])})
             for field in plain if seed % 5 < 2][:2]
    rows, lines = [], []
    for type_ in (first, full):
        # Few values, then many: dictionaries are begun and given up.
        for few in (True, bool(parts) or rng.random() < 0.3):
            for _ in range(rng.choice([1, 9, 130])):
                rows.append(random_value(rng, type_, True, few))
                lines.append(json.dumps(to_json(type_, rows[-1])))
        lines.append("=" + json.dumps(full))
    made = place.write(
        first, lines, rng.choice([0, 0, 6000]), sorts=[sort for _, sort in sorts],
        parts=[{"source-id": field["id"], "field-id": 1000, "name": "p", "transform": transform}
               for field, transform in parts],
        properties={
            "write.parquet.compression-codec": rng.choice(["zstd", "gzip", "uncompressed"]),
            "write.parquet.row-group-size-bytes": rng.choice(["1500", "4000", "100000000"])})
    assert not made["refused"], made["refused"]
    place.check(first, made, rows)
    for file in made["files"]:
        assert file["order"] == (1 if sorts else -1)
        check_order(rows, file["numbers"], sorts)
        for number in file["numbers"]:
            assert file["partition"] == [transformed(*part, rows[number]) for part in parts]


def struct_of(*fields: tuple[str, Json]) -> Json:
    return {"type": "struct", "fields": [{"id": i + 1, "name": name, "required": False, "type": t}
                                         for i, (name, t) in enumerate(fields)]}


def test_full_pages_follow_a_schema_that_grows_by_values(place: Folder) -> None:
    schema = struct_of(("id", "int"), ("word", "string"))
    rows: list[Json] = [{"id": i, "word": f"w{i % 300 if i < 17000 else i}"} for i in range(20000)]
    for i, row in enumerate(rows[5:]):
        row["n"] = i % 7
    rows += [{"id": 2**40, "n": 10.5, "at": "1970-01-01T01:00:01+01:00", "l": [{}, {"a": [1]}]},
             {"l": [{"b": "x"}, None], "at": None, "nothing": [{"a": None}]}]
    made = place.write(schema, [json.dumps(row) for row in rows])
    types = {field["name"]: kind_of(field["type"]) for field in made["schema"]["fields"]}
    assert types == {"id": "long", "word": "string", "n": "double", "at": "timestamptz",
                     "l": "list"}
    for row in rows[5:-1]:
        row["n"] = float(row["n"])
    rows[-2]["at"] = 10**6
    assert len(made["files"]) == 1
    place.check(schema, made, rows)
    encodings = pq.read_metadata(made["files"][0]["path"]).row_group(0).column(1).encodings
    assert {"PLAIN", "PLAIN_DICTIONARY"} <= set(encodings)


def test_filters_find_nans_and_long_texts(place: Folder) -> None:
    rows: list[Json] = [{"x": 1.5, "s": "é" * 3000 + "a"}, {"x": "NaN", "s": "é" * 3000 + "b"}]
    made = place.write(struct_of(("x", "double"), ("s", "string")), [json.dumps(r) for r in rows])
    path = made["files"][0]["path"]
    assert made["files"][0]["size"] < 3000
    for condition in ("x > 100", f"s = '{rows[0]['s']}'", f"s = '{rows[1]['s']}'"):
        assert len(place.duckdb.sql(f"FROM '{path}' WHERE {condition}").fetchall()) == 1


def test_files_have_their_size_and_can_be_spliced(place: Folder) -> None:
    rng = random.Random(1)
    schema = struct_of(("n", "long"), ("word", "string"))
    rows = [{"n": rng.getrandbits(63), "word": rng.choice("abc")} for _ in range(4000)]
    made = place.write(schema, [json.dumps(row) for row in rows], 8000)
    assert len(made["files"]) >= 3
    assert all(2000 < file["size"] < 16000 for file in made["files"])
    out = str(place.folder / "spliced.parquet")
    subprocess.run([sys.argv[2], out, *(file["path"] for file in made["files"])], check=True,
                   capture_output=True, timeout=120)
    place.check_rows(schema, out, rows)


def test_pages_are_as_the_table_asks(place: Folder) -> None:
    rng = random.Random(1)
    schema = struct_of(("n", "long"), ("list", {"type": "list", "element-id": 9, "element": "long",
                                                "element-required": False}))
    rows = [{"n": rng.getrandbits(63), "list": [i] * (i % 4)} for i in range(3000)]
    lines = [json.dumps(row) for row in rows]
    made = place.write(schema, lines, properties={"write.parquet.page-row-limit": "100"})
    place.check(schema, made, rows)
    for pages in page_locations(made["files"][0]["path"]):
        assert [page[2] for page in pages] == [*range(0, 3000, 100)]
    made = place.write(schema, lines, properties={
        "write.parquet.page-size-bytes": "4000", "write.parquet.compression-codec": "uncompressed"})
    place.check(schema, made, rows)
    for pages in page_locations(made["files"][0]["path"]):
        assert max(page[1] for page in pages) < 4400 and len(pages) < 12, pages


def main() -> int:
    tests, report = runner.functions(sys.modules[__name__]), runner.Report()
    for seed in range(int(sys.argv[3]) if len(sys.argv) > 3 else 30):
        tests[f"random table {seed}"] = functools.partial(random_table, seed=seed)
    report.run_all(tests, lambda: contextlib.nullcontext(
        Folder(pathlib.Path(runner.scratch("tarn-rows-")))))
    return report.end()


if __name__ == "__main__":
    sys.exit(main())
