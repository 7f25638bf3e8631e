# SPDX-License-Identifier: Apache-2.0
"""iceberg-js: namespaces and tables from JavaScript; it has no part in the data."""

import json
import os
import shutil

import stage
import pyarrow as pa

HOME = os.path.join(stage.HOME, "iceberg_js")


class Engine:
    """A program of test/engines/iceberg_js, called once for each step."""

    @staticmethod
    def missing():
        """Why it cannot run here, or None."""
        return stage.missing("iceberg_js") or \
            (None if shutil.which("node") else "there is no Node.js here")

    def __init__(self, lake):
        self.lake = lake
        with open(os.path.join(HOME, "node_modules", "iceberg-js", "package.json"),
                  encoding="utf-8") as package:
            self.version = json.load(package)["version"]

    def close(self):
        """Nothing runs."""

    def _act(self, act):
        return self.lake.act(["node", os.path.join(HOME, "main.js")], "js", act)

    def step_create_and_list(self):
        """A namespace and a table, to which PyIceberg appends."""
        assert self._act("make") == {"owner": "js",
                                     "identifiers": [{"namespace": ["js"], "name": "js"}]}
        self.lake.pyiceberg().load_table("js.js").append(pa.table({"id": [1, 2]}))
        assert self.lake.duckdb_rows("js.js") == [(1,), (2,)]

    def step_commit(self):
        """A new column and a property in one commit."""
        assert self._act("change") == {"schemas": 2, "by": "js"}
        assert self.lake.rows("js.js") == [(1, None), (2, None)]

    def step_rename_and_drop(self):
        """Nothing is left."""
        assert self._act("end") == {"moved": True, "left": {"identifiers": []}, "namespace": False}
