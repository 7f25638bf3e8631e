#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Work on a large table follows the change, and many workers share it. See README.md."""

import collections
import functools
import json
import os
import subprocess
import sys
import time
import warnings

import large
import pyarrow as pa
import runner
from compactions import Compactions
from lake import Parked
from node import stop_all
from pyiceberg.types import LongType
from waiting import until

FILES = 300000  # with more delete files than a scan reads at once


def tarn(lake, *words):
    return subprocess.run([lake.world.binary, *words, "--uri", lake.uri], check=True,
                          stdout=subprocess.PIPE, text=True).stdout


def test_one_changed_partition(lake):
    table = large.make(lake, "t", FILES)
    since, size = table.current_snapshot().sequence_number, large.manifest_bytes(table)
    small = large.add_small_files(table, 6)
    worst = json.loads(tarn(lake, "table", "partitions", "ns.t", "-o", "json"))
    assert sum(each["files"] for each in worst) == FILES + 6
    assert sum(each["delete-files"] for each in worst) == FILES // large.DELETE_EVERY
    assert (worst[0]["partition"], worst[0]["surplus-files"]) == ("day=1000/shard=0", 5), worst[0]

    before = large.bytes_read(lake.world.nodes[0])
    large.expire(lake, table, [])
    assert large.bytes_read(lake.world.nodes[0]) - before < size / 20

    worker = lake.world.worker()
    lake.compact("t", where="day = -1")  # the program has been read from the disk
    before = large.bytes_read(worker)
    done = lake.compact("t", limits={"since-sequence-number": since})
    assert (done["rewritten-data-files"], done["added-data-files"]) == (6, 1), done
    assert large.bytes_read(worker) - before < size / 100
    large.expire(lake, table, small)
    assert table.refresh().scan(row_filter="day = 1000").to_arrow().num_rows == 6


def test_expiry_keeps_a_file_with_two_entries(lake):
    """An old entry has a wrong day. A later one has the right day, and is rolled back."""
    table = large.make(lake, "t", FILES)
    empty = table.current_snapshot()
    (kept,) = large.add_small_files(table, 1)
    (task,) = table.scan(row_filter="day = 1000").plan_files()

    def add_as(day):
        task.file.partition[0] = day
        with table.transaction() as change, change.update_snapshot().fast_append() as append:
            append.append_data_file(task.file)
        return table.current_snapshot()
    table.manage_snapshots().rollback_to_snapshot(empty.snapshot_id).commit()
    wrong = add_as(2000)
    large.expire(lake, table, [])
    add_as(1000)
    table.manage_snapshots().rollback_to_snapshot(wrong.snapshot_id).commit()
    large.expire(lake, table, [])
    assert os.path.exists(kept)


def test_expiry_takes_unused_schemas_and_specs(lake):
    table = lake.catalog.create_table(("ns", "t"), pa.schema([("a", pa.int64())]))

    def evolve(column):
        table.update_schema().add_column(column, LongType()).commit()
        table.update_spec().add_identity(column).commit()

    def overwrite():
        table.overwrite(pa.table({name: [1] for name in table.schema().column_names}))

    def expire():
        large.expire(lake, table, [])
        return sorted(table.refresh().schemas()), sorted(table.specs())
    overwrite()
    for column in "bcd":
        evolve(column)
        overwrite()
        if column == "b":
            table.manage_snapshots().create_tag(table.current_snapshot().snapshot_id, "b").commit()
    overwrite()
    evolve("e")  # a writer may be using it
    evolve("f")
    tagged = table.snapshot_by_name("b")
    # The tagged snapshot has a manifest of spec 0 if it still lists the deleted file.
    used = sorted({each.partition_spec_id for each in tagged.manifests(table.io)})
    assert expire() == ([1, 3, 4, 5], [*used, 3, 4, 5])
    assert table.scan(snapshot_id=tagged.snapshot_id).to_arrow().to_pylist() == [{"a": 1, "b": 1}]
    assert len(lake.sql("FROM lake.ns.t")) == 1


def test_a_plan_in_pieces_is_the_whole_plan(lake):
    large.make(lake, "t", FILES // 3)
    lake.world.worker("--memory", "4GiB", "--parallel", "1")
    asked = {"dry-run": True, "delete-file-threshold": 1}
    whole = lake.compact("t", **asked, **{"partial-progress.enabled": False})
    assert whole["rewritten-data-files"] == FILES // 3 // large.DELETE_EVERY, whole
    stop_all(lake.world.workers)
    lake.world.worker("--memory", "64MiB", "--parallel", "1")
    assert lake.compact("t", **asked) == whole
    budget = whole["rewritten-bytes"] // 3
    some = lake.compact("t", **asked, limits={"max-bytes": budget})
    assert budget * 0.99 < some["rewritten-bytes"] <= budget, some
    assert some["rewritten-data-files"] + some["left"]["over-limit"] == \
        whole["rewritten-data-files"], some


def test_a_small_purge_passes_a_large_one(lake):
    lake.world.stop()
    lake.world.flags = ["--purge-rate", "1000"]
    lake.world.start()
    lake.catalog = lake.pyiceberg()
    slow, quick = large.make(lake, "slow", 30000, 30000), large.make(lake, "quick", 100, 100)
    for name in "slow", "quick":
        tarn(lake, "table", "drop", f"ns.{name}", "--purge", "--yes")
    deadline = time.monotonic() + 20
    while os.path.exists(quick.metadata_location.removeprefix("file://")):
        assert time.monotonic() < deadline
        time.sleep(0.05)
    assert os.path.exists(slow.metadata_location.removeprefix("file://"))


# --- parts ---

CITIES = [None, "Ulm", "Oslo", "Tromsø", "a/b", ""]
IN_PARTS = {"part-size-bytes": 1, "min-input-files": 2}


def many_partitions(lake, name, **properties):
    """Three small files in each partition, and deleted rows in some."""
    table = lake.catalog.create_table(
        ("ns", name), pa.schema([("id", pa.int64()), ("city", pa.string())]),
        properties={"maintenance.enabled": "false", **properties})
    table.update_spec().add_identity("city").commit()
    for first in range(0, 1800, 600):
        table.append(pa.table({"id": range(first, first + 600), "city": CITIES * 100},
                              table.schema().as_arrow()))
    lake.sql(f"DELETE FROM lake.ns.{name} WHERE id % 7 = 0 AND city IN ('Ulm', 'Oslo')")
    return table


def rows_of(lake, name):
    return lake.sql(f"SELECT * FROM lake.ns.{name} ORDER BY id").to_pylist()


def parts_of(lake, whole):
    tasks = [lake.call("GET", f"/management/v1/tasks/{each['id']}")
             for each in lake.call("GET", "/management/v1/tasks")["tasks"]]
    return [each for each in tasks if each["input"].get("part", {}).get("of") == whole]


def test_workers_share_a_table(lake):
    """One worker with one place must do, too: the whole holds none while it waits."""
    for name in "one", "three":
        table = many_partitions(lake, name, **{"write.object-storage.enabled": "true"})
        before = rows_of(lake, name)
        for _ in range(1 if name == "one" else 2):
            lake.world.worker("--parallel", "1")
        whole = lake.submit(name, **IN_PARTS)
        done = lake.wait(whole)
        assert (done["parts"], done["rewritten-data-files"], done["added-data-files"],
                done["lost-groups"], done["commits"]) == (6, 18, 6, 0, 6), done
        assert lake.call("GET", f"/management/v1/tasks/{whole}")["attempt"] == 1
        assert rows_of(lake, name) == before
        # A commit that lost its race leaves no manifest.
        named = {each.manifest_path for snapshot in table.refresh().snapshots()
                 for each in snapshot.manifests(table.io)}
        folder = f"{table.location()}/metadata"
        assert named >= {f"{folder}/{each}" for each in os.listdir(folder.removeprefix("file://"))
                         if each.endswith(".avro") and not each.startswith("snap-")}
        files = list(table.refresh().scan().plan_files())
        assert collections.Counter(task.file.partition[0] for task in files) == \
            collections.Counter(CITIES)
        for task in files:
            assert not task.delete_files
            folders = task.file.file_path.removeprefix(f"{table.location()}/data/").split("/")
            assert [len(each) for each in folders[:-1]] == [4, 4, 4, 8], folders
    assert len({part["worker"] for part in parts_of(lake, whole)}) > 1


def until_parts(lake, name):
    """A whole that waits for its parts, and no worker."""
    many_partitions(lake, name)
    whole = lake.submit(name, **IN_PARTS)
    worker = lake.world.worker("--parallel", "1")
    worker.wait_until(lambda: "waits-for" in (
        lake.call("GET", f"/management/v1/tasks/{whole}").get("checkpoint") or {}))
    worker.stop()
    assert any(part["state"] != "done" for part in parts_of(lake, whole))
    return whole


def test_cancel_and_retry_reach_the_parts(lake):
    whole = until_parts(lake, "t")
    lake.call("POST", f"/management/v1/tasks/{whole}/cancel")
    assert {part["state"] for part in parts_of(lake, whole)} - {"done"} == {"cancelled"}
    lake.call("POST", f"/management/v1/tasks/{whole}/retry")
    lake.world.worker()
    assert lake.wait(whole)["rewritten-data-files"] == 18


def test_a_part_that_is_not_done_fails_the_whole(lake):
    whole = until_parts(lake, "t")
    before, last = rows_of(lake, "t"), max(part["id"] for part in parts_of(lake, whole))
    lake.call("POST", f"/management/v1/tasks/{last}/cancel")
    lake.world.worker()
    try:
        raise AssertionError(lake.wait(whole))
    except Parked as parked:
        assert f"its part {last} is cancelled" in str(parked), parked
    lake.call("POST", f"/management/v1/tasks/{whole}/retry")
    assert lake.wait(whole)["rewritten-data-files"] == 3
    assert rows_of(lake, "t") == before


# --- parts for an engine ---

TO_ENGINE = {"engine-queue": "big", "min-input-files": 2}
# It keeps what it was given, and does no work.
KEEPER = """#!/bin/sh
printf '{"sweep": true, "given": '; tr -d '\\n'; echo '}'
"""


def start_program(lake, text):
    path = os.path.join(lake.world.folder, "program")
    with open(path, "w", encoding="utf-8") as out:
        out.write(text)
    os.chmod(path, 0o755)
    return lake.world.worker("--queue", "big", "--run", f"compact={path}")


def planned_files(part):
    return {file["path"]: file["bytes"] for group in part["result"]["given"]["plan"]["groups"]
            for file in group["files"]}


def test_much_work_goes_to_the_engine(lake):
    """With the names of its files. Those of an old spec stay with tarn's worker."""
    table = many_partitions(lake, "t")
    table.refresh().update_spec().add_identity("id").commit()
    for _ in range(2):
        table.append(pa.table({"id": [1, 2, 3], "city": ["Ulm"] * 3}, table.schema().as_arrow()))
    new = {task.file.file_path: task.file.file_size_in_bytes
           for task in table.scan().plan_files() if task.file.spec_id == table.spec().spec_id}
    lake.world.worker()
    dry = lake.compact("t", **TO_ENGINE, **{"dry-run": True})
    assert (dry["engine-bytes"], dry["parts"]) == (sum(new.values()), 0), dry
    for above, is_sent in (dry["rewritten-bytes"] - 1, True), (dry["rewritten-bytes"], False):
        done = lake.compact("t", **TO_ENGINE, **{"dry-run": True, "engine-above-bytes": above})
        assert (done["engine-bytes"] > 0) == is_sent, done

    whole = lake.submit("t", **TO_ENGINE)
    with subprocess.Popen(["timeout", "60", lake.world.binary, "job", "watch", str(whole),
                           "--uri", lake.uri],
                          stdout=subprocess.DEVNULL, stderr=subprocess.PIPE, text=True) as watch:
        assert "no worker takes its parts in the queue big" in watch.stderr.readline()
        until(
            lambda: "no worker takes the queue big" in tarn(lake, "job", "logs", str(whole)))
        lake.call("POST", f"/management/v1/tasks/{whole}/cancel")
    assert parts_of(lake, whole)[0]["state"] == "cancelled"
    lake.call("POST", f"/management/v1/tasks/{whole}/retry")
    start_program(lake, KEEPER)
    assert lake.wait(whole)["rewritten-data-files"] == 18
    theirs, ours = parts_of(lake, whole)
    assert (theirs["queue"], ours["queue"]) == ("big", "tables")
    assert planned_files(theirs) == new


def test_an_engine_gets_no_more_than_the_limits(lake):
    table = many_partitions(lake, "t")
    since = table.refresh().current_snapshot().sequence_number
    table.append(pa.table({"id": [-1, -2, -3], "city": [None, "a/b", ""]},
                          table.schema().as_arrow()))
    changed = {task.file.file_path: task.file.file_size_in_bytes
               for task in table.scan().plan_files() if task.file.partition[0] in (None, "a/b", "")}
    lake.world.worker()
    start_program(lake, KEEPER)
    for budget, count in (10 ** 9, 12), (sum(changed.values()) - 1, 8):
        whole = lake.submit("t", **TO_ENGINE,
                            limits={"since-sequence-number": since, "max-bytes": budget})
        assert lake.wait(whole)["left"]["over-limit"] == 12 - count
        (part,) = parts_of(lake, whole)
        assert len(planned_files(part)) == count and planned_files(part).items() <= changed.items()
    # The program has left all files, so no delete file may go.
    before = rows_of(lake, "t")
    done = lake.compact("t", **TO_ENGINE)
    assert done["removed-delete-files"] == 0 < done["delete-files"], done
    assert rows_of(lake, "t") == before
    # One commit for all cannot be cut into parts.
    whole = lake.submit("t", **TO_ENGINE, **{"partial-progress.enabled": False})
    assert lake.wait(whole)["rewritten-data-files"] == 21
    assert "does not go to engine-queue" in tarn(lake, "job", "logs", str(whole))


def test_the_programs_need_no_engine_to_say_no(lake):
    """Nor for a dry run. They are started from a copy, as in the chart."""
    many_partitions(lake, "t")
    lake.world.worker()
    dry = {"dry-run": True, "min-input-files": 2}
    wanted = lake.compact("t", **dry)
    subprocess.run([lake.world.binary, "worker", "--copy-to", f"{lake.world.folder}/copy"],
                   check=True)
    lake.world.binary = f"{lake.world.folder}/copy/bin/tarn"
    for engine in "spark", "trino":
        lake.world.worker("--engine", engine)
        assert lake.compact("t", queue=engine, **dry) == {**wanted, "engine": engine}
        done = lake.compact("t", queue=engine, limits={"max-bytes": 1}, **{"rewrite-all": True})
        assert (done["spent-bytes"], done["left"]["over-limit"]) == (0, 18), done
        assert done["before"] == done["after"] and done["after"]["data-files"] == 18, done
    for queue, options, why in (
            ("spark", {"limits": {}, "where": "nothing = 1"}, "could not plan"),
            ("trino", {"limits": {}, "strategy": "sort"}, "Trino sorts"),
            *((engine, {"where": where}, "where: ") for engine, where in zip(
                ("spark", "trino") * 5, (
                    "id = ${env:HOME}", "id IN (SELECT id FROM other)", "id = (FROM other)",
                    "id = reflect('java.lang.System', 'getenv')", "id = `reflect` ('a')",
                    "id = IDENTIFIER('reflect')('a')", "id = 1 /* ' */", "id = 1 -- '",
                    r"id = '\' OR reflect(1) = ", "id = 1 |> LIMIT 1"))),
            ("tables", {"engine-queue": "acme~big"}, "engine-queue"),
            ("tables", {"engine-queue": "catalog"}, "tarn's own"),
            ("tables", {"engine-above-bytes": 1}, "needs engine-queue")):
        try:
            raise AssertionError(lake.compact("t", queue=queue, **options))
        except Parked as parked:
            assert why in str(parked) and "tarn-error" not in str(parked), parked
    os.environ["TRINO_URI"] = "http://127.0.0.1:9"
    lake.world.worker("--engine", "trino", "--queue", "gone")
    task = lake.submit("t", queue="gone", where=(
        "(day(\"from\") IN (1, -2) OR `a b` IS DISTINCT FROM 'it''s (select)') AND "
        "t >= CAST(date_sub(current_date(), 7) AS date) - INTERVAL '1' DAY"))
    until(lambda: "Trino does not answer" in tarn(lake, "job", "logs", str(task)))
    for options in ["engine-above-bytes=1"], ["engine-queue=big", "engine-above-bytes=1GiB"]:
        made = subprocess.run([lake.world.binary, "policy", "create", "ns.p", "data-compaction",
                               *options, "--uri", lake.uri],
                              capture_output=True, text=True)
        assert made.returncode != 0 and "engine-" in made.stderr, made


def run_test(test):
    with Compactions(is_production=False) as lake:  # the large tables are made in a folder
        test(lake.set_window(0))


def main():
    options = runner.parser(__doc__).parse_args()
    warnings.filterwarnings("ignore")
    return runner.main({name.removeprefix("test_"): functools.partial(run_test, test)
                        for name, test in globals().items() if name.startswith("test_")},
                       options, limit_s=600)


if __name__ == "__main__":
    sys.exit(main())
