# SPDX-License-Identifier: Apache-2.0
"""Every command and page that touches the store, each with a check that it has done its work.

An operation gets a Run whose lake has the tables of its scene, and counts one piece of work.
"""

import dataclasses
import json
import pathlib
import subprocess
import uuid
from collections.abc import Callable
from typing import Any

import hms
import requests
from cloud_lake import SCHEMA, CloudLake, HiveTable, IcebergTable, parquet
from cloud_store import Count
from lake import Lake
from node import TARN
from waiting import until
from world import World

PATIENCE_S = 900
REPEATS = 5  # of a single append
DELTA = {"delta-log.enabled": "true"}
ALL_BUT_ONE = "--older-than 1ms --keep 1 --below-window"


class Run:
    """The store answers at once, except while it counts."""

    table: IcebergTable
    tables: list[IcebergTable]
    hive: HiveTable

    def __init__(self, lake: CloudLake, size: int, latency_s: float) -> None:
        self.lake, self.store, self.size, self.latency_s = lake, lake.store, size, latency_s
        self.counts: list[Count] = []
        lake.tarn("warehouse", "create", "idle")
        lake.call("POST", "/v1/idle/namespaces", {"namespace": ["ns"]})
        lake.call("POST", "/v1/idle/namespaces/ns/tables", {"name": "t", "schema": SCHEMA})

    def settle(self) -> None:
        """The leader reads commits after their answers, which must not count for later work. A
        question about a table's borrowers waits until it has read those of all other tables."""
        self.lake.call("GET", "/management/v1/warehouse/idle/namespaces/ns/tables/t/borrowers")
        self.store.until_quiet()

    def count(self, work: Callable[[], Any], done: Callable[[], object] = lambda: True) -> Any:
        """What `work` returns. Work that goes on in the background counts until it is `done`."""
        self.settle()
        self.store.latency_s = self.latency_s
        try:
            with self.store.counted() as count:
                result = work()
                until(done, "the end of the work", PATIENCE_S)
        finally:
            self.store.latency_s = 0
        self.counts.append(count)
        return result

    def command(self, line: str, done: Callable[[], object] = lambda: True) -> Any:
        """Its JSON. A command that sends its requests in turn takes longer than a test may."""
        def run() -> Any:
            ended = subprocess.run([TARN, *line.split(), "--json"], env=self.lake.variables(),
                                   capture_output=True, text=True, stdin=subprocess.DEVNULL,
                                   timeout=PATIENCE_S, check=False)
            assert ended.returncode == 0, ended.stdout + ended.stderr
            return json.loads(ended.stdout)
        return self.count(run, done)

    def page(self, path: str) -> str:
        answer = self.count(lambda: requests.get(
            f"{self.lake.world.nodes[0].admin_uri}/console/{path}?warehouse=lake&name=ns.t",
            timeout=PATIENCE_S))
        assert answer.ok, answer.text
        return str(answer.text)

    def restart(self) -> None:
        """The node and its worker forget what they have read."""
        self.settle()
        self.lake.world.stop()
        self.lake.world.start()

    def rows(self, name: str = "ns.t", warehouse: str = "lake") -> int:
        """By the manifests of the current snapshot."""
        return sum(each["rows"] for each in self.lake.json(
            "table", "partitions", name, "--warehouse", warehouse, "-n", self.size))

    def is_gone(self, locations: list[str]) -> Callable[[], bool]:
        left = list(locations)

        def look() -> bool:
            while left and not self.store.exists(left[-1]):
                left.pop()
            return not left
        return look

    def second_warehouse(self) -> str:
        self.lake.tarn("warehouse", "create", "far", root := f"{self.store.new_bucket()}/far")
        self.lake.tarn("ns", "create", "ns", "--warehouse", "far")
        return root

    def data_below(self, folder: str) -> int:
        return sum(each.endswith(".parquet") for each in self.store.below(folder))


@dataclasses.dataclass(frozen=True)
class Scene:
    """The tables that operations begin with. Its size is the benchmark's, divided by `divisor`."""
    unit: str
    make: Callable[[Run], None]
    divisor: int = 1


@dataclasses.dataclass(frozen=True)
class Operation:
    name: str
    scene: Scene
    work: Callable[[Run], None]
    only_reads: bool  # The next operation of the scene may have the same tables.


OPERATIONS: list[Operation] = []


def operation(name: str, scene: Scene, only_reads: bool = False) -> Callable[[Any], None]:
    return lambda work: OPERATIONS.append(Operation(name, scene, work, only_reads))


def expect(found: Any, **wanted: object) -> None:
    """The keywords have `_` where the fields have `-`."""
    assert all(found[name.replace("_", "-")] == value for name, value in wanted.items()), \
        f"expected {wanted} in {found}"


def add_orphans(lake: CloudLake, table: IcebergTable, count: int) -> list[str]:
    """Makes the whole table old, so that a search may remove them."""
    made = [lake.store.write(f"{table.location}/data/{uuid.uuid4()}.parquet", parquet(0))
            for _ in range(count)]
    lake.store.age(table.location)
    return made


def lose_an_orphan(lake: CloudLake, table: IcebergTable) -> None:
    """From then on, tarn checks each commit against the names that it has deleted."""
    orphan, = add_orphans(lake, table, 1)
    lake.tarn("table", "orphans", table.name, "--grace", "0s", "--max-share", "90", "--yes")
    until(lambda: not lake.store.exists(orphan), "the orphan is deleted")


def _one_table(run: Run) -> None:
    run.table = run.lake.iceberg_table("t").append(run.size)


def _many_tables(run: Run) -> None:
    run.tables = [run.lake.iceberg_table(f"t{each}").append() for each in range(run.size)]


def _hive_table(run: Run) -> None:
    run.hive = run.lake.hive_table("h", run.size)


TABLE = Scene("manifests", _one_table)
TABLES = Scene("tables", _many_tables, 2)
HIVE = Scene("partitions", _hive_table)
FILES = Scene("files", lambda run: None, 2)


# --- one table with a snapshot for each manifest: what only reads ---

def reading(line: str, wanted: Callable[[Any, int], object]) -> None:
    """A command whose JSON must satisfy `wanted`, which also gets the size."""
    def work(run: Run) -> None:
        said = run.command(f"{line} ns.t".replace("BASE ns.t", f"ns.t main~{run.size - 1} main"))
        assert wanted(said, run.size), said
    operation(line.removesuffix(" BASE"), TABLE, only_reads=True)(work)


reading("table history", lambda said, size: said[0]["records"] == size)
reading("table advise", lambda said, size: said[0]["fewer-files"] == size - 1)
reading("table diff BASE", lambda said, size: said["added-files"]["count"] == size - 1)
reading("table diff --rows BASE", lambda said, size: said["added-rows"]["count"] == size - 1)
reading("table preview", lambda said, size: len(said["rows"]) == min(size, 20))
reading("table partitions", lambda said, size: said[0]["files"] == size)
reading("table verify", lambda said, size: (said["files"], said["problems"]) == (size, 0))
reading("table verify --all", lambda said, size: (said["snapshots"], said["problems"]) == (size, 0))
reading("table repair --dry-run",
        lambda said, size: (said["lost-files"], said["unchecked-files"]) == (0, 0))
reading("table compact --dry-run", lambda said, size: said["data-files"] == size)
reading("table tier --to warm", lambda said, size: said["files-that-do-not-pay"] == size)
reading("table orphans --dry-run",
        lambda said, size: said["listed-files"] > 3 * size and said["orphan-files"] == 0)


@operation("table expire --dry-run", TABLE, only_reads=True)
def _(run: Run) -> None:
    said = run.command(f"table expire ns.t {ALL_BUT_ONE} --dry-run")
    assert said["removed-snapshots"] == run.size - 1 and said["freed-bytes"] > 0, said


@operation("erase --dry-run", TABLE, only_reads=True)
def _(run: Run) -> None:
    expect(run.command("erase ns.t --where id=7 --dry-run")["tables"][0]["found"], rows=1)


@operation("files why", TABLE, only_reads=True)
def _(run: Run) -> None:
    expect(run.command(f"files why {run.table.data_files[-1]}")["named-by"][0], table="lake/ns.t")


@operation("plan of a scan", TABLE, only_reads=True)
def _(run: Run) -> None:
    def plan() -> int:
        found, waiting = 0, [("plan", dict[str, str]())]
        while waiting:
            route, body = waiting.pop()
            page = run.lake.call("POST", f"{run.table.path}/{route}", body)
            waiting += [("tasks", {"plan-task": each}) for each in page.get("plan-tasks", [])]
            found += len(page.get("file-scan-tasks", []))
        return found
    assert run.count(plan) == run.size


@operation("console page of files", TABLE, only_reads=True)
def _(run: Run) -> None:
    page = run.page("table/files")
    assert f">{run.size:,}<" in page, page


@operation("console page of rows", TABLE, only_reads=True)
def _(run: Run) -> None:
    page = run.page("table/rows")
    assert page.count("<tr") > min(run.size, 20), page


# --- one table: what changes it ---

def appends(run: Run, **shape: Any) -> None:
    """The first one does not count, because it may read what later ones remember."""
    run.table.append(**shape)
    for _ in range(REPEATS):
        body = run.table.prepare(**shape)
        said = run.count(lambda: run.table.commit(body))  # noqa: B023
        expect(said["metadata"], current_snapshot_id=run.table.snapshots[-1]["snapshot-id"])


def delta_versions(run: Run) -> int:
    return sum(each.endswith(".json") and "_staged_commits" not in each
               for each in run.store.below(f"{run.table.location}/_delta_log"))


operation("append", TABLE)(appends)


@operation("checked append", TABLE)
def _(run: Run) -> None:
    lose_an_orphan(run.lake, run.table)
    appends(run)
    assert all(count.kinds()["GET"] for count in run.counts), "no commit was checked"


@operation("append of a file by name", TABLE)
def _(run: Run) -> None:
    run.lake.set("t", {"schema.name-mapping.default": '[{"field-id": 1, "names": ["id"]}]'})
    appends(run, has_uuids=False)


def appends_with_a_log(run: Run, writers: str) -> None:
    run.lake.set("t", DELTA | {"delta-log.writers": writers})
    before = until(lambda: delta_versions(run), "the log begins")
    appends(run)
    until(lambda: delta_versions(run) == before + 1 + REPEATS, "the log has each append")


operation("append with a Delta log", TABLE)(lambda run: appends_with_a_log(run, "none"))
operation("append to a shared table", TABLE)(lambda run: appends_with_a_log(run, "catalog"))


@operation("first append with a Delta log after a restart", TABLE)
def _(run: Run) -> None:
    run.lake.set("t", DELTA)
    before, body = until(lambda: delta_versions(run), "the log begins"), run.table.prepare()
    run.restart()
    run.count(lambda: run.table.commit(body))
    until(lambda: delta_versions(run) == before + 1, "the log has the append")


@operation("turning on the Delta log", TABLE)
def _(run: Run) -> None:
    run.count(lambda: run.lake.set("t", DELTA), lambda: delta_versions(run))


@operation("erase --now", TABLE)
def _(run: Run) -> None:
    expect(run.command("erase ns.t --where id=7 --now --yes"), state="complete")
    assert run.rows() == run.size - 1 and not run.store.exists(run.table.data_files[7])


@operation("table rollback", TABLE)
def _(run: Run) -> None:
    run.command(f"table rollback ns.t main~{run.size // 2}")
    assert run.rows() == run.size - run.size // 2


@operation("table rollback of a compaction", TABLE)
def _(run: Run) -> None:
    run.lake.tarn("table", "compact", "ns.t")
    run.restart()
    expect(run.command("table rollback ns.t main~1"),
           snapshot_id=run.table.snapshots[-1]["snapshot-id"])


@operation("undrop restore", TABLE)
def _(run: Run) -> None:
    run.lake.tarn("table", "drop", "ns.t", "--purge", "--yes")
    run.command(f"undrop restore {run.lake.json('undrop', 'list')[0]['id']}")
    assert run.rows() == run.size


@operation("table register", TABLE)
def _(run: Run) -> None:
    file = run.lake.call("GET", run.table.path)["metadata-location"]
    run.lake.tarn("table", "drop", "ns.t", "--yes")
    run.command(f"table register ns.t {file}")
    assert run.rows() == run.size


@operation("cost measure", TABLE)
def _(run: Run) -> None:
    expect(run.command("cost measure ns.t"), failed=0, bytes=sum(
        len(run.store.read(each)) for each in run.store.below(run.table.location)))


@operation("table analyze", TABLE)
def _(run: Run) -> None:
    expect(run.command("table analyze ns.t"), read_rows=run.size)


@operation("table compact", TABLE)
def _(run: Run) -> None:
    expect(run.command("table compact ns.t"), rewritten_data_files=run.size)
    assert run.rows() == run.size


@operation("table rewrite-manifests", TABLE)
def _(run: Run) -> None:
    expect(run.command("table rewrite-manifests ns.t"), rewritten_manifests=run.size, commits=1)


@operation("table expire", TABLE)
def _(run: Run) -> None:
    """After a compaction, so that the manifests and the data files go too."""
    run.lake.tarn("table", "compact", "ns.t")
    run.restart()
    run.command(f"table expire ns.t {ALL_BUT_ONE} --grace 0s --yes",
                run.is_gone(run.table.data_files + run.table.manifests))
    assert run.rows() == run.size


@operation("table orphans", TABLE)
def _(run: Run) -> None:
    orphans = add_orphans(run.lake, run.table, run.size // 2)
    run.command("table orphans ns.t --grace 0s --yes", run.is_gone(orphans))
    assert run.data_below(run.table.location) == run.size


@operation("table drop --purge", TABLE)
def _(run: Run) -> None:
    run.command("table drop ns.t --purge --below-window --yes",
                run.is_gone(run.store.below(run.table.location)))


@operation("table copy", TABLE)
def _(run: Run) -> None:
    root = run.second_warehouse()
    expect(run.command("table copy ns.t --to far"), snapshots=run.size)
    assert run.data_below(root) == run.rows(warehouse="far") == run.size


@operation("table move", TABLE)
def _(run: Run) -> None:
    root = run.second_warehouse()
    expect(run.command("table move ns.t --to far"), snapshots=run.size)
    assert run.data_below(root) == run.rows(warehouse="far") == run.size


# --- files ---

@operation("table load into partitions", FILES)
def _(run: Run) -> None:
    run.lake.call("POST", "/v1/lake/namespaces/ns/tables", {
        "name": "t", "schema": SCHEMA, "partition-spec": {"fields": [
            {"source-id": 1, "field-id": 1000, "name": "id", "transform": "identity"}]}})
    file = pathlib.Path(run.lake.world.folder, "rows.csv")
    file.write_text("\n".join(["id", *map(str, range(run.size))]))
    expect(run.command(f"table load ns.t {file}"), rows=run.size, data_files=run.size)


@operation("append of many files by name", FILES)
def _(run: Run) -> None:
    table = run.lake.iceberg_table("t", {
        "schema.name-mapping.default": '[{"field-id": 1, "names": ["id"]}]'}).append()
    body = table.prepare(files=run.size, has_uuids=False)
    run.count(lambda: table.commit(body))
    assert run.rows() == run.size + 1


@operation("purge of files without a UUID", FILES)
def _(run: Run) -> None:
    table = run.lake.iceberg_table("t").append(files=run.size, has_uuids=False)
    run.store.age(table.location)
    run.command("table drop ns.t --purge --below-window --yes", run.is_gone(table.data_files))


@operation("table register of a Delta log", FILES)
def _(run: Run) -> None:
    run.command(f"table register ns.t {run.lake.delta_log('t', run.size)}")
    assert run.rows() == run.size


# --- many small tables ---

def listed(run: Run, warehouse: str = "lake") -> int:
    return len(run.lake.call("GET", f"/v1/{warehouse}/namespaces/ns/tables")["identifiers"])


@operation("restore", TABLES)
def _(run: Run) -> None:
    run.lake.tarn("point", "create", "before")
    for table in run.tables:
        table.append()
    run.restart()
    said = run.command(f"restore --to before --yes -n {run.size}")
    assert len(said["steps"]) == run.size and run.rows(run.tables[-1].name) == 1, said


@operation("cost measure of all", TABLES)
def _(run: Run) -> None:
    expect(run.command("cost measure --in ns"), tables=run.size, failed=0)


@operation("import --from-list", TABLES)
def _(run: Run) -> None:
    run.lake.tarn("export", "--to-list", file := f"{run.lake.world.folder}/tables.tsv")
    for table in run.tables:
        run.lake.call("DELETE", table.path)
    expect(run.command(f"import --from-list {file}"), registered=run.size)


@operation("table copy --in", TABLES)
def _(run: Run) -> None:
    root = run.second_warehouse()
    run.count(lambda: run.lake.tarn("table", "copy", "--in", "ns", "--to", "far"))
    assert run.data_below(root) == listed(run, "far") == run.size


@operation("replica create", TABLES)
def _(run: Run) -> None:
    """The standby is a second cluster, with another bucket of the same store."""
    root = f"{run.store.new_bucket()}/lake"
    with Lake(World("--maintenance", "off", "--measure-every", "0s", is_production=False, root=root,
                    environment=run.store.environment())) as standby:
        replica = "/management/v1/warehouse/lake/replica"
        run.count(lambda: standby.tarn("replica", "create", "lake", run.lake.uri),
                  lambda: standby.call("GET", replica)["state"] == "following")
    assert run.data_below(root) == run.size


@operation("purge of all", TABLES)
def _(run: Run) -> None:
    run.lake.set_window(0)
    run.count(lambda: [run.lake.call("DELETE", f"{table.path}?purgeRequested=true")
                       for table in run.tables],
              run.is_gone(run.store.below(f"{run.lake.root}/ns")))


# --- a Hive table with a file in each partition ---

def partitions(run: Run, name: str = "h") -> list[str]:
    return list(run.hive.client.get_partition_names("ns", name, -1))


@operation("Hive: add partitions", HIVE)
def _(run: Run) -> None:
    more = [hms.t.Partition([str(-1 - each)], "ns", "h", sd=hms.storage("id bigint"), parameters={})
            for each in range(run.size)]
    run.count(lambda: run.hive.client.add_partitions(more))
    assert len(partitions(run)) == 2 * run.size


@operation("Hive: rename", HIVE)
def _(run: Run) -> None:
    run.hive.entry.tableName = "renamed"
    run.count(lambda: run.hive.client.alter_table("ns", "h", run.hive.entry))
    assert run.data_below(f"{run.lake.root}/ns/renamed") == run.size


@operation("Hive: truncate", HIVE)
def _(run: Run) -> None:
    run.count(lambda: run.hive.client.truncate_table("ns", "h", None))
    assert run.data_below(run.hive.location) == 0 and len(partitions(run)) == run.size


@operation("Hive: drop half of the partitions", HIVE)
def _(run: Run) -> None:
    names = hms.t.RequestPartsSpec(names=partitions(run)[:run.size // 2])
    run.count(lambda: run.hive.client.drop_partitions_req(
        hms.t.DropPartitionsRequest("ns", "h", names, deleteData=True)))
    assert run.data_below(run.hive.location) == len(partitions(run)) == run.size - run.size // 2


@operation("Hive: drop the table", HIVE)
def _(run: Run) -> None:
    run.count(lambda: run.hive.client.drop_table("ns", "h", True))
    assert run.data_below(run.hive.location) == 0


@operation("Hive: undrop restore", HIVE)
def _(run: Run) -> None:
    run.hive.client.drop_table("ns", "h", True)
    run.command(f"undrop restore {run.lake.json('undrop', 'list')[0]['id']}")
    assert run.data_below(run.hive.location) == run.size


@operation("Hive: table adopt", HIVE)
def _(run: Run) -> None:
    run.command("table adopt ns.h")
    assert run.rows("ns.h") == run.size
