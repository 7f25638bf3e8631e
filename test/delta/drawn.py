# SPDX-License-Identifier: Apache-2.0
"""A shared table with random features and a random history, and a model of its rows.

A change either happens, or is refused for a reason that the table's features explain.
"""

import itertools
import random

import both
import pyarrow as pa
from checksum import lines
from pyiceberg.types import LongType

FEATURES = ("mapping", "feed", "vectors", "partitions", "struct", "list")
CITIES = ["New York", "a+b", "100%", "x=y/z", "München", "q?#:", None]
MODE = "delta.columnMapping.mode"


def literal(value):
    if isinstance(value, dict):
        return f"named_struct('x', {value['x']})"
    if isinstance(value, list):
        return f"array({', '.join(map(str, value))})"
    return "NULL" if value is None else repr(value)


class Drawn:
    def __init__(self, lake, seed, spark=None):
        self.lake, self.spark, self.name = lake, spark, f"drawn{seed}"
        self.random, self.numbers = random.Random(seed), itertools.count(1)
        self.features = {each for each in FEATURES if self.random.random() < 0.5}
        self.types = {"id": pa.int64(), "c0": pa.int64(), "city": pa.string()}
        if "struct" in self.features:
            self.types["s"] = pa.struct({"x": pa.int64()})
        if "list" in self.features:
            self.types["items"] = pa.list_(pa.int64())
        self.rows, self.dropped, self.story, self.versions = self.new_rows(), [], [], {}
        settings = {key: value for feature, key, value in (
            ("mapping", MODE, "name"), ("feed", "delta.enableChangeDataFeed", "true"),
            ("vectors", "delta.enableDeletionVectors", "true")) if feature in self.features}
        lake.by_path(self.name, self.arrow(self.rows), settings | {"delta.checkpointInterval": "4"},
                     partition_by=["city"] if "partitions" in self.features else None)
        lake.register(self.name, "--rewrite-files", "--yes")
        lake.tarn("table", "adopt", f"ns.{self.name}")

    def new_rows(self):
        cities = self.random.sample(CITIES, 2)
        return [{name: {"id": each, "city": cities[each % 2], "s": {"x": -each},
                        "items": [each, 0]}.get(name, self.random.randrange(1000))
                 for name in self.types} for each in itertools.islice(self.numbers, 4)]

    def arrow(self, rows):
        return pa.Table.from_pylist(rows, pa.schema(self.types))

    def table(self):
        return self.lake.table(self.name)

    def choose(self, *writers):
        self.story.append(self.random.choice(
            [each for each in writers if self.spark or not each.startswith("Spark")]))
        return self.story[-1]

    def sql(self, writer, text):
        catalog = "ice" if writer == "Spark as Iceberg" else "lake"
        (self.lake if writer == "DuckDB" else self.spark).sql(
            text.replace("TABLE_NAME", f"{catalog}.ns.{self.name}"))

    # --- changes. Each changes the model only after it has succeeded. ---

    def append(self):
        new = self.new_rows()
        match self.choose("deltalake", "PyIceberg", "DuckDB", "Spark", "Spark as Iceberg"):
            case "deltalake":
                self.lake.append(self.name, self.arrow(new))
            case "PyIceberg":
                self.table().append(self.arrow(new))
            case "DuckDB":
                with self.lake.duckdb() as connection:
                    connection.register("given", self.arrow(new))
                    connection.execute(f"INSERT INTO lake.ns.{self.name} BY NAME FROM given")
            case spark:
                self.sql(spark, f"INSERT INTO TABLE_NAME ({', '.join(self.types)}) VALUES " +
                         ", ".join(f"({', '.join(map(literal, row.values()))})" for row in new))
        self.rows += new

    def delete(self):
        row = self.random.choice(self.rows)
        match self.choose("deltalake", "PyIceberg", "DuckDB", "Spark", "Spark as Iceberg"):
            case "deltalake":
                self.lake.delta(self.name).delete(f"id = {row['id']}")
            case "PyIceberg":
                self.table().delete(f"id = {row['id']}")
            case other:
                self.sql(other, f"DELETE FROM TABLE_NAME WHERE id = {row['id']}")
        self.rows.remove(row)

    def update(self):
        row, new = self.random.choice(self.rows), next(self.numbers)
        match self.choose("deltalake", "DuckDB", "Spark", "Spark as Iceberg"):
            case "deltalake":
                self.lake.delta(self.name).update({"id": str(new)}, predicate=f"id = {row['id']}")
            case other:
                self.sql(other, f"UPDATE TABLE_NAME SET id = {new} WHERE id = {row['id']}")
        row["id"] = new

    def alter(self):
        old = self.random.choice([None, *(each for each in self.types if each[1:].isdigit())])
        new = self.random.choice([f"c{next(self.numbers)}", *([None] if old else self.dropped)])
        has_mapping = MODE in self.table().properties
        # Unity Catalog's connector renames no column, and Delta needs column mapping for the rest.
        writer = self.choose("PyIceberg", *["Spark"] * (has_mapping and not (old and new)))
        self.story.append(f"{old} to {new}")
        if writer == "Spark":
            self.sql(writer, "ALTER TABLE TABLE_NAME " +
                     (f"DROP COLUMN {old}" if old else f"ADD COLUMN {new} BIGINT"))
        else:
            with self.table().update_schema() as schema:
                if old and new:
                    schema.rename_column(old, new)
                elif old:
                    schema.delete_column(old)
                else:
                    schema.add_column(new, LongType())
        self.dropped = [each for each in self.dropped if each != new] + [old] * (not new)
        self.types = {new if name == old else name: kind for name, kind in self.types.items()}
        self.types[new] = pa.int64()
        self.types.pop(None, None)
        self.rows = [{name: row.get(old if name == new else name) for name in self.types}
                     for row in self.rows]

    def compact(self):
        self.lake.rewrite(self.name)

    def restore(self):
        version = self.random.choice(sorted(self.versions))
        self.story += [str(version), "Spark"]
        self.sql("Spark", f"RESTORE TABLE_NAME VERSION AS OF {version}")
        then = self.versions[version][0]
        self.types, self.dropped = {field.name: field.type for field in then.schema}, []
        self.rows = then.to_pylist()

    # --- judging ---

    def refusals(self):
        mode, writer = self.table().properties.get(MODE), self.story[-1]
        return [words for words, is_expected in {
            "untouched rows": "feed" in self.features,
            "some files have none": mode == "name" and "mapping" not in self.features,
            "without field ids inside":
                mode and "list" in self.features and writer in ("deltalake", "Spark"),
            # These are faults of clients, which test_client_faults.py shows without tarn.
            "string_view": writer == "PyIceberg",
            "another spelling of that path": writer == "deltalake" and self.spark,
        }.items() if is_expected]

    def read(self, version=None, snapshot=None):
        name, lake = self.name, self.lake
        yield "deltalake", lake.as_delta(name, version)
        if version is None or snapshot:
            try:
                yield "PyIceberg", lake.as_iceberg(name, snapshot)
            except pa.ArrowNotImplementedError as error:  # It applies deletes with a filter.
                assert "string_view" in str(error) and "deltalake" in self.story, error
        if version is not None:
            return
        yield "DuckDB as Iceberg", lake.sql(f"FROM lake.ns.{name}")
        for catalog in ("lake", "ice") if self.spark else ():
            yield f"Spark's {catalog}", self.spark.sql(
                f"SELECT * FROM {catalog}.ns.{name} WHERE id > 0")
        try:
            yield "DuckDB", lake.delta_sql(f"FROM unity.ns.{name}")
        except Exception as error:
            assert both.DUCKDB_REFUSAL in str(error) and MODE in self.table().properties, error

    def judge(self, expected, *at):
        for reader, found in self.read(*at):
            assert (sorted(found.column_names), lines(found)) == (
                sorted(expected.column_names), lines(expected)), (
                reader, at, found.column_names, set(lines(found)) ^ set(lines(expected)))

    def step(self):
        change = self.append if len(self.rows) < 2 else self.random.choice(
            [self.append, self.append, self.delete, self.update, self.alter, self.alter,
             self.compact, *[self.restore] * bool(self.spark and self.versions)])
        before = self.table().current_snapshot().snapshot_id
        self.story.append(change.__name__)
        try:
            change()
        except Exception as error:
            if not any(words in str(error) for words in self.refusals()):
                raise
            self.story.append("refused")
        self.judge(expected := self.arrow(self.rows))
        snapshot = self.table().current_snapshot().snapshot_id
        self.versions.setdefault(self.lake.delta(self.name).version(),
                                 (expected, snapshot if snapshot != before else None))

    def run(self, steps):
        """The number of versions."""
        try:
            for _ in range(steps):
                self.step()
            for version, (expected, snapshot) in self.versions.items():
                self.judge(expected, version, snapshot)
            self.lake.tarn("table", "verify", f"ns.{self.name}", "--all")
        except Exception as error:
            error.add_note(f"{self.name} with {sorted(self.features)}: {', '.join(self.story)}")
            raise
        return len(self.versions)
