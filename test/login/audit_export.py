# SPDX-License-Identifier: Apache-2.0
"""Exporting the audit log to a table, which PyIceberg and DuckDB read."""

import json
import sys
import time
from datetime import datetime
from pathlib import Path
from typing import Any

import duckdb
from audit import make_records
from world import TIMEOUT_S, World

sys.path.insert(0, str(Path(__file__).resolve().parents[2] / "demo"))

import engines  # noqa: E402
from waiting import until  # noqa: E402

EXPORT = "audit export shop.audit --scratch scratch"


def load(world: World) -> Any:
    return engines.pyiceberg_catalog(world.uri, token=world.token).load_table("shop.audit")


def rows(world: World, where: str = "true") -> list[dict[str, Any]]:
    return sorted(load(world).scan(where).to_arrow().to_pylist(), key=lambda row: row["sequence"])


def numbers(world: World, where: str = "true") -> list[int]:
    return [row["sequence"] for row in rows(world, where)]


def export_the_rest(world: World) -> int:
    """Afterwards the table must have each record once. Returns how many were added."""
    newest = world.json("audit verify")["last"]
    done = world.json(EXPORT)
    assert done["last"] >= newest  # the table's creation and a worker add records meanwhile
    assert numbers(world) == list(range(1, done["last"] + 1))
    return int(done["exported"])


def engines_read_every_record(world: World) -> None:
    world.serve_shop()
    world.tarn("""ns create '"größe / \\ ""x"" \u2028"'""")
    etl = f"--token {world.token_of('etl')}"
    world.tarn("grant read on namespace shop to etl")
    world.tarn(f"table drop shop.orders --yes {etl}", code=5)
    assert export_the_rest(world) == 8
    make_records(world, 3)
    assert export_the_rest(world) == 4  # with the first export's commit
    assert load(world).format_version == 2
    found = rows(world)
    for row in found:
        record = json.loads(row["record"])
        record |= {"time": datetime.fromisoformat(record["time"]), "record": row["record"]}
        assert row | {"objects": json.loads(row["objects"])} == {k: record.get(k) for k in row}
    world.write("audit.jsonl", "".join(f"{row['record']}\n" for row in found))
    world.tarn("audit verify --file audit.jsonl", f"records 1 to {len(found)} are intact")

    db = duckdb.connect(config={"autoinstall_known_extensions": False})
    engines.load_extensions(db)
    db.execute("ATTACH 'lake' AS lake"
               f" (TYPE iceberg, ENDPOINT '{world.uri}', TOKEN '{world.token}')")
    late = found[-3]["time"]
    for column, test, wanted in [
        ("sequence", "> 0", found),
        ("user", "= 'user:etl'", [row for row in found if row["outcome"] == "denied"]),
        ("time", f">= '{late.isoformat()}'", [row for row in found if row["time"] >= late]),
    ]:
        assert wanted and rows(world, f"{column} {test}") == wanted
        query = f'SELECT record FROM lake.shop.audit WHERE "{column}" {test} ORDER BY sequence'
        assert db.execute(query).fetchall() == [(row["record"],) for row in wanted]
    assert len(load(world).scan(f"time >= '{late.isoformat()}'").plan_files()) == 1


def goes_on_after_maintenance(world: World) -> None:
    world.serve_shop()
    world.start("worker --scratch scratch", "worker")
    export_the_rest(world)
    first = load(world).current_snapshot().snapshot_id
    export_the_rest(world)
    load(world).manage_snapshots().rollback_to_snapshot(first).commit()
    export_the_rest(world)
    world.tarn("table compact shop.audit -p rewrite-all=true")
    assert load(world).current_snapshot().summary.operation.value == "replace"
    export_the_rest(world)
    world.tarn("table compact shop.audit -p rewrite-all=true")
    world.tarn("table expire shop.audit --older-than 0s --keep 1")
    (compacted,) = load(world).snapshots()
    assert compacted.summary["tarn.audit.sequence"] is None
    export_the_rest(world)
    load(world).manage_snapshots().rollback_to_snapshot(compacted.snapshot_id).commit()
    world.tarn(EXPORT, "cannot tell which records the table has", 1)


def exporters_at_once(world: World) -> None:
    world.serve_shop()
    for _ in range(2):  # they race for the table's creation, then where appends may be rebased
        make_records(world, 3)
        exporters = [world.start(EXPORT, f"exporter{i}") for i in range(3)]
        for i, exporter in enumerate(exporters):
            assert exporter.wait(TIMEOUT_S) == 0, world.read(f"exporter{i}.err")
        load(world).transaction().set_properties(
            {"commit.append-rebase.enabled": "true"}).commit_transaction()
    export_the_rest(world)
    table = load(world)
    assert len(list(world.folder.rglob("*.parquet"))) == len(table.snapshots())


def follower_ignores_its_own_commit(world: World) -> None:
    world.serve_shop()
    world.start(f"{EXPORT} --follow --every 50ms -o json", "follower")

    def wait_for_lines(count: int) -> None:
        until(lambda: world.read("follower.out").count("\n") >= count)

    for commits in (1, 2):
        wait_for_lines(commits)
        time.sleep(0.5)
        assert len(load(world).snapshots()) == commits
        assert numbers(world) == list(range(1, world.json("audit verify")["last"]))
        make_records(world, 1)


def gap_is_reported(world: World) -> None:
    world.serve_shop("--audit.keep 5")
    assert export_the_rest(world) == 4
    make_records(world, 10)
    world.tarn(EXPORT, "the records 5 to 10 were removed", 1)
    assert world.json(f"{EXPORT} --allow-gap") == {
        "exported": 5, "first": 11, "last": 15, "missing": 6}
    assert numbers(world) == [1, 2, 3, 4, 11, 12, 13, 14, 15]
    world.tarn("audit export shop.fresh --scratch scratch", "exported 5 records, 13 to 17")


def refusals(world: World) -> None:
    world.serve_shop()
    etl = f"{EXPORT} --token {world.token_of('etl')}"
    world.tarn("audit export shop.orders --scratch scratch", "column sequence is missing", 1)
    world.tarn("audit export nowhere.audit --scratch scratch", "tarn ns create", 3)
    world.tarn(f"{EXPORT} --every 1s", "needs --follow", 2)
    world.tarn(EXPORT)
    world.tarn("grant append on table shop.audit to etl")
    world.tarn(etl, "audit", 5)
    world.tarn("grant audit on server to etl")
    world.tarn(etl, "`append` and `alter`", 5)
    world.tarn("grant alter on table shop.audit to etl")
    world.tarn(etl, "exported")
    location = load(world).metadata_location
    world.serve(f"--warehouse-root {world.folder}", "other")  # the same files, and another log
    world.token = world.environment["TARN_TOKEN"] = world.tarn("auth init --data other").strip()
    world.tarn(f"warehouse create old file://{world.folder}/data/warehouse")
    world.tarn("ns create shop --warehouse old")
    world.post("/v1/old/namespaces/shop/register", {"name": "audit", "metadata-location": location})
    world.tarn(f"{EXPORT} --warehouse old", "the server's newest is", 4)
    world.tarn("ns create shop --warehouse lake")
    make_records(world, 20)
    world.tarn(f"{EXPORT} --warehouse old", "does not have the hash of the table's", 4)


CASES = [engines_read_every_record, goes_on_after_maintenance, exporters_at_once,
         follower_ignores_its_own_commit, gap_is_reported, refusals]
