# SPDX-License-Identifier: Apache-2.0
"""Spark finds the files of expiries, purges and orphans. The leader deletes them."""

import json
import os
import signal
import time
from typing import Any

import pyarrow as pa
import pyarrow.parquet as pq
from pyiceberg.table import Table

import minio
import runner
from stage import Stage, engines
from node import TARN, Node
from routed import Routed
from scenarios import spark_cluster
from waiting import until
from s3_servers import Warehouses

TO_SPARK = {"engine-queue": "spark", "engine-above-files": 0}
PATIENCE_S = 400


def needed(table: Table) -> set[str]:
    """By PyIceberg."""
    found = set()
    for snapshot in table.refresh().snapshots():
        found.add(snapshot.manifest_list)
        for manifest in snapshot.manifests(table.io):
            found.add(manifest.manifest_path)
            found |= {each.data_file.file_path for each in manifest.fetch_manifest_entry(table.io)}
    return found


def there(table: Table, files: set[str]) -> set[str]:
    """Those that exist."""
    return {each for each in files if table.io.new_input(each).exists()}


def put(table: Table, location: str, content: bytes = b"lost") -> str:
    """Writes a file."""
    with table.io.new_output(location).create(overwrite=True) as out:
        out.write(content)
    return location


class Engine(spark_cluster.Engine):
    """Spark with a node for which each table is large."""

    def __init__(self, lake: Stage) -> None:
        signal.signal(signal.SIGTERM, signal.default_int_handler)  # so the node is stopped
        self.node = Node(TARN, lake.file("node"), arguments=[
            "--warehouse", f"local={lake.file('lake')}", "--leader-files-max", "1",
            "--worker", "off"])
        self.node.start()
        # In a folder of its own, because the other node owns the warehouse of the same name.
        Warehouses(self.node.uri, lake.store).warehouse(
            Stage.vended, "lake/removals", **minio.profile(lake.store))
        lake = Stage(self.node.uri, lake.store, lake.folder)
        for warehouse in Stage.vended, "local":
            lake.end_window(warehouse)
        # The start of the executors takes most of a search's time.
        super().__init__(lake, has_executors=runner.LONG)
        until(lambda: json.loads(self.routed.tarn("job", "workers", "-o", "json")))

    def close(self) -> None:
        """Also the node."""
        super().close()
        self.node.stop()

    def table(self, name: str, warehouse: str = "vended") -> Table:
        """Three commits. Only the first has one of the data files, and a tag keeps another."""
        catalog = engines.pyiceberg_catalog(self.routed.lake.uri, warehouse)
        catalog.create_namespace_if_not_exists(self.routed.namespace)
        rows = [pa.table({"id": [number], "city": ["a/b %41 ø"]}) for number in range(3)]
        table = catalog.create_table((self.routed.namespace, name), rows[0].schema)
        table.update_spec().add_identity("city").commit()
        table.append(rows[0])
        table.overwrite(rows[1])
        table.manage_snapshots().create_tag(table.current_snapshot().snapshot_id, "kept").commit()
        table.overwrite(rows[2])
        return table

    def searches(self, after: int) -> list[tuple[str, int]]:
        """What Spark has found since that task, and how many."""
        tasks = [self.routed.ask(f"/{each['id']}") for each in self.routed.listed()
                 if each["id"] > after and each["queue"] != "catalog" and each["state"] == "done"]
        assert all(each["result"]["engine"].startswith("spark") for each in tasks), tasks
        return [(each["input"]["find"], each["result"]["files"]) for each in tasks]

    def leader(self, kind: str, table: Table, **options: Any) -> Any:
        """A task of the leader, when it has ended."""
        path = "/%d" % self.routed.ask("", {"kind": kind, "queue": "catalog", "input": {
            "warehouse": Stage.vended, "namespace": table.name()[:-1], "table": table.name()[-1],
            **options}})["id"]
        until(lambda: self.routed.ask(path)["state"] in ("done", "parked"), seconds=PATIENCE_S)
        return self.routed.ask(path)

    def expire(self, table: Table, grace_ms: int) -> int:
        """All snapshots but those of the branch and the tag. Returns the task."""
        task = self.leader("expire-snapshots", table, keep=1,
                           **{"older-than-ms": 1 << 50, "grace-ms": grace_ms})
        assert task["state"] == "done", task
        return int(task["id"])

    def orphans(self, table: Table, **options: Any) -> Any:
        """Of any age."""
        time.sleep(2)  # the storage counts whole seconds
        return self.leader("remove-orphans", table, **TO_SPARK, **options, **{
            "older-than-ms": int(time.time() * 1000), "max-share": 100, "grace-ms": 0})

    def step_orphans(self) -> None:
        """The files of snapshots in their grace time stay, though the table has forgotten them."""
        table = self.table("orphans")
        kept = needed(table)
        self.expire(table, 3600000)
        assert needed(table) < kept
        lost = {put(table, f"{table.location()}/{name}")
                for name in ("data/city=a%2Fb/lost one.parquet", "metadata/lost.avro")}
        task = self.orphans(table)
        assert task["state"] == "done" and task["result"]["removed-files"] == 2, task
        assert [find for find, _ in self.searches(task["id"])] == ["orphans"]
        assert there(table, kept | lost) == kept

    def step_a_cut_manifest_list(self) -> None:
        """Avro's reader would see no manifests in it, and their files would look like orphans."""
        table = self.table("cut")
        kept, location = needed(table), table.snapshots()[0].manifest_list
        with table.io.new_input(location).open() as file:
            put(table, location, file.read()[:-20])
        task = self.orphans(table)
        log = self.routed.tarn("job", "logs", str(task["id"]))
        assert self.searches(task["id"]) == [] and f"{location} is cut" in log, log
        assert there(table, kept) == kept

    def step_a_manifest_list_that_ends_after_a_block(self) -> None:
        """It is a valid file of Avro. Only the summary of its snapshot has more files."""
        table = self.table("short")
        kept, location = needed(table), table.snapshots()[0].manifest_list
        with table.io.new_input(location).open() as file:
            whole = file.read()
        put(table, location, whole[:whole.index(whole[-16:]) + 16])  # the marker after each block
        task = self.orphans(table)
        log = self.routed.tarn("job", "logs", str(task["id"]))
        assert self.searches(task["id"]) == [] and f"{location} is cut" in log, log
        assert there(table, kept) == kept

    def step_a_link_in_a_folder(self) -> None:
        """Spark lists the file by both names, and one of them would look like an orphan."""
        table = self.table("linked", "local")
        data = table.location().removeprefix("file://") + "/data"
        os.mkdir(f"{data}/real")
        pq.write_table(pa.table({"id": [7], "city": ["x"]}), f"{data}/real/a.parquet")
        os.symlink("real", f"{data}/link")
        table.add_files([f"file://{data}/link/a.parquet"])
        task = self.orphans(table, warehouse="local")
        assert "a link leads to" in self.routed.tarn("job", "logs", str(task["id"]))
        assert task["result"]["orphan-files"] == 0 and os.path.exists(f"{data}/real/a.parquet")

    def step_expiry(self) -> None:
        """Exactly the files go that no snapshot needs any more."""
        table = self.table("expired")
        name = ".".join(table.name())
        self.routed.tarn("policy", "create", name, "snapshot-expiry",
                         *(f"{key}={value}" for key, value in TO_SPARK.items()))
        self.routed.tarn("policy", "attach", name, "table", name)
        before = needed(table)
        task = self.expire(table, 1)
        after = needed(table)
        until(lambda: there(table, before) <= after, seconds=PATIENCE_S)
        manifests = sum(each.endswith(".avro") and "/snap-" not in each for each in before - after)
        assert self.searches(task) == [("data-files", 1), ("manifests", manifests)]
        assert there(table, before) == after and table.scan().to_arrow()["id"].to_pylist() == [2]

    def step_purge(self) -> None:
        """Of a table in a folder. It has no name and no policy any more, so its queue is tables."""
        table = self.table("purged", "local")
        files = needed(table)
        last = self.routed.last_id()
        with Routed(self.routed.lake, "spark", "--queue", "tables", **self.environment,
                    PYSPARK_SUBMIT_ARGS="--master local[1] pyspark-shell") as routed:
            until(lambda: len(json.loads(routed.tarn("job", "workers", "-o", "json"))) == 2)
            routed.tarn("table", "drop", ".".join(table.name()), "--purge", "--yes", "--warehouse",
                        "local")
            until(lambda: not there(table, files), seconds=PATIENCE_S)
        found = self.searches(last)
        assert found[0] == ("data-files", 3) and found[1][0] == "manifests", found
