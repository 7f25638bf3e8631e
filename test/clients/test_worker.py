# SPDX-License-Identifier: Apache-2.0
"""`tarn worker` as a process: does tasks, drains, and does no harm when it is stopped or killed."""

import contextlib
import json
import os
import pathlib
import signal
import subprocess
import tempfile
import time

import files
from harness import OwnNode, Target, as_admin, needs_node, single_node
from node import TARN, stop_all
from test_jobs import ask, numbers, state, submitted
from waiting import until
from world import Worker

LEASE_S = 10


@contextlib.contextmanager
def workers():
    """A function that starts workers; all are gone at the end."""
    started = []
    with tempfile.TemporaryDirectory() as scratch:
        def start(target, queue, *flags):
            started.append(Worker(target.uri, scratch, target.name("worker"),
                                  ("--queue", queue, *flags), target.worker_variables))
            return started[-1].until_registered()
        start.scratch = pathlib.Path(scratch) / "scratch"
        try:
            yield start
        finally:
            stop_all(started)


def orders(target, appends=3):
    """A table with as many files; returns its namespace."""
    namespace = target.namespace()
    table = target.catalog().create_table(f"{namespace}.t", numbers(0).schema)
    for i in range(appends):
        table.append(numbers(i))
    return namespace, table


def said(target, task):
    return ask(target, "GET", f"/tasks/{task}/logs")["lines"]


@contextlib.contextmanager
def logs(target, task, *flags):
    """What `tarn job logs` prints, as it comes."""
    with subprocess.Popen([TARN, "job", "logs", str(task), *flags, "--uri",
                           f"http://{target.address}"], stdout=subprocess.PIPE,
                          encoding="utf-8") as process:
        try:
            yield process.stdout
            assert process.wait(60) == 0
        finally:
            process.kill()


def verify(target, queue, namespace):
    return submitted(target, kind="verify-table", queue=queue,
                     input={"warehouse": "lake", "namespace": [namespace], "table": "t"})


def ended(target, task, timeout_s=60):
    until(lambda: state(target, task)["state"] in ("done", "parked"), seconds=timeout_s)
    return state(target, task)


@needs_node
def test_a_worker_verifies_a_table(target):
    queue = target.name("queue")
    namespace, table = orders(target)
    with workers() as start:
        worker = start(target, queue)
        task = ended(target, verify(target, queue, namespace))
        assert task["state"] == "done", task
        found = task["result"]
        assert (found["files"], found["problems"]) == (3, 0), task
        line, = said(target, task["id"])
        assert line["text"] == "looked at 3 files of 3 manifests: 0 problems", line
        lost = next(iter(table.inspect.files()["file_path"].to_pylist()))
        files.remove(lost)
        found = ended(target, verify(target, queue, namespace))["result"]
        assert (found["problems"], found["examples"][0]["file"]) == (1, lost), found
        begin = time.monotonic()
        assert worker.stop() == 0
        assert time.monotonic() - begin < 8, "it waited for the answer to its last claim"


@as_admin
def test_a_task_for_all_tables(target):
    """In nested namespaces, with names that need care."""
    queue, top = target.name("queue"), target.namespace()
    catalog = target.catalog()
    for levels in ((top,), (top, "a.b"), (top, "a.b", "c")):
        if len(levels) > 1:
            catalog.create_namespace(levels)
        for i in range(2):
            catalog.create_table((*levels, f"t {i}"), numbers(0).schema).append(numbers(i))
    everything = submitted(target, kind="verify-table", queue=queue, tenant="me",
                           input={"warehouse": "lake", "namespace": [top], "dry-run": "false"})
    with workers() as start:
        start(target, queue)
        assert ended(target, everything)["result"] == {"tables": 6}
        until(lambda: len(verified(target, queue)) == 6)
    tasks = verified(target, queue)
    assert all(task["result"]["files"] == 1 and task["tenant"] == "me" and
               task["input"]["dry-run"] == "false" for task in tasks), tasks
    assert len({(*task["input"]["namespace"], task["input"]["table"]) for task in tasks}) == 6


def verified(target, queue):
    return [task for task in ask(target, "GET", "/tasks")["tasks"]
            if task["queue"] == queue and task["state"] == "done" and "table" in task["input"]]


@single_node
def test_a_worker_tells_why_it_cannot(target):
    queue = target.name("queue")
    with workers() as start:
        start(target, queue)
        unknown = submitted(target, kind="knit", queue=queue)
        task = ended(target, unknown)
        assert (task["state"], task["error-class"]) == ("parked", "permanent"), task
        assert "knit" in task["error"], task
        with logs(target, unknown) as told:
            made, begun, failed, parked = told.read().splitlines()
        assert made.endswith("made: knit") and parked.endswith("parked"), (made, parked)
        assert "attempt 1 begins on worker_" in begun, begun
        assert "attempt 1 on worker_" in failed and failed.endswith("(permanent)"), failed
        task = ended(target, verify(target, queue, "nowhere"))
        assert (task["state"], task["error-class"]) == ("parked", "permanent"), task


def taken_asleep(target, queue, namespace, sleeper):
    """A task that a worker is given while it is stopped; it may not have asked for one yet."""
    while True:
        sleeper.pause()
        task = verify(target, queue, namespace)
        for _ in range(50):
            if state(target, task)["state"] == "running":
                return task
            time.sleep(0.1)
        sleeper.resume()
        assert ended(target, task)["state"] == "done"


@needs_node
def test_a_stopped_worker_does_no_harm(target):
    """It has a task and sleeps through its lease; another one does the task; it wakes, and is
    killed. Its files go when the next worker starts."""
    queue = target.name("queue")
    namespace, _ = orders(target, appends=1)
    with workers() as start:
        sleeper = start(target, queue, "--parallel", "1")
        task = taken_asleep(target, queue, namespace, sleeper)
        assert state(target, task)["worker"] == sleeper.name
        start(target, queue)
        done = ended(target, task, 120)  # a node that is new ends no leases for a while
        assert (done["state"], done["attempt"]) == ("done", 2), done
        sleeper.resume()
        until(lambda: "task.lost" in sleeper.said())
        assert not [line for line in sleeper.said().splitlines()
                    if "task.done" in line and f'"task":{task},' in line]
        again = ended(target, verify(target, queue, namespace))
        assert again["state"] == "done", again

        def folders():
            return [path for path in start.scratch.iterdir() if path.is_dir()]
        assert len(folders()) == 2
        sleeper.signal(signal.SIGKILL)
        sleeper.until_ended()
        start(target, queue)
        assert len(folders()) == 2, "the dead worker's folder is still there"


def read_proc(path: str) -> str:
    """A file of a process or thread. It is empty if that ends before the open or the read."""
    try:
        return pathlib.Path("/proc", path).read_text()
    except (FileNotFoundError, ProcessLookupError):
        return ""


def children(node):
    """Processes that the node, or a worker, has started."""
    tasks = f"{node.process.pid}/task"
    threads = os.listdir(f"/proc/{tasks}")
    return [int(pid) for each in threads for pid in read_proc(f"{tasks}/{each}/children").split()
            if "symbolizer" not in read_proc(f"{pid}/comm")]  # a sanitizer starts that one


def is_alive(pid):
    stat = read_proc(f"{pid}/stat")
    return bool(stat) and stat.rsplit(")", 1)[1].split()[0] not in "ZX"


@single_node
def test_a_node_starts_its_worker_when_there_is_work(target):
    """None before, one when a task waits; it ends with the node, also when that is killed."""
    server = OwnNode()
    try:
        own = Target(server.uri, "lake", node=server.node)
        assert children(server.node) == []
        namespace, _ = orders(own)
        task = ended(own, verify(own, "tables", namespace))
        assert (task["state"], task["result"]["problems"]) == ("done", 0), task
        worker, = children(server.node)
        server.node.kill()
        until(lambda: not is_alive(worker))
        server.node.start()
        own = Target(server.node.uri, "lake", node=server.node)
        task = ended(own, verify(own, "tables", namespace))
        assert task["state"] == "done", task
        worker, = children(server.node)
    finally:
        server.stop()
    assert not is_alive(worker)


PROGRAM = """#!/usr/bin/env python3
import json, os, pathlib, subprocess, sys, time
task = json.load(sys.stdin)
what = task["input"]
if "sleep" in what:  # with a child of its own, which would outlive it
    child = subprocess.Popen(["sleep", "600"])
    pathlib.Path(what["sleep"]).write_text(f"{os.getpid()} {child.pid}")
    time.sleep(600)
print("x" * 300000)
print("what went wrong", file=sys.stderr)
print(json.dumps({"task": task, **{k: v for k, v in os.environ.items() if k[:5] == "TARN_"}}))
print("not the result")
sys.exit(what.get("code", 0))
"""


TALKER = """#!/usr/bin/env python3
import json, pathlib, sys, time
what = json.load(sys.stdin)["input"]
sys.stdout.buffer.write(b"\\x1b[31mbegins\\x1b[0m \\xff\\x07\\n" + b"long" * 100000)
sys.stdout.buffer.write(b"\\n10%\\r20%\\r\\n")
for i in range(what.get("lines", 0)):
    print("line", i)
sys.stdout.flush()
while not pathlib.Path(what["until"]).exists():
    time.sleep(0.1)
sys.exit("ends")
"""


def program(folder, text=PROGRAM):
    """A program to be given to --run."""
    path = pathlib.Path(folder) / "program"
    path.write_text(text)
    path.chmod(0o755)
    return path


@needs_node
def test_a_program_does_tasks(target):
    queue = target.name("queue")
    with workers() as start, tempfile.TemporaryDirectory() as folder:
        start(target, queue, "--run", f"knit={program(folder)}")
        given = {"warehouse": "lake", "namespace": ["a.b", "c"], "table": "t"}
        task = ended(target, submitted(target, kind="knit", queue=queue, input=given))
        assert task["state"] == "done", task
        found = task["result"]
        assert found["task"]["input"] == given and found["task"]["attempt"] == 1, found
        assert found["TARN_TASK"] == f"{task['id']}:{found['task']['fence']}", found
        assert found["TARN_TABLE"] == '"a.b".c.t' and found["TARN_WAREHOUSE"] == "lake", found
        for code, error_class in ((1, "permanent"), (75, "transient"), (76, "conflict")):
            task = submitted(target, kind="knit", queue=queue, input={"code": code}, **{
                "attempts-max": 1})
            task = ended(target, task)
            assert (task["state"], task["error-class"]) == ("parked", error_class), task
            assert f"ended with code {code}: what went wrong" in task["error"], task


@needs_node
def test_a_program_ends_with_its_task_and_its_worker(target):
    """Also what it has started: when the task is cancelled, and when the worker is killed."""
    queue = target.name("queue")
    with workers() as start, tempfile.TemporaryDirectory() as folder:
        worker = start(target, queue, "--parallel", "1", "--run", f"knit={program(folder)}")

        def begun(name):
            told = pathlib.Path(folder) / name
            task = submitted(target, kind="knit", queue=queue, input={"sleep": str(told)})
            until(lambda: told.exists() and told.read_text())
            return task, [int(pid) for pid in told.read_text().split()]

        task, pids = begun("first")
        assert all(map(is_alive, pids)) and len(children(worker)) == 1
        ask(target, "POST", f"/tasks/{task}/cancel")
        until(lambda: not any(map(is_alive, pids)))
        until(lambda: "task.lost" in worker.said())
        assert children(worker) == [], "a zombie"
        _, pids = begun("second")
        worker.signal(signal.SIGKILL)
        until(lambda: not any(map(is_alive, pids)))


@needs_node
def test_what_a_program_says_is_seen_while_it_runs(target):
    """Whatever it says: nothing of it drives a terminal."""
    queue = target.name("queue")
    with workers() as start, tempfile.TemporaryDirectory() as folder:
        start(target, queue, "--run", f"talk={program(folder, TALKER)}")
        end = pathlib.Path(folder) / "end"
        task = submitted(target, kind="talk", queue=queue, input={"until": str(end)})
        with logs(target, task, "--follow") as told:
            before = [told.readline() for _ in range(5)]
            assert state(target, task)["state"] == "running"
            end.touch()
            after = told.read().splitlines()
        assert before[2].endswith("    begins ?\n") and before[4].endswith("    20%\n"), before
        assert before[3].endswith("long\n") and 1000 < len(before[3]) < 1100, before
        assert after[0].endswith("    ends") and after[-1].endswith("  parked"), after
        lines = said(target, task)
        assert [line["line"] for line in lines] == [1, 2, 3, 4], lines
        with logs(target, task, "--follow", "-o", "json") as told:
            assert [json.loads(line) for line in told] == lines


@needs_node
def test_what_a_dead_worker_has_said(target):
    """Of very much the last lines are there, and how many are not."""
    queue = target.name("queue")
    with workers() as start, tempfile.TemporaryDirectory() as folder:
        worker = start(target, queue, "--run", f"talk={program(folder, TALKER)}")
        task = submitted(target, kind="talk", queue=queue,
                         input={"until": f"{folder}/never", "lines": 50000})
        until(lambda: [line["text"] for line in said(target, task)][-1:] == ["line 49999"])
        worker.signal(signal.SIGKILL)
        worker.until_ended()
        lines = said(target, task)
        assert lines[-1]["line"] == 50003, lines[-1]
        assert sum(len(line["text"]) for line in lines) < 40000 and len(lines) < 2000
        with logs(target, task) as told:
            assert " lines were left out)" in told.read()
