# SPDX-License-Identifier: Apache-2.0
"""The values of the metrics that the alerts stand on."""

import os
import subprocess
import time
import urllib.parse

import faults
from harness import Group, Node, expect, make_table, request
from prometheus import exposition, program, scrape
from waiting import until

HOT = "tarn_catalog_table_conflicts_total"
SILENT = 'tarn_scheduler_oldest_without_progress_seconds{queue="etl"}'
READY = 'tarn_scheduler_oldest_ready_seconds{queue="etl"}'


def conflict(node: Node, table: str, times: int) -> None:
    """Commits whose requirement is not true."""
    body = {"updates": [], "requirements": [
        {"type": "assert-current-schema-id", "current-schema-id": 7}]}
    for _ in range(times):
        path = f"{faults.TABLES}/{urllib.parse.quote(table, safe='')}"
        expect(request(node.api, "POST", path, body)[0] == 409, "it conflicts")


def hot_tables(node: Node) -> dict[str, float]:
    """The samples of hot tables, by their label."""
    return {series[len(HOT) + 8:-2]: value for series, value in scrape(node).items()
            if series.startswith(HOT)}


def test_catalog_disk_and_backup(group: Group) -> None:
    with faults.running(group, faults.listed(group, 1), None) as scene:
        (node,) = scene.nodes
        conflict(node, "steady", 9)
        expect(hot_tables(node) == {}, "nine conflicts make no series")
        conflict(node, "steady", 3)
        expect(hot_tables(node) == {"lake/demo.steady": 12}, hot_tables(node))
        logged = until(lambda: node.events("table.hot"))
        expect([each["table"] for each in logged] == ["lake/demo.steady"], logged)

        # Its label is cut inside a character. With the others there are more tables than labels.
        odd = 'a"\\' + "é" * 100
        for name in (odd, *(f"t{number}" for number in range(90))):
            make_table(node, name)
            conflict(node, name, 10)
        found = hot_tables(node)
        expect(len(found) == 64 and "_other" in found, found)
        expect(found['lake/demo.a\\"\\\\' + "é" * 53] == 10, found)
        checked = subprocess.run([program("promtool"), "check", "metrics"], input=exposition(node),
                                 capture_output=True, text=True, check=False)
        expect(checked.returncode == 0, checked.stderr)

        wanted = {f'tarn_catalog_objects{{kind="{kind}"}}': count for kind, count in
                  {"warehouse": 1, "namespace": 1, "table": 92, "view": 0}.items()}
        until(lambda: wanted.items() <= scrape(node).items(), "the objects are counted")

        now, disk = scrape(node), os.statvfs(node.data)
        expect(now["tarn_disk_size_bytes"] == disk.f_blocks * disk.f_frsize, "the disk's size")
        expect(now["tarn_disk_reserve_bytes"] == 256 * faults.MIB, "the reserve")
        names = [series for series in now if series.startswith("tarn_node_info")]
        expect(len(names) == 1 and node.status()["cluster-id"] in names[0], names)
        expect("tarn_backup_last_timestamp_seconds" not in now, "there was no backup")
        begun = time.time()
        group.tarn("backup", "--out", os.path.join(group.folder, "backups"), node=node)
        expect(begun <= scrape(node)["tarn_backup_last_timestamp_seconds"] <= time.time(), "backup")


def test_ages_of_tasks(group: Group) -> None:
    """A new task does not hide an old one. Only progress that differs counts as progress."""
    (node,) = faults.listed(group, 1)
    node.start()
    node.until_ready()

    def post(path: str, **body: object) -> dict[str, list[dict[str, int]]]:
        code, answer = request(node.api, "POST", f"/management/v1/{path}", body)
        expect(code // 100 == 2, f"{path}: {code} {answer}")
        return dict(answer or {})

    begun = time.monotonic()
    post("tasks", kind="load", queue="etl", tenant="z")
    with faults.repeated(lambda: post("tasks", kind="load", queue="etl", tenant="a"), 0.5):
        age = until(lambda: (value := scrape(node).get(READY, 0)) > 1 and value, "it waits")
    expect(age < time.monotonic() - begun + 0.1, age)

    session = post("workers", name="w", queues=["etl"], **{"lease-ms": 120_000})["session"]
    (task,) = post("workers/w/claim", session=session, max=1)["tasks"]
    done = [0]

    def report() -> None:
        post(f"tasks/{task['id']}/checkpoint", fence=task["fence"], progress={"done": done[0]})

    with faults.repeated(report, 0.2):
        until(lambda: scrape(node).get(SILENT, 0) > 1, "the same progress is none")
        with faults.repeated(lambda: done.insert(0, len(done)), 0.2):
            until(lambda: scrape(node).get(SILENT) == 0, "other progress is some")
