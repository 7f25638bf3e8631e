# SPDX-License-Identifier: Apache-2.0
"""Spark SQL with Iceberg's runtime. Each result is compared with what PyIceberg or DuckDB reads."""

import concurrent.futures
import glob
import os
import shutil
import sys
import threading

import pyarrow as pa
from pyiceberg.exceptions import CommitFailedException

import jvm
from equality import delete_by_key
from handed import Handover
from interposed import Proxy
from stage import Stage

ROOT = os.path.dirname(os.path.dirname(os.path.dirname(os.path.dirname(os.path.abspath(__file__)))))
HOME = os.path.join(ROOT, ".cache", "engines", "spark")
EXTENSIONS = "org.apache.iceberg.spark.extensions.IcebergSparkSessionExtensions"
# Little data: what counts is how soon Java is awake.
QUICK = {
    "spark.driver.extraJavaOptions": " ".join(jvm.QUICK),
    "spark.driver.memory": "1g",
    "spark.driver.bindAddress": "127.0.0.1", "spark.driver.host": "127.0.0.1",
    "spark.sql.codegen.wholeStage": "false", "spark.sql.codegen.factoryMode": "NO_CODEGEN",
    "spark.sql.adaptive.enabled": "false", "spark.sql.shuffle.partitions": "1",
    "spark.ui.enabled": "false",
}
ROUNDS, WRITERS = 10, 4
START = [(1, "NO", 120), (2, "SE", 80), (3, "NO", 45), (4, "DK", 10)]


def plain(rows):
    """Spark's rows as sorted tuples."""
    return sorted(tuple(row) for row in rows)


def append_with_pyiceberg(lake, name, rounds):
    """One row a commit; one that lost its race is made again on the newest state."""
    table = lake.pyiceberg().load_table(name)
    for i in range(rounds):
        row = pa.table({"id": [1000 + i], "country": ["SE"], "amount": [i]})
        while True:
            try:
                table.append(row)
                break
            except CommitFailedException:
                table.refresh()


def worker(lake):
    """A worker that hands tables to a Spark of its own."""
    settings = {**QUICK, "spark.jars": ",".join(glob.glob(f"{HOME}/jars/*.jar")),
                "spark.local.dir": lake.file("spark-local")}
    flags = " ".join(f'--conf "{key}={value}"' for key, value in settings.items())
    return Handover(lake, "compact-with-spark.py", PYTHONPATH=f"{HOME}/python",
                    PYSPARK_SUBMIT_ARGS=f"--master local[1] {flags} pyspark-shell")


class Engine:
    """One Spark session with three catalogs on the same node."""

    @staticmethod
    def missing():
        """Why it cannot run here, or None."""
        if not os.path.isdir(HOME):
            return "not installed; ./dev setup engines installs it"
        return None if shutil.which("java") else "there is no Java 17 here"

    def __init__(self, lake):
        sys.path.append(os.path.join(HOME, "python"))
        import pyspark  # pylint: disable=import-outside-toplevel
        from pyspark.sql import SparkSession  # pylint: disable=import-outside-toplevel
        self.lake, self.version = lake, pyspark.__version__
        build = SparkSession.builder.master("local[2]").config(map={
            **QUICK,
            "spark.jars": ",".join(glob.glob(f"{HOME}/jars/*.jar")),
            "spark.sql.extensions": EXTENSIONS,
            "spark.sql.defaultCatalog": "lake",
            "spark.sql.warehouse.dir": lake.file("spark"),
            "spark.local.dir": lake.file("spark-local"),
            "spark.sql.session.timeZone": "UTC",
            **self.catalog("lake", lake.vended, "vended-credentials"),
            **self.catalog("signed", lake.signed, "remote-signing"),
            **self.catalog("planned", lake.vended, "vended-credentials",
                           **{"scan-planning-mode": "server"}),
        })
        self.spark = build.getOrCreate()
        self.spark.sparkContext.setLogLevel("ERROR")
        self.namespace = lake.namespace("spark")
        self.spark.sql(f"USE lake.{self.namespace}")

    def catalog(self, name, warehouse, delegation, **more):
        """The settings of one catalog, as `tarn connect spark` prints them."""
        root = f"spark.sql.catalog.{name}"
        return {root: "org.apache.iceberg.spark.SparkCatalog", f"{root}.type": "rest",
                f"{root}.uri": self.lake.uri, f"{root}.warehouse": warehouse,
                f"{root}.header.X-Iceberg-Access-Delegation": delegation,
                **{f"{root}.{key}": value for key, value in more.items()}}

    def close(self):
        """Ends Spark and its Java."""
        self.spark.stop()

    def sql(self, text):
        """The rows of a statement."""
        return plain(self.spark.sql(text).collect())

    def orders(self, name, version=2, rows=START, **properties):
        """A new table of orders with some rows."""
        listed = ", ".join(f"'{key}'='{value}'"
                           for key, value in {"format-version": version, **properties}.items())
        self.sql(f"CREATE TABLE {name} (id BIGINT, country STRING, amount BIGINT) "
                 f"USING iceberg PARTITIONED BY (country) TBLPROPERTIES ({listed})")
        self.insert(name, rows)
        return f"{self.namespace}.{name}"

    def insert(self, name, rows):
        """One commit."""
        self.sql(f"INSERT INTO {name} VALUES " + ", ".join(str(row) for row in rows))

    def agree(self, name, wanted):
        """Spark, PyIceberg and DuckDB read these rows."""
        found = {"Spark": self.sql(f"SELECT * FROM {name}"), "PyIceberg": self.lake.rows(name),
                 "DuckDB": self.lake.duckdb_rows(name)}
        for who, rows in found.items():
            assert sorted(rows) == sorted(wanted), f"{who} reads {rows}, wanted {wanted}"

    def change(self, name):
        """UPDATE, DELETE and MERGE, with what must be there afterwards."""
        self.sql(f"UPDATE {name} SET amount = amount + 1 WHERE country = 'NO'")
        self.agree(name, [(1, "NO", 121), (2, "SE", 80), (3, "NO", 46), (4, "DK", 10)])
        self.sql(f"DELETE FROM {name} WHERE id = 3")
        self.agree(name, [(1, "NO", 121), (2, "SE", 80), (4, "DK", 10)])
        self.sql(f"MERGE INTO {name} t USING (SELECT * FROM VALUES (1, 'NO', 7), (4, 'DK', 0), "
                 "(5, 'FI', 9) AS s(id, country, amount)) s ON t.id = s.id "
                 "WHEN MATCHED AND s.amount = 0 THEN DELETE "
                 "WHEN MATCHED THEN UPDATE SET amount = s.amount WHEN NOT MATCHED THEN INSERT *")
        self.agree(name, [(1, "NO", 7), (2, "SE", 80), (5, "FI", 9)])

    def delete_files(self, name):
        """The formats of the delete files in the current snapshot."""
        return [row[0] for row in self.sql(f"SELECT file_format FROM {name}.delete_files")]

    def modes(self, mode):
        """The table properties for one way to write deletes."""
        return {f"write.{each}.mode": mode for each in ("delete", "update", "merge")}

    def step_create_and_insert(self):
        """Also CREATE TABLE AS."""
        name = self.orders("made")
        self.agree(name, START)
        self.sql("CREATE TABLE copied USING iceberg AS SELECT * FROM made WHERE amount > 50")
        self.agree(f"{self.namespace}.copied", [(1, "NO", 120), (2, "SE", 80)])

    def step_update_delete_merge_by_copying(self):
        """Copy-on-write: no delete files."""
        name = self.orders("copying", **self.modes("copy-on-write"))
        self.change(name)
        assert self.delete_files(name) == []

    def step_update_delete_merge_on_read(self):
        """Merge-on-read in version 2: position delete files."""
        name = self.orders("reading", **self.modes("merge-on-read"))
        self.change(name)
        assert set(self.delete_files(name)) == {"PARQUET"}, self.delete_files(name)

    def step_deletion_vectors(self):
        """Merge-on-read in version 3: deletion vectors in Puffin files, and row ids."""
        many = [(i, "NO", i) for i in range(1, 101)]
        name = self.orders("vectors", version=3, rows=many, **self.modes("merge-on-read"))
        self.sql(f"DELETE FROM {name} WHERE id % 10 = 3")
        self.agree(name, [row for row in many if row[0] % 10 != 3])
        assert set(self.delete_files(name)) == {"PUFFIN"}, self.delete_files(name)
        ids = self.sql(f"SELECT _row_id FROM {name}")
        assert len(set(ids)) == 90 and (None,) not in ids, ids

    def step_branches_and_tags(self):
        """A branch is written and taken over, a tag stays."""
        name = self.orders("branched")
        self.sql(f"ALTER TABLE {name} CREATE TAG start")
        self.sql(f"ALTER TABLE {name} CREATE BRANCH audit")
        self.insert(f"{name}.branch_audit", [(9, "FI", 9)])
        self.agree(name, START)
        assert len(self.sql(f"SELECT * FROM {name} VERSION AS OF 'audit'")) == 5
        self.sql(f"CALL lake.system.fast_forward('{name}', 'main', 'audit')")
        self.agree(name, [*START, (9, "FI", 9)])
        assert self.sql(f"SELECT * FROM {name} VERSION AS OF 'start'") == START
        table = self.lake.pyiceberg().load_table(name)
        old = table.snapshot_by_name("start").snapshot_id
        assert len(self.lake.rows(name, snapshot_id=old)) == 4
        self.sql(f"ALTER TABLE {name} DROP BRANCH audit")
        assert set(self.lake.pyiceberg().load_table(name).refs()) == {"main", "start"}

    def step_views(self):
        """Created, queried, replaced, listed, dropped."""
        self.orders("viewed")
        self.sql("CREATE VIEW large AS SELECT id FROM viewed WHERE amount > 50")
        assert self.sql("SELECT * FROM large") == [(1,), (2,)]
        self.sql("CREATE OR REPLACE VIEW large AS SELECT id FROM viewed WHERE amount > 100")
        assert self.sql("SELECT * FROM large") == [(1,)]
        assert self.lake.pyiceberg().list_views(self.namespace) == [(self.namespace, "large")]
        self.sql("DROP VIEW large")
        assert self.lake.pyiceberg().list_views(self.namespace) == []

    def step_schema_and_partitions(self):
        """Columns come, go and widen; the partitioning changes."""
        name = self.orders("evolved")
        self.sql(f"ALTER TABLE {name} ADD COLUMN note STRING AFTER id")
        self.sql(f"ALTER TABLE {name} RENAME COLUMN amount TO cents")
        self.sql(f"ALTER TABLE {name} ADD PARTITION FIELD bucket(4, id)")
        self.sql(f"INSERT INTO {name} VALUES (5, 'new', 'FI', 1)")
        self.sql(f"ALTER TABLE {name} DROP COLUMN note")
        self.agree(name, [*START, (5, "FI", 1)])

    def step_rewrite_and_expire(self):
        """Small files become one, old snapshots go, the rows stay."""
        name = self.orders("kept", rows=[(0, "NO", 0)], **self.modes("merge-on-read"))
        for i in range(1, 6):
            self.insert(name, [(i, "NO", i)])
        self.sql(f"DELETE FROM {name} WHERE id = 0")
        done = self.sql(f"CALL lake.system.rewrite_data_files(table => '{name}', "
                        "options => map('min-input-files', '2', 'rewrite-all', 'true'))")
        assert done[0][0] >= 5 and done[0][1] == 1, done
        left = self.sql(f"CALL lake.system.expire_snapshots(table => '{name}', "
                        "older_than => now(), retain_last => 1)")
        assert left[0][0] >= 5, f"unneeded data files: {left}"
        assert len(self.sql(f"SELECT * FROM {name}.snapshots")) == 1
        self.agree(name, [(i, "NO", i) for i in range(1, 6)])

    def step_compact_as_a_task(self):
        """A worker hands the task to Spark. When the task is taken away while Spark works and the
        worker sleeps, Spark's commit comes too late and changes nothing."""
        name = self.orders("handed")
        rows = [*START, *((i, "NO", i) for i in range(10, 13))]
        for row in rows[len(START):]:
            self.insert(name, [row])
        options = {"min-input-files": "2", "rewrite-all": True}
        with worker(self.lake) as handed:
            done = handed.compact(name, **options)
            assert (done["data-files"], done["after"]["data-files"]) == (6, 3), done
            self.agree(name, rows)
            shown = handed.ended(name, strategy="${env:TARN_TASK}")
            assert "${env:TARN_TASK}" in handed.words(), (shown, handed.words())
            handed.compact_too_late(name, **options)
        table = self.lake.pyiceberg().load_table(name)
        assert table.current_snapshot().snapshot_id == done["after"]["snapshot-id"]
        self.agree(name, rows)

    def step_equality_deletes_during_a_task(self):
        """Two come just before the commit. Iceberg would drop the first one."""
        proxy, rows = Proxy(self.lake.uri), pa.table({"id": [1, 2, 3]})
        with worker(Stage(proxy.uri, self.lake.store, self.lake.folder)) as handed:
            for name, options in ("planned", {"limits": {}}), ("whole", {}):
                name = f"{self.namespace}.keyed_{name}"
                table = self.lake.pyiceberg().create_table(
                    name, rows.schema, properties={"maintenance.enabled": "false"})
                table.append(rows)
                table.append(rows)
                proxy.before_commit = lambda table=table: [
                    delete_by_key(table, "id", key) for key in (1, 2)]
                assert handed.compact(name, **options, **{"rewrite-all": True})["after"][
                    "data-files"] == 1
                assert self.lake.duckdb_rows(name) == [(3,), (3,)]

    def step_streaming_write(self):
        """Structured Streaming; a second run goes on where the first ended, and repeats nothing."""
        name = self.orders("streamed", rows=[(0, "NO", 0)])
        source = self.lake.file("spark-source")
        for part in range(2):
            self.spark.range(part * 100, part * 100 + 100).selectExpr(
                "id", "'SE' AS country", "id * 2 AS amount").coalesce(1).write.mode(
                    "append").json(f"file://{source}")
            stream = self.spark.readStream.schema("id LONG, country STRING, amount LONG").json(
                f"file://{source}")
            stream.writeStream.format("iceberg").outputMode("append").trigger(
                availableNow=True).option(
                    "checkpointLocation", f"file://{self.lake.file('spark-checkpoint')}").toTable(
                        f"lake.{name}").awaitTermination(240)
        self.agree(name, [(0, "NO", 0), *((i, "SE", 2 * i) for i in range(200))])

    def second_run(self, name: str, proxy: Proxy) -> str:
        """A query writes its first epoch. Another run of it has looked before that, and commits
        after it. Returns why that run has failed."""
        source, first, second = (self.lake.file(f"{name}-{part}") for part in ("in", "1", "2"))
        self.spark.range(1, 101).selectExpr("id", "'SE' AS country", "id AS amount").coalesce(
            1).write.json(f"file://{source}")

        def run(checkpoint: str) -> None:
            self.spark.readStream.schema("id LONG, country STRING, amount LONG").json(
                f"file://{source}").writeStream.format("iceberg").trigger(availableNow=True).option(
                    "checkpointLocation", f"file://{checkpoint}").toTable(
                        f"slow.{name}").awaitTermination(240)

        def set_main(snapshot: int) -> None:
            self.lake.pyiceberg().load_table(name).manage_snapshots().set_current_snapshot(
                snapshot).commit()

        run(first)
        before, after = (s.snapshot_id for s in self.lake.pyiceberg().load_table(name).snapshots())
        os.mkdir(second)
        shutil.copy(f"{first}/metadata", second)  # the id of the query
        set_main(before)
        proxy.before_commit = lambda: set_main(after)
        try:
            run(second)
        except Exception as error:  # pylint: disable=broad-except
            run(second)  # started again, it sees the epoch and goes on
            return str(error)
        return ""

    def step_two_runs_of_one_stream(self) -> None:
        """Spark alone doubles the rows when it retries. The catalog refuses that."""
        proxy = Proxy(self.lake.uri)
        for key, value in self.catalog("slow", self.lake.vended, "vended-credentials",
                                       uri=proxy.uri).items():
            self.spark.conf.set(key, value)
        unchecked = self.orders("unchecked", rows=[(0, "NO", 0)], **{"commit.stream-check": "off"})
        assert not self.second_run(unchecked, proxy)
        assert len(self.lake.rows(unchecked)) == 201
        checked = self.orders("checked", rows=[(0, "NO", 0)])
        assert "would repeat rows" in self.second_run(checked, proxy)
        assert len(self.lake.rows(checked)) == len(self.lake.duckdb_rows(checked)) == 101

    def step_two_writers_of_one_table(self):
        """Spark and PyIceberg append at the same time; DuckDB finds each row once."""
        name = self.orders("shared", rows=[(0, "NO", 0)], **{"commit.retry.num-retries": 100})
        ours = threading.Thread(target=append_with_pyiceberg, args=(self.lake, name, ROUNDS))
        ours.start()
        for i in range(1, ROUNDS + 1):
            self.insert(name, [(i, "NO", i)])
        ours.join(300)
        wanted = [(i, "NO", i) for i in range(ROUNDS + 1)]
        wanted += [(1000 + i, "SE", i) for i in range(ROUNDS)]
        found = sorted(self.lake.duckdb_rows(name))
        assert found == wanted, f"DuckDB reads {found}"

    def step_many_writers_without_retries(self):
        """Sessions that append to one table at once; the server puts them in a row."""
        name = self.orders("crowded", rows=[(0, "NO", 0)], **{
            "commit.append-rebase.enabled": "true", "commit.retry.num-retries": 0})
        wanted = [(0, "NO", 0), *((i, "SE", i) for i in range(1, 5 * WRITERS + 1))]
        sessions = [self.spark.newSession() for _ in range(WRITERS)]

        def append(number):
            for i in range(number + 1, len(wanted), WRITERS):
                sessions[number].sql(
                    f"INSERT INTO lake.{name} VALUES ({i}, 'SE', {i})").collect()

        with concurrent.futures.ThreadPoolExecutor(WRITERS) as pool:
            list(pool.map(append, range(WRITERS)))
        self.sql(f"REFRESH TABLE {name}")  # this session knows nothing of the others' commits
        self.agree(name, wanted)
        table = self.lake.pyiceberg().load_table(name)
        numbers = [snapshot.sequence_number for snapshot in table.snapshots()]
        assert numbers == list(range(1, len(wanted) + 1)), numbers
        manifests = table.inspect.manifests()
        assert manifests["added_snapshot_id"].to_pylist() == [
            snapshot.snapshot_id for snapshot in reversed(table.snapshots())], manifests
        summary = table.current_snapshot().summary
        assert summary["total-records"] == summary["total-data-files"] == str(len(wanted)), summary

    def step_planned_by_the_server(self):
        """The server names the files: pruned, with delete files and with vectors."""
        for version in (2, 3):
            name = self.orders(f"planned{version}", version=version, **self.modes("merge-on-read"))
            self.insert(name, [(i, "NO", i) for i in range(10, 20)])
            self.sql(f"DELETE FROM {name} WHERE id IN (3, 12)")
            for where in ("true", "country = 'NO' AND amount > 13", "id IS NULL", "id IN (1, 4)"):
                query = f"SELECT * FROM %s.{name} WHERE {where}"
                assert self.sql(query % "planned") == self.sql(query % "lake"), (version, where)

    def step_signed_requests(self):
        """Spark holds no keys at all."""
        self.sql(f"CREATE NAMESPACE IF NOT EXISTS signed.{self.namespace}")
        name = f"{self.namespace}.t"
        self.sql(f"CREATE TABLE signed.{name} USING iceberg AS SELECT 1L AS id")
        self.sql(f"INSERT INTO signed.{name} VALUES (2), (3)")
        self.sql(f"DELETE FROM signed.{name} WHERE id = 2")
        assert self.sql(f"SELECT * FROM signed.{name}") == [(1,), (3,)]
        assert self.lake.rows(name, self.lake.signed) == [(1,), (3,)]

    def step_drop_and_purge(self):
        """Spark's own deletions are skipped, and the drop succeeds."""
        name = self.orders("dropped")
        self.sql(f"DROP TABLE {name} PURGE")
        assert not self.lake.pyiceberg().table_exists(name)
