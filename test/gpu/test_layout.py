# SPDX-License-Identifier: Apache-2.0
"""Advice about the layout, and the writers that follow write.layout=gpu."""

import json
import pathlib
import subprocess

import duckdb
import files
import pyarrow.parquet as pq
import runner
from node import TARN
from pages import broken_rules
from pyiceberg.types import FixedType
from machines import site
from waiting import until


def rows(count, first=0):
    return duckdb.sql(f"SELECT i AS id, (i % 7)::INT AS kind, i % 3 = 0 AS flag "
                      f"FROM range({first}, {first + count}) r(i)").to_arrow_table()


def add(lake, name, count, by_duckdb=False, **options):
    """A file of another writer, with rows that the table does not have yet."""
    table = lake.catalog.create_table_if_not_exists(("ns", name), rows(0).schema)
    path = f"{lake.world.folder}/added.parquet"
    given = rows(count, len(table.snapshots()) * 10**7)
    if by_duckdb:  # its footers do not count pages
        duckdb.from_arrow(given).write_parquet(path, row_group_size=10**6)
    else:
        pq.write_table(given, path, **options)
    path = files.write(f"{table.location()}/data/{len(table.snapshots())}.parquet",
                       files.read(path))
    table.add_files([files.url(path)])
    return path


def lay_out(lake, name, **more):
    lake.catalog.load_table(("ns", name)).transaction().set_properties(
        {"write.layout": "gpu", **more}).commit_transaction()


def total(lake, name):
    return lake.sql(f"SELECT count(*), sum(hash(id, kind, flag))::VARCHAR "
                    f"FROM lake.ns.{name}").to_pylist()


def test_advice_agrees_with_the_pages():
    with site() as lake:
        for at, (wanted, options) in enumerate((
                ([], {}), (["codec"], {"compression": "gzip"}),
                (["row-groups"], {"row_group_size": 50_000}), (["pages"], {"by_duckdb": True}),
                (["pages"], {"max_rows_per_page": 10**6, "data_page_version": "2.0"}))):
            path = add(lake, f"t{at}", 120_000, **options)
            advice = lake.json("table", "advise", f"ns.t{at}", "--for", "gpu")
            assert [rule["rule"] for rule in advice["rules"] if rule["files"]] == wanted \
                == broken_rules(path), (options, advice)
            assert advice["rewrite"]["bytes"] == files.size(path) * bool(wanted)
            assert (advice["rewrite"]["cost"] > 0) == bool(wanted)
        assert "write.layout=gpu" in lake.tarn("table", "advise", "ns.t1", "--for", "gpu")
        with lake.catalog.load_table("ns.t1").update_schema() as update:
            update.add_column("code", FixedType(4))
        assert "cannot rewrite them" in lake.tarn("table", "advise", "ns.t1", "--for", "gpu")


def test_compactions_write_the_layout():
    """With DuckDB and with Polars; into one file, into several, and sorted."""
    with site() as lake:
        for queue, flags in ("duck", []), ("polars", ["--rewriter", "polars"]):
            lake.worker("--queue", queue, *flags)
            for _ in range(2):
                add(lake, queue, 1_100_000, row_group_size=200_000)
            before = total(lake, queue)
            lay_out(lake, queue, **{"write.parquet.compression-codec": "gzip"})
            lake.sort_by(queue, "kind")
            for options, count in (({}, 1), ({"rewrite-all": True, "strategy": "sort",
                                              "target-file-size-bytes": 700_000}, 3)):
                done = lake.compact(queue, queue=queue, **options)
                assert done["added-data-files"] >= count and not done["unfit-data-files"], done
                assert not done["encoded-again-groups"], done
                assert [broken_rules(path) for path in lake.data_files(queue)
                        if broken_rules(path)] == []
                assert lake.compact(queue, queue=queue, **{"min-file-size-bytes": 0})["groups"] == 0
            assert total(lake, queue) == before


def test_maintenance_rewrites_within_its_budget():
    with site("--maintenance", "auto") as lake:
        lake.worker()
        good = add(lake, "all", 100_000)
        for name in "all", "some":
            sizes = [files.size(add(lake, name, 100_000, compression="gzip"))
                     for _ in range(3)]
        lay_out(lake, "all", **{"write.target-file-size-bytes": str(files.size(good))})
        lay_out(lake, "some", **{"maintenance.max-bytes-per-day": str(sum(sizes) - 1)})
        done = until(lambda: len(found := {
            task["input"]["table"]: task["result"]
            for task in lake.call("GET", "/management/v1/tasks")["tasks"]
            if task["kind"] == "compact" and task["state"] == "done"}) == 2 and found)
        stored = lake.data_files("all")
        assert good in stored and not any(map(broken_rules, stored)), done
        assert (done["some"]["rewritten-data-files"], done["some"]["left"]["over-limit"]) == (2, 1)
        assert not lake.json("table", "advise", "ns.all")[0]["due"]


def test_pipelines_write_the_layout():
    """Their writer, with many rows, and with long lists."""
    folder = pathlib.Path(runner.scratch("tarn-gpu-"))
    numbers = {"type": "list", "element-id": 2, "element": "int", "element-required": False}
    for kind, lines in ("long", ['{"a":1}'] * 1_200_000), (numbers, [f'{{"a":{[1] * 99}}}'] * 5000):
        (folder / "rows").write_text("\n".join(lines))
        for layout in "usual", "gpu":
            (folder / "metadata").write_text(json.dumps({
                "format-version": 2, "location": str(folder), "last-column-id": 2,
                "current-schema-id": 0, "default-spec-id": 0, "default-sort-order-id": 0,
                "schemas": [{"type": "struct", "schema-id": 0, "fields": [
                    {"id": 1, "name": "a", "type": kind, "required": False}]}],
                "partition-specs": [{"spec-id": 0, "fields": []}],
                "sort-orders": [{"order-id": 0, "fields": []}],
                "properties": {"write.layout": layout, "write.parquet.compression-codec": "gzip",
                               **({"write.parquet.row-group-size-bytes": "999"}
                                  if kind == "long" else {})}}))
            subprocess.run([pathlib.Path(TARN).parent / "test/parquet/write-rows",
                            folder / "metadata", folder / "rows", "0", "fixed"], check=True,
                           stdout=subprocess.DEVNULL)
            (path,) = folder.rglob("*.parquet")
            assert broken_rules(str(path)) == ([] if layout == "gpu" else [
                "row-groups" if kind == "long" else "pages", "codec"])
            path.unlink()
