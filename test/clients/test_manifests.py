# SPDX-License-Identifier: Apache-2.0
"""Manifests that tarn writes, read by others: tables of PyIceberg and DuckDB get their manifests
rewritten, and nothing that a reader sees may change."""

import copy
import threading

from harness import needs_node
from test_jobs import submitted
from test_plan import SPECS, ReadOnce, make, plan, random_filter, rows_of
from test_worker import ended, workers


def entries(table):
    """All that manifests say about live files, by path."""
    table.refresh()
    snapshot = table.current_snapshot()
    found = {}
    for manifest in snapshot.manifests(table.io):
        for entry in manifest.fetch_manifest_entry(table.io):
            file = entry.data_file
            found[file.file_path] = (
                entry.snapshot_id, entry.sequence_number, entry.file_sequence_number, file.content,
                list(file.partition), file.record_count, file.file_size_in_bytes, file.file_format,
                *(dict(m or {}) for m in (
                    file.column_sizes, file.value_counts, file.null_value_counts,
                    file.nan_value_counts, file.lower_bounds, file.upper_bounds)),
                list(file.split_offsets or []), file.sort_order_id)
    return found, len(snapshot.manifests(table.io))


def rewrite(target, queue, namespace):
    task = submitted(target, kind="rewrite-manifests", queue=queue,
                     input={"warehouse": "lake", "namespace": [namespace], "table": "t"})
    done = ended(target, task)
    assert done["state"] == "done", done
    return done["result"]


def rows_of_duckdb(engine, namespace):
    return sorted(map(repr, engine.sql(f"FROM lake.{namespace}.t").fetchall()))


def filtered_rows(table, filters):
    table = copy.copy(table)
    table.io = ReadOnce(table)
    return [rows_of(table.scan(row_filter=row_filter)) for row_filter in filters]


@needs_node
def test_manifests_of_every_partition_type(target):
    queue = target.name("queue")
    with workers() as start, target.duckdb() as engine:
        start(target, queue)
        for number, (name, parts) in enumerate(SPECS.items()):
            nulls = number % 2 * 0.2  # PyIceberg cannot filter partitions that are null
            draw, table, _ = make(target, parts, nulls, writes=3, seed=len(name))
            namespace = table.name()[0]
            before, count = entries(table)
            rows = rows_of_duckdb(engine, namespace)
            filters = [random_filter(draw) for _ in range(0 if nulls else 3)]
            filtered = filtered_rows(table, filters)
            result = rewrite(target, queue, namespace)
            after, now = entries(table)
            assert (result["rewritten-manifests"], result["added-manifests"]) == (count, 1), result
            assert (count, now) == (3, 1)
            assert before == after, name
            assert rows_of_duckdb(engine, namespace) == rows, name
            assert filtered_rows(table, filters) == filtered, (name, filters)
            assert rewrite(target, queue, namespace)["commits"] == 0, "it was good already"
            summary = table.current_snapshot().summary
            assert summary["total-data-files"] == str(len(after)), summary


def check_deletes_and_row_ids(target, version):
    """Files and deletes of DuckDB; in version 3 rows have ids, too."""
    queue, namespace = target.name("queue"), target.namespace()

    def files():
        tasks = plan(target, table, {})["file-scan-tasks"]
        return sorted((t["data-file"]["file-path"], t["data-file"].get("first-row-id"),
                       len(t.get("delete-file-references", ()))) for t in tasks)

    with workers() as start, target.duckdb() as engine:
        start(target, queue)
        name = f"lake.{namespace}.t"
        engine.execute(f"CREATE TABLE {name} (a INTEGER, b VARCHAR) "
                       f"WITH ('format-version' = {version})")
        for i in range(3):
            engine.execute(f"INSERT INTO {name} SELECT i, 'x' || i FROM range({i}, {i + 50}) t(i)")
            engine.execute(f"DELETE FROM {name} WHERE a = {i * 7}")
        table = target.catalog().load_table((namespace, "t"))
        before, rows = files(), rows_of_duckdb(engine, namespace)
        rewrite(target, queue, namespace)
        assert files() == before and rows_of_duckdb(engine, namespace) == rows
    table.refresh()
    manifests = table.current_snapshot().manifests(table.io)
    assert sorted(manifest.content for manifest in manifests) == [0, 1], manifests
    assert all((first is None) == (version == 2) for _, first, _ in before), before
    assert sum(count for _, _, count in before) > 0


@needs_node
def test_manifests_of_deletes(target):
    check_deletes_and_row_ids(target, 2)


@needs_node
def test_manifests_of_deletion_vectors(target):
    check_deletes_and_row_ids(target, 3)


@needs_node
def test_manifests_are_rewritten_among_writers(target):
    """Somebody appends all the time."""
    queue = target.name("queue")
    _, table, _ = make(target, SPECS["none"], nulls=0, writes=2)
    namespace = table.name()[0]
    before = table.scan().to_arrow()
    stop = threading.Event()
    appended = []

    def write():
        own = target.catalog().load_table((namespace, "t"))
        while not stop.is_set():
            own.append(before)
            appended.append(before.num_rows)
    writer = threading.Thread(target=write)
    with workers() as start:
        start(target, queue)
        writer.start()
        try:
            results = [rewrite(target, queue, namespace) for _ in range(3)]
        finally:
            stop.set()
            writer.join()
    assert sum(result["commits"] for result in results) > 0, results
    table.refresh()
    assert table.scan().to_arrow().num_rows == before.num_rows + sum(appended)
