# SPDX-License-Identifier: Apache-2.0
"""Beside Hive's own Metastore."""

import fnmatch
import tomllib

import door
import java
from test_import import migrate

CLASSES = ["TestDatabases", "TestTablesCreateDropAlterTruncate", "TestTablesGetExists",
           "TestTablesList", "TestGetTableMeta", "TestAddPartitions", "TestAlterPartitions",
           "TestDropPartitions", "TestGetPartitions", "TestListPartitions"]


def test_import():
    java.require("metastore")
    with java.metastore() as server:
        migrate(server.hive_port, server.root)


def test_client_tests_of_hive():
    java.require("metastore")
    with java.metastore() as server:
        count, theirs = java.client_tests(server.hive_port, server.root, CLASSES)
    with door.started(is_production=False) as lake:
        lake.catalog.create_namespace("default", {"location": f"file://{lake.root}/w"})
        _, ours = java.client_tests(lake.hive_port, lake.root, CLASSES)
    ours = {name: why for name, why in ours.items() if name not in theirs}
    groups = tomllib.loads((java.HERE / "peer/exceptions.toml").read_text())["exception"]
    patterns = [each for group in groups for each in group["tests"]]
    unknown = [f"{name}: {why[:170]}" for name, why in ours.items()
               if not any(fnmatch.fnmatch(name, each) for each in patterns)]
    assert not unknown, "\n".join(unknown)
    assert not [each for each in patterns if not fnmatch.filter(ours, each)], "an exception passes"
    return f"of {count} tests, Hive fails {len(theirs)}, and tarn {len(ours)} others"
