# SPDX-License-Identifier: Apache-2.0
"""Delta tables that other people wrote. Each reader must get their rows, in both formats.

public_exceptions.toml names each table that tarn refuses, and each one that a reader cannot read.
"""

import glob
import json
import os
import tomllib

import files
import runner
from checksum import checksum, lines
from both import start

with open(os.path.join(os.path.dirname(__file__), "public_exceptions.toml"), "rb") as _file:
    EXCEPTIONS = tomllib.load(_file)


def trouble_with(lake, source):
    """What went wrong, by step."""
    name, found = os.path.basename(source).replace("-", "_").replace(".", "_").lower(), {}
    with open(f"{source}/expected.json", encoding="utf-8") as file:
        expected = json.load(file)["sha256"]
    files.copy_all(source, f"{lake.root}/{name}/ns/{name}")
    try:
        lake.tarn("table", "register", f"ns.{name}", "--rewrite-files", "--yes",
                  "--time-zone", "UTC",  # as the expected rows were read
                  files.url(f"{lake.root}/{name}/ns/{name}/_delta_log"))
    except AssertionError as refusal:
        return {"import": str(refusal)}

    def check(**readers):
        for step, reader in readers.items():
            try:
                rows = reader()
            except Exception as error:
                found[step] = f"{type(error).__name__}: {error}"
            else:
                if checksum(rows) != expected:
                    found[step] = f"other rows: {lines(rows)[:2]}"
    try:
        check(duckdb=lambda: lake.sql(f"FROM lake.ns.{name}"),
              pyiceberg=lambda: lake.as_iceberg(name))
        lake.tarn("table", "adopt", f"ns.{name}")
        lake.rewrite(name)
        lake.tarn("table", "verify", f"ns.{name}")
        check(compacted_duckdb=lambda: lake.sql(f"FROM lake.ns.{name}"),
              compacted_pyiceberg=lambda: lake.as_iceberg(name),
              compacted_deltalake=lambda: lake.as_delta(name))
        if "compacted_deltalake" in found:
            check(compacted_duckdb_delta=lambda: lake.delta_sql(f"FROM unity.ns.{name}"))
    finally:  # DuckDB reads the columns of all tables of a schema, and some of them stop it
        lake.catalog.drop_table(("ns", name))
    return found


def test_tables():
    folder = os.environ.get("TARN_DELTA_TABLES")
    if not folder:
        raise runner.Skip("TARN_DELTA_TABLES names no folder of tables with expected.json")
    sources = sorted(map(os.path.dirname, glob.glob(f"{folder}/*/expected.json")))
    assert sources, f"{folder} has no tables"
    wrong, right = [], 0
    with start() as lake:
        for source in sources:
            name = os.path.basename(source)
            found = trouble_with(lake, source)
            allowed = {step: words for each in EXCEPTIONS.values() if name in each["tables"]
                       for step, words in each["fails"].items()}
            right += not found.keys() & {"import", "duckdb", "pyiceberg"}
            wrong += [f"{name}, {step}: {text[:400]}" for step, text in found.items()
                      if step not in allowed or allowed[step] not in text]
            wrong += [f"{name}, {step}: it works now, so remove its exception"
                      for step in allowed.keys() - found.keys()]
    assert not wrong, "\n".join(wrong)
    return f"DuckDB and PyIceberg both read {right} of {len(sources)} tables correctly"
