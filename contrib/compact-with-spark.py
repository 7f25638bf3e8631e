#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Compacts a table with Spark, as a task of `tarn worker --engine spark`.

See docs/guides/engine-workers.md.

The catalog is told the task's fence with each request: a commit of Spark counts only as long as
the task is this worker's.

The procedure rewrite_data_files takes no list of files. So a plan is carried out with the classes
that the procedure is made of, which are those of Iceberg 1.10 and later.
"""

from __future__ import annotations

import base64
import functools
import json
import sys
from typing import Any

sys.dont_write_bytecode = True  # a package that is removed must leave no files

import tarn_task  # noqa: E402
import tarn_where  # noqa: E402
from tarn_spark import Java, Spark, failures, watched  # noqa: E402
from tarn_task import CONFLICT, Group, Json, Plan, Stop  # noqa: E402

ARGUMENTS = {"strategy": "strategy", "sort-order": "sort_order", "where": "where"}
NUMBERS = ("rewritten-data-files", "added-data-files", "rewritten-bytes", "failed-data-files")
# Iceberg's own numbers: groups at the same time, and what a split may have more than its share.
GROUPS_AT_ONCE, SPLIT_OVERHEAD = 5, 5 << 10
GROUPS_AT_ONCE_MAX, BATCH_GROUPS, COMMIT_TRIES = 100, 100, 20


# --- a task without bounds: Iceberg's procedure ---

def quoted(value: object) -> str:
    """A string literal of Spark's."""
    text = json.dumps(value) if isinstance(value, (bool, int, float)) else str(value)
    return "'" + text.replace("\\", "\\\\").replace("'", "\\'") + "'"


def call_procedure(spark: Spark, wanted: Json) -> Json:
    """Spark chooses the files. With its starting sequence number the procedure could drop newer
    equality deletes (see Rewrite.commit_checked). Without it, these make a conflict."""
    wanted = {**wanted, "use-starting-sequence-number": False}
    options = ", ".join(f"{quoted(key)}, {quoted(value)}" for key, value in wanted.items()
                        if key not in tarn_task.OURS and key not in ARGUMENTS and value is not None)
    arguments = [f"table => {quoted(spark.name)}"]
    arguments += [f"{theirs} => {quoted(wanted[ours])}" for ours, theirs in ARGUMENTS.items()
                  if wanted.get(ours) is not None]
    arguments += [f"options => map({options})"] if options else []
    statement = f"CALL {spark.catalog}.system.rewrite_data_files({', '.join(arguments)})"
    (rows,) = watched([lambda: spark.session().sql(statement).collect()], 1,
                      lambda: tarn_task.progress("rewriting", *spark.tasks(None), "tasks of Spark"))
    return {each: rows[0].asDict().get(each.replace("-", "_") + "_count") for each in NUMBERS}


# --- a plan ---

class Rewrite:
    """Rewrites the files of a plan, and no others."""

    def __init__(self, spark: Spark, wanted: Json, plan: Plan) -> None:
        self.spark, self.wanted, self.plan = spark, wanted, plan
        self.jvm = spark.root._jvm
        self.iceberg = self.jvm.org.apache.iceberg
        self.shares: dict[str, int] = {}  # bytes of the batch's groups, by their name in Spark
        table = spark.table(spark.session())
        self.uuid = table.uuid().toString()
        self.start = table.currentSnapshot().snapshotId()
        self.sequence_number = table.currentSnapshot().sequenceNumber()
        self.found = self.find(table)

    def table(self, session: Any) -> Java:
        """The table of the plan, with new keys of the storage."""
        table = self.spark.table(session)
        if table.uuid().toString() != self.uuid:
            raise Stop("another table now has the name of this one", CONFLICT)
        return table

    def condition(self, table: Java, partition: list[Any]) -> Java:
        """True for the partition, and maybe for others: it only saves reading manifests. So a value
        whose form in a manifest differs from that in an expression is left out."""
        make = self.iceberg.expressions.Expressions
        spec, result = table.specs().get(partition[0]), make.alwaysTrue()
        for field, value in zip(spec.fields(), partition[1:]):
            column, transform = table.schema().findColumnName(field.sourceId()), field.transform()
            if column is None or transform.isVoid():
                continue
            term = make.ref(column) if transform.isIdentity() else make.transform(column, transform)
            kind = transform.getResultType(table.schema().findType(field.sourceId())).toString()
            if kind == "string" and isinstance(value, str):
                result = getattr(make, "and")(result, make.equal(term, text_of(value)))
            elif kind in ("int", "long", "date", "timestamp", "timestamptz") and value is not None:
                result = getattr(make, "and")(result, make.equal(term, value))
        return result

    def find(self, table: Java) -> dict[str, Java]:
        """Iceberg's task for each file of the plan that is still in the table, with its deletes."""
        tarn_task.progress("Spark reads manifests")
        either = getattr(self.iceberg.expressions.Expressions, "or")
        partitions = {json.dumps(each): each for group in self.plan.groups
                      for each in group.partitions}
        terms = [self.condition(table, each) for each in partitions.values()]
        while len(terms) > 1:  # a flat tree, since Iceberg walks it by recursion
            terms = [either(*terms[at:at + 2]) if at + 1 < len(terms) else terms[at]
                     for at in range(0, len(terms), 2)]
        paths = {path for group in self.plan.groups for path in group.files}
        tasks = table.newScan().useSnapshot(self.start).filter(
            terms[0]).ignoreResiduals().planFiles()
        found = {path: task for task in tasks.iterator()
                 if (path := task.file().location()) in paths}
        tasks.close()
        return found

    def runner(self, session: Any, table: Java, group: Group) -> Java:
        """Its class is not public."""
        order = str(self.wanted.get("sort-order") or "")
        name, arguments = "Sort", [session._jsparkSession, table]
        usual = "sort" if table.sortOrder().isSorted() else "binpack"
        keys = [table.schema().findColumnName(each) for each in group.key_ids]
        if group.is_curve:
            name = "ZOrder"
            arguments.append(keys)
        elif keys:
            builder = self.iceberg.SortOrder.builderFor(table.schema())
            for key in keys:
                builder.asc(key)
            arguments.append(builder.build())
        elif (self.wanted.get("strategy") or usual) != "sort":
            name = "BinPack"
        elif order.lower().startswith("zorder(") and order.endswith(")"):
            name = "ZOrder"
            arguments.append([each.strip() for each in order[len("zorder("):-1].split(",")])
        elif order:
            builder = self.iceberg.SortOrder.builderFor(table.schema())
            for field in session._jsparkSession.sessionState().sqlParser().parseSortOrder(order):
                builder.sortBy(field.term(), field.direction(), field.nullOrder())
            arguments.append(builder.build())
        kind = self.jvm.org.apache.spark.util.Utils.classForName(
            f"org.apache.iceberg.spark.actions.Spark{name}FileRewriteRunner", True, False)
        (make,) = (each for each in kind.getDeclaredConstructors()
                   if each.getParameterCount() == len(arguments))
        make.setAccessible(True)
        values = self.jvm.java.util.ArrayList()
        for each in arguments:
            values.add(each)
        runner = make.newInstance(values.toArray())
        runner.init({key: str(self.wanted[key]) for key in runner.validOptions()
                     if key in self.wanted})
        return runner

    @staticmethod
    def marked(table: Java, mark: str) -> Java:
        """The table with a folder of this name for new files, because Spark chooses their own
        names. The transaction is never committed."""
        folder = table.properties().get("write.data.path") or f"{table.location()}/data"
        change = table.newTransaction()
        change.updateProperties().set("write.data.path", f"{folder.rstrip('/')}/{mark}").commit()
        return change.table()

    def write(self, name: str, group: Group) -> Java:
        """Makes the new files of a group."""
        session = self.spark.session()
        session.conf.set("spark.sql.adaptive.enabled", "false")  # it would change the outputs
        self.spark.root.sparkContext.setJobGroup(name, f"{len(group.files)} files, {name}")
        table, plan = self.table(session), self.plan
        tasks = [self.found[path] for path in group.files]
        info = getattr(self.iceberg.actions, "ImmutableRewriteDataFiles$FileGroupInfo").builder(
            ).globalIndex(1).partitionIndex(1).partition(tasks[0].file().partition()).build()
        made = self.iceberg.actions.RewriteFileGroup(
            info, tasks, group.spec_id, (plan.target_bytes + plan.max_bytes) // 2,
            max(plan.target_bytes, group.size // group.outputs + SPLIT_OVERHEAD), group.outputs)
        table = self.marked(table, group.mark) if group.mark else table
        made.setOutputFiles(self.runner(session, table, group).rewrite(made))
        return made

    def commit_checked(self, groups: Java) -> None:
        """Iceberg drops the equality deletes that are older than all data files that stay, and
        overlooks the new files in that (its issue 10312). So the snapshot is checked before it is
        sent. Iceberg's own retries would send another one."""
        for tries_left in reversed(range(COMMIT_TRIES)):
            table = self.table(self.spark.session())
            change = table.newTransaction()
            manager = self.iceberg.actions.RewriteDataFilesCommitManager(change.table(), self.start)
            manager.commitOrClean(groups)
            if any(file.dataSequenceNumber() > self.sequence_number for file in
                   change.table().currentSnapshot().removedDeleteFiles(table.io()).iterator()):
                for group in groups:
                    manager.abortFileGroup(group)
                raise Stop("the commit would drop deletes that came during the rewrite", CONFLICT)
            try:
                table.operations().commit(change.startMetadata(), change.currentMetadata())
                return
            except Exception as why:  # pylint: disable=broad-exception-caught
                if "CommitFailedException" not in str(why) or not tries_left:
                    raise

    def commit(self, made: list[Java]) -> None:
        """Iceberg refuses it if rows of these files were deleted by position since the start."""
        groups = self.jvm.java.util.HashSet()
        for each in made:
            groups.add(each)
        self.commit_checked(groups)
        added = [file.fileSizeInBytes() for each in made for file in each.addedFiles().iterator()]
        self.plan.count(sum(each.inputFileNum() for each in made),
                        sum(each.inputFilesSizeInBytes() for each in made),
                        len(added), sum(added), 1)

    def tell(self) -> None:
        """A group counts by the share of its tasks that are done."""
        counts = ((size, *self.spark.tasks(name)) for name, size in self.shares.items())
        self.plan.tell(sum(size * done / total for size, done, total in counts if total))

    def run(self) -> None:
        """Batch after batch, each with a commit."""
        plan = self.plan
        whole = [group for group in plan.groups if group.files.keys() <= self.found.keys()]
        plan.result["lost-groups"] += len(plan.groups) - len(whole)
        at_once = groups_at_once(self.wanted)
        is_one = not tarn_task.is_on(self.wanted.get("partial-progress.enabled", True))
        for batch in tarn_task.batches(whole, lambda some: is_one or (
                len(some) <= BATCH_GROUPS
                and sum(group.size for group in some) <= at_once * plan.batch_bytes)):
            named = {f"group {plan.result['commits']}.{number}": group
                     for number, group in enumerate(batch)}
            self.shares = {name: group.size for name, group in named.items()}
            plan.begin(sum(self.shares.values()))
            plan.tell()
            self.commit(watched([functools.partial(self.write, *each) for each in named.items()],
                                at_once, self.tell))
            plan.done += sum(self.shares.values())
        plan.tell()


def text_of(value: str) -> str:
    """A plan has the bytes of a string."""
    return base64.b64decode(value).decode()


def groups_at_once(wanted: Json) -> int:
    """Iceberg's option of that name."""
    text = str(wanted.get("max-concurrent-file-group-rewrites", GROUPS_AT_ONCE))
    if not (text.isdecimal() and 1 <= int(text) <= GROUPS_AT_ONCE_MAX):
        raise Stop(f"max-concurrent-file-group-rewrites must be from 1 to {GROUPS_AT_ONCE_MAX}")
    return int(text)


def check(wanted: Json, is_planned: bool) -> None:
    """Refuses before Spark starts."""
    if is_planned:
        groups_at_once(wanted)
    elif wanted.get("where") is not None:
        tarn_where.check(wanted["where"])


def compact(wanted: Json, plan: Plan | None) -> Json:
    """The result of the task."""
    with failures():
        spark = Spark(wanted)
        engine, before = f"spark {spark.root.version}", spark.state()
        if plan is None:
            done = {"engine": engine, "data-files": before["data-files"],
                    **call_procedure(spark, wanted)}
        else:
            Rewrite(spark, wanted, plan).run()
            done = plan.outcome(engine)
        after = spark.state()
        spark.root.stop()
    return {**done, "before": before, "after": after}


if __name__ == "__main__":
    sys.exit(tarn_task.main("spark", check, compact))
