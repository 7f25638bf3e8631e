#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Compaction and the rows: random tables, and writers that never stop. See README.md.

Usage: main.py [--seeds N] [--first SEED] [--seconds N] [CASE...]
"""

import collections
import datetime
import functools
import glob
import random
import sys
import time
import warnings
import zlib

import duckdb
from compactions import Compactions  # isort: skip (it puts test/support on the path)
import clustering
import disputes
import endings
import files
import learning
import order
import others
import pyarrow as pa
import pyarrow.parquet as pq
import runner
import storm
import tables
import unasked
from cloud_lake import CloudLake
from lake import refused
from parquet_pages import page_locations
from pyiceberg.manifest import ManifestContent
from pyiceberg.partitioning import PartitionField, PartitionSpec
from pyiceberg.schema import Schema
from pyiceberg.transforms import (BucketTransform, DayTransform, IdentityTransform,
                                  TruncateTransform)
from pyiceberg.types import LongType, NestedField, StringType, TimestampType
from pyiceberg.utils.datetime import datetime_to_micros
from world import PRODUCTION

OPTIONS = ({}, {"rewrite-all": True}, {"min-input-files": 2}, {"min-row-group-size-bytes": 0},
           {"min-row-group-size-bytes": 0, "rewrite-all": True},
           {"rewrite-all": True, "where": "id > 20 OR part IS NULL"},
           {"output-spec-id": "current"})


def multiset(table):
    """The rows, whatever their order; floats by their text, so that NaN is itself."""
    columns = [map(repr, column.to_pylist()) for column in table.columns]
    return collections.Counter(zip(*columns))


def read(lake, made):
    """What each engine reads; one that cannot read such a table is left out."""
    found = {}
    try:
        found["PyIceberg"] = multiset(made.table.scan().to_arrow())
    except ValueError as error:
        assert "equality deletes" in str(error), error
    try:
        found["DuckDB"] = multiset(lake.sql(f"SELECT * FROM lake.ns.{made.name}"))
    except duckdb.Error:
        assert found, f"nobody can read {made.name}"
    return found


def lineage(lake, made):
    """Ids and last changes of rows (version 3), as DuckDB reads them."""
    if made.version < 3:
        return None
    return multiset(lake.sql(
        f"SELECT id, _row_id, _last_updated_sequence_number FROM lake.ns.{made.name}"))


def internal(value):
    """As transforms take it."""
    return datetime_to_micros(value) if isinstance(value, datetime.datetime) else value


def check_partitions(table):
    """All files lie in the table's current spec, and each row where it belongs."""
    spec, schema = table.spec(), table.schema()
    fields = [(schema.find_field(field.source_id), field.transform) for field in spec.fields]
    for manifest in table.current_snapshot().manifests(table.io):
        if manifest.content != ManifestContent.DATA:
            continue
        for entry in manifest.fetch_manifest_entry(table.io):
            path, partition = entry.data_file.file_path, entry.data_file.partition
            rows = pq.read_table(files.opened(path))
            values = zip(*(map(internal, rows[column.name].to_pylist()) for column, _ in fields))
            found = {tuple(transform.transform(column.field_type)(value)
                           for (column, transform), value in zip(fields, row)) for row in values}
            assert manifest.partition_spec_id == spec.spec_id, (manifest, spec)
            assert not fields or found == {tuple(partition[i] for i in range(len(fields)))}, (
                path, partition, found)


def check_random_table(lake, seed, version):
    """One table, compacted in one of several ways: the same rows before and after."""
    made = tables.RandomTable(seed, lake, version)
    made.grow(6)
    before, rows = read(lake, made), lineage(lake, made)
    count = len(list(made.table.inspect.files()["file_path"]))
    options = dict(random.Random(seed).choice(OPTIONS))
    if "output-spec-id" in options:
        options["output-spec-id"] = made.table.spec().spec_id
    done = lake.compact(made.name, **options)
    after = read(lake, made)
    for engine in before:
        assert after[engine] == before[engine], f"{engine} reads other rows: {done}"
    assert lineage(lake, made) == rows, "row ids have changed"
    assert done["lost-groups"] == 0 and done["refused-data-files"] == 0, done
    if "output-spec-id" in options:
        check_partitions(made.table)
    return count, done


def case_random_tables(lake, options):
    """Random tables of all format versions."""
    worker = lake.world.worker()
    for seed in range(options.first, options.first + options.seeds):
        for version in (1, 2, 3):
            try:
                count, done = check_random_table(lake, seed, version)
            except Exception:
                print(f"seed {seed}, version {version}", flush=True)
                raise
            print(f"  seed {seed} v{version}: {count} files, {done['rewritten-data-files']} into "
                  f"{done['added-data-files']}", flush=True)
    worker.terminate()


def case_page_index(lake, _options):
    """Filters go on skipping pages in files that were joined, however large their page index is."""
    schema = Schema(NestedField(1, "id", LongType(), False))
    lake.catalog.create_table(("ns", "pages"), schema)
    worker = lake.world.worker()
    for first in (0, 100000, 200000):
        rows = pa.table({"id": pa.array(range(first, first + 100000), pa.int64())})
        tables.append_pages(lake.catalog.load_table(("ns", "pages")), rows)
    done = lake.compact("pages", **{"min-input-files": 2, "min-row-group-size-bytes": 0})
    worker.terminate()
    table = lake.catalog.load_table(("ns", "pages"))
    (path,) = table.inspect.files()["file_path"].to_pylist()
    footer = pq.read_metadata(files.opened(path))
    assert done["rewritten-data-files"] == 3 and footer.num_row_groups == 3, (done, footer)
    assert all(footer.row_group(i).column(0).has_offset_index for i in range(3)), "no page index"
    found = lake.sql("SELECT id FROM lake.ns.pages WHERE id BETWEEN 199999 AND 200001")
    assert sorted(found["id"].to_pylist()) == [199999, 200000, 200001]


def case_offset_index(lake, _options):
    """DuckDB's files get one, unless a list has several pages. Each page ends with the id of the
    row before the next one."""
    worker = lake.world.worker()
    for name, tags, is_indexed in ("flat", None, True), ("lists", [1, 2, 3], False):
        rows = pa.table({"id": range(9000), "s": [{"word": "a"}, None] * 4500})
        if tags:
            rows = rows.append_column("tags", pa.array([tags] * 9000))
        table = lake.catalog.create_table(("ns", name), rows.schema, properties={
            "maintenance.enabled": "false", "write.parquet.page-size-bytes": "2048",
            "write.parquet.compression-codec": "uncompressed"})
        table.append(rows)
        lake.compact(name, **{"rewrite-all": True, "min-row-group-size-bytes": 1 << 30})
        (task,) = table.refresh().scan().plan_files()
        path = f"{lake.world.folder}/copy.parquet"
        files.write(path, content := files.read(task.file.file_path))
        assert task.file.file_size_in_bytes == len(content)
        assert table.scan().to_arrow().to_pylist() == rows.to_pylist()
        assert lake.sql(f"SELECT id FROM lake.ns.{name} WHERE id = 8000").num_rows == 1
        assert pq.read_metadata(path).row_group(0).column(0).has_offset_index == is_indexed
        if is_indexed:
            pages = page_locations(path)[0]
            ends = [int.from_bytes(content[at + size - 8:at + size], "little") + 1
                    for at, size, _ in pages]
            assert len(pages) > 3 and [0, *ends[:-1]] == [first for _, _, first in pages], pages
    worker.terminate()


def case_imported(lake, _options):
    """Files of others without field-ids, known by names, are read as before in version 3, too."""
    schema = Schema(NestedField(1, "id", LongType(), False),
                    NestedField(2, "text", StringType(), False))
    table = lake.catalog.create_table(("ns", "imported"), schema)
    paths = [f"{table.location()}/data/{number}.parquet" for number in range(6)]
    for number, path in enumerate(paths):
        ids = range(number * 1000, number * 1000 + 1000)
        with table.io.new_output(path).create() as out:
            pq.write_table(pa.table({"id": pa.array(ids, pa.int64()),
                                     "text": [f"Zürich {i}" for i in ids]}), out)
    table.add_files(paths)
    lake.upgrade("imported")
    before = multiset(table.refresh().scan().to_arrow())
    worker = lake.world.worker()
    mapping = table.properties["schema.name-mapping.default"]
    table.transaction().remove_properties("schema.name-mapping.default").commit_transaction()
    for options in {}, {"min-row-group-size-bytes": 0}:  # neither decoded nor copied
        done = lake.compact("imported", **options)
        assert done["refused-data-files"] == 6 and done["added-data-files"] == 0, done
    table.transaction().set_properties(
        {"schema.name-mapping.default": mapping}).commit_transaction()
    done = lake.compact("imported", **{"min-row-group-size-bytes": 0})
    worker.terminate()
    assert done["rewritten-data-files"] == 6 and done["refused-data-files"] == 0, done
    (path,) = table.refresh().inspect.files()["file_path"].to_pylist()
    fields = pq.read_schema(files.opened(path))
    assert all(b"PARQUET:field_id" in (field.metadata or {}) for field in fields), fields
    assert multiset(table.scan().to_arrow()) == before
    assert multiset(lake.sql("SELECT * FROM lake.ns.imported")) == before


def case_fixed_point(lake, _options):
    """Whatever the target and the rows are like, a second run finds nothing to do."""
    dice = random.Random(7)
    worker = lake.world.worker()
    schema = Schema(NestedField(1, "id", LongType(), False),
                    NestedField(2, "text", StringType(), False))
    for number, (target, rows, width) in enumerate((
            (1000, 3000, 100), (100000, 700, 3000), (100000, 9000, 50), (1 << 20, 15000, 100))):
        name = f"fixed_{number}"
        table = lake.catalog.create_table(("ns", name), schema)
        for _ in range(6):
            count = dice.randrange(rows, rows * 2)
            texts = [dice.randbytes(width // 2).hex() for _ in range(count)]
            table.append(pa.table({"id": pa.array(range(count)), "text": texts}))
        with table.transaction() as change:
            change.set_properties({"write.target-file-size-bytes": str(target)})
        first, second = lake.compact(name), lake.compact(name)
        print(f"  target {target}: {first['rewritten-data-files']} files into "
              f"{first['added-data-files']}", flush=True)
        assert second["groups"] == 0, (target, rows, width, first, second)
    worker.terminate()


LATE_FILES, LATE_ROWS = 6, 150000


def partition_by(lake, name, transform):
    """A table's new files lie in partitions of `value`."""
    table = lake.catalog.load_table(("ns", name))
    with table.update_spec() as update:
        for field in table.spec().fields:
            update.remove_field(field.name)
        update.add_field("value", transform, f"by_{len(table.specs())}")


def check_late_delete(lake, worker, version, how, **options):
    """Rows that go while the worker is between its plan and its commit stay away."""
    name = f"late_{version}_{how}"
    with lake.duckdb() as engine:
        engine.execute(f"CREATE TABLE lake.ns.{name} (id BIGINT, value BIGINT) "
                       f"WITH ('format-version'='{version}')")
        if how == "part":  # DuckDB deletes nothing where only some files have partitions
            partition_by(lake, name, TruncateTransform(500))
        for part in range(LATE_FILES):
            first = part * LATE_ROWS
            engine.execute(f"INSERT INTO lake.ns.{name} SELECT i, (hash(i) % 1000)::BIGINT "
                           f"FROM range({first}, {first + LATE_ROWS}) r(i)")
        engine.execute(f"DELETE FROM lake.ns.{name} WHERE id % 1000 = 7")
        if how == "sort":
            lake.sort_by(name, "value")
        if how == "part":
            partition_by(lake, name, BucketTransform(4))
            # DuckDB now deletes in the wrong spec. Older releases have accepted such deletes, so a
            # compaction must still apply them.
            lake.set(name, {"commit.revive-deleted-rows.enabled": "true"})
        task = lake.submit(name, **options)
        while lake.call("GET", f"/management/v1/tasks/{task}")["state"] == "queued":
            time.sleep(0.002)
        time.sleep(0.03)
        worker.pause()
        try:
            engine.execute(f"DELETE FROM lake.ns.{name} WHERE id % 1000 = 8 OR id = 1")
        finally:
            worker.resume()
    done = lake.wait(task)
    left = [i for i in range(LATE_FILES * LATE_ROWS) if i % 1000 not in (7, 8) and i != 1]
    found = lake.sql(f"SELECT id FROM lake.ns.{name} ORDER BY id")["id"].to_pylist()
    assert found == left, f"{name}: {len(found)} rows instead of {len(left)}: {done}"
    assert sorted(lake.catalog.load_table(("ns", name)).scan().to_arrow()["id"].to_pylist()) \
        == left, f"{name}: PyIceberg reads other rows"
    again = lake.sql(f"DELETE FROM lake.ns.{name} WHERE id = 0; SELECT count(*) AS n "
                     f"FROM lake.ns.{name}")["n"].to_pylist()
    assert again == [len(left) - 1], f"{name}: the next delete brings rows back"
    print(f"  {name}: {done['commit-retries']} commits made again, {done['lost-groups']} groups "
          f"planned anew, {done['rewritten-data-files']} files into {done['added-data-files']}",
          flush=True)
    return done


def case_late_deletes(lake, _options):
    """A delete between plan and commit follows its rows into the new file."""
    worker = lake.world.worker()
    decode = {"min-row-group-size-bytes": 1 << 40}
    small = {**decode, "rewrite-all": True, "target-file-size-bytes": 1000000}
    done = [check_late_delete(lake, worker, 3, "small", **small),
            check_late_delete(lake, worker, 3, "splice"),
            check_late_delete(lake, worker, 3, "rewrite", **decode),
            check_late_delete(lake, worker, 2, "rewrite", **decode),
            check_late_delete(lake, worker, 3, "sort", **{"strategy": "sort"}),
            check_late_delete(lake, worker, 2, "part", **{"output-spec-id": 2})]
    assert all(each["lost-groups"] == 0 for each in done), done
    assert done[0]["added-data-files"] > 1, done[0]
    assert sum(each["commit-retries"] for each in done) > 0, "no delete came in time"
    worker.terminate()


def stop_in_rewrite(lake, worker, task):
    """Stops the worker once it has brought the files that it rewrites. On a busy machine it may
    have done its task by then."""
    deadline = time.monotonic() + 60
    while not glob.glob(f"{lake.world.folder}/scratch/**/in-0.parquet", recursive=True) and \
            lake.call("GET", f"/management/v1/tasks/{task}")["state"] != "done":
        assert time.monotonic() < deadline, "nothing is rewritten"
        time.sleep(0.001)
    worker.pause()


def case_late_keys(lake, _options):
    """A delete by equality comes while the rows are on their way to another partition spec."""
    worker = lake.world.worker()
    lost = any(check_late_keys(lake, worker, f"keys_{turn}") for turn in range(5))
    worker.terminate()
    assert lost, "the delete never came in time"


def check_late_keys(lake, worker, name):
    """Whether the worker had to give its group up."""
    schema = Schema(NestedField(1, "id", LongType(), False),
                    NestedField(2, "part", LongType(), False))
    table = lake.catalog.create_table(("ns", name), schema, partition_spec=PartitionSpec(
        PartitionField(2, 1000, IdentityTransform(), "part_of")))
    for part in range(LATE_FILES):
        table.append(pa.table({"id": range(part * LATE_ROWS, (part + 1) * LATE_ROWS),
                               "part": [part] * LATE_ROWS}))
    with table.update_spec() as update:
        update.remove_field("part_of")
    task = lake.submit(name, **{"output-spec-id": table.refresh().spec().spec_id})
    stop_in_rewrite(lake, worker, task)
    try:
        tables.write_equality_delete(table, [5, LATE_ROWS + 7])
    finally:
        worker.resume()
    done = lake.wait(task)
    found = lake.sql("SELECT count(*) AS n, count(*) FILTER (id IN (5, 150007)) AS gone "
                     f"FROM lake.ns.{name}").to_pylist()
    assert found == [{"n": LATE_FILES * LATE_ROWS - 2, "gone": 0}], (found, done)
    return done["lost-groups"] == 1


def case_other_history(lake, _options):
    """While a worker rewrites, main is set to an older snapshot beside the one it has planned on:
    what is deleted there stays deleted."""
    worker = lake.world.worker()
    for check in check_other_history, check_earlier_data:
        in_time = any(check(lake, worker, f"{check.__name__}_{turn}") for turn in range(5))
        assert in_time, f"{check.__name__}: main was never set in time"
    worker.terminate()


def check_other_history(lake, worker, name):
    """Whether the worker had to give its group up."""
    with lake.duckdb() as engine:
        engine.execute(f"CREATE TABLE lake.ns.{name} (id BIGINT) WITH ('format-version'='2')")
        for part in range(LATE_FILES):
            engine.execute(f"INSERT INTO lake.ns.{name} SELECT i FROM "
                           f"range({part * LATE_ROWS}, {(part + 1) * LATE_ROWS}) r(i)")
    table = lake.catalog.load_table(("ns", name))
    before = table.current_snapshot().snapshot_id
    lake.sql(f"DELETE FROM lake.ns.{name} WHERE id % 1000 = 8")
    beside = table.refresh().current_snapshot().snapshot_id
    lake.set_main(name, before)
    table.refresh().append(pa.table({"id": pa.array([], pa.int64())}))  # newer than `beside`
    task = lake.submit(name, **{"min-row-group-size-bytes": 1 << 40})
    stop_in_rewrite(lake, worker, task)
    try:
        lake.set_main(name, beside)
    finally:
        worker.resume()
    done = lake.wait(task)
    found = lake.sql(f"SELECT id FROM lake.ns.{name}")["id"].to_pylist()
    left = [i for i in range(LATE_FILES * LATE_ROWS) if i % 1000 != 8]
    assert sorted(found) == left, f"{len(found)} rows instead of {len(left)}: {done}"
    return done["lost-groups"] == 1


def check_earlier_data(lake, worker, name):
    """Data comes back to which a delete applies that applied to nothing in the plan: whether that
    delete was still there when the worker was done."""
    schema = Schema(NestedField(1, "id", LongType(), False),
                    NestedField(2, "part", LongType(), False))
    table = lake.catalog.create_table(("ns", name), schema, partition_spec=PartitionSpec(
        PartitionField(2, 1000, IdentityTransform(), "part_of")))
    for part in range(LATE_FILES):
        table.append(pa.table({"id": range(part * LATE_ROWS, (part + 1) * LATE_ROWS),
                               "part": [int(part > 0)] * LATE_ROWS}))
    tables.write_equality_delete(table, [5], partition=[0])
    before = table.refresh().current_snapshot().snapshot_id
    lake.compact(name, where="part = 0", **{"rewrite-all": True})
    task = lake.submit(name, **{"min-input-files": 2, "min-row-group-size-bytes": 1 << 40})
    stop_in_rewrite(lake, worker, task)
    try:
        lake.set_main(name, before)
    finally:
        worker.resume()
    done = lake.wait(task)
    found = lake.sql(f"SELECT count(*) AS n FROM lake.ns.{name}")["n"].to_pylist()
    assert found == [LATE_FILES * LATE_ROWS - 1], (found, done)
    return done["removed-delete-files"] == 0


def case_upgraded(lake, _options):
    """While a worker rewrites an upgraded table, others give its rows ids or bring some back."""
    worker = lake.world.worker()
    for check in check_new_ids, check_back_again:
        lost = any(check(lake, worker, f"{check.__name__}_{turn}") for turn in range(5))
        assert lost, f"{check.__name__}: nobody came in time"
    check_many_groups(lake, "many", 300)
    worker.terminate()


def upgraded(lake, name, change=lambda table: None):
    """A table of version 3 with files of version 2, and the snapshot before the change."""
    with lake.duckdb() as engine:
        engine.execute(f"CREATE TABLE lake.ns.{name} (id BIGINT) WITH ('format-version'='2')")
        for part in range(LATE_FILES):
            engine.execute(f"INSERT INTO lake.ns.{name} SELECT i FROM "
                           f"range({part * LATE_ROWS}, {(part + 1) * LATE_ROWS}) r(i)")
    table = lake.catalog.load_table(("ns", name))
    before = table.current_snapshot().snapshot_id
    change(table)
    lake.upgrade(name)
    return before


def check_new_ids(lake, worker, name):
    """The next commit gives ids to all rows, and they stay."""
    upgraded(lake, name)
    task = lake.submit(name, **{"min-row-group-size-bytes": 1 << 40})
    stop_in_rewrite(lake, worker, task)
    try:
        lake.sql(f"INSERT INTO lake.ns.{name} VALUES (-1)")
        before = lake.sql(f"SELECT id, _row_id FROM lake.ns.{name} ORDER BY id")
    finally:
        worker.resume()
    done = lake.wait(task)
    assert lake.sql(f"SELECT id, _row_id FROM lake.ns.{name} ORDER BY id").equals(before), done
    return done["lost-groups"] == 1


def check_many_groups(lake, name, groups):
    """What takes several commits is planned anew after the first, which gives ids to all rows."""
    schema = Schema(NestedField(1, "id", LongType(), False),
                    NestedField(2, "part", LongType(), False))
    table = lake.catalog.create_table(("ns", name), schema, partition_spec=PartitionSpec(
        PartitionField(2, 1000, IdentityTransform(), "part_of")))
    for turn in range(2):
        table.append(pa.table({"id": range(turn * groups, (turn + 1) * groups),
                               "part": list(range(groups))}))
    lake.upgrade(name)
    done = lake.compact(name, **{"min-input-files": 2})
    assert (done["rewritten-data-files"], done["lost-groups"]) == (2 * groups, 0), done
    found = lake.sql(f"SELECT id, _row_id FROM lake.ns.{name}")
    assert sorted(found["id"].to_pylist()) == list(range(2 * groups)), done
    assert len(set(found["_row_id"].to_pylist())) == 2 * groups, done


def check_back_again(lake, worker, name):
    """A delete by equality is rolled back, then another row is deleted by a vector."""
    before = upgraded(lake, name, lambda table: tables.write_equality_delete(table, [5]))
    lake.sql(f"INSERT INTO lake.ns.{name} VALUES (-1)")
    task = lake.submit(name, **{"min-row-group-size-bytes": 1 << 40})
    stop_in_rewrite(lake, worker, task)
    try:
        lake.set_main(name, before)
        lake.sql(f"DELETE FROM lake.ns.{name} WHERE id = 3")
    finally:
        worker.resume()
    done = lake.wait(task)
    found = lake.sql(f"SELECT id FROM lake.ns.{name} WHERE id < 10 ORDER BY id")["id"].to_pylist()
    assert found == [0, 1, 2, 4, 5, 6, 7, 8, 9], (found, done)
    return done["lost-groups"] == 1


def case_where(lake, _options):
    """Only files that may hold the rows that were asked for, by partition and by bounds."""
    schema = Schema(NestedField(1, "id", LongType(), False),
                    NestedField(2, "at", TimestampType(), False))
    lake.catalog.create_table(("ns", "events"), schema, partition_spec=PartitionSpec(
        PartitionField(2, 1000, DayTransform(), "day")))
    with lake.duckdb() as engine:
        for number in range(9):
            engine.execute(f"INSERT INTO lake.ns.events VALUES ({number}, "
                           f"'2026-12-0{1 + number // 3} 10:00')")
    before = multiset(lake.sql("SELECT * FROM lake.ns.events"))
    worker = lake.world.worker()
    planned = lake.json("table", "compact", "ns.events", "--dry-run", "-p", "min-input-files=2",
                        "--where", "at >= '2026-12-02' AND id != 100")
    assert (planned["rewritten-data-files"], planned["data-files"]) == (6, 9), planned
    done = lake.compact("events", where="at >= '2026-12-03'", **{"min-input-files": 2})
    assert (done["rewritten-data-files"], done["unmatched-data-files"]) == (3, 6), done
    done = lake.compact("events", where={"type": "lt", "term": "ID", "value": 2},
                        **{"min-input-files": 2})
    assert (done["rewritten-data-files"], done["data-files"]) == (2, 7), done
    worker.terminate()
    with refused("a value"):
        lake.tarn("table", "compact", "ns.events", "--where", "id = ")
    assert multiset(lake.sql("SELECT * FROM lake.ns.events")) == before


def case_output_spec(lake, _options):
    """Files of an old partition spec go to the current one, row by row, with their deletes."""
    worker = lake.world.worker()
    for version in (2, 3):
        name = f"respec_{version}"
        with lake.duckdb() as engine:
            engine.execute(f"CREATE TABLE lake.ns.{name} (id BIGINT, moment TIMESTAMP, "
                           "city VARCHAR, price DECIMAL(9, 2)) "
                           f"WITH ('format-version'='{version}')")
            for part in range(3):
                engine.execute(
                    f"INSERT INTO lake.ns.{name} SELECT i, TIMESTAMP '2026-12-01' + to_hours(i), "
                    "CASE WHEN i % 7 > 0 THEN 'city ' || i % 7 END, i / 10 "
                    f"FROM range({part * 40}, {part * 40 + 70}) r(i)")
            engine.execute(f"DELETE FROM lake.ns.{name} WHERE id % 10 = 3")
        table = lake.catalog.load_table(("ns", name))
        with table.update_spec() as update:
            update.add_field("id", BucketTransform(3), "bucket")
            update.add_field("moment", DayTransform(), "day")
            update.add_field("city", IdentityTransform(), "city")
            update.add_field("price", TruncateTransform(300), "price_from")
        before = multiset(lake.sql(f"SELECT * FROM lake.ns.{name}"))
        planned = lake.compact(name, **{"output-spec-id": 1, "dry-run": True})
        assert planned["rewritten-data-files"] == 3, planned
        done = lake.compact(name, **{"output-spec-id": "1"})
        assert multiset(lake.sql(f"SELECT * FROM lake.ns.{name}")) == before, done
        assert done["rewritten-data-files"] == 3 and done["added-data-files"] > 50, done
        check_partitions(table.refresh())
        again = lake.compact(name, **{"output-spec-id": 1, "min-input-files": 100})
        assert again["groups"] == 0, again
    worker.terminate()


def case_refused(lake, _options):
    """What no commit could change is told before files are written for it."""
    schema = Schema(NestedField(1, "id", LongType(), False))
    table = lake.catalog.create_table(("ns", "old"), schema)
    for number in range(2):
        table.append(pa.table({"id": pa.array([number], pa.int64())}))
    lake.copy_table(table, "newer", {"format-version": 4, "next-row-id": 0})
    worker = lake.world.worker()
    task = lake.submit("newer", **{"min-input-files": 2})
    deadline = time.monotonic() + 60
    while (found := lake.call("GET", f"/management/v1/tasks/{task}"))["state"] != "parked":
        assert found["state"] != "done" and time.monotonic() < deadline, found
        time.sleep(0.02)
    worker.terminate()
    written = files.matching(f"{table.location()}*/data/compact-*")
    assert "format version 4" in str(found) and not written, (found, written)


def case_foreign_deletes(lake, _options):
    """Files whose deletes cannot be read stay as they are, and the others are put together."""
    lake.sql("CREATE TABLE lake.ns.mixed (id BIGINT) WITH ('format-version'='2')")
    table = lake.catalog.load_table(("ns", "mixed"))
    for number in range(2):
        table.append(pa.table({"id": pa.array([number], pa.int64())}))
    tables.write_equality_delete(table, [1], tables.FileFormat.AVRO)
    worker = lake.world.worker()
    done = lake.compact("mixed", **{"min-input-files": 2})
    worker.terminate()
    assert done["refused-data-files"] == 2 and "AVRO" in done["reason"], done


def case_deletes_behind_the_end(lake, _options):
    """A delete of a row that its file does not have deletes no row of the file that comes next."""
    table = lake.catalog.create_table(("ns", "ends"), Schema(NestedField(1, "id", LongType())))
    for first in (0, 1000, 2000):
        table.append(pa.table({"id": pa.array(range(first, first + 1000), pa.int64())}))
    lake.upgrade("ends")
    lake.sql("DELETE FROM lake.ns.ends WHERE id = 1999")
    (path,) = files.matching(f"{table.location()}/data/*.puffin")
    content = files.read(path)
    size = int.from_bytes(content[4:8], "big")
    vector = content[8:8 + size]
    assert vector.endswith((999).to_bytes(2, "little")), vector
    vector = vector[:-2] + (1005).to_bytes(2, "little")
    files.write(path, content[:8] + vector + zlib.crc32(vector).to_bytes(4, "big")
                + content[12 + size:])
    assert lake.sql("SELECT count(*) AS n FROM lake.ns.ends").to_pylist() == [{"n": 3000}]
    worker = lake.world.worker()
    done = lake.compact("ends", **{"min-input-files": 2, "min-row-group-size-bytes": 0})
    worker.terminate()
    found = lake.sql("SELECT id FROM lake.ns.ends ORDER BY id")["id"].to_pylist()
    assert done["rewritten-data-files"] == 3, done
    assert found == list(range(3000)), (set(range(3000)) - set(found), done)


def case_storm(lake, options):
    """Writers, compactions, and workers that are killed and paused."""
    for version in (2, 3):
        name = f"storm_{version}"
        lake.sql(f"CREATE TABLE lake.ns.{name} (id BIGINT, value BIGINT) "
                 f"WITH ('format-version'='{version}')")
        weather = storm.Weather(options.seconds)
        nemesis = storm.Nemesis(lake, weather, seed=version)
        writers = [storm.Writer(lake, name, number, weather, version) for number in (1, 2)]
        weather.writers = writers
        for thread in (nemesis, *writers):
            thread.start()
        results = []
        while weather.is_stormy():
            results.append(lake.insist(lake.submit(name, **{"min-input-files": 2})))
        for thread in (nemesis, *writers):
            thread.join(180)
            assert getattr(thread, "error", None) is None, thread.error
        results.append(lake.compact(name, **{"rewrite-all": True}))
        check_storm(lake, name, writers, results, nemesis)


def check_storm(lake, name, writers, results, nemesis):
    """Every row once, with its last value."""
    wanted = {key: value for writer in writers for key, value in writer.rows.items()}
    rows = lake.sql(f"SELECT id, value FROM lake.ns.{name}").to_pylist()
    found = {row["id"]: row["value"] for row in rows}
    assert len(rows) == len(found), f"{len(rows) - len(found)} rows are there twice"
    assert found == wanted, (f"{len(wanted.keys() - found.keys())} rows lost, "
                             f"{len(found.keys() - wanted.keys())} came back")
    scan = lake.catalog.load_table(("ns", name)).scan().to_arrow()
    assert multiset(scan) == multiset(lake.sql(f"SELECT id, value FROM lake.ns.{name}"))
    total = collections.Counter()
    for result in results:
        total.update({key: value for key, value in result.items() if isinstance(value, int)})
    assert total["rewritten-data-files"] > 0, results
    print(f"  {name}: {len(rows)} rows by {sum(w.done for w in writers)} commits; "
          f"{len(results)} runs compacted {total['rewritten-data-files']} files into "
          f"{total['added-data-files']}, "
          f"{total['commit-retries']} commits made again, {total['lost-groups']} groups planned "
          f"anew; {nemesis.kills} workers killed, {nemesis.pauses} paused", flush=True)


CASES = {"random_tables": case_random_tables, "page_index": case_page_index,
         "offset_index": case_offset_index, "imported": case_imported,
         "fixed_point": case_fixed_point, "late_deletes": case_late_deletes,
         "late_keys": case_late_keys, "upgraded": case_upgraded,
         "other_history": case_other_history, "where": case_where,
         "output_spec": case_output_spec, "refused": case_refused,
         "foreign_deletes": case_foreign_deletes,
         "deletes_behind_the_end": case_deletes_behind_the_end,
         "unread_statistics": others.case_unread_statistics,
         "version_1": others.case_version_1, "refused_files": others.case_refused_files,
         "denied_outputs": others.case_denied_outputs,
         "refused_in_turn": others.case_refused_in_turn,
         "plain_paths": others.case_plain_paths, "idle_deletes": others.case_idle_deletes,
         "repeated_types": others.case_repeated_types,
         "disputes": disputes.case_disputes, "alike": disputes.case_alike,
         "reused_name": disputes.case_reused_name,
         "name_of_a_dropped_column": disputes.case_name_of_a_dropped_column,
         "disputed_among_others": disputes.case_disputed_among_others,
         "default_of_a_dropped_key": disputes.case_default_of_a_dropped_key,
         "rewrite_of_an_engine": disputes.case_rewrite_of_an_engine,
         "order_of_arrival": order.case_order_of_arrival,
         "declared_order": order.case_declared_order,
         "order_that_cannot_be_kept": order.case_order_that_cannot_be_kept,
         "append_behind_maintenance": order.case_append_behind_maintenance,
         "manifests_of_any_writer": order.case_manifests_of_any_writer,
         "changed_partitions": unasked.case_changed_partitions,
         "unread_deletes": unasked.case_unread_deletes, "budget": unasked.case_budget,
         "killed_at_the_end": endings.case_killed_at_the_end,
         "lost_answer": endings.case_lost_answer, "plain_end": endings.case_plain_end,
         "lost_race": endings.case_lost_race, "one_result": endings.case_one_result,
         "checkpoint": endings.case_checkpoint,
         "other_checkpoint": endings.case_other_checkpoint,
         "storm": case_storm,
         **{f"{module.__name__}.{name.removeprefix('case_')}": case
            for module in (clustering, learning) for name, case in vars(module).items()
            if name.startswith("case_")}}


# These need local paths, the files of another table or a worker's fence, which access control
# forbids.
IN_A_FOLDER = (others.case_denied_outputs, others.case_plain_paths, case_refused,
               disputes.case_rewrite_of_an_engine)
CASE_LIMIT_S = 600  # many times what a case needs


def run_case(case, options):
    """In a lake of its own."""
    with Compactions(is_production=PRODUCTION and case not in IN_A_FOLDER) as lake:
        case(lake, options)


def small_files_at_once():
    """It needs a store that counts rounds, and so a lake of another kind."""
    with CloudLake() as lake:
        table = lake.iceberg_table("t").append(files=400)
        count = lake.count(lambda: lake.tarn("table", "compact", table.name))
        assert len(lake.catalog.load_table(table.name).scan().plan_files()) == 1
        assert count.requests >= 400 and count.rounds <= 25, count


def main():
    """Runs the cases."""
    parser = runner.parser(__doc__)
    parser.add_argument("--seeds", type=int, default=2)
    parser.add_argument("--first", type=int, default=1)
    parser.add_argument("--seconds", type=float, default=4)
    options = parser.parse_args()
    warnings.filterwarnings("ignore")
    tests = {name: functools.partial(run_case, case, options) for name, case in CASES.items()}
    tests["small_files_at_once"] = small_files_at_once
    tests["learning.auto_over_weeks"] = learning.auto_over_weeks
    return runner.main(tests, options,
                       limit_s=CASE_LIMIT_S + int(2 * options.seconds + 30 * options.seeds))


if __name__ == "__main__":
    sys.exit(main())
