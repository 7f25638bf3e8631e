# SPDX-License-Identifier: Apache-2.0
"""A standalone master of Spark with two executors, behind `tarn worker --engine spark`."""

import contextlib
import glob
import os
import pathlib
import re
import shutil
import signal
import subprocess
from collections.abc import Iterator

import jvm
from stage import HOME, Stage, missing
from node import free_ports
from routed import Routed
from waiting import until

SPARK = f"{HOME}/spark/python/pyspark"
QUICK = " ".join([*jvm.QUICK, "-Djava.net.preferIPv4Stack=true"])
LOOPBACK, LISTENS = "0100007F", "0A"  # as /proc/net/tcp writes them


def below(pid: int) -> Iterator[int]:
    """A process and all that it has started."""
    yield pid
    for path in glob.glob(f"/proc/{pid}/task/*/children"):
        with contextlib.suppress(OSError):
            for child in pathlib.Path(path).read_text().split():
                yield from below(int(child))


def listening(pids: list[int]) -> set[str]:
    """The addresses on which these processes listen."""
    sockets = set()
    for path in (each for pid in pids for each in glob.glob(f"/proc/{pid}/fd/*")):
        with contextlib.suppress(OSError):
            sockets.add(os.readlink(path))
    rows = [line.split() for path in glob.glob("/proc/net/tcp*")
            for line in pathlib.Path(path).read_text().splitlines()[1:]]
    return {row[1].split(":")[0] for row in rows
            if row[3] == LISTENS and f"socket:[{row[9]}]" in sockets}


class Engine:
    """The master, one of Spark's workers with two cores, and tarn's worker."""

    version = "standalone"

    @staticmethod
    def missing() -> str | None:
        """Why it cannot run here, or None."""
        return missing("spark") or (None if shutil.which("java") else "there is no Java 17 here")

    def __init__(self, lake: Stage, has_executors: bool = True) -> None:
        self.folder = pathlib.Path(lake.folder)
        port, master_ui, worker_ui = map(str, free_ports(3))
        master = f"spark://127.0.0.1:{port}" if has_executors else "local[2]"
        jars = ":".join(glob.glob(f"{HOME}/spark/jars/*.jar"))
        settings = {
            "spark.master": master, "spark.cores.max": 2, "spark.executor.cores": 1,
            "spark.scheduler.minRegisteredResourcesRatio": 1, "spark.executor.memory": "600m",
            "spark.driver.host": "127.0.0.1", "spark.ui.enabled": "false",
            "spark.master.rest.enabled": "false", "spark.local.dir": lake.file("local"),
            "spark.sql.warehouse.dir": lake.file("warehouse"), "spark.sql.shuffle.partitions": 2,
            **{f"spark.{who}.{key}": value for who in ("driver", "executor")
               for key, value in (("extraClassPath", jars), ("extraJavaOptions", QUICK))}}
        (self.folder / "spark-defaults.conf").write_text(
            "".join(f"{key} {value}\n" for key, value in settings.items()))
        # Without SPARK_LOCAL_IP the web pages of master and worker listen on all addresses.
        environment = {"SPARK_HOME": SPARK, "SPARK_CONF_DIR": lake.folder,
                       "SPARK_LOCAL_IP": "127.0.0.1", "SPARK_DAEMON_JAVA_OPTS": QUICK,
                       "SPARK_SCALA_VERSION": "2.13", "PYTHONPATH": f"{HOME}/spark/python",
                       "AWS_EC2_METADATA_DISABLED": "true"}
        self.daemons: list[subprocess.Popen[bytes]] = []
        if has_executors:
            self.daemons.append(
                self.start("master.Master", environment, "--port", port, "--webui-port", master_ui))
            until(lambda: "elected leader" in (self.folder / "master.Master").read_text(),
                  seconds=240)
            self.daemons.append(
                self.start("worker.Worker", environment, "--webui-port", worker_ui, "--cores", "2",
                           "--memory", "2g", "--work-dir", lake.file("work"), master))
        self.routed, self.environment = Routed(lake, "spark", **environment), environment
        self.killed = 0

    def start(self, name: str, environment: dict[str, str], *flags: str) -> subprocess.Popen[bytes]:
        """One of Spark's daemons."""
        with open(self.folder / name, "wb") as log:
            return subprocess.Popen(
                [f"{SPARK}/bin/spark-class", f"org.apache.spark.deploy.{name}", "--host",
                 "127.0.0.1", *flags], env={**os.environ, **environment}, stdout=log, stderr=log)

    def close(self) -> None:
        """Spark's worker ends its executors."""
        self.routed.__exit__()
        for each in reversed(self.daemons):
            each.terminate()
            each.wait()

    def kill_a_busy_executor(self) -> None:
        """Once, when both are there and one has begun a task that it has not finished."""
        executors = {}
        for pid in list(below(self.daemons[1].pid))[1:]:
            with contextlib.suppress(OSError):
                if b"ExecutorBackend" in pathlib.Path(f"/proc/{pid}/cmdline").read_bytes():
                    executors[pid] = pathlib.Path(f"/proc/{pid}/cwd/stderr").read_text()
        busy = [pid for pid, log in executors.items()
                if "Running task" in log and "Finished task" not in log]
        if self.killed or len(executors) < 2 or not busy:
            return
        self.killed = busy[0]
        os.kill(self.killed, signal.SIGKILL)
        everybody = [pid for each in (*self.daemons, self.routed.process)
                     for pid in below(each.pid)]
        assert listening(everybody) == {LOOPBACK}, listening(everybody)

    def step_an_executor_is_killed(self) -> None:
        """Spark repeats the lost work, within the same attempt of the task."""
        part = self.routed.by_policy(self.kill_a_busy_executor)
        log = self.routed.tarn("job", "logs", str(part["id"]))
        assert self.killed and "Lost executor" in log and part["attempt"] == 1, log
        assert any(re.search(r"Finished task \d+\.1 ", each.read_text())  # its second try
                   for each in self.folder.glob("work/*/*/stderr")), log
        assert any(each["unit"] == "bytes" and each["total"] == part["result"]["rewritten-bytes"]
                   for each in self.routed.progress), self.routed.progress

    def step_within_limits(self) -> None:
        """Spark gets only the partitions that the budget allows."""
        self.routed.within_limits()

    def step_clustering_keys(self) -> None:
        """Spark sorts by one key, and along its Z-order by two."""
        self.routed.clustered("one_key", "id")
        self.routed.clustered("two_keys", "id, other")

    def step_transforms_and_a_curve(self) -> None:
        """Spark finds the files of such partitions, and sorts."""
        self.routed.transformed(**{"strategy": "sort", "sort-order": "zorder(id, city)"})
