# SPDX-License-Identifier: Apache-2.0
"""A lake whose workers the test starts, kills and pauses, and ways to shape its tables."""

import json
import os
import sys
import uuid

ROOT = os.path.dirname(os.path.dirname(os.path.dirname(os.path.abspath(__file__))))
sys.path.append(os.path.join(ROOT, "test", "support"))

import files  # noqa: E402
from lake import TASKS, Lake, Parked  # noqa: E402
from world import World  # noqa: E402


class Compactions(Lake):
    """It has the namespace `ns`. The arguments are those of World."""

    def __init__(self, *flags, **options):
        super().__init__(World("--worker", "off", *flags, **options))
        self.catalog.create_namespace("ns")

    def insert(self, table, rows):
        """An Arrow table appended by DuckDB."""
        with self.duckdb() as connection:
            connection.register("given_rows", rows)
            connection.execute(f"INSERT INTO lake.ns.{table} SELECT * FROM given_rows")

    def sort_by(self, table, column):
        """Gives a table a sort order."""
        field = self.table(table).schema().find_field(column).field_id
        self.commit(table, {"action": "add-sort-order", "sort-order": {"order-id": 1, "fields": [
            {"source-id": field, "transform": "identity", "direction": "asc",
             "null-order": "nulls-first"}]}},
                    {"action": "set-default-sort-order", "sort-order-id": -1})

    def upgrade(self, table, version=3):
        """Brings a table to another format version."""
        self.commit(table, {"action": "upgrade-format-version", "format-version": version})

    def set_main(self, table, snapshot):
        """Makes any snapshot of a table the current one."""
        self.commit(table, {"action": "set-snapshot-ref", "ref-name": "main", "type": "branch",
                            "snapshot-id": snapshot})

    def copy_table(self, table, name, members):
        """Registers a table's metadata for another table, with some members changed."""
        location = f"{table.location()}-{name}"
        file = files.write(f"{location}/metadata/{name}.metadata.json", json.dumps({
            **json.loads(files.read(table.metadata_location)), "table-uuid": str(uuid.uuid4()),
            "location": location, **members}))
        self.call("POST", "/v1/namespaces/ns/register",
                  {"name": name, "metadata-location": files.url(file)})

    def insist(self, task, attempts=20):
        """Like `wait`, for tasks whose workers are killed: after three of them one is parked, and
        it takes somebody to say that the task is not to blame. One that has failed is to blame."""
        for _ in range(attempts):
            try:
                return self.wait(task)
            except Parked as parked:
                if not parked.is_worker_lost:
                    raise
                print(f"  {parked}", flush=True)
            self.call("POST", f"{TASKS}/{task}/retry")
        return self.wait(task)
