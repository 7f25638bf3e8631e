# SPDX-License-Identifier: Apache-2.0
"""Writes Hudi tables without Java. Hudi's own reader checks each of their states."""

import io
import itertools
import json
import os
import pathlib
import uuid

import fastavro
import pyarrow as pa
import pyarrow.parquet as pq
from hudi import HudiTableBuilder

TEXT = ["null", "string"]
WRITE = {"type": "record", "name": "HoodieWriteStat", "fields": [
    *({"name": name, "type": TEXT} for name in ("fileId", "path", "prevCommit", "partitionPath")),
    {"name": "fileSizeInBytes", "type": ["null", "long"]}]}
COMMIT = {"type": "record", "name": "HoodieCommitMetadata", "fields": [
    {"name": name, "type": ["null", {"type": "map", "values": values}]} for name, values in (
        ("partitionToWriteStats", {"type": "array", "items": WRITE}),
        ("partitionToReplaceFileIds", {"type": "array", "items": "string"}),
        ("extraMetadata", "string"))] + [{"name": "operationType", "type": TEXT}]}
TYPES = {"int32": "int", "int64": "long", "string": "string"}
OWN = ("commit_time", "commit_seqno", "record_key", "partition_path", "file_name")
CLOCK = itertools.count(20260101000000000)


class Table:
    """Each file group is named by the caller, and lies in the partition `p`."""

    def __init__(self, folder, version):
        self.folder, self.version = pathlib.Path(folder), version
        self.timeline = self.folder / (".hoodie" if version == 6 else ".hoodie/timeline")
        self.timeline.mkdir(parents=True)
        (self.folder / "p").mkdir()
        (self.folder / "p/.hoodie_partition_metadata").write_text("partitionDepth=1\n")
        self.settings = {
            "hoodie.table.name": "t", "hoodie.table.type": "COPY_ON_WRITE",
            "hoodie.table.version": version, "hoodie.timeline.layout.version": min(version - 5, 2),
            "hoodie.table.partition.fields": "name", "hoodie.table.recordkey.fields": "id",
            "hoodie.datasource.write.drop.partition.columns": "false"}
        self.configure()
        self.groups = {}

    def configure(self, **more):
        self.put(self.folder / ".hoodie/hoodie.properties", "".join(
            f"{key}={value}\n" for key, value in (self.settings | more).items()).encode())

    def put(self, file, content):
        (self.folder / "new").write_bytes(content)
        os.rename(self.folder / "new", file)

    def begin(self, replaces=(), **groups):
        """Writes the files of a commit; the function that completes it."""
        instant, writes, extra = str(next(CLOCK)), [], {"schema": ""}
        action = "replacecommit" if replaces else "commit"
        (self.timeline / f"{instant}.{action}.requested").touch()
        for name, rows in groups.items():
            path = f"p/{name}-0_0-{uuid.uuid4().int % 99}-1_{instant}.parquet"
            pq.write_table(pa.table({**{f"_hoodie_{each}": [instant] * len(rows) for each in OWN},
                                     **dict(zip(rows.column_names, rows.columns, strict=True))}),
                           self.folder / path)
            writes.append({"fileId": f"{name}-0", "path": path, "partitionPath": "p",
                           "prevCommit": self.groups.get(name, "null"),
                           "fileSizeInBytes": (self.folder / path).stat().st_size})
            self.groups[name] = instant
            extra["schema"] = json.dumps({"type": "record", "name": "r", "fields": [
                {"name": each.name, "type": ["null", TYPES[str(each.type)]]}
                for each in rows.schema]})
        commit = {"partitionToWriteStats": {"p": writes}, "extraMetadata": extra,
                  "operationType": "INSERT_OVERWRITE" if replaces else "UPSERT",
                  "partitionToReplaceFileIds": {"p": [f"{each}-0" for each in replaces]}}

        def complete():
            content = io.BytesIO()
            fastavro.writer(content, COMMIT, [commit])
            if self.version == 6:
                self.put(self.timeline / f"{instant}.{action}", json.dumps(commit).encode())
            else:
                self.put(self.timeline / f"{instant}_{next(CLOCK)}.{action}", content.getvalue())
            return instant
        return complete

    def commit(self, replaces=(), **groups):
        return self.begin(replaces, **groups)()

    def archive(self, *instants):
        for file in itertools.chain(*(self.timeline.glob(f"{each}*") for each in instants)):
            file.unlink()

    def roll_back(self, instant):
        self.archive(instant)
        for file in self.folder.glob(f"p/*_{instant}.parquet"):
            file.unlink()

    def ids(self):
        table = HudiTableBuilder.from_base_uri(str(self.folder)).build()
        return sorted(each for batch in table.read() for each in batch["id"].to_pylist())
