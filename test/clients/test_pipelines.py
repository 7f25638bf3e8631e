# SPDX-License-Identifier: Apache-2.0
"""The routes of pipelines, with a worker that only speaks the protocol: no Kafka, no files."""

import contextlib
import functools
import itertools
import json
import os
import pathlib
import subprocess
from collections.abc import Callable, Iterator
from typing import Any

from harness import (SCHEMA, OwnNode, Response, Target, assert_error, exchange, needs_node,
                     snapshot, uuid7)
from test_jobs import ask
from test_manage import files_with, manage
from waiting import until

Json = dict[str, Any]
P = "/warehouse/lake/pipelines"
CLICKS = {"name": "clicks", "brokers": "127.0.0.1:1", "topics": ["c"], "namespace": ["web", "raw"],
          "table": "clicks"}
TABLES = "/namespaces/web%1Fraw/tables"
FENCED = 409, "TaskFencedException"
NUMBERS = itertools.count(1)


@contextlib.contextmanager
def own_node() -> Iterator[Target]:
    """Without a worker of its own, which would take the tasks."""
    node = OwnNode(arguments=("--worker", "off"))
    try:
        yield Target(node.uri, node=node.node)
    finally:
        node.stop()


def alone(test: Callable[[Target], None]) -> Callable[[Target], None]:
    @functools.wraps(test)
    def run(_: Target) -> None:
        with own_node() as target:
            test(target)
    return needs_node(run)


class Reader:
    """Has one task of the queue streams."""

    def __init__(self, target: Target, lease_ms: int = 600000) -> None:
        self.target, self.name = target, f"w{next(NUMBERS)}"
        self.made = ask(target, "POST", "/workers", {
            "name": self.name, "queues": ["streams"], "lease-ms": lease_ms,
            "capacity": {"cpu-milli": 1000}})
        self.task: Json = {}
        until(self.claim)
        self.fence = {"Tarn-Task": f"{self.task['id']}:{self.task['fence']}"}

    def claim(self) -> bool:
        given = ask(self.target, "POST", f"/workers/{self.name}/claim",
                    {"session": self.made["session"]})["tasks"]
        self.task = given[0] if given else {}
        return bool(given)

    def report(self, *ends: tuple[int, int], **more: Any) -> Response:
        partitions = [{"topic": "c", "partition": number, "first": first, "end": end}
                      for number, (first, end) in enumerate(ends)]
        return manage(self.target, "POST", f"{P}/clicks/report", {
            "task": self.task["id"], "fence": self.task["fence"], "partitions": partitions,
            **{name.replace("_", "-"): value for name, value in more.items()}})

    def create(self, name: str = "clicks") -> Response:
        return self.target.v1("POST", TABLES, {"name": name, "schema": SCHEMA}, self.fence)

    def body(self, start: int, end: int, partition: int = 0) -> Json:
        offset = {"topic": "c", "partition": partition, "from": start, "next": end,
                  "mark": f"m{end}", "bytes": 10 * (end - start)}
        return {"table-changes": [append(self.target)], "pipeline": {
            "name": "clicks", "offsets": [offset], "messages": end - start, "rows": end - start}}

    def send(self, body: Json, key: str = "") -> Response:
        return self.target.v1("POST", "/transactions/commit", body,
                              self.fence | {"Idempotency-Key": key or uuid7()})

    def commit(self, start: int, end: int) -> int:
        answer = self.send(self.body(start, end))
        assert answer.status == 204, answer
        return head(self.target)


def metadata(target: Target) -> Json:
    return target.v1("GET", TABLES + "/clicks").json["metadata"]


def head(target: Target) -> int:
    return metadata(target).get("current-snapshot-id") or -1


def append(target: Target, operation: str = "append") -> Json:
    table = metadata(target)
    parent = table.get("refs", {}).get("main", {}).get("snapshot-id")
    made = snapshot(next(NUMBERS), table["last-sequence-number"] + 1, parent, table["location"])
    made["summary"]["operation"] = operation
    return {"identifier": {"namespace": ["web", "raw"], "name": "clicks"},
            "requirements": [{"type": "assert-ref-snapshot-id", "ref": "main",
                              "snapshot-id": parent}],
            "updates": [{"action": "add-snapshot", "snapshot": made},
                        set_main(made["snapshot-id"])]}


def set_main(number: int) -> Json:
    return {"action": "set-snapshot-ref", "ref-name": "main", "type": "branch",
            "snapshot-id": number}


def by_another(target: Target, change: Json) -> None:
    answer = target.v1("POST", TABLES + "/clicks", change)
    assert answer.status == 200, answer


def shown(target: Target) -> Json:
    return ask(target, "GET", P + "/clicks")


def offsets(target: Target) -> list[int]:
    return [partition["next"] for partition in shown(target)["partitions"]]


def running(target: Target, **more: Any) -> Reader:
    ask(target, "POST", P, CLICKS | more, status=201)
    worker = Reader(target)
    assert worker.report((5, 100), (0, 0), cluster_id="one").status == 200
    assert worker.create().status == 200
    return worker


@alone
def test_a_commit_moves_table_and_offsets_once(target: Target) -> None:
    worker = running(target)
    assert worker.task["input"] == {"warehouse": "lake", "pipeline": "clicks", "slot": 0}
    ask(target, "POST", "/jobs", {"name": "j", "kind": "k", "on": "update-table"})
    body, key = worker.body(5, 20), uuid7()
    for _ in range(2):
        assert worker.send(body, key).status == 204
    assert len(ask(target, "GET", "/tasks?job=j")["tasks"]) == 1
    before = head(target)
    assert_error(worker.send(body), *FENCED, "begins at offset 5")
    assert_error(worker.send(worker.body(21, 30)), *FENCED, "is at 20")
    assert_error(worker.send(worker.body(0, 1, partition=7)), *FENCED, "does not belong")
    assert_error(target.v1("POST", "/transactions/commit", worker.body(20, 30)), *FENCED)
    assert_error(worker.send({"table-changes": [append(target)]}), 400, text='"pipeline"')
    assert_error(worker.create("other"), 403, text="not one of the pipeline")
    assert_error(target.v1("DELETE", TABLES + "/clicks", None, worker.fence), 403)
    assert (head(target), offsets(target)) == (before, [20, 0])

    by_another(target, {"requirements": [], "updates": [
        {"action": "set-properties", "updates": {"commit.append-rebase.enabled": "true"}}]})
    late = worker.body(20, 30)
    by_another(target, append(target))
    assert_error(worker.send(late), 409, "CommitFailedException")
    assert worker.send(late | {"table-changes": []}).status == 204
    now = shown(target)
    assert [now[name] for name in ("commits", "rows", "bytes", "lag")] == [2, 25, 250, 70], now
    first, second = worker.report((5, 100)), worker.report((5, 100))
    assert first.json["partitions"][0] == {"topic": "c", "partition": 0, "next": 30, "mark": "m30"}
    assert first.json["known"] == [{"topic": "c", "partitions": [0, 1]}]
    assert second.json == first.json
    target.restart(kill=True)
    assert offsets(target) == [30, 0]


@alone
def test_only_the_task_gets_the_secrets(target: Target) -> None:
    secret = "a password that is in no file"
    worker = running(target, secrets={"sasl-password": secret})
    assert secret not in json.dumps([ask(target, "GET", P), ask(target, "GET", "/tasks")])
    ask(target, "PUT", P + "/clicks", CLICKS | {"freshness-ms": 2000})
    assert_error(worker.report(wants_definition=True), *FENCED)
    worker = Reader(target)
    told = worker.report(wants_definition=True).json["definition"]
    assert told == CLICKS | {"freshness-ms": 2000, "secrets": {"sasl-password": secret}}
    assert "definition" not in worker.report().json
    work = {name: worker.task[name] for name in ("kind", "queue", "input")}
    assert_error(manage(target, "POST", "/tasks", work | {"endless": True}), 400)
    ask(target, "POST", "/tasks", work)
    thief = Reader(target)
    assert_error(thief.report(wants_definition=True), *FENCED)
    assert_error(thief.send(thief.body(5, 6)), *FENCED)
    assert not files_with(os.path.dirname(target.node.log), secret)
    ask(target, "PUT", P + "/clicks", CLICKS | {"secrets": {}})
    assert not shown(target)["has-secrets"]


@alone
def test_a_question_stops_it(target: Target) -> None:
    worker = running(target)
    worker.commit(5, 20)
    assert worker.report((20, 100), problem="the broker is down").status == 200
    assert shown(target)["problem"] == "the broker is down"
    until(lambda: "the broker is down" in pathlib.Path(target.node.log).read_text())
    assert worker.report((25, 100), (0, 3)).json["partitions"] == []
    now = shown(target)
    assert (now["state"], now["question"]["kind"], now["question"]["partitions"], now["tasks"]) == (
        "blocked", "truncated", [0], []), now
    assert_error(worker.send(worker.body(20, 30)), *FENCED, "is blocked")
    until(lambda: "begins at offset 25" in pathlib.Path(target.node.log).read_text())
    wanted = ['tarn_pipeline_rows{pipeline="lake/clicks"} 15',
              'tarn_pipeline_state{pipeline="lake/clicks",state="blocked"} 1']
    admin = f"127.0.0.1:{target.node.admin_port}"
    until(lambda: set(wanted) <= set(exchange(admin, "GET", "/metrics").body.decode().split("\n")))
    assert_error(manage(target, "POST", P + "/clicks/resume"), 400, text='needs "from"')
    ask(target, "POST", P + "/clicks/resume", {"from": "earliest"})
    assert offsets(target) == [-2, 0]
    worker = Reader(target)
    assert worker.report((26, 100)).json["partitions"][0] == {
        "topic": "c", "partition": 0, "next": 26}
    worker.report(cluster_id="two")
    assert shown(target)["question"]["kind"] == "cluster-changed"


@alone
def test_an_answer_accepts_only_the_loss_that_the_question_names(target: Target) -> None:
    def report(first):
        assert Reader(target).report(partitions=[
            {"topic": topic, "partition": number, "first": first, "end": 100}
            for topic in "cd" for number in (0, 1)]).status == 200
    ask(target, "POST", P, CLICKS | {"topics": ["c", "d"]}, status=201)
    report(5)
    ask(target, "POST", P + "/clicks/pause")
    ask(target, "POST", P + "/clicks/resume")
    for topic, after in (("c", [-1, -1, 5, 5]), ("d", [100, 100, -1, -1])):
        report(20)
        asked = shown(target)["question"]
        assert (asked["topic"], asked["partitions"]) == (topic, [0, 1]), asked
        assert "2 partitions of this topic" in asked["text"]
        ask(target, "POST", P + "/clicks/resume", {"from": "latest"})
        assert offsets(target) == after


@alone
def test_a_private_key_is_only_a_secret(target: Target) -> None:
    key = "-----BEGIN EC PRIVATE KEY-----\nAAAA\n-----END EC PRIVATE KEY-----\n"
    for field in ("ca-certificate", "client-certificate"):
        assert_error(manage(target, "POST", P, CLICKS | {"security": "tls", field: key,
                                                         "secrets": {"client-key": key}}),
                     400, text="contains a private key")


@alone
def test_rewind(target: Target) -> None:
    worker = running(target)
    first, second = worker.commit(5, 10), worker.commit(10, 20)
    by_another(target, append(target, "replace"))
    worker.commit(20, 30)
    ask(target, "POST", P + "/clicks/rewind", {"to-snapshot": second})
    assert (head(target), offsets(target), shown(target)["rows"]) == (second, [20, 0], 15)
    assert_error(worker.send(worker.body(20, 30)), *FENCED)
    worker = Reader(target)
    by_another(target, {"requirements": [], "updates": [set_main(first)]})
    assert_error(worker.send(worker.body(20, 30)), *FENCED, "rolled back")
    assert shown(target)["question"]["kind"] == "table-changed"
    assert ask(target, "POST", P + "/clicks/rewind", {"to-snapshot": first})["state"] == "running"
    assert Reader(target).report().json["partitions"][0]["mark"] == "m10"
    by_another(target, append(target))
    assert_error(manage(target, "POST", P + "/clicks/rewind", {"to-start": True}), 409,
                 text="another writer")
    ask(target, "POST", P + "/clicks/rewind", {"to-start": True, "force": True})
    assert (head(target), offsets(target)) == (-1, [5, 0])


@alone
def test_a_dropped_table_is_not_recreated_unasked(target: Target) -> None:
    ask(target, "POST", "/warehouse/lake/delete-profile",
        {"delete-profile": {"type": "soft", "expiration-seconds": 3600}})
    worker = running(target)
    written = worker.commit(5, 10)
    assert target.v1("DELETE", TABLES + "/clicks").status == 204
    assert_error(worker.create(), *FENCED, "dropped or renamed")
    assert target.v1("GET", TABLES + "/clicks").status == 404
    assert shown(target)["question"]["kind"] == "table-changed"

    dropped, = ask(target, "GET", "/warehouse/lake/deleted-tabulars")["tabulars"]
    assert manage(target, "POST", "/warehouse/lake/deleted-tabulars/undrop",
                  {"targets": [{"type": "table", "id": dropped["id"]}]}).status // 100 == 2
    ask(target, "POST", P + "/clicks/resume", {"from": "same"})
    assert head(target) == written
    worker = Reader(target)
    worker.commit(10, 20)

    assert target.v1("DELETE", TABLES + "/clicks").status == 204
    assert_error(worker.create(), *FENCED, "dropped or renamed")
    assert_error(manage(target, "POST", P + "/clicks/resume", {"from": "same"}), 409,
                 text="can still be restored")
    ask(target, "POST", P + "/clicks/resume", {"from": "recreate"})
    assert Reader(target).create().status == 200, "its owner has accepted the loss"


@alone
def test_its_tasks_end_only_with_it(target: Target) -> None:
    ask(target, "POST", P, CLICKS, status=201)
    assert "no worker" in shown(target)["problem"]
    assert_error(manage(target, "POST", P, CLICKS), 409)
    dead = Reader(target, lease_ms=0)
    assert dead.made["lease-ms"] == 3000
    heir = Reader(target)
    assert heir.task["id"] == dead.task["id"]
    assert_error(dead.report(), *FENCED)
    assert_error(manage(target, "POST", f"/tasks/{heir.task['id']}/cancel"), 409, text="pause")
    ask(target, "DELETE", P + "/clicks", status=204)
    assert_error(heir.report(), *FENCED)
    assert_error(manage(target, "POST", f"/tasks/{heir.task['id']}/retry"), 409)
    ask(target, "POST", "/warehouse", {"name": "other"}, status=201)
    task = ask(target, "POST", "/warehouse/other/pipelines", CLICKS, status=201)["tasks"][0]["task"]
    for namespace in ("web%1Fraw", "web"):
        assert target.send("DELETE", f"/v1/other/namespaces/{namespace}").status == 204
    ask(target, "DELETE", "/warehouse/other", status=204)
    assert ask(target, "GET", f"/tasks/{task}")["state"] == "cancelled"


@alone
def test_a_worker_that_stops_gives_its_task_back(target: Target) -> None:
    program = pathlib.Path(target.node.log).with_name("forever")
    program.write_text("#!/bin/sh\nexec sleep 600\n")
    program.chmod(0o755)
    ask(target, "POST", P, CLICKS | {"tasks": 3}, status=201)
    process = subprocess.Popen([target.node.binary, "worker", "--uri", target.uri, "--queue",
                                "streams", "--run", f"ingest={program}", "--scratch",
                                str(program.with_name("scratch"))], stderr=subprocess.DEVNULL)
    try:
        until(lambda: [task["state"] for task in shown(target)["tasks"]] == ["running"] * 3)
        process.terminate()
        assert process.wait(60) == 0
    finally:
        process.kill()
    assert "running" not in [task["state"] for task in shown(target)["tasks"]]


@alone
def test_its_commits_start_maintenance(target: Target) -> None:
    worker = running(target)
    policy = "/polaris/v1/lake/namespaces/web/policies"
    assert target.send("POST", policy, {"name": "p", "type": "system.data-compaction", "content":
                                        json.dumps({"enable": True})}).status == 200
    assert target.send("PUT", policy + "/p/mappings",
                       {"target": {"type": "catalog", "path": []}}).status == 204
    for number in range(5, 7):
        body = worker.body(number, number + 1)
        body["table-changes"][0]["updates"][0]["snapshot"]["summary"] |= {
            "added-data-files": "500", "added-files-size": "5000", "total-data-files": "1000",
            "total-files-size": "10000"}
        assert worker.send(body).status == 204
    until(lambda: "compact" in [task["kind"] for task in ask(target, "GET", "/tasks")["tasks"]])


@alone
def test_the_command_line(target: Target) -> None:
    def tarn(*words: str, status: int = 0) -> str:
        done = subprocess.run([target.node.binary, "pipeline", *words, "--uri", target.uri],
                              capture_output=True, text=True, timeout=60, check=False,
                              env=os.environ | {"TARN_SASL_PASSWORD": "sesame"})
        assert done.returncode == status, done
        return done.stdout + done.stderr

    create = ("create", "clicks", "--brokers", "127.0.0.1:1", "--topic", "c", "--table",
              "web.raw.clicks", "--columns", "partition,offset", "--freshness", "2s",
              "--partition-by", "day(ts),bucket(4, id)", "--security", "sasl", "--sasl-user", "u")
    assert "would" in tarn(*create, "--dry-run") and ask(target, "GET", P)["pipelines"] == []
    assert "one of json" in tarn(*create, "--format", "xml", status=2)
    tarn(*create)
    assert "--replace" in tarn(*create, status=4)
    tarn(*create, "--replace")
    assert "tarn worker --queue streams" in tarn("ls")
    worker = Reader(target)
    assert worker.report((5, 100), wants_definition=True).json["definition"] == CLICKS | {
        "columns": ["partition", "offset"], "freshness-ms": 2000, "security": "sasl",
        "partition-by": ["day(ts)", "bucket(4, id)"], "sasl-user": "u",
        "secrets": {"sasl-password": "sesame"}}
    worker.create()
    first = worker.commit(5, 20)
    worker.commit(20, 30)
    assert json.loads(tarn("lag", "clicks", "-o", "json"))[0]["lag"] == 70
    tarn("replay", "clicks")
    assert worker.report().json["replay"] == 1
    assert "--yes" in tarn("rewind", "clicks", "--to-snapshot", str(first), status=2)
    tarn("rewind", "clicks", "--to-snapshot", str(first), "--yes")
    sql = tarn("handover", "clicks")
    assert "'partition:0,offset:20'" in sql and "sesame" not in sql, sql
    assert json.loads(tarn("get", "clicks", "-o", "json"))["state"] == "paused"
    assert "TOPIC:PARTITION=" in tarn("resume", "clicks", "--offsets", "c=1", status=2)
    tarn("resume", "clicks", "--offsets", "c:0=50")
    Reader(target).report((60, 100))
    assert "tarn pipeline resume clicks --from earliest" in tarn("get", "clicks")
    tarn("resume", "clicks", "--from", "latest")
    tarn("pause", "clicks")
    tarn("rm", "clicks", "--yes")
    tarn("get", "clicks", status=3)
