# SPDX-License-Identifier: Apache-2.0
"""Writes Hudi tables without Java. Hudi's own reader checks each of their states."""

import io
import itertools
import json
import uuid

import fastavro
import files
import pyarrow as pa
from both import keys_for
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
        self.folder, self.version = files.path(folder), version
        self.timeline = f"{self.folder}/.hoodie{'' if version == 6 else '/timeline'}"
        files.write(f"{self.folder}/p/.hoodie_partition_metadata", "partitionDepth=1\n")
        self.settings = {
            "hoodie.table.name": "t", "hoodie.table.type": "COPY_ON_WRITE",
            "hoodie.table.version": version, "hoodie.timeline.layout.version": min(version - 5, 2),
            "hoodie.table.partition.fields": "name", "hoodie.table.recordkey.fields": "id",
            "hoodie.datasource.write.drop.partition.columns": "false"}
        self.configure()
        self.groups = {}

    def configure(self, **more):
        files.write(f"{self.folder}/.hoodie/hoodie.properties", "".join(
            f"{key}={value}\n" for key, value in (self.settings | more).items()).encode())

    def begin(self, replaces=(), operation=None, types=None, logs=(), **groups):
        """Writes the files of a commit; the function that completes it. `types` has Avro's types
        for some columns. The groups in `logs` get an empty log file."""
        instant, writes, extra = str(next(CLOCK)), [], {"schema": ""}
        action = "replacecommit" if replaces else "commit"
        files.write(f"{self.timeline}/{instant}.{action}.requested", b"")
        for name in logs:
            files.write(f"{self.folder}/{(path := f'p/.{name}-0_{instant}.log.1_0-1-1')}", b"")
            writes.append({"fileId": f"{name}-0", "path": path, "partitionPath": "p",
                           "prevCommit": self.groups[name], "fileSizeInBytes": 0})
        for name, rows in groups.items():
            path = f"p/{name}-0_0-{uuid.uuid4().int % 99}-1_{instant}.parquet"
            files.write_parquet(f"{self.folder}/{path}", pa.table({
                **{f"_hoodie_{each}": [instant] * len(rows) for each in OWN},
                **dict(zip(rows.column_names, rows.columns, strict=True))}))
            writes.append({"fileId": f"{name}-0", "path": path, "partitionPath": "p",
                           "prevCommit": self.groups.get(name, "null"),
                           "fileSizeInBytes": files.size(f"{self.folder}/{path}")})
            self.groups[name] = instant
            extra["schema"] = json.dumps({"type": "record", "name": "r", "fields": [
                {"name": each.name,
                 "type": ["null", (types or {}).get(each.name) or TYPES[str(each.type)]]}
                for each in rows.schema]})
        commit = {"partitionToWriteStats": {"p": writes}, "extraMetadata": extra,
                  "operationType": operation or ("INSERT_OVERWRITE" if replaces else "UPSERT"),
                  "partitionToReplaceFileIds": {"p": [f"{each}-0" for each in replaces]}}

        def complete():
            content = io.BytesIO()
            fastavro.writer(content, COMMIT, [commit])
            if self.version == 6:
                files.write(f"{self.timeline}/{instant}.{action}", json.dumps(commit))
            else:
                files.write(f"{self.timeline}/{instant}_{next(CLOCK)}.{action}",
                            content.getvalue())
            return instant
        return complete

    def commit(self, replaces=(), **groups):
        return self.begin(replaces, **groups)()

    def archive(self, *instants):
        for instant in instants:
            for file in files.matching(f"{self.timeline}/{instant}*"):
                files.remove(file)

    def write_history(self, *instants):
        """The archive of versions 8 and 9 keeps the times of instants that are about to leave."""
        ends = [file.rpartition("_")[2].partition(".")[0]
                for each in instants for file in files.matching(f"{self.timeline}/{each}_*")]
        files.write_parquet(f"{self.timeline}/history/{instants[0]}_{instants[-1]}_0.parquet",
                            pa.table({"instantTime": instants, "completionTime": ends}))

    def roll_back(self, instant):
        self.archive(instant)
        for file in files.matching(f"{self.folder}/p/*_{instant}.parquet"):
            files.remove(file)

    def ids(self):
        keys = {name.lower(): value for name, value in (keys_for(self.folder) or {}).items()}
        table = HudiTableBuilder.from_base_uri(self.folder).with_options(keys).build()
        return sorted(each for batch in table.read() for each in batch["id"].to_pylist())
