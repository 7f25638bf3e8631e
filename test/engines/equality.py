# SPDX-License-Identifier: Apache-2.0
"""Equality deletes that Java reads, written with PyIceberg."""

import importlib
import pathlib
import sys
import uuid

import pyarrow as pa
import pyarrow.parquet as pq
from pyiceberg.manifest import DataFile, DataFileContent, FileFormat
from pyiceberg.table import Table
from pyiceberg.typedef import Record

sys.path.append(str(pathlib.Path(__file__).resolve().parents[1] / "compact"))
tables = importlib.import_module("tables")


def delete_by_key(table: Table, column: str, value: int) -> None:
    """One commit without a data file. The table has no partitions."""
    key = table.refresh().schema().find_field(column)
    path = f"{table.location()}/data/{uuid.uuid4()}.parquet"
    with table.io.new_output(path).create() as out:
        pq.write_table(pa.table([[value]], pa.schema([pa.field(
            key.name, pa.int64(), metadata={"PARQUET:field_id": str(key.field_id)})])), out)
    tables.commit_deletes(table, DataFile.from_args(
        content=DataFileContent.EQUALITY_DELETES, file_path=path, file_format=FileFormat.PARQUET,
        partition=Record(), record_count=1, file_size_in_bytes=len(table.io.new_input(path)),
        equality_ids=[key.field_id], spec_id=0))
