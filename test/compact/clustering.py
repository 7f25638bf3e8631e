# SPDX-License-Identifier: Apache-2.0
"""Declared clustering keys: what a lookup meets afterwards, and what is never rewritten."""

import io
import json

import files
import numpy as np
import pyarrow as pa
import pyarrow.parquet as pq
from lake import TASKS
from pyiceberg.types import LongType
from waiting import until

ROWS = 8192
SPAN = 10**15


def batch(dice, number, rows=ROWS):
    """The column `at` has the order of arrival."""
    return pa.table({"at": np.arange(number * rows, (number + 1) * rows),
                     "a": dice.integers(0, SPAN, rows), "b": dice.integers(0, SPAN, rows)})


def filled(lake, name, count, make=batch, is_automatic=False, **properties):
    """A table of so many files, each of the target size."""
    dice = np.random.default_rng(count)
    parts = [make(dice, number) for number in range(count)]
    table = lake.catalog.create_table(("ns", name), parts[0].schema, properties={
        "maintenance.enabled": "false", **properties})
    with table.transaction() as change:
        for part in parts:
            change.append(part)
    size = sum(task.file.file_size_in_bytes for task in table.scan().plan_files())
    lake.set(name, {"write.target-file-size-bytes": str(size // count),
                    "maintenance.enabled": str(is_automatic).lower()})
    return table.refresh(), pa.concat_tables(parts)


def met(table, rows, column):
    """The files that PyIceberg plans for a lookup, on average."""
    table.refresh()
    values = rows[column].to_pylist()[7::rows.num_rows // 16]
    return sum(len(table.scan(f"{column} == {value!r}").plan_files()) for value in values) / 16


def cluster(lake, name, *words):
    return lake.json("table", "cluster", f"ns.{name}", *words)


def is_same(lake, name, rows):
    return lake.sql(f'SELECT * FROM lake.ns.{name} ORDER BY "at"').to_pydict() == rows.to_pydict()


def layout(lake, name):
    return lake.call("GET", f"/management/v1/warehouse/lake/namespaces/ns/tables/{name}/advice")[
        "layout"]


def until_idle(lake, name):
    until(lambda: "task" not in (seen := layout(lake, name)) and not seen["is-due"],
          "automatic maintenance has nothing to do", 120)


def case_one_key(lake, _options):
    """Groups of four files need two passes, which several workers share."""
    lake.world.worker()
    table, rows = filled(lake, "t", 16)
    size = int(table.properties["write.target-file-size-bytes"])
    assert met(table, rows, "a") == 16
    assert cluster(lake, "t", "--by", "a", "--dry-run")["mode"] == "none"
    done = cluster(lake, "t", "--by", "a", "--now", "-p", f"part-size-bytes={size}",
                   "-p", f"max-file-group-size-bytes={int(4.5 * size)}")
    assert done["passes"] >= 2 and met(table, rows, "a") <= 2.5, done
    inputs = [lake.call("GET", f"{TASKS}/{each['id']}")["input"]
              for each in lake.call("GET", TASKS)["tasks"]]
    assert sum("groups" in each.get("part", {}) for each in inputs) >= 4, inputs
    assert is_same(lake, "t", rows) and table.sort_order().is_unsorted
    assert cluster(lake, "t", "--now")["rewritten-bytes"] == 0
    assert lake.compact("t")["rewritten-bytes"] == 0


def case_two_large_files(lake, _options):
    """The smallest gain that is worth a sort, and its files are not merged again for their size."""
    lake.world.worker()
    table, rows = filled(lake, "t", 2)
    assert cluster(lake, "t", "--by", "a", "--now")["passes"] == 1 and met(table, rows, "a") == 1


def case_several_keys(lake, _options):
    def with_kind(dice, number):
        return batch(dice, number).append_column("kind", [dice.choice(["x", "y"], ROWS)])
    lake.world.worker()
    table, rows = filled(lake, "t", 16, with_kind, **{"delta-log.enabled": "true"})
    cluster(lake, "t", "--by", "a,b", "--now")
    assert met(table, rows, "a") <= 7 and met(table, rows, "b") <= 7
    lake.sql("DELETE FROM lake.ns.t WHERE \"at\" = 0")
    cluster(lake, "t", "--by", "sort(kind, a)", "--now")
    assert met(table, rows, "kind") <= 9 and met(table, rows, "a") <= 3.5
    assert is_same(lake, "t", rows.slice(1)) and cluster(lake, "t", "--now")["passes"] == 0
    lake.tarn("table", "verify", "ns.t")  # This also compares the Delta log.


def case_keys_without_gain(lake, _options):
    """If a prediction fails, the same files are not sorted again."""
    def with_text(dice, number):
        texts = [f"https://example.com/{each}" for each in dice.integers(0, SPAN, ROWS)]
        return batch(dice, number).append_column("url", [texts])
    lake.world.worker()
    filled(lake, "t", 6, with_text, **{"write.metadata.metrics.column.b": "none"})
    for keys in "at", "url":
        assert cluster(lake, "t", "--by", keys, "--now")["rewritten-bytes"] == 0, keys
    assert cluster(lake, "t", "--by", "b", "--now")["passes"] == 1
    assert cluster(lake, "t", "--now")["passes"] == 0


def case_inside_one_file(lake, _options):
    """Only row groups can be skipped in a small table, whose files are too few to be merged."""
    lake.world.worker()
    rows = batch(np.random.default_rng(1), 0, 800000)
    table = lake.catalog.create_table("ns.t", rows.schema, properties={
        "maintenance.enabled": "false", "write.parquet.row-group-limit": "100000"})
    for first in range(0, rows.num_rows, 200000):
        table.append(rows.slice(first, 200000))
    assert cluster(lake, "t", "--by", "at", "--now")["passes"] == 0
    assert cluster(lake, "t", "--by", "a", "--now")["added-data-files"] == 1
    footer = pq.read_metadata(io.BytesIO(files.read(lake.data_files("t")[0])))
    bounds = [footer.row_group(at).column(1).statistics for at in range(footer.num_row_groups)]
    assert len(bounds) >= 4 and all(one.max <= next_.min for one, next_ in zip(bounds, bounds[1:]))
    assert cluster(lake, "t", "--now")["passes"] == 0
    assert cluster(lake, "t", "--by", "a,b", "--now")["passes"] == 1
    assert cluster(lake, "t", "--now")["passes"] == 0 and is_same(lake, "t", rows)


def case_other_keys(lake, _options):
    """New keys cost one rewrite."""
    lake.world.worker()
    table, _ = filled(lake, "t", 7)
    lake.set("t", {"write.target-file-size-bytes": str(
        int(table.properties["write.target-file-size-bytes"]) * 7 // 6)})
    for keys in "a", "a,b", "b":
        assert cluster(lake, "t", "--by", keys, "--now")["passes"] == 1, keys
        assert cluster(lake, "t", "--now")["passes"] == 0, keys


def case_automatic_clustering(lake, _options):
    """A policy gives the keys, which outlive a rename. A few new files wait for more."""
    lake.world.worker()
    lake.tarn("policy", "create", "ns.keys", "data-compaction", "cluster-by=a")
    lake.tarn("policy", "attach", "ns.keys", "namespace", "ns")
    table, rows = filled(lake, "t", 8, is_automatic=True)
    until_idle(lake, "t")
    assert met(table, rows, "a") == 1
    table.update_schema().rename_column("a", "key").commit()
    rows, dice = rows.rename_columns(["at", "key", "b"]), np.random.default_rng(1)
    for count, wanted in (3, 4), (6, 2):
        with table.refresh().transaction() as change:
            for _ in range(count):  # PyIceberg would split more rows into two files.
                change.append(batch(dice, 8, 6900).rename_columns(rows.column_names))
        until_idle(lake, "t")
        assert round(met(table, rows, "key")) == wanted, count
    assert cluster(lake, "t")["cluster-by"] == "key"
    assert "cluster-by" not in cluster(lake, "t", "--by", "none")


def case_wrong_keys(lake, _options):
    lake.catalog.create_table("ns.t", pa.schema(
        [*((name, pa.int64()) for name in ("price", "b", "c", "d", "auto", 'x,"y"')),
         ("tags", pa.list_(pa.string()))]))
    for keys, words in (("prize", 'did you mean "price"'), ("b,b", "twice"), ("b,", "is empty"),
                        ("zorder(b,c)", "as in `a`"), ('"b', "closing"),
                        ("price,b,c,d,auto", "at most 4"), ("tags.element", "list or map")):
        assert words in lake.tarn("table", "cluster", "ns.t", "--by", keys, code=1), keys
    lake.tarn("table", "cluster", "ns.t", "--by", "b", "--now", "-p", "bogus=1", code=1)
    assert "cluster-by" not in cluster(lake, "t")
    assert "at most 4" in lake.tarn("policy", "create", "ns.p", "data-compaction",
                                    "cluster-by=a,b,c,d,e", code=1)
    assert cluster(lake, "t", "--by", '`x,"y"` , B')["cluster-by"] == '"x,""y""", b'
    lake.table("t").update_schema().rename_column("b", "e").commit()
    lake.table("t").update_schema().add_column("b", LongType()).commit()
    assert cluster(lake, "t")["cluster-by"] == '"x,""y""", e'
    assert cluster(lake, "t", "--by", " SORT( auto ) ")["cluster-by"] == "sort(auto)"
    lake.set("t", {"maintenance.cluster-by": "gone"})
    assert 'no column "gone"' in lake.tarn("table", "advise", "ns.t")
    assert "gone" in lake.tarn("table", "cluster", "ns.t", "--now", code=1)


def case_tiny_appends(lake, _options):
    """A stream's files are merged early, without the large file before them."""
    lake.world.worker()
    dice = np.random.default_rng(1)
    table = lake.catalog.create_table("ns.t", batch(dice, 0).schema)
    table.append(batch(dice, 0, 100000))
    (large,) = lake.data_files("t")
    for count in 31, 8:
        for number in range(count):
            table.append(batch(dice, number, 10))
        until(lambda: len(lake.data_files("t")) < 6, "the tiny files are merged")
        until_idle(lake, "t")
    assert large in lake.data_files("t") and table.refresh().scan().count() == 100390
    tasks = lake.admin.call("GET", TASKS)["tasks"]
    assert sum(each["kind"] == "compact" for each in tasks) == 1, json.dumps(tasks)


def case_stream_without_sizes(lake, _options):
    """DuckDB's summaries have no sizes, and the stream does not pause for tarn to measure them."""
    def has_merged():
        engine.execute("INSERT INTO lake.ns.t FROM range(100)")
        inserts.append(100)
        return any(each.summary.operation.value == "replace"
                   for each in lake.table("t").snapshots())
    lake.world.worker()
    inserts = []
    with lake.duckdb() as engine:
        engine.execute("CREATE TABLE lake.ns.t (id BIGINT)")
        until(has_merged, "the tiny files are merged", pause=0.1)
    assert len(inserts) < 90 and lake.table("t").scan().count() == sum(inserts), len(inserts)
