# SPDX-License-Identifier: Apache-2.0
"""One retention for commands, jobs and advice, and the fields that a task's input may have."""

import json
import os
import pty
import re
import subprocess
import time

import files
import runner
from books import books
from both import delta_at, ids, query, rows, write_at
from lake import refused
from node import TARN
from waiting import until

API = "/management/v1"
DAY_MS = 86400000


def policy(lake, name, kind, *settings, table=None):
    lake.tarn("policy", "create", f"ns.{name}", kind, *settings)
    lake.tarn("policy", "attach", f"ns.{name}", "table", f"ns.{table or name}")


def history(lake, name, properties=None):
    table = lake.create(name, properties or {})
    for each in range(3):
        table.append(rows(each))
    return table


def snapshots(lake, *names):
    return [len(lake.table(name).snapshots()) for name in names]


def run_job(lake, kind, **members):
    """The results of a job over the warehouse, by table."""
    lake = lake.admin  # a job needs `maintain` on the server
    lake.tarn("job", "create", "all", kind, "--overwrite", "--input",
              json.dumps({"warehouse": "lake", **members}))
    first = lake.call("POST", f"{API}/jobs/all/run")["id"]

    def ended():
        tasks = [each for each in lake.call("GET", f"{API}/tasks")["tasks"] if each["id"] >= first]
        assert all(each["state"] != "parked" for each in tasks), tasks
        return all(each["state"] == "done" for each in tasks) and tasks[1:]
    return {each["input"]["table"]: each["result"] for each in until(ended, "the job ends")}


def on_terminal(lake, answer, *words):
    ours, theirs = pty.openpty()
    os.write(ours, answer.encode() + b"\n")
    try:
        return subprocess.run([TARN, *words], env=lake.variables(), timeout=60,
                              stdin=theirs, stdout=theirs, stderr=theirs, check=False).returncode
    finally:
        os.close(ours)
        os.close(theirs)


def test_an_expiry_keeps_what_the_retention_keeps():
    names = ("year", "never", "three", "longer", "branch", "plain")
    with books() as lake:
        for name in names:
            history(lake, name, {"history.expire.max-snapshot-age-ms": str(99 * DAY_MS)}
                    if name == "longer" else {})
        lake.commit("branch", {
            "action": "set-snapshot-ref", "ref-name": "main", "type": "branch",
            "snapshot-id": lake.table("branch").current_snapshot().snapshot_id,
            "max-snapshot-age-ms": 1})
        policy(lake, "year", "snapshot-expiry", "max_snapshot_age_days=365")
        lake.tarn("policy", "attach", "ns.year", "table", "ns.branch")
        policy(lake, "never", "snapshot-expiry", "enable=false")
        policy(lake, "three", "snapshot-expiry", "min_snapshot_to_keep=3")
        policy(lake, "longer", "snapshot-expiry", "max_snapshot_age_days=1")
        lake.pass_days(10)
        assert run_job(lake, "expire-snapshots", **{"dry-run": "TRUE"})["plain"][
            "removed-snapshots"] == 2
        assert run_job(lake, "expire-snapshots", keep="2")["plain"]["kept-snapshots"] == 2
        assert snapshots(lake, *names) == [3, 3, 3, 3, 3, 2]

        now = {"older-than-ms": 2**50, "keep": 1}
        results = run_job(lake, "expire-snapshots", **now)
        assert snapshots(lake, *names) == [3, 3, 3, 1, 3, 1], "flags replace only properties"
        assert (results["year"]["policy"], results["year"]["limited-by-policy"]) == ("year", True)
        assert "policy" not in results["plain"]

        assert "keeps everything" in lake.tarn("table", "expire", "ns.never", "--yes")
        lake.tarn("table", "expire", "ns.year", "--older-than", "365d")
        for name, flags, words in (("year", "--older-than 7d", "year keeps snapshots for 365 days"),
                                   ("year", "--older-than 7d --dry-run", "--yes"),
                                   ("never", "--keep 1", "never has enable=false"),
                                   ("three", "--keep 2", "three keeps 3 snapshots")):
            with refused(words):
                lake.tarn("table", "expire", f"ns.{name}", *flags.split())
        with refused("below-policy"):
            lake.submit("year", "expire-snapshots", "catalog", **now)
        words = ("table", "expire", "ns.year", "--older-than", "0s")
        assert on_terminal(lake, "no", *words) != 0
        assert snapshots(lake, "year", "never", "three") == [3, 3, 3]
        assert on_terminal(lake, "ns.year", *words) == 0
        lake.tarn("table", "expire", "ns.never", "--keep", "2", "--yes")
        lake.tarn("table", "expire", "ns.three", "--older-than", "0s", "--yes")
        assert snapshots(lake, "year", "never", "three") == [1, 2, 3]
        run_job(lake, "expire-snapshots", **now, **{"below-policy": True})
        assert snapshots(lake, "never", "three") == [1, 1]

        lake = lake.admin
        lake.tarn("job", "create", "each", "expire-snapshots", "--on", "update-table", "--input",
                  json.dumps(now))
        lake.table("year").append(rows(9))
        result = until(lambda: lake.call("GET", f"{API}/tasks?job=each")["tasks"][0].get(
            "result"), "the task of the commit ends")
        assert result["limited-by-policy"] and snapshots(lake, "year") == [2]


def test_a_terminal_confirms_a_shorter_window():
    with books() as lake:
        def set_to(seconds, answer):
            on_terminal(lake.admin, answer, "warehouse", "update", "lake", "--history-seconds",
                        seconds)
            return lake.admin.call("GET", f"{API}/warehouse/lake")["history-seconds"]
        assert [set_to("14", "no"), set_to("1209600", "no"), set_to("14", "lake")] == [
            432000, 1209600, 14]


def test_a_task_that_waits_follows_the_present_policy():
    """A pool without room holds the tasks back. Two have the names of automatic ones."""
    with books() as lake:
        lake.call("POST", f"{API}/tasks", {"kind": "hold", "queue": "q", "pools": {"gate": 1}})
        holder = lake.call("POST", f"{API}/workers",
                           {"name": "w", "queues": ["q"], "lease-ms": 60000})
        assert lake.call("POST", f"{API}/workers/w/claim", {"session": holder["session"]})["tasks"]
        history(lake, "t")
        stray = files.write(lake.folder("t") + "/data/stray.parquet", b"x", modified_s=1)
        tasks = [lake.call("POST", f"{API}/tasks", {
            "kind": kind, "queue": "catalog", "unique": unique, "pools": {"gate": 1},
            "input": {"namespace": ["ns"], "table": "t", "older-than-ms": 2**50}})["id"]
            for kind, unique in (("expire-snapshots", "expire-snapshots:1:1"),
                                 ("remove-orphans", "remove-orphans:1:1"),
                                 ("expire-snapshots", "of-a-person"))]
        policy(lake, "t", "snapshot-expiry", "max_snapshot_age_days=365")
        lake.admin.call("POST", f"{API}/pools/gate", {"capacity": 4})
        until(lambda: [lake.call("GET", f"{API}/tasks/{each}")["state"] for each in tasks]
              == ["done", "done", "parked"], "the tasks end")
        assert snapshots(lake, "t") == [3] and files.exists(stray)


def test_orphans_and_advice_follow_the_retention():
    names = ("month", "never", "plain")
    with books() as lake:
        strays = {}
        for name in names:
            table = lake.create(name, {})
            table.append(rows(*range(500)))
            lake.commit(name, {
                "action": "set-snapshot-ref", "ref-name": "audit", "type": "tag",
                "snapshot-id": table.current_snapshot().snapshot_id,
                **({"max-ref-age-ms": 2555 * DAY_MS} if name == "month" else {})})
            for each in (range(500, 999), [1]):
                lake.table(name).overwrite(rows(*each))
            strays[name] = files.write(lake.folder(name) + "/data/stray.parquet", bytes(50000))
        policy(lake, "month", "orphan-file-removal", "max_orphan_file_age_in_days=30")
        policy(lake, "never", "orphan-file-removal", "enable=false")
        lake.pass_days(10)
        lake.measure()
        policy(lake, "off", "snapshot-expiry", "enable=false", table="never")

        def advised(*words):
            return {(each["table"][3:], each["kind"])
                    for each in lake.cost("advise", *words)["savings"]}
        plain = {("plain", kind) for kind in ("expire", "orphans", "drop-ref")}
        assert advised() == plain | {("month", "expire")}
        policy(lake, "year", "snapshot-expiry", "max_snapshot_age_days=365", table="month")
        assert advised() == plain
        lake.pass_days(2)
        found = advised("--unused-for", "1d")
        assert found == {("plain", "unused-table")}, found

        results = run_job(lake, "remove-orphans", **{"older-than-ms": 2**50, "grace-ms": 0})
        assert [files.exists(strays[name]) for name in names] == [True, True, False], results
        assert "keeps everything" in lake.tarn("table", "orphans", "ns.never")
        with refused("month keeps orphan files for 30 days"):
            lake.tarn("table", "orphans", "ns.month", "--older-than", "2d")
        lake.task("remove-orphans", "month",
                  **{"older-than-ms": 2**50, "below-policy": True, "grace-ms": 0})
        assert not files.exists(strays["month"])


def test_delta_keeps_its_versions_after_expiry_and_adoption():
    with books() as lake:
        folder = f"{lake.root}/theirs"
        write_at(folder, rows(1))
        write_at(folder, rows(2), mode="overwrite")
        lake.tarn("table", "register", "ns.theirs", files.url(f"{folder}/_delta_log"))
        until(lambda: snapshots(lake, "theirs") == [2], "both versions are followed")
        first = files.matching(f"{folder}/*.parquet")
        for each in first:
            files.age(each, time.time() - 4 * 86400)
        assert lake.task("expire-snapshots", "theirs",
                         **{"older-than-ms": 2**50, "below-window": True})["removed-snapshots"] == 1
        lake.tarn("table", "adopt", "ns.theirs")
        assert "Delta's readers may need" in lake.tarn("table", "orphans", "ns.theirs")
        assert ids(query(delta_at(folder, version=0))) == [1]
        lake.pass_days(8)
        at, admin = "/management/v1/warehouse/lake", lake.admin
        until(lambda: not admin.call("GET", f"{at}/deleted-tabulars")["tabulars"]
              and not admin.call("GET", f"{at}/purges")["purges"], "the grace time has ended")
        lake.task("remove-orphans", "theirs", **{"max-share": 100, "grace-ms": 0})
        assert sum(files.exists(each) for each in first) == 1


def test_an_input_has_only_the_fields_of_its_kind():
    table = {"warehouse": "lake", "namespace": ["ns"], "table": "t"}
    with books() as lake:
        history(lake, "t")
        for kind, given, words in (
                ("expire-snapshots", table | {"dry_run": True}, 'valid name is "dry-run"'),
                ("expire-snapshots", table | {"older-than": "30d"}, 'is "older-than-ms"'),
                ("expire-snapshots", table | {"older-than-ms": "30d"}, "must be a point in time"),
                ("expire-snapshots", table | {"older-than-ms": time.time_ns()}, "in milliseconds"),
                ("remove-orphans", table | {"older-than-ms": time.time_ns() // 1000}, "since 1970"),
                ("expire-snapshots", table | {"dry-run": "yes"}, "true or false"),
                ("expire-snapshots", table | {"keep": -1}, "whole number"),
                ("expire-snapshots", {"tables": ["t"]}, 'valid name is "table"'),
                ("expire-snapshots", {"namespace": None}, "array of strings"),
                ("expire-snapshots", {"warehouse": ["other"]}, "must be a string"),
                ("expire-snapshots", json.dumps(table), "must be a JSON object"),
                ("expire-rows", table | {"data-expire.retention-time": 90}, "must be a string"),
                ("compact", table | {"table": None}, "a string")):
            for route, more in (("tasks", {}), ("jobs", {"name": "j"})):
                answer = lake.admin.send("POST", f"{API}/{route}",
                                         {"kind": kind, "queue": "q", "input": given, **more})
                assert answer.status_code == 400, (given, answer.text)
                assert words in answer.json()["error"]["message"], answer.text
        for words, command in (
                ('is "strategy"', "table compact ns.t -p stratgy=sort"),
                ('is "strategy"', "table compact ns.t --queue spark -p stratgy=sort"),
                ('is "columns"', "table analyze ns.t -p column=id"),
                ('is "min-input-files"', "policy create ns.p data-compaction min_input_files=2")):
            with refused(words):
                lake.tarn(*command.split())
        assert lake.call("GET", f"{API}/tasks")["tasks"] == []
        with refused("NoSuchPolicy"):
            lake.call("GET", "/polaris/v1/lake/namespaces/ns/policies/p")

        lake.submit("t", "report", "etl", anything=1)
        task = lake.submit("t", "compact", "theirs", **{"option-of-an-engine": 1})
        lake.world.worker("--queue", "theirs")
        error = until(lambda: lake.call("GET", f"{API}/tasks/{task}").get("error"),
                      "a worker without a program refuses the option")
        assert "option-of-an-engine" in error and snapshots(lake, "t") == [3]


def test_every_kind_and_field_is_declared_and_documented():
    declared = (runner.ROOT / "src/state/jobs/kinds.def").read_text()
    page = (runner.ROOT / "docs/reference/task-kinds.md").read_text()
    kinds = re.findall(r'^\w+_KIND\(\w+, "(.*?)"', declared, re.M)
    assert kinds and [kind for kind in kinds if f"\n### {kind}\n" not in page] == []
    fields = re.findall(r'^INPUT_FIELD\([^"]*"(.*?)"', declared, re.M)
    assert fields and [field for field in fields if f"\n| `{field}` |" not in page] == []
