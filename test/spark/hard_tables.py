# SPDX-License-Identifier: Apache-2.0
"""Random tables with extreme values, foreign files, and definitions that change under their files.

A table begins in format version 1 or 2, where its files are written by hand. In version 3 DuckDB
adds rows and deletion vectors, and new columns get defaults.
"""

import contextlib
import decimal
import json
import math
import random
import uuid

import duckdb
import pyarrow as pa
import pyarrow.parquet as pq
import tables
from pyiceberg.io.pyarrow import schema_to_pyarrow
from pyiceberg.manifest import DataFile, DataFileContent, FileFormat
from pyiceberg.schema import Schema
from pyiceberg.table.name_mapping import create_mapping_from_schema
from pyiceberg.typedef import Record
from pyiceberg.types import ListType, MapType, StructType

DAY = 86400 * 10**6
FIRST_DAY, LAST_DAY = -719162, 2932896  # of the years 1 and 9999
TIMES = [FIRST_DAY * DAY, (LAST_DAY + 1) * DAY - 1, -1, 0, DAY - 1, 1767225600 * 10**6]
REALS = [0.0, -0.0, 5.0, -1.5, math.inf, -math.inf, math.nan]
VALUES = {
    "boolean": [False, True],
    "int": [-2**31, 2**31 - 1, 0, 7],
    "long": [-2**63, 2**63 - 1, 0, 7],
    "float": [*REALS, 2.0**127, 2.0**-149],
    "double": [*REALS, 1.7976931348623157e308, 5e-324, 1234567.89],
    "date": [FIRST_DAY, LAST_DAY, -141428, -1, 0, 20000],
    "time": [0, DAY - 1, 1],
    "timestamp": TIMES,
    "timestamptz": TIMES,
    "string": ["", "a", "é\0", "x" * 300, "x" * 300 + "y", "\U0010ffff" * 80, "😀" * 16 + "z"],
    "binary": [b"", b"\0", b"\xff" * 300, b"a" + b"\xff" * 300, b"\x80abc"],
    "uuid": [bytes(16), b"\xff" * 16, bytes(range(16)), b"\x80" + bytes(15)],
    "fixed[3]": [bytes(3), b"\xff" * 3, b"abc"],
    **{f"decimal({digits}, {scale})": [
        decimal.Decimal(f"{each}e-{scale}") for each in (10**digits - 1, 1 - 10**digits, 0, 125)]
       for digits, scale in ((4, 1), (18, 2), (30, 6), (38, 10))}}
RARE = {"fixed[3]": 0.3, "time": 0.3}  # tarn only copies the one, and Spark lacks the other
WIDER = {"int": "long", "float": "double", "decimal(4, 1)": "decimal(18, 1)"}
VALUES["decimal(18, 1)"] = VALUES["decimal(4, 1)"]
DEFAULTS = {"int": -2**31, "long": 7, "double": 5, "string": "it's", "date": "0001-01-01",
            "decimal(4, 1)": "2", "timestamptz": "1969-12-31T23:59:59.999999+00:00"}
TRANSFORMS = (("part", "identity"), ("part", "truncate[1]"), ("ts", "day"), ("id", "bucket[2]"))
# What may be odd about a foreign file. tarn must leave a file with any of these alone.
DISPUTES = ("capitals", "extra", "ms", "ns")


def value_of(dice, kind):
    if dice.random() < 0.15:
        return None
    if isinstance(kind, StructType):
        return {field.name: value_of(dice, field.field_type) for field in kind.fields}
    if isinstance(kind, ListType):
        return [value_of(dice, kind.element_type) for _ in range(dice.randrange(3))]
    if isinstance(kind, MapType):
        return [(f"k{i}", value_of(dice, kind.value_type)) for i in range(dice.randrange(3))]
    return dice.choice(VALUES[str(kind)])


def changed(kind, change):
    """An Arrow type with `change` applied to each leaf."""
    def field(each):
        return each.with_type(changed(each.type, change))
    if pa.types.is_struct(kind):
        return pa.struct(map(field, kind))
    if pa.types.is_map(kind):
        return pa.map_(field(kind.key_field), field(kind.item_field))
    if pa.types.is_list(kind) or pa.types.is_large_list(kind):
        return (pa.list_ if pa.types.is_list(kind) else pa.large_list)(field(kind.value_field))
    return change(kind)


def storage(kind):
    return getattr(kind, "storage_type", kind)


class HardTable:
    """`disputes` has those of DISPUTES that some file has."""

    def __init__(self, lake, seed):
        self.lake, self.name, self.dice = lake, f"hard{seed}", random.Random(seed)
        self.version, self.last_id, self.next_row = seed % 3 + 1, 0, 0
        self.disputes, self.has_deleted_keys = set(), False
        fields = [self.field("id", "long"), self.field("part", "string"),
                  self.field("ts", "timestamp"),
                  *(self.field(f"c{i}", self.kind()) for i in range(self.dice.randint(2, 6)))]
        lake.call("POST", f"/v1/{lake.warehouse}/namespaces/ns/tables", {
            "name": self.name, "schema": {"type": "struct", "fields": fields}, "properties": {
                "format-version": str(min(self.version, 2)), "maintenance.enabled": "false",
                "commit.revive-deleted-rows.enabled": "true"}})
        self.table = lake.table(self.name)
        self.last_id = self.table.metadata.last_column_id
        self.commit({"action": "set-properties", "updates": {
            "schema.name-mapping.default":
                create_mapping_from_schema(self.table.schema()).model_dump_json()}})

    def new_id(self):
        self.last_id += 1
        return self.last_id

    def field(self, name, kind):
        return {"id": self.new_id(), "name": name, "type": kind, "required": False}

    def kind(self, depth=0):
        """DuckDB takes the missing keys of a null for null keys, so maps are not nested."""
        shape = self.dice.randrange(12) if depth < 2 else 11
        if shape == 0:
            return {"type": "struct", "fields": [
                self.field(f"n{i}", self.kind(depth + 1)) for i in range(self.dice.randint(1, 3))]}
        if shape == 1:
            return {"type": "list", "element-id": self.new_id(), "element": self.kind(depth + 1),
                    "element-required": False}
        if shape == 2 and depth == 0:
            return {"type": "map", "key-id": self.new_id(), "key": "string",
                    "value-id": self.new_id(), "value": self.kind(1), "value-required": False}
        return self.dice.choices(list(VALUES), [RARE.get(each, 1) for each in VALUES])[0]

    def commit(self, *updates):
        self.lake.commit(self.name, *updates)
        self.table.refresh()

    # --- files ---

    def rows(self, count):
        made = [{field.name: value_of(self.dice, field.field_type)
                 for field in self.table.schema().fields} for _ in range(count)]
        for row in made:
            self.next_row += 1
            row.update(id=self.next_row, part=self.dice.choice(["a", "ab", None]),
                       ts=self.dice.choice([DAY - 1, DAY, DAY + 1, -1, None]))
        return made

    def arrow(self, rows, schema, has_ids=True):
        fields = schema_to_pyarrow(schema, include_field_ids=has_ids)
        plain = pa.schema(each.with_type(changed(each.type, storage)) for each in fields)
        return pa.Table.from_pylist(rows, plain).cast(fields)

    def partition(self, row):
        schema = self.table.schema()
        sources = ((each, schema.find_field(each.source_id)) for each in self.table.spec().fields)
        return tuple(field.transform.transform(source.field_type)(row[source.name])
                     for field, source in sources)

    def store(self, rows, partition, content=DataFileContent.DATA, **more):
        path = f"{self.table.location()}/data/{uuid.uuid4().hex}.parquet"
        with self.table.io.new_output(path).create() as out:
            pq.write_table(rows, out, store_decimal_as_integer=True, store_schema=False,
                           row_group_size=self.dice.choice([3, 1000]),
                           compression=self.dice.choice(["zstd", "snappy"]))
            size = out.tell()
        return DataFile.from_args(
            content=content, file_path=path, file_format=FileFormat.PARQUET,
            partition=Record(*partition), record_count=len(rows), file_size_in_bytes=size,
            spec_id=self.table.spec().spec_id, **more)

    def made_odd(self, rows, dispute):
        self.disputes |= {dispute} - {None}
        if dispute == "capitals":
            return rows.rename_columns([*rows.column_names[:-1], rows.column_names[-1].upper()])
        if dispute == "extra":
            return rows.append_column("extra", rows["id"])
        if dispute is None:
            return rows
        scaled = [each if each is None else each // 1000 if dispute == "ms" else each * 1000 + 999
                  for each in rows["ts"].cast(pa.int64()).to_pylist()]
        return rows.set_column(2, "ts", pa.array(scaled, pa.timestamp(dispute)))

    def append(self, has_ids=True, dispute=None):
        parts = {}
        for row in self.rows(self.dice.randint(2, 12)):
            parts.setdefault(self.partition(row), []).append(row)
        with self.table.transaction() as change, change.update_snapshot().fast_append() as append:
            for partition, rows in parts.items():
                rows = self.arrow(rows, self.table.schema(), has_ids)
                append.append_data_file(self.store(self.made_odd(rows, dispute), partition))

    def add_foreign(self):
        self.append(False, self.dice.choice(DISPUTES) if self.dice.random() < 0.3 else None)

    def insert(self):
        with contextlib.suppress(duckdb.Error), self.lake.duckdb() as connection:
            connection.register("given", self.arrow(self.rows(8), self.table.schema()))
            connection.execute(f"INSERT INTO lake.ns.{self.name} FROM given")
        self.table.refresh()

    # --- deletes ---

    def delete_rows(self):
        """By position in version 2, and by a vector in version 3. DuckDB puts deletes into the
        current spec, where only some readers would find them."""
        if self.table.format_version > 1 and len(self.table.specs()) == 1:
            with contextlib.suppress(duckdb.Error):
                self.lake.sql(f"DELETE FROM lake.ns.{self.name} "
                              f"WHERE id % 5 = {self.dice.randrange(5)}")
            self.table.refresh()

    def delete_keys(self):
        if self.table.format_version != 2:
            return
        key = self.dice.choice([field for field in self.table.schema().fields if str(
            field.field_type) in ("int", "long", "string", "date", "boolean", "decimal(18, 2)")])
        self.has_deleted_keys = True
        (row,) = self.rows(1)
        row["id"] = self.dice.randrange(self.next_row)
        tables.commit_deletes(self.table, self.store(
            self.arrow([row], Schema(key)), self.partition(row), DataFileContent.EQUALITY_DELETES,
            equality_ids=[key.field_id]))

    # --- definitions; only the catalog maintains the name mapping ---

    def change_schema(self):
        fields = json.loads(self.table.schema().model_dump_json())["fields"]
        at = self.dice.randrange(3, len(fields))
        how = self.dice.choice(["add", "rename", "drop", "widen", "move"])
        if how == "rename":
            fields[at]["name"] = f"r{self.new_id()}"
        elif how == "drop" and len(fields) > 4:
            del fields[at]
        elif how == "move":
            fields.append(fields.pop(at))
        elif how == "widen":
            for field in fields:
                if "initial-default" not in field:
                    field["type"] = WIDER.get(str(field["type"]), field["type"])
        elif self.table.format_version == 3:
            kind, default = self.dice.choice(list(DEFAULTS.items()))
            fields.append(self.field(f"d{self.last_id}", kind) | {"initial-default": default})
        else:
            fields.append(self.field(f"a{self.last_id}", self.kind()))
        self.commit({"action": "add-schema", "schema": {"type": "struct", "fields": fields}},
                    {"action": "set-current-schema", "schema-id": -1})

    def change_spec(self):
        """Version 1 cannot remove a field."""
        column, transform = self.dice.choice(TRANSFORMS)
        spec = json.loads(self.table.spec().model_dump_json())["fields"]
        if self.table.format_version > 1 or not spec:
            self.commit({"action": "add-spec", "spec": {"fields": [{
                "source-id": self.table.schema().find_field(column).field_id,
                "transform": transform, "name": f"{column}_{transform[:3]}"}]}},
                        {"action": "set-default-spec", "spec-id": -1})

    def grow(self):
        if self.dice.random() < 0.3:
            self.change_spec()
        self.append()
        for step in self.dice.choices(
                [self.append, self.add_foreign, self.delete_rows, self.delete_keys,
                 self.change_schema, self.change_spec], [4, 3, 1, 1.5, 3, 0.7], k=6):
            step()
        if self.version == 3:
            self.commit({"action": "upgrade-format-version", "format-version": 3})
            for step in self.dice.choices([self.insert, self.delete_rows, self.change_schema],
                                          [1, 1, 2], k=3):
                step()
        return self
