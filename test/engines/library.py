# SPDX-License-Identifier: Apache-2.0
"""Engines that are libraries: a small program of ours with each, called once for each act."""

import json
import os
from concurrent.futures import ThreadPoolExecutor

import stage

ROWS = [{"id": 1, "country": "NO"}, {"id": 2, "country": "SE"}, {"id": 3, "country": "NO"}]
COLUMNS = "id", "country", "amount"


class Library:
    """What their scenarios share."""

    name = namespace = None  # the folder of the program, and the namespace that it makes
    readers = [()]  # arguments of `rows`, one for each way to read

    @classmethod
    def missing(cls):
        """Why it cannot run here, or None."""
        return stage.missing(cls.name)

    def __init__(self, lake):
        self.lake = lake

    def close(self):
        """Nothing runs."""

    def act(self, *act):
        """What the program says of one act."""
        program = os.path.join(stage.HOME, self.name, "lake")
        return self.lake.act([program], self.namespace, *act)

    def rows(self, table, *how):
        """A table as the library reads it."""
        return stage.ordered([row[each] for each in COLUMNS if each in row]
                             for row in self.act("rows", table, *how))

    def agree(self, table, wanted):
        """All who read a table see the same."""
        name = f"{self.namespace}.{table}"
        seen = {"PyIceberg": self.lake.rows(name), "DuckDB": self.lake.duckdb_rows(name),
                **{how: self.rows(table, *how) for how in self.readers}}
        assert all(rows == wanted for rows in seen.values()), seen

    def append_at_once(self, table, rows):
        """Each row by a process of its own."""
        with ThreadPoolExecutor(len(rows)) as writers:
            list(writers.map(lambda row: self.act("append", table, json.dumps([row])), rows))
