# SPDX-License-Identifier: Apache-2.0
"""Pipelines with a key: what PyIceberg and DuckDB read is what a dictionary would hold."""

import collections
import contextlib
import datetime
import decimal
import json
import os
import random
import socket
import sys
import threading
import uuid
from collections.abc import Iterable, Iterator
from typing import Any

import pyarrow
from harness import ROOT, Skip, expect, request
from pyiceberg.transforms import BucketTransform
from streams import PATIENCE_S, Streams, lake, put

sys.path.append(os.path.join(ROOT, "test", "compact"))
from files import matching
from tables import write_equality_delete
from waiting import until

SEED = int(os.environ.get("SEED", "1"))
REGIONS = ("north", "south", None)
COLUMNS = pyarrow.schema([("id", pyarrow.int64()), ("region", pyarrow.string()),
                          ("n", pyarrow.int64())])
POSITION_FILES_MAX = 8  # of one data file
PATH_ID = 2147483546  # the column of a file of position deletes that names data files
DECODE = {"min-row-group-size-bytes": 1 << 40}


class Stream:
    """A topic that goes into one table for each of some format versions, and the rows they owe."""

    def __init__(self, here: Streams, versions: Iterable[int] = (2, 3), **members: Any) -> None:
        self.here, self.topic, self.sent = here, here.topic(), 0
        self.names = [f"v{version}" for version in versions]
        self.rows: dict[int, list[tuple[Any, ...]]] = {}
        self.chance = random.Random(SEED)
        for name in self.names:
            here.pipeline(name, self.topic, key=["id"], properties={"format-version": name[1]},
                          **members)

    def send(self, puts: Iterable[int] = (), deletes: Iterable[int] = ()) -> None:
        """Sends the changes in a random order."""
        changes = [(key, True) for key in puts] + [(key, False) for key in deletes]
        messages: list[bytes | str | dict[str, Any]] = []
        self.chance.shuffle(changes)
        for key, is_put in changes:
            region = self.chance.choice(REGIONS) if self.sent else REGIONS[0]
            row = {"id": key, "region": region, "n": self.sent}
            self.rows[key] = [tuple(row.values())] if is_put else []
            messages.append({"key": json.dumps({"id": key}),
                             "value": json.dumps(row) if is_put else None})
            self.sent += 1
        self.here.broker.produce(self.topic, messages, linger_ms=100)

    def wait(self) -> None:
        for name in self.names:
            self.here.committed(name, self.sent)

    def apply(self, puts: Iterable[int] = (), deletes: Iterable[int] = ()) -> None:
        self.send(puts, deletes)
        self.wait()

    def check(self, when: str) -> None:
        owed = collections.Counter(row for rows in self.rows.values() for row in rows)
        for name in self.names:
            for reader, rows in (
                    ("PyIceberg", [tuple(row[each] for each in COLUMNS.names)
                                   for row in self.here.rows(name)]),
                    ("DuckDB", self.here.tuples(f"SELECT id, region, n FROM lake.db.{name}"))):
                read = collections.Counter(rows)
                expect(read == owed, f"{when}, seed {SEED}: in {name} {reader} lacks "
                                     f"{list(owed - read)[:5]} and has {list(read - owed)[:5]}")


def call(here: Streams, method: str, path: str, body: Any = None) -> Any:
    code, answer = request(here.world.port, method, path, body)
    expect(code // 100 == 2, f"{method} {path}: {code} {answer}")
    return answer


def update(here: Streams, name: str, change: dict[str, Any]) -> None:
    call(here, "POST", f"/v1/namespaces/db/tables/{name}",
         {"requirements": [], "updates": [change]})


def begin_compaction(here: Streams, name: str, options: dict[str, Any]) -> Any:
    return call(here, "POST", "/management/v1/tasks", {
        "kind": "compact", "queue": "tables", "band": "interactive",
        "input": {"warehouse": "lake", "namespace": ["db"], "table": name, "rewrite-all": True,
                  **options}})["id"]


def result_of(here: Streams, task: Any) -> Any:
    path = f"/management/v1/tasks/{task}"
    until(lambda: call(here, "GET", path)["state"] in ("done", "parked"), "a compaction ends",
          PATIENCE_S)
    ended = call(here, "GET", path)
    expect(ended["state"] == "done", ended)
    return ended["result"]


def delete_files(table: Any, snapshot: Any) -> list[Any]:
    return [entry.data_file for manifest in snapshot.manifests(table.io) if manifest.content == 1
            for entry in manifest.fetch_manifest_entry(table.io)]


def task_path(here: Streams, name: str) -> str:
    return f"/management/v1/tasks/{here.manage('GET', f'/{name}')['tasks'][0]['task']}"


def was_restarted(here: Streams, name: str) -> bool:
    """On a busy machine a task may lose its lease. It then leaves files, and reads all keys."""
    return bool(call(here, "GET", task_path(here, name))["attempt"] > 1)


def check_files(here: Streams, name: str) -> None:
    """Deletes are few, of the version's kind, and counted; each stored one is in a snapshot."""
    table = here.table(name)
    snapshot, has_vectors = table.current_snapshot(), table.format_version == 3
    live = delete_files(table, snapshot)
    before = delete_files(table, table.snapshot_by_id(snapshot.parent_snapshot_id))
    summary = snapshot.summary.additional_properties
    for what, change in (("delete-files", len(live) - len(before)),
                         ("position-deletes", sum(each.record_count for each in live) -
                          sum(each.record_count for each in before))):
        expect(int(summary[f"added-{what}"]) - int(summary.get(f"removed-{what}", 0)) == change,
               summary)
    expect({(each.content, each.file_format) for each in live} ==
           {(1, "PUFFIN" if has_vectors else "PARQUET")}, live)
    if not has_vectors:
        of_file = collections.Counter(each.lower_bounds.get(PATH_ID) for each in live)
        expect(max(of_file.values()) <= POSITION_FILES_MAX, of_file)
    else:
        expect(len(live) <= int(summary["total-data-files"]), summary)
    expect(sum(each.content for each in snapshot.manifests(table.io)) <= 9, "delete manifests")
    named = {os.path.basename(each.file_path) for snapshot in table.snapshots()
             for each in delete_files(table, snapshot)}
    stored = list(map(os.path.basename, matching(f"{table.location()}/data/*-deletes.*")))
    expect(stored and (set(stored) <= named or was_restarted(here, name)),
           f"in no snapshot: {set(stored) - named}")


def check_indexed(here: Streams, name: str, keys: int) -> None:
    """The pipeline's task has read keys from the table once, and so many."""
    def counts() -> list[int]:
        lines = call(here, "GET", task_path(here, name) + "/logs")["lines"]
        return [int(each["text"].split()[1]) for each in lines if each["text"][:8] == "indexed "]
    until(counts, "the task's log tells of the index", PATIENCE_S)
    expect(counts() == [keys] or was_restarted(here, name), counts())


class Gate:
    """Stands between a worker and its node. While it is shut, commits wait in it."""

    def __init__(self, port: int) -> None:
        self.listener, self.port = socket.create_server(("127.0.0.1", 0)), port
        self.uri = f"http://127.0.0.1:{self.listener.getsockname()[1]}"
        self.is_open, self.waiting = threading.Event(), threading.Semaphore(0)
        self.is_open.set()
        threading.Thread(target=self._accept, daemon=True).start()

    def _accept(self) -> None:
        with contextlib.suppress(OSError):
            while True:
                client = self.listener.accept()[0]
                server = socket.create_connection(("127.0.0.1", self.port))
                for ends in ((client, server), (server, client)):
                    threading.Thread(target=self._copy, args=ends, daemon=True).start()

    def _copy(self, source: socket.socket, sink: socket.socket) -> None:
        before = b""
        with contextlib.suppress(OSError):
            while data := source.recv(65536):
                if b"assert-ref-snapshot-id" in before + data and not self.is_open.is_set():
                    self.waiting.release()
                    self.is_open.wait()
                before = data[-21:]
                sink.sendall(data)
            sink.shutdown(socket.SHUT_WR)

    @contextlib.contextmanager
    def shut(self) -> Iterator[None]:
        self.is_open.clear()
        try:
            yield
        finally:
            self.is_open.set()

    def until_waiting(self, commits: int) -> None:
        for _ in range(commits):
            expect(self.waiting.acquire(timeout=PATIENCE_S), "no commit has come")


def test_random_changes_with_kills_and_compactions(group: Any) -> None:
    with lake(group) as here:
        here.worker(queue="tables")
        stream = Stream(here, partition_by=["region"])
        stream.apply(range(300))
        events = ["kill", "splice", "rewrite", "spec", "upgrade"]
        stream.chance.shuffle(events)
        for event in events:
            stream.send(stream.chance.choices(range(400), k=150),
                        stream.chance.choices(range(400), k=40))
            if event == "kill":
                here.workers[0].kill()
                here.workers[0].launch()
            elif event in ("splice", "rewrite"):
                options = DECODE if event == "rewrite" else {"min-row-group-size-bytes": 0}
                for task in [begin_compaction(here, name, options) for name in stream.names]:
                    expect(result_of(here, task)["rewritten-data-files"] > 0, event)
            stream.wait()
            for name in stream.names if event == "spec" else ():
                with here.table(name).update_spec() as spec:
                    spec.add_field("id", BucketTransform(2))
            if event == "upgrade":
                stream.check("before the upgrade")
                update(here, "v2", {"action": "upgrade-format-version", "format-version": 3})
        stream.check(f"after {events}")
        stream.apply(deletes=range(0, 400, 3))
        stream.check(f"after {events} and deletes")
        expect(here.table("v3").current_snapshot().summary.operation.value == "delete", "operation")


def test_a_compaction_commits_on_top_of_many_upserts(group: Any) -> None:
    with lake(group) as here:
        gate = Gate(here.world.port)
        here.worker(queue="tables", uri=gate.uri)
        stream = Stream(here)
        stream.apply(range(1000))
        for first in range(POSITION_FILES_MAX - 2):
            stream.apply(range(first, 1000, 50))
        with gate.shut():
            tasks = [begin_compaction(here, name, DECODE) for name in stream.names]
            gate.until_waiting(2)
            for first in range(10, 14):  # the position deletes that the plan knew are merged
                stream.apply(range(first, 1000, 50), deletes=[first * 50])
            for name in stream.names:
                check_files(here, name)
        for task in tasks:
            done = result_of(here, task)
            expect(done["lost-groups"] == 0, done)
        stream.check("after the compaction")
        stream.apply(range(0, 1000, 5))
        stream.check("after upserts of compacted rows")
        for name in stream.names:
            check_indexed(here, name, 1000 - 4 * 21)  # the rows of the compacted file


def test_other_writers_are_followed(group: Any) -> None:
    with lake(group, workers=0) as here:
        gate = Gate(here.world.port)
        here.worker(uri=gate.uri)
        stream = Stream(here)
        stream.apply([*range(100), 0, 0])
        with gate.shut():  # the pipeline loses the race
            stream.send([1, 2, 3], deletes=[4])
            gate.until_waiting(2)
            for name in stream.names:
                here.tuples(f"INSERT INTO lake.db.{name} (id, region, n) VALUES (1, 'twice', 0), "
                            "(5, 'twice', 0), (5, 'thrice', 0), (200, 'new', 0); "
                            f"DELETE FROM lake.db.{name} WHERE id IN (2, 6); SELECT 1")
        stream.rows.update({5: [*stream.rows[5], (5, "twice", 0), (5, "thrice", 0)], 6: [],
                            200: [(200, "new", 0)]})
        stream.wait()
        stream.check("after a lost race")
        stream.apply([5, 6, 7], deletes=[200])
        stream.check("after upserts of the others' rows")
        marks = {name: here.table(name).current_snapshot().snapshot_id for name in stream.names}
        for name in stream.names:
            check_files(here, name)
            here.tuples(f"UPDATE lake.db.{name} SET n = -1 WHERE id IN (5, 8, 9); SELECT 1")
        with gate.shut():  # the index has followed that update when it is undone
            stream.send([5, 8])
            gate.until_waiting(2)
            for name, mark in marks.items():
                update(here, name, {"action": "set-snapshot-ref", "ref-name": "main",
                                    "type": "branch", "snapshot-id": mark})
        stream.wait()
        stream.check("after a rollback")


def test_keys_of_all_types_are_found_in_the_table(group: Any) -> None:
    when = datetime.datetime(2026, 1, 31, 12, 0, 1, 5)
    key: dict[str, tuple[Any, Any, Any]] = {
        "flag": (pyarrow.bool_(), True, True), "small": (pyarrow.int32(), -7, -7),
        "text": (pyarrow.string(), "Åse " * 9, "Åse " * 9), "empty": (pyarrow.string(), "", ""),
        "day": (pyarrow.date32(), when.date(), "2026-01-31"),
        "time": (pyarrow.time64("us"), when.time(), "12:00:01.000005"),
        "at": (pyarrow.timestamp("us"), when, when.isoformat()),
        "zoned": (pyarrow.timestamp("us", "UTC"), when, when.isoformat() + "Z"),
        "price": (pyarrow.decimal128(9, 2), decimal.Decimal("-1.50"), "-1.5"),
        "real": (pyarrow.float32(), 0.1, 0.1),
        "name": (pyarrow.uuid(), uuid.UUID(int=1 << 127 | 5).bytes,
                 str(uuid.UUID(int=1 << 127 | 5)))}
    schema = pyarrow.schema([*((name, each[0]) for name, each in key.items()),
                             ("n", pyarrow.int64())])
    with lake(group) as here:
        topic = here.topic()
        here.catalog.create_table("db.t", schema).append(pyarrow.table(
            {**{name: [each[1]] * 3 for name, each in key.items()}, "small": [-7, 8, None],
             "n": [1, 2, 3]}, schema))
        here.broker.produce(topic, [json.dumps({**{name: each[2] for name, each in key.items()},
                                                "n": 4})])
        here.pipeline("t", topic, key=list(key))
        here.answer("t", "same")  # the table has rows already
        expect(here.committed("t", 1)["rows"] == 1, "the message is rejected")
        seen = here.tuples("SELECT n FROM lake.db.t ORDER BY n")
        expect(seen == [(2,), (3,), (4,)], seen)


def test_tables_that_cannot_take_upserts_say_why(group: Any) -> None:
    with lake(group) as here:
        topic, catalog = here.topic(), here.catalog
        catalog.create_table("db.old", COLUMNS, properties={"format-version": "1"})
        table = catalog.create_table("db.equal", COLUMNS)
        table.append(pyarrow.table({"id": [1, 2], "region": ["a", "b"], "n": [0, 0]}, COLUMNS))
        write_equality_delete(table, [2])
        here.broker.produce(topic, ['{"id": 1, "n": 1}'])
        for name in ("old", "equal"):
            here.pipeline(name, topic, key=["id"])
        here.answer("equal", "same")  # the table has rows already
        here.until("old", lambda seen: "version to 2 or 3" in seen.get("problem", ""), "advice")
        here.until("equal", lambda seen: "compact the table" in seen.get("problem", ""), "advice")
        update(here, "old", {"action": "upgrade-format-version", "format-version": 2})
        here.worker(queue="tables")
        result_of(here, begin_compaction(here, "equal", {}))
        for name in ("old", "equal"):
            here.committed(name, 1)
            expect(here.rows(name) == [{"id": 1, "region": None, "n": 1}], here.rows(name))


def test_a_worker_gives_the_memory_of_a_finished_task_back(group: Any) -> None:
    def mib(name: str) -> float:
        with open(f"/proc/{worker.process.pid}/status", encoding="ascii") as file:
            return next(int(line.split()[1]) for line in file if line.startswith(name)) / 1024
    if os.environ.get("TARN_SANITIZER"):
        raise Skip("a sanitizer's allocator keeps freed memory")
    with lake(group, workers=0) as here:
        worker, topic, count = here.worker("--memory", "2GiB"), here.topic(4), 300_000
        here.broker.produce(topic, [put(key, text="x" * 99) for key in range(count)])
        before = mib("RssAnon")
        for name in "abc":
            here.pipeline(name, topic, key=["id"])
        for name in "abc":
            here.committed(name, count)
        for name in "abc":
            here.manage("POST", f"/{name}/pause")
        expect(mib("VmHWM") > before + 100, "the tasks have taken much memory")
        until(lambda: mib("RssAnon") < before + 50, "the worker has little again", 60)
