# SPDX-License-Identifier: Apache-2.0
"""How work on foreign tables delays a client's commits, and how soon followed tables are current.

bench/README.md has the method.
"""

import concurrent.futures
import http.client
import json
import os
import random
import tempfile
import time
from collections.abc import Callable
from typing import Any

import both
import deltalake
import files
from figures import say
from large_log import add_files, make_table

ACTIVE, COMMITS, IDLE_S, PAUSE_S, PATIENCE_S = 10, 20, 20, 0.01, 600


def p99(values: list[float]) -> float:
    return sorted(values)[len(values) * 99 // 100]


def commits_during(lake: Any, case: str, work: Callable[[], object]) -> list[float]:
    """The milliseconds of each commit."""
    connection, spent = http.client.HTTPConnection("127.0.0.1", lake.world.port), []
    with concurrent.futures.ThreadPoolExecutor(1) as pool:
        start, running = time.monotonic(), pool.submit(work)
        while not running.done():
            began = time.monotonic()
            connection.request("POST", "/v1/lake/namespaces/ns/tables/small", json.dumps({
                "requirements": [], "updates": [
                    {"action": "set-properties", "updates": {"time": str(began)}}]}),
                {"Content-Type": "application/json"})
            answer = connection.getresponse()
            text = answer.read()
            assert answer.status == 200, text
            spent.append((time.monotonic() - began) * 1000)
            time.sleep(PAUSE_S)
        running.result()
    say(case, "commit_p99_ms", p99(spent), "ms")
    say(case, "duration_s", time.monotonic() - start, "s")
    return spent


def busy(parent: str, count: int) -> None:
    cores = sorted(os.sched_getaffinity(0))
    os.sched_setaffinity(0, cores[:1])  # children inherit it
    with tempfile.TemporaryDirectory(prefix="tarn-scale-", dir=parent) as folder, \
            both.start("--worker", "off", "--measure-every", "1d", folder=folder) as lake:
        os.sched_setaffinity(0, cores[-1:])
        lake.world.worker().until_registered()
        lake.create("small", {})
        make_table(f"{lake.root}/large/ns/large", count)
        os.sync()
        idle = commits_during(lake, "commits on an idle node", lambda: time.sleep(IDLE_S))
        steps: dict[str, Callable[[], object]] = {
            "an import": lambda: lake.tarn("import", "--from-folder", f"{lake.root}/large"),
            "an adoption": lambda: lake.tarn("table", "adopt", "ns.large"),
            "a measurement": lambda: lake.task("measure-bytes", "large"),
            "a checkpoint": lambda: lake.task("tidy-delta-log", "large")}
        spent = [each for name, work in steps.items()
                 for each in commits_during(lake, f"commits beside {name} of {count} files", work)]
        assert "offload.taken_back" not in lake.world.said(), "the leader has done the work itself"
    os.sched_setaffinity(0, cores)
    say("goals", "busy_leader_p99_ratio", p99(spent) / p99(idle), "ratio")


def delays(lake: Any, name: str) -> list[float]:
    """The seconds until Iceberg's clients see each commit to one table."""
    folder, pauses, found = f"{lake.root}/many/ns/{name}", random.Random(name), []
    path = f"/v1/lake/namespaces/ns/tables/{name}?snapshots=refs"
    for version in range(1, COMMITS + 2):
        time.sleep(pauses.uniform(0, 2))
        both.write_log(f"{folder}/_delta_log/{version:020}.json", *add_files(folder, 1))
        began = time.monotonic()
        while not any(each["summary"]["delta-log.version"] == str(version)
                      for each in lake.call("GET", path)["metadata"].get("snapshots", [])):
            assert time.monotonic() - began < PATIENCE_S, f"{name} does not follow"
            time.sleep(0.05)
        found.append(time.monotonic() - began)
    return found


def follow(parent: str, count: int) -> None:
    with tempfile.TemporaryDirectory(prefix="tarn-scale-", dir=parent) as folder, \
            both.start(folder=folder) as lake:
        deltalake.DeltaTable.create(f"{folder}/model", both.rows().schema)
        first = files.read(f"{folder}/model/_delta_log/{0:020}.json")
        names = [f"t{each:07}" for each in range(count)]
        for name in names:
            files.write(f"{lake.root}/many/ns/{name}/_delta_log/{0:020}.json", first)
        lake.tarn("import", "--from-folder", f"{lake.root}/many")
        with concurrent.futures.ThreadPoolExecutor(ACTIVE) as pool:
            found = list(pool.map(lambda name: delays(lake, name), names[::count // ACTIVE]))
    say(f"{count} followed tables", "first_commit_max_s", max(each[0] for each in found), "s")
    say("goals", "follow_p99_s", p99([delay for each in found for delay in each[1:]]), "s")
