# SPDX-License-Identifier: Apache-2.0
"""What the programs for Spark share: its start, the task's table, and its failures."""

from __future__ import annotations

import concurrent.futures
import contextlib
import glob
import os
import re
import sys
from typing import Any, Callable, Iterable, Iterator

import tarn_task
from tarn_task import AGAIN, CONFLICT, Json, Stop

Java = Any  # an object in Spark's JVM
EXTENSIONS = "org.apache.iceberg.spark.extensions.IcebergSparkSessionExtensions"
LASTING = ("AnalysisException", "ParseException", "IllegalArgumentException", "ImportError",
           "ModuleNotFoundError", "KeyError", "TypeError")
CONFLICTS = ("CommitFailedException", "ValidationException: Cannot commit")
DOUBT = re.compile("the search is not sure: .*")  # TarnFiles.java
LOOK_S = 1
ERROR_CHARACTERS = 1200  # the worker keeps only the end of a longer text


class Spark:
    """Spark as its own settings have it, with the catalog that the worker speaks to."""

    def __init__(self, wanted: Json) -> None:
        home = os.environ.get("SPARK_HOME")
        if home:
            sys.path += [f"{home}/python", *glob.glob(f"{home}/python/lib/py4j-*.zip")]
        if home and os.path.isdir(f"{home}/sql"):
            sys.path.insert(0, os.path.dirname(os.path.realpath(home)))  # as pip lays it out
        try:
            from pyspark.sql import SparkSession  # pylint: disable=import-outside-toplevel
        except ImportError as why:
            raise Stop(f"Spark is not found ({why}). Set SPARK_HOME for the worker, or install "
                       "pyspark for its python3") from why
        tarn_task.progress("Spark starts")
        self.root = SparkSession.builder.appName(f"tarn task {os.environ['TARN_TASK']}").config(
            "spark.sql.extensions", EXTENSIONS).getOrCreate()
        try:
            self.root._jvm.org.apache.iceberg.IcebergBuild.version()
        except TypeError as why:  # py4j takes an unknown class for a package
            raise Stop("Spark lacks Iceberg's runtime. Add its jar by spark.jars or "
                       "spark.jars.packages") from why
        self.catalog = os.environ.get("SPARK_CATALOG", "lake")
        # In full: a namespace may have the name of another catalog.
        levels = (*wanted["namespace"], wanted["table"]) if "table" in wanted else ()
        self.name = self.catalog + "".join(".`" + each.replace("`", "``") + "`" for each in levels)
        self.sessions: dict[str, Any] = {}

    def session(self) -> Any:
        """One with the newest token. A catalog keeps its first token, and a session its catalog."""
        token = tarn_task.token()
        if token in self.sessions:
            return self.sessions[token]
        session, root = self.root.newSession(), f"spark.sql.catalog.{self.catalog}"
        # Else ${env:NAME} in a task's input would show the worker's environment.
        session.conf.set("spark.sql.variable.substitute", "false")
        session.conf.set(f"{root}.uri", os.environ["TARN_URI"])
        session.conf.set(f"{root}.header.Tarn-Task", os.environ["TARN_TASK"])
        session.conf.set(f"{root}.cache-enabled", "false")  # a table brings new keys of the storage
        if os.environ.get("TARN_WAREHOUSE"):
            session.conf.set(f"{root}.warehouse", os.environ["TARN_WAREHOUSE"])
        for key, value in ((root, "org.apache.iceberg.spark.SparkCatalog"),
                           (f"{root}.type", "rest"),
                           (f"{root}.header.X-Iceberg-Access-Delegation", "vended-credentials"),
                           (f"{root}.token", token)):
            if value and session.conf.get(key, None) is None:
                session.conf.set(key, value)
        self.sessions[token] = session
        return session

    def state(self) -> Json:
        """The table's current snapshot, and what is in it."""
        snapshot = self.table(self.session()).currentSnapshot()
        summary = snapshot.summary() if snapshot else None
        files, size = (int(summary and summary.get(each) or 0)
                       for each in ("total-data-files", "total-files-size"))
        return {"snapshot-id": snapshot and snapshot.snapshotId(), "data-files": files,
                "bytes": size}

    def table(self, session: Any) -> Java:
        """Iceberg's table, as it is now. A new catalog reads the settings of the active session."""
        java = self.root._jvm.org.apache
        java.spark.sql.SparkSession.setActiveSession(session._jsparkSession)
        return java.iceberg.spark.Spark3Util.loadIcebergTable(session._jsparkSession, self.name)

    def tasks(self, job_group: str | None) -> tuple[int, int]:
        """How many of Spark's tasks are done, of how many; None: of the jobs that run."""
        tracker = self.root.sparkContext.statusTracker()
        jobs = tracker.getJobIdsForGroup(job_group) if job_group else tracker.getActiveJobsIds()
        stages = [tracker.getStageInfo(stage) for job in map(tracker.getJobInfo, jobs) if job
                  for stage in job.stageIds]
        return (sum(stage.numCompletedTasks for stage in stages if stage),
                sum(stage.numTasks for stage in stages if stage))


def watched(calls: Iterable[Callable[[], Any]], at_once: int,
            look: Callable[[], None]) -> list[Any]:
    """The results of the calls. `look` is called while they run."""
    with concurrent.futures.ThreadPoolExecutor(at_once) as pool:
        futures = [pool.submit(call) for call in calls]
        while concurrent.futures.wait(futures, LOOK_S).not_done:
            if any(each.done() and not each.cancelled() and each.exception() for each in futures):
                for each in futures:
                    each.cancel()
            look()
    return [each.result() for each in futures if not each.cancelled()]


@contextlib.contextmanager
def failures() -> Iterator[None]:
    """Turns a failure of Spark into an exit code, and a message without Java's stack."""
    try:
        yield
    except Stop:
        raise
    except Exception as why:  # pylint: disable=broad-exception-caught
        kind, text = type(why).__name__, str(why)
        told = [line for line in text.splitlines() if not line.lstrip().startswith("at ")]
        if doubt := DOUBT.search(text):
            raise Stop(doubt.group()) from why
        code = 1 if kind in LASTING or tarn_task.REWRITE_REFUSED in text else AGAIN
        raise Stop("\n".join([kind, *told])[:ERROR_CHARACTERS],
                   CONFLICT if any(each in text for each in CONFLICTS) else code) from why
