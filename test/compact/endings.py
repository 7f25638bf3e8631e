# SPDX-License-Identifier: Apache-2.0
"""How tasks end: with their last commit, whatever becomes of the worker and of the answer."""

import dataclasses
import os
import sys
import time

import files
import pyarrow.parquet as pq
from others import ID, LONG_AGO_MS, numbers
from pyiceberg.partitioning import PartitionField, PartitionSpec
from pyiceberg.transforms import IdentityTransform
from waiting import until

sys.path.insert(0, os.path.join(os.path.dirname(os.path.dirname(os.path.abspath(__file__))),
                                "openapi"))

import proxy  # noqa: E402

FILES = 6
EXPIRY = {"data-expire.enabled": "true", "data-expire.field": "id",
          "data-expire.retention-time": "1d"}
# What a task is asked to do, and what its result must have.
TASKS = {"compact": ({}, {"rewritten-data-files": FILES, "added-data-files": 1, "commits": 1}),
         "rewrite-manifests": ({}, {"rewritten-manifests": FILES, "commits": 1}),
         "compute-statistics": ({}, {"read-data-files": FILES}),
         "expire-rows": (EXPIRY, {"expired-files": FILES})}


class Road(proxy.Proxy):
    """Between a worker and the catalog; `on_end(asked, ask)` answers the commits that end tasks,
    `on_checkpoint(asked, ask)` the checkpoints, `on_look(asked, ask)` the questions for a table
    with its whole history, and tables are loaded after `load_s`."""

    def __init__(self, lake):
        super().__init__(lake.uri)
        self.on_end, self.ends = None, 0
        self.on_checkpoint, self.load_s = None, 0
        self.on_look = lambda _asked, ask: ask()

    def between(self, asked, ask):
        if "?snapshots=refs" in asked.path:
            time.sleep(self.load_s)
        elif asked.method == "GET" and "/tables/" in asked.path and "/advice" not in asked.path:
            return self.on_look(asked, ask)
        if b'"checkpoint":' in asked.request_body:  # else it tells how far the task is
            return self.on_checkpoint(asked, ask)
        headers = {name.lower(): value for name, value in asked.request_headers.items()}
        if ":done" not in headers.get("tarn-task", ""):
            return ask()
        self.ends += 1
        return self.on_end(asked, ask)


def make_table(lake, name, kind):
    """A table with some small files, one row in each."""
    by_id = PartitionSpec(PartitionField(1, 1000, IdentityTransform(), "id"))
    table = lake.catalog.create_table(
        ("ns", name), ID, partition_spec=by_id if kind == "expire-rows" else PartitionSpec())
    for number in range(FILES):
        table.append(numbers(number + (LONG_AGO_MS if kind == "expire-rows" else 0)))
    return table


def check_end(lake, task, kind):
    """The task is done by its first attempt, with its result."""
    found = lake.call("GET", f"/management/v1/tasks/{task}")
    assert (found["state"], found["attempt"]) == ("done", 1), found
    wanted = TASKS[kind][1]
    assert {key: found["result"][key] for key in wanted} == wanted, found


def check_table(lake, table, kind):
    """The rows are there once, and the work was committed once."""
    rows = [] if kind == "expire-rows" else list(range(FILES))
    assert sorted(table.refresh().scan().to_arrow()["id"].to_pylist()) == rows
    found = lake.sql(f"SELECT id FROM lake.ns.{table.name()[1]}")["id"].to_pylist()
    assert sorted(found) == rows, found
    changed = kind != "compute-statistics"
    assert len(table.metadata.snapshots) == FILES + changed, table.metadata.snapshots
    assert len(table.metadata.statistics) == 1 - changed, table.metadata.statistics


def case_killed_at_the_end(lake, _options):
    """Workers die between their last commit and its answer: the tasks are done all the same."""
    road, done = Road(lake), []
    for number, (kind, (options, _)) in enumerate(TASKS.items()):
        table = make_table(lake, f"killed_{number}", kind)
        worker = lake.world.worker("--queue", kind, uri=road.uri)

        def kill(_asked, ask, worker=worker):
            answered = ask()
            assert answered.status == 200, answered
            worker.kill()

        road.on_end, road.ends = kill, 0
        done.append((lake.submit(f"killed_{number}", kind, queue=kind, **options), kind, table))
        worker.until_ended()
        assert road.ends == 1, f"{road.ends} commits were to end the task"
    heir = lake.world.worker(*(flag for kind in TASKS for flag in ("--queue", kind)))
    deadline = time.monotonic() + 90
    while len(lake.call("GET", "/management/v1/workers")["workers"]) > 1:  # their leases end
        assert time.monotonic() < deadline, "dead workers are still there"
        time.sleep(0.2)
    heir.terminate()
    assert heir.until_ended() == 0
    for task, kind, table in done:
        check_end(lake, task, kind)
        check_table(lake, table, kind)
    road.stop()


def check_lost_answers(lake, name):
    """The answer to a last commit does not arrive: the worker finds out what has become of it."""
    road = Road(lake)
    road.on_end = lambda _asked, ask: (ask(), None)[1] if road.ends == 1 else ask()
    worker = lake.world.worker(uri=road.uri)
    for number, (kind, (options, _)) in enumerate(TASKS.items()):
        road.ends = 0
        table = make_table(lake, f"{name}_{number}", kind)
        task = lake.submit(f"{name}_{number}", kind, **options)
        lake.wait(task)
        # The first commit has ended the task, but the worker does not know that yet.
        until(lambda task=task: any(each["task"] == task for each in worker.events("task.done")),
              "the worker knows the outcome")
        while not (log := lake.call("GET", f"/management/v1/tasks/{task}/logs")["lines"]):
            time.sleep(0.02)
        assert road.ends == 2, f"the commit was sent {road.ends} times"
        assert not [line for line in log if line["severity"] != "INFO"], log
        check_end(lake, task, kind)
        check_table(lake, table, kind)
    assert worker.stop() == 0
    road.stop()


def case_lost_answer(lake, _options):
    """With a catalog that keeps answers for repeated requests, and with one that does not."""
    check_lost_answers(lake, "kept")
    lake.world.kill()
    lake.world.flags += ["--idempotency-lifetime", "0s"]
    lake.world.start()
    check_lost_answers(lake, "unkept")


def refuse(asked, status):
    """An answer by something that stands before the catalog."""
    return dataclasses.replace(asked, status=status, body=b"{}",
                               headers={"Content-Type": "application/json"})


def case_lost_race(lake, _options):
    """A commit that was sent twice is refused, since somebody else was first: it is made again.
    When nobody can say whether it was made, the whole task is tried again."""
    road = Road(lake)
    worker = lake.world.worker(uri=road.uri)
    for number, (kind, look_fails) in enumerate(
            (("compact", False), ("rewrite-manifests", False), ("compact", True))):
        name = f"race_{number}"
        table, looks = make_table(lake, name, kind), []

        def lose(asked, ask, table=table):
            if road.ends == 1:
                return refuse(asked, 503)
            if road.ends == 2:
                table.append(numbers(FILES))
            return ask()

        def look(asked, ask, looks=looks, look_fails=look_fails):
            looks.append(road.ends)
            return refuse(asked, 500) if look_fails and looks == [2] else ask()

        road.on_end, road.on_look, road.ends = lose, look, 0
        task = lake.submit(name, kind)
        lake.wait(task)
        found = lake.call("GET", f"/management/v1/tasks/{task}")
        assert found["attempt"] == 1 + look_fails and 2 in looks, (found, looks)
        rows = sorted(table.refresh().scan().to_arrow()["id"].to_pylist())
        assert rows == list(range(FILES + 1)), rows
    assert worker.stop() == 0
    road.stop()


def case_one_result(lake, _options):
    """Rows are to expire no more when the commit has lost its race: the task says that alone."""
    road = Road(lake)
    table = make_table(lake, "spared", "expire-rows")
    with table.transaction() as change:
        change.set_properties(EXPIRY)

    def lose(_asked, ask):
        with table.transaction() as change:
            change.set_properties({"data-expire.enabled": "false"})
        table.append(numbers(LONG_AGO_MS + FILES))
        return ask()

    road.on_end = lose
    # Automatic maintenance may add a task for this table to the usual queue.
    worker = lake.world.worker("--queue", "apart", uri=road.uri)
    task = lake.submit("spared", "expire-rows", queue="apart")
    lake.wait(task)
    assert worker.stop() == 0 and road.ends == 1, road.ends
    found = lake.call("GET", f"/management/v1/tasks/{task}")
    assert (found["attempt"], list(found["result"])) == (1, ["skipped"]), found
    road.stop()


def case_plain_end(lake, _options):
    """A catalog that takes no result with a commit gets it behind the commit."""
    road = Road(lake)
    road.on_end = lambda asked, _ask: refuse(asked, 400)
    table = make_table(lake, "plain", "compact")
    worker = lake.world.worker(uri=road.uri)
    task = lake.submit("plain")
    lake.wait(task)
    assert worker.stop() == 0 and road.ends == 1, road.ends
    check_end(lake, task, "compact")
    check_table(lake, table, "compact")
    road.stop()


def case_checkpoint(lake, _options):
    """A worker dies in the middle of a long walk; the next one goes on behind the checkpoint."""
    road = Road(lake)
    table = make_table(lake, "long", "verify-table")
    paths = [task.file.file_path for task in table.scan().plan_files()]
    first, last = (next(path for path in paths
                        if pq.read_table(files.opened(path))["id"].to_pylist() == [number])
                   for number in (0, FILES - 1))
    worker = lake.world.worker(uri=road.uri)

    def kill(_asked, ask):
        answered = ask()
        assert answered.status == 204, answered
        worker.kill()

    road.on_checkpoint, road.load_s = kill, 5.5  # a checkpoint is due when so much time has passed
    task = lake.submit("long", "verify-table")
    worker.until_ended()
    saved = lake.call("GET", f"/management/v1/tasks/{task}")["checkpoint"]
    assert saved["state"]["files"] == 1, saved
    files.remove(first)  # it was there when its turn came
    files.remove(last)
    table.append(numbers(FILES))
    heir = lake.world.worker()
    found = lake.wait(task)
    heir.terminate()
    assert (found["files"], found["manifests"], found["problems"]) == (FILES, FILES + 1, 1), found
    assert found["examples"][0]["file"].endswith(os.path.basename(last)), found
    assert lake.call("GET", f"/management/v1/tasks/{task}")["attempt"] == 2
    anew = lake.world.worker()
    assert lake.compact("long", kind="verify-table")["problems"] == 2
    anew.terminate()
    road.stop()


def set_back(lake, table, before):
    """The table goes on from an earlier snapshot."""
    lake.set_main(table.name()[1], before)
    table.refresh().append(numbers(FILES))


def make_again(lake, table, _before):
    """Another table of the same name has more commits than the first one had."""
    lake.catalog.drop_table(table.name())
    table = lake.catalog.create_table(table.name(), ID)
    for number in range(FILES + 3):
        table.append(numbers(number))


def case_other_checkpoint(lake, _options):
    """A checkpoint says nothing about a table that has another history since."""
    road, found = Road(lake), {}
    wanted = {set_back: FILES + 1, make_again: FILES + 3}
    tasks = {}
    for change in wanted:
        name = change.__name__
        table = make_table(lake, name, "verify-table")
        before = table.current_snapshot().snapshot_id
        table.overwrite(numbers(0))  # the files before are in none of its manifests
        worker = lake.world.worker("--queue", name, uri=road.uri)

        def kill(_asked, ask, worker=worker):
            answered = ask()
            assert answered.status == 204, answered
            worker.kill()

        road.on_checkpoint, road.load_s = kill, 5.5
        tasks[change] = lake.submit(name, "verify-table", queue=name)
        worker.until_ended()
        change(lake, table, before)
    heir = lake.world.worker(*(flag for change in wanted
                               for flag in ("--queue", change.__name__)))
    for change, task in tasks.items():
        found[change] = lake.wait(task)["files"]
    assert found == wanted, found
    heir.terminate()
    road.stop()
