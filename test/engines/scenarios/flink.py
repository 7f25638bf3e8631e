# SPDX-License-Identifier: Apache-2.0
"""Flink SQL, through its client, which brings a small cluster of its own."""

import os
import shutil
import subprocess

import pyarrow as pa
from pyiceberg.schema import Schema
from pyiceberg.types import LongType, NestedField

import jvm

ROOT = os.path.dirname(os.path.dirname(os.path.dirname(os.path.dirname(os.path.abspath(__file__)))))
HOME = os.path.join(ROOT, ".cache", "engines", "flink")
RUN_S = 420
# What Flink's own configuration opens to itself in Java 17.
OPEN = ["lang", "net", "io", "nio", "lang.reflect", "text", "time", "util", "util.concurrent",
        "util.concurrent.atomic", "util.concurrent.locks"]


def configure(conf, temporary):
    """Makes the folder that FLINK_CONF_DIR names."""
    os.mkdir(conf)
    with open(os.path.join(conf, "config.yaml"), "w", encoding="utf-8") as text:
        text.write("execution: {target: local, runtime-mode: batch}\n"
                   f"io: {{tmp: {{dirs: {temporary}}}}}\n"
                   "parallelism: {default: 1}\n"
                   "rest: {bind-address: 127.0.0.1}\n"
                   "jobmanager: {bind-host: 127.0.0.1}\n"
                   "taskmanager: {bind-host: 127.0.0.1, memory: {network: {min: 16m, max: 16m}}}\n")


def java(*words):
    """The command that runs one of Flink's classes."""
    opened = [f"--add-opens=java.base/java.{package}=ALL-UNNAMED" for package in OPEN]
    jars = ":".join(f"{HOME}/{part}/*" for part in ("lib", "opt", "jars"))
    return ["java", "-Xmx1g", *jvm.QUICK, *opened, "-cp", jars, *words]


class Engine:
    """Each script is a run of the client."""

    version = "2.1.3"

    @staticmethod
    def missing():
        """Why it cannot run here, or None."""
        if not os.path.isdir(HOME):
            return "not installed; ./dev setup engines installs it"
        return None if shutil.which("java") else "there is no Java 17 here"

    def __init__(self, lake):
        self.lake = lake
        self.namespace = lake.namespace("flink")
        self.conf = lake.file("conf")
        configure(self.conf, lake.folder)

    def close(self):
        """Each run has ended by itself."""

    def sql(self, script):
        """Runs statements in the catalog `lake`; what the client printed."""
        path = self.lake.file("script.sql")
        with open(path, "w", encoding="utf-8") as text:
            text.write(f"""
SET 'sql-client.execution.result-mode' = 'tableau';
SET 'table.dml-sync' = 'true';
CREATE CATALOG lake WITH (
  'type' = 'iceberg', 'catalog-type' = 'rest', 'uri' = '{self.lake.uri}',
  'warehouse' = '{self.lake.vended}',
  'header.X-Iceberg-Access-Delegation' = 'vended-credentials'
);
USE CATALOG lake;
USE {self.namespace};
{script}""")
        done = subprocess.run(
            java("org.apache.flink.table.client.SqlClient", "embedded", "-f", path),
            env={**os.environ, "FLINK_CONF_DIR": self.conf}, stdin=subprocess.DEVNULL,
            stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, timeout=RUN_S, check=False)
        assert done.returncode == 0 and "[ERROR]" not in done.stdout, done.stdout[-5000:]
        return done.stdout

    def step_create_insert_and_read(self):
        """A partitioned table, read by the others; and one that PyIceberg wrote."""
        theirs = pa.table({"word": ["written", "elsewhere"]})
        self.lake.pyiceberg().create_table(f"{self.namespace}.theirs", theirs.schema).append(theirs)
        said = self.sql("""
CREATE TABLE made (id BIGINT, country STRING, amount BIGINT) PARTITIONED BY (country);
INSERT INTO made VALUES (1, 'NO', 120), (2, 'SE', 80), (3, 'NO', 45);
INSERT INTO made SELECT id + 10, country, amount FROM made WHERE country = 'NO';
SELECT * FROM theirs;
""")
        assert "written" in said and "elsewhere" in said, said
        wanted = [(1, "NO", 120), (2, "SE", 80), (3, "NO", 45), (11, "NO", 120), (13, "NO", 45)]
        name = f"{self.namespace}.made"
        assert sorted(self.lake.rows(name)) == wanted, self.lake.rows(name)
        assert sorted(self.lake.duckdb_rows(name)) == wanted, self.lake.duckdb_rows(name)

    def step_upsert_in_a_stream(self):
        """Equality deletes; PyIceberg does not read those, DuckDB does."""
        self.sql("""
SET 'execution.runtime-mode' = 'streaming';
SET 'execution.checkpointing.interval' = '1s';
CREATE TABLE keyed (id BIGINT, amount BIGINT, PRIMARY KEY (id) NOT ENFORCED)
  WITH ('format-version' = '2', 'write.upsert.enabled' = 'true');
INSERT INTO keyed VALUES (1, 10), (2, 20);
INSERT INTO keyed VALUES (2, 21), (3, 30);
""")
        name = f"{self.namespace}.keyed"
        assert self.lake.duckdb_rows(name) == [(1, 10), (2, 21), (3, 30)]

    def step_jobs_with_one_id(self) -> None:
        """Each counts its checkpoints from 1, and is no repetition of the one before."""
        insert = "INSERT INTO fixed SELECT n FROM source;\n"
        self.sql(f"""
SET '$internal.pipeline.job-id' = '{"0" * 31}1';
CREATE TABLE fixed (id BIGINT);
INSERT INTO fixed VALUES (0);
INSERT INTO fixed VALUES (0);
SET 'execution.runtime-mode' = 'streaming';
SET 'execution.checkpointing.interval' = '1s';
CREATE TEMPORARY TABLE source (n BIGINT) WITH (
  'connector' = 'datagen', 'rows-per-second' = '100', 'number-of-rows' = '400');
{insert * 2}""")
        table = self.lake.pyiceberg().load_table(f"{self.namespace}.fixed")
        assert len({each.summary["flink.job-id"] for each in table.snapshots()}) == 1
        assert len(self.lake.rows(f"{self.namespace}.fixed")) == 802

    def step_upsert_while_compacted(self):
        """Each of its deletes must reach the files that tarn makes meanwhile."""
        name, keys, last = f"{self.namespace}.busy", 50, 1999
        schema = Schema(NestedField(1, "id", LongType(), required=True),
                        NestedField(2, "amount", LongType()), identifier_field_ids=[1])
        self.lake.pyiceberg().create_table(name, schema, properties={
            "format-version": "2", "write.upsert.enabled": "true"})
        with self.lake.compacted_meanwhile(name):
            self.sql(f"""
SET 'execution.runtime-mode' = 'streaming';
SET 'execution.checkpointing.interval' = '1s';
CREATE TEMPORARY TABLE source (n BIGINT) WITH (
  'connector' = 'datagen', 'rows-per-second' = '100',
  'fields.n.kind' = 'sequence', 'fields.n.start' = '0', 'fields.n.end' = '{last}'
);
INSERT INTO busy SELECT n % {keys}, n FROM source;
""")
        wanted = [(i, last - keys + 1 + i) for i in range(keys)]
        assert self.lake.duckdb_rows(name) == wanted, self.lake.duckdb_rows(name)
