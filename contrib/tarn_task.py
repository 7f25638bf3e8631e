# SPDX-License-Identifier: Apache-2.0
"""What the programs for Spark and Trino share: the task, its plan, reports and the token.

docs/guides/custom-worker.md says what a worker gives to a program. This needs only Python 3.9.
"""

from __future__ import annotations

import json
import os
import sys
from dataclasses import dataclass
from typing import Any, Callable, Iterator

Json = dict[str, Any]
AGAIN, CONFLICT = 75, 76  # exit codes
REWRITE_REFUSED = "The rewrite is refused"  # by the catalog, since its rows differ
# Members of the input that are for tarn's worker alone.
OURS = {"warehouse", "namespace", "table", "dry-run", "part", "part-size-bytes", "engine-queue",
        "engine-above-bytes", "min-row-group-size-bytes"}
WORK = ("rewritten-data-files", "rewritten-bytes", "added-data-files", "added-bytes", "commits")


class Stop(Exception):
    """Ends the program with a message and an exit code."""

    def __init__(self, why: str, code: int = 1) -> None:
        super().__init__(why)
        self.code = code


def secret(name: str) -> str:
    """A variable's value, or what is in the file that it names with `@`."""
    value = os.environ.get(name, "")
    return read(value[1:]) if value.startswith("@") else value.strip()


def read(path: str) -> str:
    """The text of a small file."""
    with open(path, encoding="utf-8") as file:
        return file.read().strip()


def token() -> str:
    """The worker's token as it is now; empty if it has none."""
    path = os.environ.get("TARN_TOKEN_FILE")
    return read(path) if path else secret("TARN_TOKEN")


def is_on(value: object) -> bool:
    """Options come as JSON's values or as text."""
    return str(value).lower() == "true"


def say(line: str) -> None:
    """By one write, so that the output of an engine cannot get into the line."""
    os.write(sys.stdout.fileno(), f"{line}\n".encode())


def progress(phase: str, done: int = 0, total: int = 0, unit: str = "") -> None:
    """For `tarn job watch`."""
    say("tarn-progress " + json.dumps({"phase": phase, "done": done, "total": total, "unit": unit}))


@dataclass
class Group:
    """Files that become `outputs` new ones of the spec `spec_id`."""

    spec_id: int
    outputs: int
    partitions: list[list[Any]]  # each the id of a spec, and the values as a manifest has them
    files: dict[str, int]  # bytes by path
    # Only for a clustered table.
    key_ids: tuple[int, ...] = ()
    is_curve: bool = False
    mark: str = ""  # The paths of the new files must have it.

    @property
    def size(self) -> int:
        """The bytes of its files."""
        return sum(self.files.values())


class Plan:
    """The files that tarn's worker has chosen, and the account of the work on them."""

    def __init__(self, task: Json) -> None:
        plan = task["plan"]
        self.target_bytes: int = plan["target-file-size-bytes"]
        self.max_bytes: int = plan["max-file-size-bytes"]
        self.batch_bytes: int = plan["max-file-group-size-bytes"]
        self.groups: list[Group] = []
        for each in plan["groups"]:
            self.add(Group(each["spec-id"], each["outputs"], each["partitions"],
                           {file["path"]: file["bytes"] for file in each["files"]},
                           tuple(each.get("field-ids", ())), each.get("curve", False),
                           each.get("mark", "")))
        self.total = sum(group.size for group in self.groups)
        self.done = 0
        self.result: Json = {**plan["result"], **dict.fromkeys(WORK, 0), "failed-data-files": 0,
                             "before": plan["table"], "after": plan["table"], "snapshot-id": None,
                             "spent-bytes": plan["result"]["spent-bytes"] - self.total}

    def add(self, group: Group) -> None:
        """tarn makes a group for each new file that it can copy together. An engine spreads a
        large group over its machines."""
        last = self.groups[-1] if self.groups else None
        if (last and not group.mark and last.partitions == group.partitions
                and last.spec_id == group.spec_id and last.size + group.size <= self.batch_bytes):
            last.files.update(group.files)
            last.outputs += group.outputs
        else:
            self.groups.append(group)

    def begin(self, size: int) -> None:
        """Charges bytes before they are read: the limit holds for all attempts together."""
        self.result["spent-bytes"] += size
        say("tarn-checkpoint " + json.dumps({"spent-bytes": self.result["spent-bytes"]}))

    def tell(self, under_way: float = 0) -> None:
        """Reports the progress, with so many bytes of work that has not ended."""
        progress("rewriting", min(self.done + int(under_way), self.total), self.total, "bytes")

    def count(self, *numbers: int) -> None:
        """Adds the numbers of WORK."""
        for name, number in zip(WORK, numbers):
            self.result[name] += number

    def outcome(self, engine: str) -> Json:
        """The result. "sweep" has the worker remove the delete files that are idle now."""
        return {**self.result, "engine": engine, "sweep": self.result["delete-files"] > 0}


def batches(groups: list[Group], fits: Callable[[list[Group]], bool]) -> Iterator[list[Group]]:
    """The groups in their order, as many together as fit; at least one."""
    batch: list[Group] = []
    for group in groups:
        if batch and not fits([*batch, group]):
            yield batch
            batch = []
        batch.append(group)
    if batch:
        yield batch


def checked_plan(task: Json) -> Plan | None:
    """None for a task without bounds. One with bounds is never done without them."""
    plan, wanted = task.get("plan"), task["input"]
    if plan is None and ("limits" in task or "part" in wanted or is_on(wanted.get("dry-run"))):
        raise Stop("a dry run, a part and a task with limits need a plan, which this worker does "
                   "not make: upgrade it")
    if plan is not None and "error" in plan:
        raise Stop(f"the worker could not plan the task: {plan['error']}",
                   1 if plan["is-lasting"] else AGAIN)
    return None if plan is None else Plan(task)


def run(work: Callable[[Json], Json]) -> int:
    """Does the task on the standard input, and prints its result. Returns the exit code."""
    try:
        print(json.dumps(work(json.load(sys.stdin))))
    except Stop as why:
        print(f"tarn-error {why}", file=sys.stderr)
        return why.code
    return 0


def main(engine: str, check: Callable[[Json, bool], None],
         compact: Callable[[Json, Plan | None], Json]) -> int:
    """The same for a compaction. `check` may refuse the input, and is told if there is a plan."""
    def work(task: Json) -> Json:
        plan = checked_plan(task)
        check(task["input"], plan is not None)
        if is_on(task["input"].get("dry-run")):
            return {**task["plan"]["result"], "engine": engine}
        if plan is not None and not plan.groups:  # not worth the start of an engine
            return plan.outcome(engine)
        if plan is not None and plan.groups[0].mark and engine != "spark":
            raise Stop(f"{engine} cannot sort rows by the table's clustering keys. Leave the table "
                       "to tarn's workers or to Spark")
        return compact(task["input"], plan)
    return run(work)
