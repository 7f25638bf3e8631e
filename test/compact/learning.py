# SPDX-License-Identifier: Apache-2.0
"""Clustering keys that are learned from scan reports, plans and example filters."""

import contextlib
import glob
import pathlib
import subprocess
import time
import unittest.mock

import numpy as np
import runner
from clustering import batch, cluster, filled, layout, met, until_idle
from compactions import Compactions
from pyiceberg.exceptions import CommitFailedException
from waiting import until

TABLE = "/v1/lake/namespaces/ns/tables/t"
SECRET = "(hash-5ec2e7ab)"
DAY_MS = 86400000


def equal(column):
    return {"type": "eq", "term": column, "value": SECRET}


def between(column):
    return {"type": "and", "left": {"type": "gt-eq", "term": column, "value": "(5-digit-int)"},
            "right": {"type": "lt", "term": column, "value": "(5-digit-int)"}}


def report(lake, table, where, times, share=1.0):
    """As Iceberg's Java library sends it, with the planned share of the table."""
    snapshot = table.current_snapshot()
    size = int(int(snapshot.summary["total-files-size"]) * share)
    for _ in range(times):
        lake.call("POST", f"{TABLE}/metrics", {
            "report-type": "scan-report", "table-name": "lake.ns.t", "schema-id": 0,
            "snapshot-id": snapshot.snapshot_id, "projected-field-ids": [1, 2, 3],
            "projected-field-names": ["at", "a", "b"], "filter": {
                "type": "and", "left": {"type": "not-null", "term": "b"}, "right": where},
            "metrics": {"total-file-size-in-bytes": {"unit": "bytes", "value": size}}})


def until_counted(lake, scans):
    def is_counted():
        lake.admin.tarn("cost", "measure")
        return sum(each["scans"] for each in layout(lake, "t")["workload"]) > scans - 0.5
    until(is_counted, f"{scans} scans are counted")


def until_compared(lake, table, share):
    """Reports count from the leader's first look after the last pass."""
    def outcome():
        report(lake, table.refresh(), equal("a"), 1, share)
        lake.admin.tarn("cost", "measure")
        return layout(lake, "t").get("outcome")
    return until(outcome, "the reports are compared with the prediction")


def advice(lake, *words):
    row, = (each for each in lake.json("table", "advise", "ns.t", *words)
            if each["kind"] == "advise-layout")
    return row["layout"].get("advice")


def reader(lake, name, privilege="read"):
    lake.admin.tarn("grant", privilege, "on", "warehouse", "lake", "to", name)
    return lake.user(name)


def case_advice_from_reports(lake, _options):
    """The advice names who would lose, and afterwards compares itself with the reports."""
    lake.world.worker()
    table, rows = filled(lake, "t", 16)
    report(lake, table, equal("a"), 30)
    report(lake, table, between("at"), 3, 0.1)
    for _ in range(2):
        lake.call("POST", f"{TABLE}/plan", {"filter": {"type": "eq", "term": "a",
                                                       "value": 7357735773577}})
    until_counted(lake, 35)
    found = advice(lake)
    assert found["cluster-by"] == "a" and 5 < found["gain"] < 8, found
    assert [(each["filter"], each["scans"], each["loses"]) for each in found["queries"]] == [
        ("a = ?", 32, False), ("at BETWEEN ? AND ?", 3, True)], found
    assert 0.07 < found["queries"][1]["before"] < 0.13, "the reports tell the range's width"
    assert "tarn table cluster ns.t --by a" in lake.tarn("table", "advise", "ns.t")
    lake.set("t", {"maintenance.enabled": "true"})
    saving, = until(lambda: lake.json("cost", "advise")["savings"], "the advice is stored")
    assert (saving["kind"], saving["bytes"]) == (
        "cluster", found["bytes-before"] - found["bytes-after"]), saving
    lake.set("t", {"maintenance.enabled": "false", "maintenance.cluster-by": "at"})
    assert not lake.json("cost", "advise")["savings"], "that advice was for other keys"
    lake.set("t", {"maintenance.enabled": "true", "maintenance.cluster-by": "a"})
    cluster(lake, "t", "--now")
    assert not lake.json("cost", "advise")["savings"]
    outcome = until_compared(lake, table, met(table, rows, "a") / 16)
    assert outcome["before"] > 0.95 and abs(outcome["predicted"] - outcome["reported"]) < 0.02
    for path in glob.glob(f"{lake.world.nodes[0].data}/**", recursive=True):
        if pathlib.Path(path).is_file():
            with open(path, "rb") as file:
                stored = file.read(64 << 20)
            assert b"5ec2e7ab" not in stored and b"7357735773577" not in stored, path


def case_advice_from_examples(lake, _options):
    """It needs no worker. Files without field ids and partitions are sampled too."""
    table, _ = filled(lake, "t", 16)
    assert advice(lake) is None
    assert not advice(lake, "--where", "at BETWEEN 5000 AND 6000")["changes"]
    found = advice(lake, "--where", "a = 5", "--where", "b BETWEEN 1 AND 1000000000000")
    assert (found["cluster-by"], found["curve"]) == ("a, b", True) and 2.5 < found["gain"] < 4.2
    assert "No keys can be advised" in lake.tarn("table", "advise", "ns.t", "--where", "a != 5")
    assert "nothing" in lake.tarn("table", "advise", "ns.t", "--where", "nothing = 5", code=1)
    table.update_spec().add_field("at", "truncate[65536]", "block").commit()
    lake.world.worker()
    lake.compact("t", **{"output-spec-id": 1})
    assert 5 < advice(lake, "--where", "a = 5")["gain"] < 9


def case_no_reader_steers(lake, _options):
    lake = lake if lake.world.is_production else lake.guarded()
    table, rows = filled(lake, "t", 16)
    lake.world.worker_token = lake.world.worker_token or lake.token
    lake.world.worker()
    report(reader(lake, "onlooker", "describe"), table, equal("b"), 20)
    report(reader(lake, "loud"), table, equal("b"), 200)
    report(reader(lake, "first"), table, equal("a"), 20)
    until_counted(lake, 220)
    assert "cluster-by" not in cluster(lake, "t", "--by", "auto", "--now")
    report(reader(lake, "second"), table, equal("a"), 20)
    until_counted(lake, 240)
    assert sum(each["scans"] for each in layout(lake, "t")["workload"]) < 241
    assert cluster(lake, "t", "--now")["cluster-by"] == "a" and met(table, rows, "a") == 1


def case_unseen_readers(lake, _options):
    lake.world.worker()
    table, _ = filled(lake, "t", 8)
    report(lake, table, equal("a"), 25)
    until_counted(lake, 25)
    for _ in range(100):
        lake.call("GET", f"{TABLE}?snapshots=refs")
    until(lambda: lake.admin.tarn("cost", "measure") and layout(lake, "t")["has-unseen-readers"],
          "the loads are counted")
    done = cluster(lake, "t", "--by", "auto", "--now")
    assert "send no scan reports" in done["verdict"] and done["passes"] == 0, done


def case_conflicting_appends(lake, _options):
    def names_rebase():
        lake.admin.tarn("cost", "measure")
        return "commit.append-rebase.enabled" in lake.tarn("table", "advise", "ns.t")
    rows = batch(np.random.default_rng(1), 0, 1)
    lake.catalog.create_table("ns.t", rows.schema, properties={"commit.retry.num-retries": "0"})
    losers = [lake.table("t") for _ in range(12)]
    lake.table("t").append(rows)
    assert not names_rebase()
    for loser in losers:
        with contextlib.suppress(CommitFailedException), unittest.mock.patch.object(
                loser.io, "delete"):  # Its credentials may not clean up.
            loser.append(rows)
    until(names_rebase, "the advice names the property")
    lake.set("t", {"commit.append-rebase.enabled": "true"})
    assert not names_rebase()


def auto_over_weeks():
    """Nobody asks. tarn waits a week, chooses, and gives up when the reports show no gain."""
    folder = pathlib.Path(runner.scratch("tarn-clock-"))
    subprocess.run(["cc", "-shared", "-fPIC", "-O1", "-o", folder / "clock.so",
                    runner.ROOT / "test/chaos/clock.c", "-ldl"], check=True)

    def go_to(day):
        lake.world.stop()  # The log's time does not follow a clock that jumps under a node.
        with open(folder / "offset", "r+b") as file:
            file.write((day * DAY_MS * 10**6).to_bytes(8, "little"))
        lake.world.start()

    def verdict_after(day, words):
        go_to(day)
        scans = sum(each["scans"] for each in layout(lake, "t")["workload"])
        report(lake, table.refresh(), equal("a"), 40)
        until_counted(lake, scans * 0.7 + 40)
        lake.set("t", {"touched": str(time.time())})  # The leader looks after each commit.
        until(lambda: words in layout(lake, "t").get("verdict", ""), words)
        until_idle(lake, "t")
        return layout(lake, "t")
    (folder / "offset").write_bytes(bytes(8))
    with Compactions(is_production=False, environment={
            "LD_PRELOAD": str(folder / "clock.so"), "CHAOS_CLOCK": str(folder / "offset")}) as lake:
        lake.world.store_variables = {"LD_PRELOAD": str(folder / "clock.so"),
                                      "CHAOS_CLOCK": str(folder / "offset")}
        lake.world.worker()
        table, rows = filled(lake, "t", 8, is_automatic=True, **{"maintenance.cluster-by": "auto"})
        assert "cluster-by" not in verdict_after(0, "for a week")
        assert verdict_after(8, "has chosen")["cluster-by"] == "a" and met(table, rows, "a") == 1
        until_compared(lake, table, 1.0)
        assert "cluster-by" not in verdict_after(10, "given up")
