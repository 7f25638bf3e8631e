# SPDX-License-Identifier: Apache-2.0
"""iceberg-rust on S3 with vended keys: its reader, in DataFusion, as pyiceberg-core carries it.

What it reads it finds by itself from the metadata file that the catalog names; the catalog client
of iceberg-rust is not in that package.
"""

import os
import sys

import stage


class Engine:
    """SQL over tables that others wrote."""

    @staticmethod
    def missing():
        """Why it cannot run here, or None."""
        return stage.missing("iceberg_rust")

    def __init__(self, lake):
        # First, since the tests have a newer pyiceberg-core, which crashes with this DataFusion.
        sys.path.insert(0, os.path.join(stage.HOME, "iceberg_rust"))
        from importlib import metadata  # pylint: disable=import-outside-toplevel
        self.lake, self.version = lake, metadata.version("pyiceberg-core")
        self.name = f"{lake.namespace('rust')}.t"

    def close(self):
        """Nothing runs."""

    def _sql(self, text):
        # pylint: disable=import-outside-toplevel
        from datafusion import SessionContext
        from pyiceberg_core.datafusion import IcebergDataFusionTable
        table, session = self.lake.pyiceberg().load_table(self.name), SessionContext()
        # Not by register_table(table): PyIceberg 0.12 puts an object among the properties of REST.
        keys = {key: value for key, value in table.io.properties.items() if isinstance(value, str)}
        session.register_table("t", IcebergDataFusionTable(
            identifier=table.name(), metadata_location=table.metadata_location,
            file_io_properties=keys))
        return sorted(tuple(row.values()) for batch in session.sql(text).collect()
                      for row in batch.to_pylist())

    def step_scan(self):
        """A table of DuckDB's, with a filter and a sum."""
        with self.lake.duckdb() as connection:
            connection.execute(f"CREATE TABLE lake.{self.name} AS SELECT * FROM "
                               "(VALUES (1::BIGINT, 'NO'), (2, 'SE'), (3, 'NO')) AS r(id, country)")
        assert self._sql("SELECT * FROM t") == [(1, "NO"), (2, "SE"), (3, "NO")]
        assert self._sql("SELECT sum(id) FROM t WHERE country = 'NO'") == [(4,)]

    def step_scan_after_a_delete(self):
        """It honours DuckDB's delete files."""
        with self.lake.duckdb() as connection:
            connection.execute(f"DELETE FROM lake.{self.name} WHERE id = 1")
        assert self._sql("SELECT id FROM t") == [(2,), (3,)]
