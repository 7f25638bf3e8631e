# SPDX-License-Identifier: Apache-2.0
"""Jobs over HTTP: workers and fences, commits that end a task, schedules, expiry of snapshots."""

import json
import threading
import time

import pyarrow as pa

import files
from harness import (SCHEMA, as_admin, assert_error, exchange, needs_node, set_properties,
                     single_node)
from test_manage import manage
from waiting import until

WORKER = {"capacity": {"cpu-milli": 1000}}


def ask(target, method, path, body=None, status=200):
    """The answer's JSON; its status must be as said."""
    answer = manage(target, method, path, body)
    assert answer.status == status, f"{method} {path}: {answer}"
    return answer.json if answer.body else None


def worker(target, queue):
    """Registers a worker of one queue; returns its name and session."""
    name = target.name("worker")
    made = ask(target, "POST", "/workers", {"name": name, "queues": [queue], **WORKER})
    return name, made["session"]


def claim(target, at, **more):
    name, session = at
    return ask(target, "POST", f"/workers/{name}/claim", {"session": session, **more})["tasks"]


def submitted(target, **work):
    return ask(target, "POST", "/tasks", work)["id"]


def state(target, task):
    return ask(target, "GET", f"/tasks/{task}")


@needs_node
def test_a_task_is_done_once(target):
    queue = target.name("queue")
    at = worker(target, queue)
    task = submitted(target, kind="echo", queue=queue, input={"say": "ä"})
    given, = claim(target, at, max=5)
    assert (given["id"], given["input"], given["attempt"]) == (task, {"say": "ä"}, 1), given
    assert claim(target, at) == []
    wrong = manage(target, "POST", f"/tasks/{task}/complete", {"fence": given["fence"] + 1})
    assert_error(wrong, 409, "TaskFencedException")
    done = {"fence": given["fence"], "result": [1, 2]}
    ask(target, "POST", f"/tasks/{task}/complete", done, status=204)
    assert_error(manage(target, "POST", f"/tasks/{task}/complete", done), 409)
    assert (state(target, task)["state"], state(target, task)["result"]) == ("done", [1, 2])


@needs_node
def test_one_at_a_time_for_whom_it_is_for(target):
    """Unique tasks, labels, progress, and a task that its worker gives back."""
    queue = target.name("queue")
    plain = worker(target, queue)
    near = target.name("worker")
    session = ask(target, "POST", "/workers",
                  {"name": near, "queues": [queue], "labels": {"zone": "a"}})["session"]
    work = {"kind": "echo", "queue": queue, "unique": queue, "require": {"zone": "a"}}
    task = submitted(target, **work)
    assert submitted(target, **work) == task
    assert claim(target, plain) == []
    given, = claim(target, (near, session))
    say = {"fence": given["fence"], "progress": {"done": 3, "total": 7}}
    ask(target, "POST", f"/tasks/{task}/checkpoint", say, status=204)
    assert state(target, task)["progress"] == {"done": 3, "total": 7}
    back = {"fence": given["fence"], "error-class": "yielded"}
    ask(target, "POST", f"/tasks/{task}/fail", back, status=204)
    again, = claim(target, (near, session))
    assert (again["id"], again["attempt"]) == (task, 1)
    ask(target, "POST", f"/tasks/{task}/cancel")
    assert submitted(target, **work) == task + 1


@needs_node
def test_a_task_says_something(target):
    """With a heartbeat, by itself, and with its end."""
    queue = target.name("queue")
    name, session = at = worker(target, queue)
    task = submitted(target, kind="echo", queue=queue)
    fence = claim(target, at)[0]["fence"]
    beat = {"session": session, "logs": [
        {"id": task, "fence": fence, "from": 1,
         "lines": ["one", {"text": "two\x1b[0m\nü", "severity": "WARN", "time-ms": 1}]},
        {"id": task, "fence": fence - 1, "lines": ["of somebody else"]}]}
    for _ in range(2):  # as when an answer was lost
        ask(target, "POST", f"/workers/{name}/heartbeat", beat)
    path = f"/tasks/{task}/logs"
    ask(target, "POST", path, {"fence": fence, "lines": ["three"]}, status=204)
    assert_error(manage(target, "POST", path, {"fence": fence - 1, "lines": ["x"]}), 409)
    assert_error(manage(target, "POST", path, {"fence": fence, "lines": [7]}), 400)
    ask(target, "POST", f"/tasks/{task}/complete", {"fence": fence, "log": {"lines": ["four"]}},
        status=204)
    lines = ask(target, "GET", path)["lines"]
    assert [(line["line"], line["severity"], line["text"]) for line in lines] == [
        (1, "INFO", "one"), (2, "WARN", "two ü"), (3, "INFO", "three"), (4, "INFO", "four")], lines
    given = state(target, task)
    assert all(given["started-ms"] <= line["time-ms"] <= given["ended-ms"] for line in lines)
    assert manage(target, "GET", "/tasks/999999999/logs").status == 404


@needs_node
def test_many_in_one_request(target):
    queue = target.name("queue")
    at = worker(target, queue)
    work = {"kind": "echo", "queue": queue}
    wrong = manage(target, "POST", "/tasks", {"tasks": [work, {"kind": ""}]})
    assert_error(wrong, 400)
    made = ask(target, "POST", "/tasks", {"tasks": [work] * 4})["tasks"]
    first = claim(target, at, max=2)
    assert [task["id"] for task in first] == [task["id"] for task in made[:2]]
    ask(target, "POST", f"/tasks/{made[0]['id']}/cancel")
    done = [{"id": task["id"], "fence": task["fence"], "result": 7} for task in first]
    second = claim(target, at, max=5, done=done)
    assert [task["id"] for task in second] == [task["id"] for task in made[2:]]
    assert [state(target, task["id"])["state"] for task in first] == ["cancelled", "done"]


@single_node
def test_a_commit_ends_its_task(target):
    """The change of a table, and the end of the task that made it: one log entry, or nothing."""
    namespace, queue = target.namespace(), target.name("queue")
    target.table(namespace)
    path, at = f"/namespaces/{namespace}/tables/t", worker(target, queue)
    task = submitted(target, kind="mark", queue=queue)
    fence = claim(target, at)[0]["fence"]

    def commit(value, text, header="Tarn-Task"):
        return target.v1("POST", path, {"updates": [set_properties(mark=value)]}, {header: text})

    assert_error(commit("zombie", f"{task}:{fence - 1}"), 409, "TaskFencedException")
    assert_error(commit("x", "nonsense"), 400)
    token = f"Bearer tarn-task:{task}:{fence - 1}"
    assert_error(commit("zombie", token, "Authorization"), 409, "TaskFencedException")
    assert commit("begun", f"{task}:{fence}").status == 200
    assert state(target, task)["state"] == "running"
    assert commit("done", f"{task}:{fence}:done").status == 200
    assert state(target, task)["state"] == "done"
    assert_error(commit("late", f"{task}:{fence}"), 409, "TaskFencedException")
    assert target.v1("GET", path).json["metadata"]["properties"]["mark"] == "done"


@needs_node
def test_a_commit_brings_the_result_of_its_task(target):
    namespace, queue = target.namespace(), target.name("queue")
    target.table(namespace)
    task = submitted(target, kind="mark", queue=queue)
    fence = claim(target, worker(target, queue))[0]["fence"]
    path = f"/namespaces/{namespace}/tables/t"
    result = {"rows": 7, "what": "a:b, \u00fc", "more": "x" * 8000}
    text = json.dumps(result)

    def commit(header):
        return target.v1("POST", path, {"updates": [set_properties(mark="done")]},
                         {"Tarn-Task": f"{task}:{fence}:{header}"})

    assert_error(commit("done:"), 400)
    assert_error(commit("done:{"), 400)
    assert_error(commit(f"done:{text} 7"), 400)
    assert_error(commit(f"done:{json.dumps('x' * 8191)}"), 400, text="8192")
    assert_error(commit(f"over:{text}"), 400, text="TASK:FENCE:done:RESULT")
    assert "mark" not in target.v1("GET", path).json["metadata"]["properties"]
    assert state(target, task)["state"] == "running"
    assert commit(f"done:{text}").status == 200
    given = state(target, task)
    assert (given["state"], given["result"]) == ("done", result)


@needs_node
def test_a_cancelled_task_changes_nothing(target):
    namespace, queue = target.namespace(), target.name("queue")
    target.table(namespace)
    task = submitted(target, kind="mark", queue=queue)
    fence = claim(target, worker(target, queue))[0]["fence"]
    assert ask(target, "POST", f"/tasks/{task}/cancel")["state"] == "cancelled"
    answer = target.v1("POST", f"/namespaces/{namespace}/tables/t",
                       {"updates": [set_properties(mark="late")]},
                       {"Tarn-Task": f"{task}:{fence}:done"})
    assert_error(answer, 409, "TaskFencedException", "cancelled")


@needs_node
def test_schedules_fire(target):
    name = target.name("job")
    queue = target.name("queue")
    made = ask(target, "POST", "/jobs", {"name": name, "kind": "x", "queue": queue,
                                         "schedule": "@every 1s", "overlap": "queue"})
    assert made["next-ms"] > 0, made

    def count():
        return len(ask(target, "GET", f"/tasks?job={name}")["tasks"])

    until(lambda: count() >= 2)
    assert "next-ms" not in ask(target, "POST", f"/jobs/{name}/pause")
    before, witness = count(), target.name("job")
    ask(target, "POST", "/jobs", {"name": witness, "kind": "x", "queue": queue,
                                  "schedule": "@every 1s", "overlap": "queue"})
    until(lambda: len(ask(target, "GET", f"/tasks?job={witness}")["tasks"]) >= 2,
          "a job that began after the pause has fired twice")
    assert count() == before
    ask(target, "DELETE", f"/jobs/{witness}", status=204)
    ask(target, "DELETE", f"/jobs/{name}", status=204)
    assert_error(manage(target, "GET", f"/jobs/{name}"), 404)
    wrong = {"name": name, "kind": "x", "schedule": "61 * * * *"}
    assert_error(manage(target, "POST", "/jobs", wrong), 400, text="minute")


@needs_node
def test_a_commit_makes_a_task(target):
    """Of a job that waits for commits: one a table, and none for what a task commits."""
    namespace, queue = target.namespace(), target.name("queue")
    target.table(namespace)
    path, at = f"/namespaces/{namespace}/tables/t", worker(target, queue)
    ask(target, "POST", "/jobs", {"name": queue, "kind": "x", "queue": queue, "on": "update-table"})

    def commit(value, header=None):
        answer = target.v1("POST", path, {"updates": [set_properties(mark=value)]},
                           {"Tarn-Task": header} if header else {})
        assert answer.status == 200, answer

    def given():
        tasks = claim(target, at, max=64)
        return [task for task in tasks if task["input"]["namespace"] == [namespace]]

    for value in "abc":
        commit(value)
    task, = given()
    assert task["input"]["table"] == "t"
    commit("d", f"{task['id']}:{task['fence']}:done")
    assert given() == []
    commit("e")
    assert len(given()) == 1
    ask(target, "DELETE", f"/jobs/{queue}", status=204)


@single_node
def test_what_fails_half_way_changes_nothing(target):
    """Two restorations, of which the second is not possible."""
    warehouse = target.name("wh")
    assert manage(target, "POST", "/warehouse", {
        "name": warehouse, "delete-profile": {"type": "soft", "expiration-seconds": 600}}
                  ).status == 201
    target.send("POST", f"/v1/{warehouse}/namespaces", {"namespace": ["a"]})
    made = target.send("POST", f"/v1/{warehouse}/namespaces/a/tables",
                       {"name": "t", "schema": SCHEMA})
    assert made.status == 200, made
    assert target.send("DELETE", f"/v1/{warehouse}/namespaces/a/tables/t").status == 204
    listing = f"/warehouse/{warehouse}/deleted-tabulars"
    dropped, = ask(target, "GET", listing)["tabulars"]
    wrong = {"targets": [{"id": dropped["id"]}, {"id": dropped["id"][:-1] + "0"}]}
    assert_error(manage(target, "POST", listing + "/undrop", wrong), 404)
    assert len(ask(target, "GET", listing)["tabulars"]) == 1
    assert target.send("HEAD", f"/v1/{warehouse}/namespaces/a/tables/t").status == 404


# {} is any name that a request may have in its path.
NAMED = """
GET /management/v1/jobs, POST /management/v1/jobs, GET /management/v1/jobs/{},
DELETE /management/v1/jobs/{}, POST /management/v1/jobs/{}/run, POST /management/v1/jobs/{}/pause,
POST /management/v1/jobs/{}/resume, GET /management/v1/tasks, POST /management/v1/tasks,
GET /management/v1/tasks/{}, GET /management/v1/tasks/{}/logs, POST /management/v1/tasks/{}/logs,
POST /management/v1/tasks/{}/cancel, POST /management/v1/tasks/{}/retry,
POST /management/v1/tasks/{}/checkpoint, POST /management/v1/tasks/{}/complete,
POST /management/v1/tasks/{}/sources, POST /management/v1/tasks/{}/unneeded,
POST /management/v1/tasks/{}/leader, GET /management/v1/file-work,
POST /management/v1/tasks/{}/fail, GET /management/v1/workers, POST /management/v1/workers,
POST /management/v1/workers/{}/heartbeat, POST /management/v1/workers/{}/claim,
POST /management/v1/pools/{}, POST /management/v1/tenants/{},
GET /polaris/v1/{}/namespaces/{}/policies, GET /polaris/v1/lake/namespaces/{}/policies,
POST /polaris/v1/lake/namespaces/NS/policies, GET /polaris/v1/lake/namespaces/NS/policies/{},
PUT /polaris/v1/lake/namespaces/NS/policies/{}, DELETE /polaris/v1/lake/namespaces/NS/policies/{},
PUT /polaris/v1/lake/namespaces/NS/policies/{}/mappings,
POST /polaris/v1/lake/namespaces/NS/policies/{}/mappings, GET /polaris/v1/lake/applicable-policies
"""
QUERIES = ["job", "pageToken", "pageSize", "namespace", "target-name", "policyType", "detach-all"]


@needs_node
def test_names_that_are_too_long(target):
    """Of 500 letters, wherever a request has a name: an answer, and a node that is still there."""
    long, namespace = "x" * 500, target.namespace()
    assert ask(target, "GET", f"/tasks?job={long}")["tasks"] == []
    names = {name: long for name in ("name", "kind", "queue", "tenant", "unique", "type")}
    numbers_too = {"session": 1, "fence": 1, "capacity": 1, "weight": 1, "queue": long}
    place = {"target": {"type": "namespace", "path": [long]}}
    for body in (names, numbers_too, place):
        for route in NAMED.replace("{}", long).replace("NS", namespace).split(","):
            for query in QUERIES:
                method, path = route.split()
                answer = exchange(target.address, method, f"{path}?{query}={long}",
                                  json.dumps(body).encode(), {"Content-Type": "application/json"},
                                  is_nonsense=True)
                assert 200 <= answer.status < 500, f"{method} {path}?{query}: {answer}"


# --- expiry of snapshots ---

def numbers(first, count=10):
    return pa.table({"id": pa.array(range(first, first + count), pa.int64())})


def stored(table):
    return set(files.below(table.location()))


def expire(target, namespace, **more):
    """Runs expire-snapshots below the history window; returns the task when it has ended."""
    task = submitted(target, kind="expire-snapshots", queue="catalog",
                     input={"warehouse": target.prefix.strip("/"), "namespace": [namespace],
                            "table": "t", "below-window": True, **more})
    until(lambda: state(target, task)["state"] in ("done", "parked"))
    return state(target, task)


@needs_node
def test_expired_snapshots_and_their_files_go(target):
    namespace, catalog = target.namespace(), target.catalog()
    table = catalog.create_table((namespace, "t"), schema=numbers(0).schema)
    for i in range(6):
        table.append(numbers(i * 10))
    table.delete("id < 20")  # two data files are of no more use to the newest snapshot
    tagged = table.metadata.snapshots[3].snapshot_id
    table.manage_snapshots().create_tag(tagged, "kept").commit()
    before, rows = stored(table), table.scan().to_arrow().sort_by("id")
    ended = expire(target, namespace, **{"older-than-ms": int(time.time() * 1000) + 1000,
                                         "keep": 1, "grace-ms": 1})
    assert ended["state"] == "done", ended
    table = catalog.load_table((namespace, "t"))
    kept = {snapshot.snapshot_id for snapshot in table.metadata.snapshots}
    assert kept == {tagged, table.current_snapshot().snapshot_id}, kept
    assert ended["result"]["removed-snapshots"] == len(before_snapshots(before)) - 2, ended
    until(lambda: len(before_snapshots(stored(table))) == 2)
    after = stored(table)
    assert table.scan().to_arrow().sort_by("id").equals(rows)
    assert table.scan(snapshot_id=tagged).to_arrow().num_rows == 40
    gone = {path for path in before - after if path.endswith(".parquet")}
    assert not gone, "the tag still leads to all data files that were there"
    table.manage_snapshots().remove_tag("kept").commit()
    ended = expire(target, namespace, **{"older-than-ms": int(time.time() * 1000) + 1000,
                                         "grace-ms": 1})
    assert ended["result"]["removed-snapshots"] == 1, ended
    until(lambda: len(before_snapshots(stored(table))) == 1)
    table = catalog.load_table((namespace, "t"))
    reached = {files.path(task.file.file_path) for task in table.scan().plan_files()}
    until(lambda: {path for path in stored(table) if path.endswith(".parquet")} == reached)
    assert table.scan().to_arrow().sort_by("id").equals(rows)


def before_snapshots(paths):
    """Manifest lists: one for each snapshot."""
    return {path for path in paths if "/snap-" in path}


@as_admin
def test_whole_warehouse_by_its_properties(target):
    """Tables say for themselves what they keep; one that shares its files keeps all."""
    namespace, catalog = target.namespace(), target.catalog()
    keeps = {"a": {"history.expire.min-snapshots-to-keep": "2",
                   "history.expire.max-snapshot-age-ms": "1"},
             "b": {}, "c": {"gc.enabled": "false", "history.expire.max-snapshot-age-ms": "1"}}
    for name, properties in keeps.items():
        table = catalog.create_table((namespace, name), numbers(0).schema, properties=properties)
        for i in range(4):
            table.append(numbers(i))
    submitted(target, kind="expire-snapshots", queue="catalog",
              input={"warehouse": target.prefix.strip("/"), "below-window": True})

    def count(name):
        return len(catalog.load_table((namespace, name)).metadata.snapshots)

    until(lambda: count("a") == 2)
    assert (count("b"), count("c")) == (4, 4)


@as_admin
def test_all_tables_of_a_namespace(target):
    """Each table of the namespace and below it gets a task, and no other table."""
    namespace, catalog = target.namespace(), target.catalog()
    inner, other = (namespace, "inner"), (namespace + "x",)
    for name in (inner, other):
        catalog.create_namespace(name)
    for name in ((namespace,), inner, other):
        catalog.create_table((*name, "t"), numbers(0).schema)
    given = {"warehouse": target.prefix.strip("/"), "namespace": [namespace], "keep": 1234}
    task = submitted(target, kind="expire-snapshots", queue="catalog", input=given)
    until(lambda: state(target, task)["state"] == "done")
    assert state(target, task)["result"] == {"tables": 2}
    later = ask(target, "GET", f"/tasks?pageToken={task}")["tasks"]
    inputs = [made["input"] for made in later if (made.get("input") or {}).get("keep") == 1234]
    assert inputs == [{**given, "namespace": [*name], "table": "t"}
                      for name in ((namespace,), inner)], inputs


@as_admin
def test_more_snapshots_than_one_task_removes(target):
    """All go, also when the task has a unique name, as those have that nobody asks for."""
    changes = [{"action": "add-snapshot", "snapshot": {
        "snapshot-id": i, "sequence-number": i, "timestamp-ms": int(time.time() * 1000),
        "manifest-list": f"file:///nowhere/snap-{i}.avro", "summary": {"operation": "append"},
        **({"parent-snapshot-id": i - 1} if i > 1 else {})}} for i in range(1, 2502)]
    changes.append({"action": "set-snapshot-ref", "ref-name": "main", "type": "branch",
                    "snapshot-id": 2501})
    for is_for_all in (False, True):
        namespace = target.namespace()
        target.table(namespace, properties={"history.expire.max-snapshot-age-ms": "1"})
        path = f"/namespaces/{namespace}/tables/t"
        answer = target.v1("POST", path, {"requirements": [], "updates": changes})
        assert answer.status == 200, answer
        table = {} if is_for_all else {"namespace": [namespace], "table": "t"}
        submitted(target, kind="expire-snapshots", queue="catalog", unique=target.name("unique"),
                  input={"warehouse": target.prefix.strip("/"), "below-window": True, **table})
        until(lambda at=path: len(target.v1("GET", at).json["metadata"]["snapshots"]) == 1)


@needs_node
def test_commits_go_on_while_files_are_deleted(target):
    """A writer never hears of it, and every file that he names stays."""
    namespace, catalog = target.namespace(), target.catalog()
    table = catalog.create_table((namespace, "t"), schema=numbers(0).schema)
    table.append(numbers(0))
    folder = files.path(table.location())
    failures = []

    def write():
        try:
            for i in range(1, 40):
                catalog.load_table((namespace, "t")).append(numbers(i * 10))
        except Exception as failure:  # told below, by the test's own thread
            failures.append(failure)
    writer = threading.Thread(target=write)
    writer.start()
    while writer.is_alive():
        soon = int(time.time() * 1000) + 1000
        for i in range(50):
            files.write(f"{folder}/metadata/left-{i}.avro", b"x", modified_s=1)
        ended = sweep(target, namespace, **{"older-than-ms": 100000, "max-share": 100})
        assert ended["result"]["removed-files"] == 50, ended
        expire(target, namespace, **{"older-than-ms": soon, "grace-ms": 1})
    writer.join()
    assert not failures, failures
    assert catalog.load_table((namespace, "t")).scan().to_arrow().num_rows == 400


# --- orphans ---

def sweep(target, namespace, **more):
    """Runs remove-orphans; returns the task when it has ended."""
    task = submitted(target, kind="remove-orphans", queue="catalog",
                     input={"warehouse": target.prefix.strip("/"), "namespace": [namespace],
                            "table": "t", "grace-ms": 0, **more})
    until(lambda: state(target, task)["state"] in ("done", "parked"))
    return state(target, task)


@needs_node
def test_orphans_go_and_nothing_else(target):
    namespace, catalog = target.namespace(), target.catalog()
    table = catalog.create_table((namespace, "t"), schema=numbers(0).schema)
    for i in range(5):
        table.append(numbers(i * 10))
    table.delete("id < 10")  # its file belongs to older snapshots still
    folder = files.path(table.location())
    left = [f"{folder}/data/left.parquet", f"{folder}/metadata/left-m0.avro"]
    for path in [*left, f"{folder}/notes.txt"]:
        files.write(path, b"x" * 10)
    before, soon = stored(table), int(time.time() * 1000) + 5000
    ended = sweep(target, namespace)
    assert ended["result"]["orphan-files"] == 0, ended  # too young to be judged
    assert ended["result"]["young-files"] == 3, ended
    ended = sweep(target, namespace, **{"older-than-ms": soon, "dry-run": True})
    assert (ended["result"]["orphan-files"], ended["result"]["orphan-bytes"]) == (2, 20), ended
    assert sorted(ended["result"]["examples"]) == sorted(map(files.url, left))
    assert stored(table) == before
    ended = sweep(target, namespace, **{"older-than-ms": soon})
    assert ended["result"]["removed-files"] == 2, ended
    assert before - stored(table) == set(left)
    assert table.scan().to_arrow().num_rows == 40
    first = table.metadata.snapshots[4].snapshot_id
    assert table.scan(snapshot_id=first).to_arrow().num_rows == 50


@needs_node
def test_nothing_is_removed_in_doubt(target):
    """A manifest that cannot be read, a needed file that is not there, and too many orphans."""
    namespace, catalog = target.namespace(), target.catalog()
    table = catalog.create_table((namespace, "t"), schema=numbers(0).schema)
    table.append(numbers(0))
    folder = files.path(table.location())
    soon = int(time.time() * 1000) + 5000
    for i in range(30):
        files.write(f"{folder}/data/left-{i}.parquet", b"x")
    before = stored(table)

    def refused(text):
        ended = sweep(target, namespace, **{"older-than-ms": soon})
        assert ended["state"] == "parked" and text in ended["error"], ended
        assert stored(table) == before

    refused("more than the 20 percent")
    files.move(*files.matching(f"{folder}/data/0*.parquet"), f"{folder}/data/moved")
    before = stored(table)
    refused("are in the listing")
    files.write(*files.matching(f"{folder}/metadata/*-m0.avro"), b"no manifest")
    refused("not all files that the tables there need are known")


@as_admin
def test_a_dropped_table_keeps_its_files(target):
    """Dropped without its files, and another one made in the same place: they are no orphans."""
    namespace, catalog = target.namespace(), target.catalog()
    table = catalog.create_table((namespace, "t"), schema=numbers(0).schema)
    table.append(numbers(0))
    old, soon = table.metadata_location, int(time.time() * 1000) + 5000
    target.v1("DELETE", f"/namespaces/{namespace}/tables/t?below-window=true")
    again = catalog.create_table((namespace, "t"), numbers(0).schema, location=table.location())
    again.append(numbers(0))
    before = stored(table)
    ended = sweep(target, namespace, **{"older-than-ms": soon, "max-share": 100})
    assert ended["state"] == "parked" and "files of another table" in ended["error"], ended
    assert stored(table) == before
    catalog.drop_table((namespace, "t"))
    assert catalog.register_table((namespace, "t"), old).scan().to_arrow().num_rows == 10
