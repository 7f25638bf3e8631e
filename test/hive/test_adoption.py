# SPDX-License-Identifier: Apache-2.0
"""Hive tables that become Iceberg tables."""

import contextlib
import datetime
import os

import door
import pyarrow as pa
from both import rows
from checksum import lines
from lake import refused


def test_adopt():
    lake, hive = door.shared()
    hive.create_table(door.table("old", "day date, kind string", comment="kept",
                                 text="id bigint, name string, tags array<int>"))
    given = [("2024-02-29", "x/y"), ("2024-02-29", "__HIVE_DEFAULT_PARTITION__")]
    hive.add_partitions([door.partition("old", *each) for each in given])
    written = [door.put(hive.get_partition("ns", "old", list(each)).sd.location,
                        rows(at).append_column("tags", pa.array([[at, 7]], pa.list_(pa.int32()))),
                        use_compliant_nested_type=at == 0)
               for at, each in enumerate(given)]
    folder = os.path.dirname(os.path.dirname(written[0]))
    door.put(f"{folder}/kind=dropped", rows(9))
    door.put(os.path.dirname(written[0]), rows(9), "_temporary/part-0.parquet")
    lake.tarn("table", "adopt", "ns.old", "--dry-run")
    assert not lake.catalog.table_exists("ns.old")
    for _ in range(2):
        lake.tarn("table", "adopt", "ns.old")
    table, day = lake.table("old"), datetime.date(2024, 2, 29)
    assert sorted(lake.data_files("old")) == sorted(written)
    assert table.properties["comment"] == "kept" and "delta-log.enabled" not in table.properties
    for _ in range(2):
        found = lake.as_iceberg("old")
        assert found.sort_by("id").to_pylist() == [
            {"id": 0, "name": "n0", "tags": [0, 7], "day": day, "kind": "x/y"},
            {"id": 1, "name": "n1", "tags": [1, 7], "day": day, "kind": None}]
        assert lines(lake.sql("FROM lake.ns.old")) == lines(found)
        lake.rewrite("old")
    with refused("Iceberg"):
        hive.add_partition(door.partition("old", "2025-01-01", "late"))


def test_what_adopt_refuses():
    lake, hive = door.shared()

    def check(name, words, content=None, file="part-0.parquet", change=lambda entry: None):
        entry = door.table(name)
        change(entry)
        hive.create_table(entry)
        door.put(door.get(hive, name).sd.location, content or rows(1), file)
        with refused(words):
            lake.tarn("table", "adopt", f"ns.{name}")
        assert "table_type" not in door.get(hive, name).parameters

    check("nested", "further folder", file="HIVE_UNION_SUBDIR_1/part-0.parquet")
    check("typed", "the column id", pa.table({"id": ["1"]}))
    check("cased", "letter case", pa.table({"Id": [1]}))
    check("text", "not Parquet", change=lambda entry: setattr(entry.sd, "inputFormat", "Text"))
    hive.create_table(door.table("spread", "y int"))
    hive.add_partition(door.partition("spread", "1", location=f"{lake.root}/elsewhere"))
    with refused("y=1 has no folder"):
        lake.tarn("table", "adopt", "ns.spread")
    hive.create_table(door.table("inside", "y int, c string"))
    folder = hive.add_partition(door.partition("inside", "-1", "new")).sd.location
    for value in ("old", "new"):
        door.put(folder, pa.table({"id": [1], "y": pa.array([-1], pa.int32()), "c": [value]}))
        with refused("is a partition column") if value == "old" else contextlib.nullcontext():
            lake.tarn("table", "adopt", "ns.inside")
    with refused("does not exist"):
        lake.tarn("table", "adopt", "ns.missing")
