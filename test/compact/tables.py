# SPDX-License-Identifier: Apache-2.0
"""Random tables: every type, nesting, partitions, deletes, schemas and specs that change.

PyIceberg writes data files and changes schemas and specs; DuckDB deletes rows, which makes position
deletes in version 2 and deletion vectors in version 3; equality deletes, which neither of them
writes, are made by hand. What a table holds is what the engines read before it is compacted.
"""

import contextlib
import datetime
import decimal
import random
import uuid

import duckdb
import pyarrow as pa
import pyarrow.parquet as pq
from pyarrow import orc
from pyiceberg.avro.file import AvroOutputFile
from pyiceberg.manifest import (DataFile, DataFileContent, FileFormat, ManifestContent,
                                ManifestEntry, ManifestEntryStatus, ManifestWriterV2)
from pyiceberg.schema import Schema
from pyiceberg.transforms import DayTransform, IdentityTransform, TruncateTransform
from pyiceberg.typedef import Record
from pyiceberg.types import (BinaryType, BooleanType, DateType, DecimalType, DoubleType, FloatType,
                             IntegerType, ListType, LongType, MapType, NestedField, StringType,
                             StructType, TimestampType, TimestamptzType, TimeType)

EPOCH = datetime.datetime(2020, 1, 1)
SIMPLE = (BooleanType, IntegerType, LongType, FloatType, DoubleType, DateType, TimeType,
          TimestampType, TimestamptzType, StringType, BinaryType)


def random_type(dice, depth=0):
    """A type, nested two levels deep at most; the ids are given by the catalog.

    DuckDB takes the missing keys of a null for null keys, so there are no maps in other types.
    """
    if depth < 2 and dice.random() < 0.25:
        kind = dice.randrange(2 if depth else 3)
        if kind == 0:
            return StructType(*(NestedField(0, f"n{i}", random_type(dice, depth + 1), False)
                                for i in range(dice.randint(1, 3))))
        if kind == 1:
            return ListType(0, random_type(dice, depth + 1), False)
        return MapType(0, StringType(), 0, random_type(dice, depth + 1), False)
    if dice.random() < 0.15:
        return DecimalType(*dice.choice([(4, 1), (12, 2), (30, 6)]))
    return dice.choice(SIMPLE)()


def random_schema(dice):
    """`id` and `part` for conditions and partitions, then anything."""
    fields = [NestedField(1, "id", LongType(), False), NestedField(2, "part", StringType(), False),
              NestedField(3, "at", TimestampType(), False)]
    fields += [NestedField(4 + i, f"c{i}", random_type(dice), False)
               for i in range(dice.randint(1, 6))]
    return Schema(*renumbered(fields))


def renumbered(fields):
    """Fresh ids for nested fields, as creating a table needs them unique."""
    ids = iter(range(1, 10000))

    def visit(kind):
        if isinstance(kind, StructType):
            return StructType(*(NestedField(next(ids), f.name, visit(f.field_type), f.required)
                                for f in kind.fields))
        if isinstance(kind, ListType):
            return ListType(next(ids), visit(kind.element_type), False)
        if isinstance(kind, MapType):
            return MapType(next(ids), visit(kind.key_type), next(ids), visit(kind.value_type),
                           False)
        return kind
    return [NestedField(next(ids), f.name, visit(f.field_type), f.required) for f in fields]


def random_value(dice, kind):
    """A value for a column of this type; each tenth is null."""
    if dice.random() < 0.1:
        return None
    if isinstance(kind, StructType):
        return {f.name: random_value(dice, f.field_type) for f in kind.fields}
    if isinstance(kind, ListType):
        return [random_value(dice, kind.element_type) for _ in range(dice.randrange(4))]
    if isinstance(kind, MapType):
        return [(f"k{i}", random_value(dice, kind.value_type)) for i in range(dice.randrange(3))]
    if isinstance(kind, DecimalType):
        digits = dice.randrange(10 ** kind.precision)
        return decimal.Decimal(digits).scaleb(-kind.scale, decimal.Context(prec=38))
    moment = EPOCH + datetime.timedelta(seconds=dice.randrange(5 * 86400),
                                        microseconds=dice.randrange(10 ** 6))
    return {
        BooleanType: lambda: dice.random() < 0.5,
        IntegerType: lambda: dice.randrange(-2 ** 31, 2 ** 31),
        LongType: lambda: dice.randrange(-2 ** 63, 2 ** 63),
        FloatType: lambda: float(dice.randrange(-1000, 1000)) / 4,
        DoubleType: lambda: dice.choice([dice.random(), -0.0, float("inf"), 1e300]),
        DateType: moment.date,
        TimeType: moment.time,
        TimestampType: lambda: moment,
        TimestamptzType: lambda: moment.replace(tzinfo=datetime.timezone.utc),
        StringType: lambda: dice.choice(["", "a", "é", "x" * 40, str(dice.random())]),
        BinaryType: lambda: dice.randbytes(dice.randrange(6)),
    }[type(kind)]()


class RandomTable:
    """A table of its own in the catalog, changed step by step."""

    def __init__(self, seed, lake, version):
        self.dice = random.Random(seed)
        self.lake, self.version = lake, version
        self.name = f"random_{version}_{seed}"
        self.next_id = 0
        self.added = 0
        lake.catalog.create_table(("ns", self.name), random_schema(self.dice),
                                  properties={"format-version": str(version)})

    @property
    def table(self):
        """As the catalog has it now."""
        return self.lake.catalog.load_table(("ns", self.name))

    def rows(self, count):
        """Random rows for the current schema; ids go on, parts are few."""
        schema = self.table.schema()
        made = []
        for _ in range(count):
            row = {f.name: random_value(self.dice, f.field_type) for f in schema.fields}
            row["id"], self.next_id = self.next_id, self.next_id + 1
            row["part"] = self.dice.choice(["a", "b", None])
            made.append(row)
        return pa.Table.from_pylist(made, schema=schema.as_arrow())

    # --- steps ---

    def append(self):
        """A data file of a few rows for each partition; PyIceberg does not write version 3."""
        rows = self.rows(self.dice.randint(1, 60))
        if self.version < 3:
            self.table.append(rows)
        else:
            self.lake.insert(self.name, rows)

    def delete_positions(self):
        """DuckDB deletes some rows without touching data files."""
        divisor = self.dice.randint(3, 9)
        # Older releases have accepted deletes in the wrong spec, so histories must have them too.
        self.lake.set(self.name, {"commit.revive-deleted-rows.enabled": "true"})
        with contextlib.suppress(duckdb.Error):  # there are specs that it cannot write for
            self.lake.sql(f"DELETE FROM lake.ns.{self.name} "
                          f"WHERE id % {divisor} = {self.dice.randrange(divisor)}")

    def delete_equal(self):
        """Rows with certain ids go by an equality delete file; unpartitioned tables only."""
        if self.version != 2 or self.table.spec().fields:
            return
        ids = self.dice.sample(range(self.next_id + 1), min(5, self.next_id + 1))
        write_equality_delete(self.table, ids)

    def change_schema(self):
        """Columns come, go, get other names and places."""
        with self.table.update_schema() as update:
            self.added += 1
            update.add_column(f"a{self.added}", random_type(self.dice, 2))
            names = [f.name for f in self.table.schema().fields[3:]]
            if len(names) > 1:
                update.rename_column(self.dice.choice(names[:-1]), f"r{self.added}")
                if self.dice.random() < 0.3:
                    update.delete_column(names[-1])

    def change_spec(self):
        """New files are split in another way; PyIceberg alone writes identities only."""
        kinds = [IdentityTransform(), TruncateTransform(1), DayTransform()]
        kind = self.dice.choice(kinds if self.version > 2 else kinds[:1])
        column = "at" if isinstance(kind, DayTransform) else "part"
        with self.table.update_spec() as update:
            for field in self.table.spec().fields:
                update.remove_field(field.name)
            update.add_field(column, kind, f"p_{uuid.uuid4().hex[:6]}")

    def grow(self, steps):
        """So many random steps; appends are most of them."""
        self.append()
        for _ in range(steps):
            self.dice.choices(
                [self.append, self.delete_positions, self.delete_equal, self.change_schema,
                 self.change_spec], [8, 2, 2, 1, 1])[0]()


def append_pages(table, rows):
    """A data file with ten rows in a page, and with a page index."""
    path = f"{table.location()}/data/pages-{uuid.uuid4().hex}.parquet"
    with table.io.new_output(path).create() as out:
        pq.write_table(rows.cast(table.schema().as_arrow()), out, write_page_index=True,
                       max_rows_per_page=10, write_batch_size=10, use_dictionary=False)
    add_file(table, path, FileFormat.PARQUET, len(rows), split_offsets=[4])


def append_orc(table, rows):
    """A data file in the format ORC."""
    path = f"{table.location()}/data/{uuid.uuid4().hex}.orc"
    with table.io.new_output(path).create() as out:
        orc.write_table(rows, out)
    add_file(table, path, FileFormat.ORC, len(rows))


def add_file(table, path, kind, rows, **more):
    """Commits a data file that is there already."""
    file = DataFile.from_args(
        content=DataFileContent.DATA, file_path=path, file_format=kind, partition=Record(),
        record_count=rows, spec_id=table.spec().spec_id,
        file_size_in_bytes=len(table.io.new_input(path)), **more)
    with table.transaction() as change, change.update_snapshot().fast_append() as append:
        append.append_data_file(file)


def write_equality_delete(table, ids, kind=FileFormat.PARQUET, partition=()):
    """Commits a file that deletes every older row whose `id` is in `ids`."""
    field = table.schema().find_field("id")
    path = f"{table.location()}/data/equality-{uuid.uuid4().hex}.{kind.lower()}"
    if kind == FileFormat.AVRO:
        with AvroOutputFile(table.io.new_output(path), Schema(field), "deletes") as out:
            out.write_block([Record(each) for each in ids])
    else:
        column = pa.field("id", pa.int64(), metadata={"PARQUET:field_id": str(field.field_id)})
        rows = pa.table({"id": pa.array(ids, pa.int64())}, schema=pa.schema([column]))
        with table.io.new_output(path).create() as out:
            pq.write_table(rows, out)
    file = DataFile.from_args(
        content=DataFileContent.EQUALITY_DELETES, file_path=path, file_format=kind,
        partition=Record(*partition), record_count=len(ids),
        file_size_in_bytes=len(table.io.new_input(path)),
        equality_ids=[field.field_id], spec_id=table.spec().spec_id)
    commit_deletes(table, file)


class _DeleteManifestWriter(ManifestWriterV2):
    """PyIceberg writes manifests of data files only."""

    def content(self):
        return ManifestContent.DELETES

    def _with_partition(self, format_version):
        """PyIceberg would write the ids of keys as longs, which Java cannot read."""
        schema = super()._with_partition(format_version).model_dump_json()
        return Schema.model_validate_json(schema.replace(
            '"element-id":136,"element":"long"', '"element-id":136,"element":"int"'))

    @property
    def _meta(self):
        return {**super()._meta, "content": "deletes"}


def commit_deletes(table, file):
    """One snapshot that adds a delete file, by PyIceberg's own machinery."""
    from pyiceberg.table.snapshots import Operation
    from pyiceberg.table.update.snapshot import _FastAppendFiles

    class AddDeletes(_FastAppendFiles):
        """An append whose only manifest is one of deletes."""

        def _manifests(self):
            location = f"{table.location()}/metadata/{uuid.uuid4().hex}-deletes.avro"
            with _DeleteManifestWriter(table.spec(), table.schema(),
                                       table.io.new_output(location), self._snapshot_id,
                                       "deflate") as writer:
                writer.add(ManifestEntry.from_args(
                    status=ManifestEntryStatus.ADDED, snapshot_id=self._snapshot_id,
                    sequence_number=None, file_sequence_number=None, data_file=file))
            return [writer.to_manifest_file(), *self._existing_manifests()]

    transaction = table.transaction()
    with AddDeletes(operation=Operation.OVERWRITE, transaction=transaction, io=table.io):
        pass
    transaction.commit_transaction()
