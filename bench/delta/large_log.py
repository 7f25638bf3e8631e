# SPDX-License-Identifier: Apache-2.0
"""Writes Delta tables of many files quickly."""

import json
import os
import sys
import time
import uuid
from typing import Any

import both
import deltalake
import pyarrow.parquet as pq

PER_COMMIT = 10_000


def add_files(folder: str, count: int) -> list[dict[str, Any]]:
    """The add actions of new files, which are links to one."""
    part = f"{uuid.uuid4().hex[:2]}/part-{uuid.uuid4()}"
    os.makedirs(os.path.dirname(f"{folder}/{part}"), exist_ok=True)
    names = [f"{part}-{each}.snappy.parquet" for each in range(count)]
    pq.write_table(both.rows(1, 2, 3), f"{folder}/{names[0]}")
    for name in names[1:]:
        os.link(f"{folder}/{names[0]}", f"{folder}/{name}")
    size = os.path.getsize(f"{folder}/{names[0]}")
    return [{"add": {"path": name, "size": size, "partitionValues": {}, "dataChange": True,
                     "modificationTime": int(time.time() * 1000), "stats": json.dumps({
                         "numRecords": 3, "minValues": {"id": -each, "name": "n0"},
                         "maxValues": {"id": 3 + each, "name": "n2"},
                         "nullCount": {"id": 0, "name": 0}})}} for each, name in enumerate(names)]


def make_table(folder: str, files: int) -> None:
    print(f"making a table of {files:,} files", file=sys.stderr)
    deltalake.DeltaTable.create(folder, both.rows().schema)
    for version, first in enumerate(range(0, files, PER_COMMIT), 1):
        with open(f"{folder}/_delta_log/{version:020}.json", "w", encoding="utf-8") as log:
            log.writelines(json.dumps(each) + "\n"
                           for each in add_files(folder, min(PER_COMMIT, files - first)))
