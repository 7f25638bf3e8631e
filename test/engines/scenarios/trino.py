# SPDX-License-Identifier: Apache-2.0
"""Trino, on one node of its own; spoken to over its HTTP protocol."""

import json
import os
import subprocess
import time
import urllib.request

import pyarrow as pa

import jvm
from equality import delete_by_key
from handed import Handover
from node import free_ports
from routed import Routed

ROOT = os.path.dirname(os.path.dirname(os.path.dirname(os.path.dirname(os.path.abspath(__file__)))))
HOME = os.path.join(ROOT, ".cache", "engines", "trino")
JAVA = os.path.join(HOME, "env", "lib", "jvm", "bin", "java")
LOCAL_FOLDERS = {"fs.local.enabled": "true", "local.location": "/",
                 "iceberg.rest-catalog.vended-credentials-enabled": "false"}
START_S = 600
ROUNDS = 9
START = [(1, "NO", 120), (2, "SE", 80), (3, "NO", 45), (4, "DK", 10)]


class Server:
    """A server with these catalogs, each a dictionary of properties."""

    version = "483"
    namespace = "none"

    def __init__(self, folder, catalogs):
        self.uri = f"http://127.0.0.1:{free_ports(1)[0]}"
        self.folder = folder
        os.makedirs(os.path.join(self.folder, "catalog"))
        for name, properties in catalogs.items():
            self.write(f"catalog/{name}.properties", properties)
        self.write("config.properties", {
            "coordinator": "true", "node-scheduler.include-coordinator": "true",
            "http-server.http.port": self.uri.rsplit(":", 1)[1], "discovery.uri": self.uri,
            "plugin.dir": os.path.join(HOME, "plugin"),
            "catalog.config-dir": os.path.join(self.folder, "catalog"),
            "query.max-memory-per-node": "256MB"})
        with open(os.path.join(self.folder, "log"), "wb") as log:
            self.process = subprocess.Popen(self.command(), cwd=self.folder, stdout=log, stderr=log)
        self.wait()

    def write(self, name, settings):
        """A file of properties."""
        with open(os.path.join(self.folder, name), "w", encoding="utf-8") as text:
            text.writelines(f"{key}={value}\n" for key, value in settings.items())

    def command(self):
        """What Trino's launcher would run, with little memory and quick to start."""
        return [JAVA, "-Xmx1g", *jvm.QUICK,
                "-Djdk.attach.allowAttachSelf=true", "--enable-native-access=ALL-UNNAMED",
                "--sun-misc-unsafe-memory-access=allow", "--add-modules=jdk.incubator.vector",
                "-cp", f"{HOME}/launcher:{HOME}/lib/*",
                "-Dnode.environment=test", "-Dnode.id=one", "-Dnode.internal-address=127.0.0.1",
                "-Dnode.bind-ip=127.0.0.1",
                f"-Dnode.data-dir={self.folder}", f"-Dconfig={self.folder}/config.properties",
                "Launcher", self.version]

    def wait(self):
        """Until it takes queries."""
        end = time.monotonic() + START_S
        while time.monotonic() < end and self.process.poll() is None:
            try:
                with urllib.request.urlopen(f"{self.uri}/v1/info", timeout=5) as answer:
                    if not json.load(answer)["starting"] and self.sql("SELECT 1") == [(1,)]:
                        return
            except (OSError, AssertionError):
                pass
            time.sleep(0.5)
        self.close()
        with open(os.path.join(self.folder, "log"), encoding="utf-8", errors="replace") as log:
            raise RuntimeError("Trino did not start:\n" + log.read()[-3000:])

    def close(self):
        """Ends the server."""
        self.process.kill()
        self.process.wait()

    def sql(self, text):
        """The rows of a statement, sorted."""
        request = urllib.request.Request(f"{self.uri}/v1/statement", text.encode(), {
            "X-Trino-User": "test", "X-Trino-Catalog": "lake",
            "X-Trino-Schema": self.namespace})
        rows = []
        while request:
            with urllib.request.urlopen(request, timeout=120) as answer:
                page = json.load(answer)
            assert "error" not in page, f"{text}: {page['error']['message']}"
            rows += page.get("data", [])
            request = page.get("nextUri")
        return sorted(tuple(row) for row in rows)


class Engine(Server):
    """The keys for the files come with each table."""

    @staticmethod
    def missing():
        """Why it cannot run here, or None."""
        return None if os.path.isdir(HOME) else "not installed; ./dev setup engines installs it"

    def __init__(self, lake):
        self.lake = lake
        catalog = {
            "connector.name": "iceberg", "iceberg.catalog.type": "rest",
            "iceberg.rest-catalog.uri": lake.uri, "iceberg.rest-catalog.warehouse": lake.vended,
            "iceberg.rest-catalog.vended-credentials-enabled": "true",
            "iceberg.rest-catalog.view-endpoints-enabled": "true",
            "fs.s3.enabled": "true", "s3.endpoint": lake.store, "s3.region": "us-east-1",
            "s3.path-style-access": "true"}
        fenced = {
            **catalog, "iceberg.rest-catalog.security": "OAUTH2",
            "iceberg.rest-catalog.oauth2.token": "none", "iceberg.rest-catalog.session": "USER"}
        super().__init__(lake.file("trino"), {"lake": catalog, "fenced": fenced})
        self.namespace = lake.namespace("trino")

    def agree(self, name, wanted):
        """Trino, PyIceberg and DuckDB read these rows."""
        name = f"{self.namespace}.{name}"
        found = {"Trino": self.sql(f"SELECT * FROM {name}"), "DuckDB": self.lake.duckdb_rows(name)}
        try:
            found["PyIceberg"] = self.lake.rows(name)
        except OSError as error:  # Trino's delete files: docs/reference/compatibility.md
            if "DictAccumulator for DeltaLengthByteArrayDecoder" not in str(error):
                raise
        for who, rows in found.items():
            assert sorted(rows) == sorted(wanted), f"{who} reads {rows}, wanted {wanted}"

    def step_create_and_insert(self):
        """A partitioned table, and one made from a query."""
        self.sql("CREATE TABLE made (id BIGINT, country VARCHAR, amount BIGINT) "
                 "WITH (partitioning = ARRAY['country'])")
        self.sql(f"INSERT INTO made VALUES {', '.join(map(str, START))}")
        self.agree("made", START)
        self.sql("CREATE TABLE copied AS SELECT * FROM made WHERE amount > 50")
        self.agree("copied", [(1, "NO", 120), (2, "SE", 80)])

    def step_update_delete_merge(self):
        """Trino writes position deletes."""
        self.sql("UPDATE made SET amount = amount + 1 WHERE country = 'NO'")
        self.sql("DELETE FROM made WHERE id = 3")
        self.agree("made", [(1, "NO", 121), (2, "SE", 80), (4, "DK", 10)])
        self.sql("MERGE INTO made t USING (VALUES (1, 'NO', 7), (4, 'DK', 0), (5, 'FI', 9)) "
                 "AS s(id, country, amount) ON t.id = s.id WHEN MATCHED AND s.amount = 0 THEN "
                 "DELETE WHEN MATCHED THEN UPDATE SET amount = s.amount "
                 "WHEN NOT MATCHED THEN INSERT VALUES (s.id, s.country, s.amount)")
        self.agree("made", [(1, "NO", 7), (2, "SE", 80), (5, "FI", 9)])

    def step_read_what_pyiceberg_wrote(self):
        """PyIceberg appends, Trino counts."""
        table = self.lake.pyiceberg().load_table(f"{self.namespace}.copied")
        table.append(table.scan().to_arrow())
        assert self.sql("SELECT count(*), sum(amount) FROM copied") == [(4, 400)]

    def step_schema_and_time_travel(self):
        """A new column; the snapshot from before."""
        old = self.lake.pyiceberg().load_table(f"{self.namespace}.copied").current_snapshot()
        self.sql("ALTER TABLE copied ADD COLUMN note VARCHAR")
        self.sql("INSERT INTO copied VALUES (9, 'FI', 9, 'new')")
        assert self.sql("SELECT note FROM copied WHERE id = 9") == [("new",)]
        before = self.sql(f"SELECT * FROM copied FOR VERSION AS OF {old.snapshot_id}")
        assert before == 2 * [(1, "NO", 120)] + 2 * [(2, "SE", 80)], before

    def step_views(self):
        """Kept by the catalog."""
        self.sql("CREATE VIEW large AS SELECT id FROM made WHERE amount > 50")
        assert self.sql("SELECT * FROM large") == [(2,)]
        assert self.lake.pyiceberg().list_views(self.namespace) == [(self.namespace, "large")]
        self.sql("DROP VIEW large")

    def step_optimize(self):
        """Small files become one, the rows stay."""
        self.sql("ALTER TABLE made EXECUTE optimize")
        self.agree("made", [(1, "NO", 7), (2, "SE", 80), (5, "FI", 9)])

    def step_compact_as_a_task(self):
        """A worker hands the task to Trino. When the task is taken away while Trino works and the
        worker sleeps, Trino's commit comes too late and changes nothing."""
        self.sql("CREATE TABLE handed (id BIGINT, country VARCHAR) "
                 "WITH (partitioning = ARRAY['country'])")
        rows = [(i, country) for i in range(3) for country in ("NO", "SE")]
        for row in rows:
            self.sql(f"INSERT INTO handed VALUES {row}")
        name = f"{self.namespace}.handed"
        with Handover(self.lake, "compact-with-trino.py", TRINO_URI=self.uri,
                      TRINO_CATALOG="fenced") as handed:
            done = handed.compact(name, where="country = 'NO'")
            assert (done["before"]["data-files"], done["after"]["data-files"]) == (6, 4), done
            self.agree("handed", rows)
            again = handed.compact(name, where="country = 'NO'")
            assert (again["rewritten-data-files"], again["data-files"]) == (0, 4), again
            handed.compact_too_late(name)
        table = self.lake.pyiceberg().load_table(name)
        assert table.current_snapshot().snapshot_id == done["snapshot-id"]
        self.agree("handed", rows)

    def step_parts_from_a_policy(self):
        """Trino rewrites the files of tarn's plan, and no others."""
        with Routed(self.lake, "trino", TRINO_URI=self.uri, TRINO_CATALOG="fenced") as routed:
            routed.by_policy()
            routed.within_limits()
            routed.transformed()
            routed.among_others(900)

    def step_tables_that_trino_would_damage(self):
        """They are refused, and keep their files."""
        catalog = self.lake.pyiceberg()
        rows = pa.table({"f": [float("inf")], "s": [{"k": 1}],
                         "at": pa.array([-1], "timestamp[us]")})
        made = {name: catalog.create_table((self.namespace, name), rows.schema,
                                           properties={"maintenance.enabled": "false"})
                for name in ("Twin", "twin", "floats", "keys", "orc", "sized", "third")}
        for table in (*made.values(), *made.values()):
            table.refresh().append(rows)
        made["floats"].update_spec().add_identity("f").commit()
        made["orc"].transaction().set_properties(
            {"write.format.default": "ORC"}).commit_transaction()
        delete_by_key(made["keys"], "s.k", 1)
        self.sql("ALTER TABLE third SET PROPERTIES format_version = 3")
        before = [each.refresh().metadata_location for each in made.values()]
        with Handover(self.lake, "compact-with-trino.py", TRINO_URI=self.uri,
                      TRINO_CATALOG="fenced") as handed:
            for name, why, options in (("Twin", "cannot name", {}), ("floats", "type double", {}),
                                       ("keys", "inside of a struct", {}),
                                       ("third", "format version 1 and 2", {}),
                                       ("sized", "write.target-file-size-bytes=4096",
                                        {"target-file-size-bytes": 4096}),
                                       ("orc", "ORC", {"limits": {}, "rewrite-all": True})):
                task = handed.ended(f"{self.namespace}.{name}", **options)
                assert task["state"] == "parked" and why in handed.words(), (task, handed.words())
        assert [each.refresh().metadata_location for each in made.values()] == before

    def persist(self, text):
        """Runs a statement again as long as it loses to another commit."""
        for _ in range(100):
            try:
                return self.sql(text)
            except AssertionError as error:
                if "ommit" not in str(error):
                    raise
        raise AssertionError(f"{text}: lost every race")

    def step_write_while_compacted(self):
        """Rows come, change and go while tarn compacts the table."""
        self.sql("CREATE TABLE busy (id BIGINT, country VARCHAR, amount BIGINT)")
        with self.lake.compacted_meanwhile(f"{self.namespace}.busy"):
            for i in range(ROUNDS):
                self.persist(f"INSERT INTO busy VALUES ({2 * i}, 'NO', 0), ({2 * i + 1}, 'SE', 0)")
                self.persist(f"UPDATE busy SET amount = amount + 1 WHERE id % 3 = {i % 3}")
                self.persist(f"DELETE FROM busy WHERE id = {i}")
        # A row has been updated once for each round since its own that had its turn.
        self.agree("busy", [
            (row, "SE" if row % 2 else "NO", sum(i % 3 == row % 3 for i in range(row // 2, ROUNDS)))
            for row in range(ROUNDS, 2 * ROUNDS)])

    def step_drop(self):
        """Tables and their schema."""
        self.sql("DROP TABLE copied")
        assert not self.lake.pyiceberg().table_exists(f"{self.namespace}.copied")
