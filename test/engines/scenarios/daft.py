# SPDX-License-Identifier: Apache-2.0
"""Daft on S3 with vended keys: it writes and reads Parquet by itself, and commits by PyIceberg."""

import os
import sys

import stage


class Engine:
    """Data frames over Iceberg tables."""

    @staticmethod
    def missing():
        """Why it cannot run here, or None."""
        return stage.missing("daft")

    def __init__(self, lake):
        sys.path.append(os.path.join(stage.HOME, "daft"))
        import daft  # pylint: disable=import-outside-toplevel,import-error
        self.lake, self.daft, self.version = lake, daft, daft.__version__
        self.name = f"{lake.namespace('daft')}.t"
        self.rows = daft.from_pydict({"id": [1, 2, 3], "country": ["NO", "SE", "NO"]})
        lake.pyiceberg().create_table(self.name, schema=self.rows.to_arrow().schema)

    def close(self):
        """Nothing runs."""

    def _table(self):
        return self.lake.pyiceberg().load_table(self.name)

    def step_append(self):
        """DuckDB sees the same."""
        self.rows.write_iceberg(self._table(), mode="append")
        assert self.lake.duckdb_rows(self.name) == [(1, "NO"), (2, "SE"), (3, "NO")]

    def step_scan(self):
        """A filter and a projection; rows that DuckDB deleted are gone."""
        with self.lake.duckdb() as connection:
            connection.execute(f"DELETE FROM lake.{self.name} WHERE id = 1")
        found = self.daft.read_iceberg(self._table()).where("country = 'NO'").select("id")
        assert found.to_pydict() == {"id": [3]}, found.to_pydict()

    def step_overwrite(self):
        """Only the new rows are left."""
        self.rows.limit(1).write_iceberg(self._table(), mode="overwrite")
        assert self.lake.duckdb_rows(self.name) == [(1, "NO")]
