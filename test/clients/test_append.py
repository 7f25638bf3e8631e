# SPDX-License-Identifier: Apache-2.0
"""Many writers append to one table: the server puts who lost the race behind the winner."""

import collections
import threading
import uuid

import pyarrow as pa
from pyiceberg.exceptions import CommitFailedException
from pyiceberg.types import StringType

from harness import needs_node, uuid7

REBASE = {"commit.append-rebase.enabled": "true", "commit.retry.num-retries": "0"}
SCHEMA = pa.schema([pa.field("writer", pa.int64()), pa.field("turn", pa.int64())])
ROWS = 3


def make(target, **properties):
    """The identifier of a new table."""
    name = (target.namespace("append"), "t")
    target.catalog().create_table(name, schema=SCHEMA, properties={**REBASE, **properties})
    return name


def batch(writer, turn):
    return pa.table({"writer": [writer] * ROWS, "turn": [turn] * ROWS}, schema=SCHEMA)


def together(count, function):
    """Runs function(0), function(1) … at the same time; fails with the first failure."""
    failures = []

    def run(number):
        try:
            function(number)
        except Exception as error:  # pylint: disable=broad-except
            failures.append(error)

    threads = [threading.Thread(target=run, args=(i,)) for i in range(count)]
    for thread in threads:
        thread.start()
    for thread in threads:
        thread.join()
    if failures:
        raise failures[0]


def counted(target, name):
    """How often each (writer, turn) is there, as PyIceberg reads it; DuckDB must agree."""
    rows = target.catalog().load_table(name).scan().to_arrow()
    counts = collections.Counter(zip(rows["writer"].to_pylist(), rows["turn"].to_pylist()))
    table = f'lake."{name[0]}"."{name[1]}"'
    seen = target.duckdb().sql(f"SELECT writer, turn, count(*) FROM {table} GROUP BY ALL")
    assert {(w, t): n for w, t, n in seen.fetchall()} == dict(counts)
    return counts


@needs_node
def test_eight_writers_need_no_retry(target):
    writers, turns = 8, 3
    name = make(target)

    def write(number):
        table = target.catalog().load_table(name)
        for turn in range(turns):
            table.append(batch(number, turn))

    together(writers, write)
    counts = counted(target, name)
    assert counts == {(w, t): ROWS for w in range(writers) for t in range(turns)}, counts
    metadata = target.catalog().load_table(name).metadata
    sequence = [snapshot.sequence_number for snapshot in metadata.snapshots]
    assert sequence == list(range(1, writers * turns + 1)), sequence
    last = metadata.snapshots[-1].summary
    assert last["total-records"] == str(writers * turns * ROWS), last
    assert last["total-data-files"] == str(writers * turns), last


@needs_node
def test_rows_of_version_3_have_ids_of_their_own(target):
    writers, turns = 4, 2
    name = make(target, **{"format-version": "3"})
    table = f'lake."{name[0]}"."{name[1]}"'
    connections = [target.duckdb() for _ in range(writers)]

    def write(number):
        for turn in range(turns):
            connections[number].execute(
                f"INSERT INTO {table} SELECT {number}, {turn} FROM range({ROWS})")

    together(writers, write)
    assert len(counted(target, name)) == writers * turns
    total = writers * turns * ROWS
    ids = target.duckdb().sql(
        f"SELECT count(DISTINCT _row_id), min(_row_id), max(_row_id) FROM {table}").fetchone()
    assert ids == (total, 0, total - 1), ids
    answer = target.v1("GET", f"/namespaces/{name[0]}/tables/{name[1]}").json
    assert answer["metadata"]["next-row-id"] == total


@needs_node
def test_a_kill_in_the_middle_loses_and_doubles_nothing(target):
    name = make(target)
    tables = [target.catalog().load_table(name) for _ in range(4)]
    done, begun = set(), set()
    half = threading.Event()

    def write(number):
        for turn in range(100):
            begun.add((number, turn))
            try:
                tables[number].append(batch(number, turn))
            except Exception:  # pylint: disable=broad-except
                return  # the node is gone, and with it maybe the answer
            done.add((number, turn))
            if len(done) >= 12:
                half.set()

    def kill(_):
        assert half.wait(60)
        target.node.kill()

    together(5, lambda number: write(number) if number < 4 else kill(number))
    target.node.start()
    counts = counted(target, name)
    assert done <= set(counts) <= begun, (done - set(counts), set(counts) - begun)
    assert set(counts.values()) == {ROWS}, counts
    target.catalog().load_table(name).append(batch(9, 9))


def stale(target, name):
    """A table as a writer knows it who has missed a commit."""
    table = target.catalog().load_table(name)
    target.catalog().load_table(name).append(batch(0, 0))
    return table


def refused(function, *arguments):
    try:
        function(*arguments)
    except CommitFailedException:
        return
    raise AssertionError("the commit was not refused")


@needs_node
def test_only_appends_that_fit_follow(target):
    name = make(target)
    target.catalog().load_table(name).append(batch(0, 0))
    refused(stale(target, name).overwrite, batch(1, 1))
    refused(stale(target, name).delete, "turn = 0")
    table = stale(target, name)
    with target.catalog().load_table(name).update_schema() as update:
        update.add_column("more", StringType())
    refused(table.append, batch(1, 1))
    table = stale(target, name)
    with target.catalog().load_table(name).transaction() as transaction:
        transaction.set_properties({"commit.append-rebase.enabled": "false"})
    refused(table.append, batch(1, 1))
    assert set(counted(target, name)) == {(0, 0)}


@needs_node
def test_a_second_run_of_a_stream_does_not_follow(target):
    """Both runs have seen the table without the batch. Kafka Connect must look for itself."""
    name = make(target)
    epoch = {"spark.app.id": "a", "spark.sql.streaming.queryId": "q",
             "spark.sql.streaming.epochId": "0"}
    first, second = (target.catalog().load_table(name) for _ in range(2))
    first.append(batch(1, 1), epoch)
    refused(second.append, batch(1, 1), epoch)
    stale(target, name).append(batch(1, 2), {**epoch, "spark.sql.streaming.epochId": "1"})
    refused(stale(target, name).append, batch(2, 1), {"kafka.connect.offsets.c.g": '{"0":7}'})
    assert counted(target, name) == {(0, 0): 2 * ROWS, (1, 1): ROWS, (1, 2): ROWS}


@needs_node
def test_a_commit_that_followed_may_be_sent_again(target):
    """Its answer was lost: the client must not take it for refused, and delete its files."""
    name = make(target)
    table = stale(target, name)
    sent = {}
    session = table.catalog._session  # pylint: disable=protected-access
    send = session.send

    def keep(request, **more):
        if request.method == "POST" and request.url.endswith("/tables/t"):
            request.headers["Idempotency-Key"] = sent.setdefault("key", uuid7())
            sent["body"] = request.body
        return send(request, **more)

    session.send = keep
    table.append(batch(1, 1))
    path = f"/namespaces/{name[0]}/tables/{name[1]}"
    body = sent["body"] if isinstance(sent["body"], bytes) else sent["body"].encode()
    again = target.v1("POST", path, body, {"Idempotency-Key": sent["key"]})
    assert again.status == 200, again
    assert again.json["metadata"]["current-snapshot-id"] == table.metadata.current_snapshot_id
    without = target.v1("POST", path, body, {"Idempotency-Key": str(uuid.UUID(uuid7()))})
    assert without.status == 200, without
    assert len(target.catalog().load_table(name).metadata.snapshots) == 2
    assert counted(target, name) == {(0, 0): ROWS, (1, 1): ROWS}
