# SPDX-License-Identifier: Apache-2.0
"""Compactions whose parts go to `tarn worker --engine`: the cases that Spark and Trino share."""

import collections
import datetime
import json
import os
import random
import subprocess
import time
import urllib.error
import urllib.request
from collections.abc import Callable
from typing import Any

import pyarrow as pa
import pyarrow.parquet
from pyiceberg.table import Table

from stage import Stage, ordered

CITIES = [None, "", "O'Hara\\", "') OR ('1' = '1", "Tromsø a/b%"]
SCHEMA = pa.schema([("id", pa.int64()), ("city", pa.string()), ("day", pa.date32())])
PATIENCE_S = 400
Json = dict[str, Any]


def files_of(table: Table) -> dict[Any, set[str]]:
    """The paths in each partition, by its first value."""
    found = collections.defaultdict(set)
    for task in table.refresh().scan().plan_files():
        found[task.file.partition[0]].add(task.file.file_path)
    return found


class Routed:
    """A worker for the engine. The node's own worker plans."""

    def __init__(self, lake: Stage, engine: str, *flags: str, **environment: str) -> None:
        self.lake, self.engine = lake, engine
        self.namespace = lake.namespace(f"routed_{engine}")
        self.progress: list[Json] = []  # all that the engine's tasks have shown
        self.earlier = self.last_id()
        self.process = subprocess.Popen(
            [os.environ["TARN"], "worker", "--uri", lake.uri, "--engine", engine, "--parallel", "1",
             "--scratch", lake.file("routed-scratch"), *flags], env={**os.environ, **environment})

    def __enter__(self) -> "Routed":
        return self

    def __exit__(self, *_: object) -> None:
        self.process.kill()
        self.process.wait()

    def tarn(self, *words: str) -> str:
        """What a command prints."""
        return subprocess.run([os.environ["TARN"], *words, "--uri", self.lake.uri], check=True,
                              env={**os.environ, "TARN_WAREHOUSE": self.lake.vended},
                              stdout=subprocess.PIPE, text=True, timeout=PATIENCE_S).stdout

    def ask(self, path: str, body: Json | None = None) -> Any:
        """A request about tasks."""
        request = urllib.request.Request(f"{self.lake.uri}/management/v1/tasks{path}",
                                         body and json.dumps(body).encode())
        try:
            with urllib.request.urlopen(request, timeout=30) as reply:
                return json.load(reply)
        except urllib.error.HTTPError as refusal:
            raise AssertionError(refusal.read().decode()) from None

    def listed(self) -> list[Json]:
        """The tasks of all pages. Earlier scenarios can leave more than a page has."""
        page = self.ask("")
        found: list[Json] = page["tasks"]
        while page["next-page-token"] is not None:
            page = self.ask(f"?pageToken={page['next-page-token']}")
            found += page["tasks"]
        return found

    def last_id(self) -> int:
        """Tasks from now on have higher ids."""
        return max((each["id"] for each in self.listed()), default=0)

    def tasks(self, name: str) -> list[Json]:
        """The compactions of a table, the whole first."""
        tasks = [self.ask(f"/{each['id']}") for each in self.listed()
                 if each["kind"] == "compact" and each["id"] > self.earlier]
        return sorted((each for each in tasks if each["input"]["table"] == name
                       and each["input"]["namespace"] == [self.namespace]),
                      key=lambda each: each["id"])

    def ended(self, name: str, meanwhile: Callable[[], None] = lambda: None) -> list[Json]:
        """These tasks, once all are done. None may fail even once."""
        end = time.monotonic() + PATIENCE_S
        while not (tasks := self.tasks(name)) or any(each["state"] != "done" for each in tasks):
            for each in tasks:
                assert not each.get("error"), self.tarn("job", "logs", str(each["id"]))
                if each["queue"] == self.engine and each.get("progress"):
                    self.progress.append(each["progress"])
            assert time.monotonic() < end, tasks
            meanwhile()
            time.sleep(0.2)
        return tasks

    def table(self, name: str, rounds: int = 3) -> Table:
        """So many small files in each partition. Its day is the same for all rows."""
        table = self.lake.pyiceberg().create_table(
            (self.namespace, name), SCHEMA, properties={"maintenance.enabled": "false"})
        table.update_spec().add_identity("city").add_identity("day").commit()
        for number in range(rounds):
            self.append(table, number, CITIES)
        return table

    @staticmethod
    def append(table: Table, number: int, cities: list[Any]) -> None:
        """One file with 100 rows for each city."""
        count = 100 * len(cities)
        table.refresh().append(pa.table({
            "id": range(1000 * number, 1000 * number + count), "city": cities * 100,
            "day": [datetime.date(2026, 1, 31)] * count}, SCHEMA))

    def compact(self, name: str, **options: Any) -> Json:
        """The result of a compaction that goes to the engine."""
        self.ask("", {"kind": "compact", "queue": "tables", "input": {
            "warehouse": self.lake.vended, "namespace": [self.namespace], "table": name,
            "engine-queue": self.engine, "min-input-files": 2, **options}})
        result: Json = [each for each in self.ended(name)
                        if "part" not in each["input"]][-1]["result"]
        return result

    def by_policy(self, meanwhile: Callable[[], None] = lambda: None) -> Json:
        """Automatic work. A partition with too few files stays, and so does a file that is large
        enough. One delete file names rows in that file and in small ones. Returns the part."""
        table, name = self.table("t"), f"{self.namespace}.t"
        self.append(table, 3, ["Ulm"])
        self.append(table, 4, ["Ulm"])
        small = set().union(*files_of(table).values())
        table.refresh().append(pa.table({
            "id": range(10000, 60000), "city": [""] * 50000,
            "day": [datetime.date(2026, 1, 31)] * 50000}, SCHEMA))
        with self.lake.duckdb() as connection:
            connection.execute(f"DELETE FROM lake.{name} WHERE id % 7 = 0 AND city LIKE 'O%'")
            connection.execute(f"DELETE FROM lake.{name} WHERE id % 11 = 0 AND city = ''")
        rows, before = self.lake.rows(name), files_of(table)
        large = before[""] - small
        self.tarn("policy", "create", f"{self.namespace}.large", "data-compaction",
                  f"engine-queue={self.engine}", "engine-above-bytes=1000", "min-input-files=3",
                  "min-file-size-bytes=10000")
        self.tarn("policy", "attach", f"{self.namespace}.large", "table", name)
        table.refresh().transaction().remove_properties("maintenance.enabled").commit_transaction()
        self.append(table, 5, ["Oslo"])  # the commit that makes the work due
        rows += [(5000 + i, "Oslo", datetime.date(2026, 1, 31)) for i in range(100)]

        whole, part = self.ended("t", meanwhile)
        done, after = whole["result"], files_of(table)
        assert part["queue"] == self.engine and part["result"]["engine"].startswith(self.engine)
        assert (done["rewritten-data-files"], done["added-data-files"]) == (15, 5), done
        assert done["spent-bytes"] == done["rewritten-bytes"] == done["engine-bytes"], done
        assert after["Ulm"] == before["Ulm"] and large < after[""], after
        assert [len(after[city] - large) for city in CITIES] == [1] * 5, after
        # Only the deletes of the large file are left.
        assert {task.file.file_path for task in table.scan().plan_files()
                if task.delete_files} == large
        assert len(table.inspect.delete_files()) == 1, done
        assert self.same(name, rows)
        return part

    def same(self, name: str, rows: list[tuple[Any, ...]]) -> bool:
        """PyIceberg and DuckDB read these rows."""
        return self.lake.rows(name) == self.lake.duckdb_rows(name) == ordered(rows)

    def within_limits(self) -> None:
        """The budget is enough for two of five partitions."""
        table, name = self.table("limited"), f"{self.namespace}.limited"
        rows, before = self.lake.rows(name), files_of(table)
        budget = int(table.current_snapshot().summary["total-files-size"]) // 2
        done = self.compact("limited", limits={"max-bytes": budget})
        after = files_of(table)
        assert (done["rewritten-data-files"], done["left"]["over-limit"]) == (6, 9), done
        assert 0 < done["engine-bytes"] == done["spent-bytes"] <= budget, done
        assert sum(after[city] == before[city] for city in CITIES) == 3, after
        assert self.same(name, rows)

    def clustered(self, name: str, keys: str) -> None:
        """Eight files of random rows. The second run finds that their successors are sorted."""
        dice, full = random.Random(1), f"{self.namespace}.{name}"
        table = self.lake.pyiceberg().create_table(
            full, pa.schema([("id", pa.int64()), ("other", pa.int64())]),
            properties={"maintenance.enabled": "false"})
        for _ in range(8):
            table.append(pa.table({column: [dice.getrandbits(60) for _ in range(10000)]
                                   for column in ("id", "other")}))
        rows, size = self.lake.rows(full), int(table.current_snapshot().summary["total-files-size"])
        table.transaction().set_properties({
            "maintenance.cluster-by": keys,
            "write.target-file-size-bytes": str(size // 8)}).commit_transaction()
        done = self.compact(name)
        assert done["clustered-bytes"] == done["engine-bytes"] == size, done
        assert all("/by-" in task.file.file_path for task in table.refresh().scan().plan_files())
        assert len(table.scan(f"id == {rows[len(rows) // 3][0]}").plan_files()) <= 4
        assert "write.data.path" not in table.properties and self.same(full, rows)
        assert self.compact(name)["rewritten-bytes"] == 0

    def among_others(self, count: int) -> None:
        """So many small files, and by name between them some that are large enough."""
        name = f"{self.namespace}.among"
        table = self.lake.pyiceberg().create_table(
            name, pa.schema([("id", pa.int64())]), properties={"maintenance.enabled": "false"})
        small = [f"{table.location()}/data/{number:04}.parquet" for number in range(count)]
        large = {each.replace(".parquet", "-large.parquet") for each in small[1::100]}
        for number, path in enumerate((*small, *large)):
            with table.io.new_output(path).create(overwrite=True) as out:
                pyarrow.parquet.write_table(
                    pa.table({"id": range(5000) if path in large else [number]}), out)
        table.add_files([*small, *large], check_duplicate_files=False)
        done = self.compact("among", **{"min-file-size-bytes": 5000})
        left = {task.file.file_path for task in table.refresh().scan().plan_files()}
        assert done["rewritten-data-files"] == count and large < left, done
        assert done["commits"] == len(left - large) == 1, done
        assert table.scan().to_arrow().num_rows == count + 5000 * len(large)

    def transformed(self, **options: Any) -> None:
        """Partitions by transforms, and by types that have other forms in a manifest."""
        name = f"{self.namespace}.transformed"
        with self.lake.duckdb() as connection:
            connection.execute(
                f"CREATE TABLE lake.{name} (id BIGINT, city VARCHAR, seen TIMESTAMP, ok BOOLEAN) "
                "PARTITIONED BY (day(seen), bucket(2, id), truncate(2, city), ok)")
            for first in (0, 10):
                connection.execute(f"INSERT INTO lake.{name} SELECT range, 'Ø''slo', TIMESTAMP "
                                   f"'1969-12-31 23:00', true FROM range({first}, {first + 10})")
        rows = self.lake.rows(name)
        done = self.compact("transformed", **options)
        assert (done["rewritten-data-files"], done["added-data-files"]) == (4, 2), done
        assert done["engine-bytes"] > 0 and self.same(name, rows)
