# SPDX-License-Identifier: Apache-2.0
"""Polars on S3 with vended keys: it writes through PyIceberg and reads Parquet by itself."""

import os
import sys

import stage


class Engine:
    """Data frames over Iceberg tables."""

    @staticmethod
    def missing():
        """Why it cannot run here, or None."""
        return stage.missing("polars")

    def __init__(self, lake):
        sys.path.append(os.path.join(stage.HOME, "polars"))
        import polars  # pylint: disable=import-outside-toplevel,import-error
        self.lake, self.polars, self.version = lake, polars, polars.__version__
        self.name = f"{lake.namespace('polars')}.t"
        self.rows = polars.DataFrame({"id": [1, 2, 3], "country": ["NO", "SE", "NO"]})
        lake.pyiceberg().create_table(self.name, schema=self.rows.to_arrow().schema)

    def close(self):
        """Nothing runs."""

    def _table(self):
        return self.lake.pyiceberg().load_table(self.name)

    def step_append(self):
        """DuckDB sees the same."""
        self.rows.write_iceberg(self._table(), mode="append")
        assert self.lake.duckdb_rows(self.name) == [(1, "NO"), (2, "SE"), (3, "NO")]

    def _norwegian(self, **reader):
        scan = self.polars.scan_iceberg(self._table(), **reader)
        return scan.filter(self.polars.col("country") == "NO").select("id").collect().rows()

    def step_scan(self):
        """Its own reader, with a filter and a projection."""
        assert sorted(self._norwegian(reader_override="native")) == [(1,), (3,)]

    def step_scan_after_a_delete(self):
        """DuckDB's delete files are left to PyIceberg: Polars 2.2 reads only those of one file."""
        with self.lake.duckdb() as connection:
            connection.execute(f"DELETE FROM lake.{self.name} WHERE id = 1")
        assert self._norwegian() == [(3,)]

    def step_overwrite(self):
        """Only the new rows are left."""
        self.rows.head(1).write_iceberg(self._table(), mode="overwrite")
        assert self.lake.duckdb_rows(self.name) == [(1, "NO")]
