# SPDX-License-Identifier: Apache-2.0
"""What can fail around the pipeline `t`, whatever its broker is."""

import shutil
import subprocess
import time
from collections.abc import Callable
from typing import Any

from files import matching
from harness import expect
from waiting import until
from streams import PATIENCE_S, Streams
from world import Worker

DISK_SIZE = "size=4g"


class Faults:
    """Each fault returns when what it has broken works again."""

    def __init__(self, here: Streams, has_own_disk: bool) -> None:
        self.here, self.disk = here, here.root
        self.gaps: list[float] = []
        self.kinds: list[Callable[[], None]] = [
            self.kill_worker, self.pause_worker, self.kill_leader, self.kill_broker,
            self.kill_worker_in_commit]
        if has_own_disk:
            self.kinds += [self.fill_disk, self.break_store]

    def state(self) -> Any:
        return self.here.manage("GET", "/t")

    def until_commits(self, more: int) -> None:
        wanted = self.state()["commits"] + more
        self.here.until("t", lambda seen: seen["commits"] >= wanted, "it commits")

    def busy_worker(self) -> tuple[Worker, int]:
        """A worker that has a task with partitions, and one of those partitions."""
        def find() -> Any:
            seen = self.state()
            names = {task["slot"]: task.get("worker") for task in seen["tasks"]
                     if task["state"] == "running"}
            return next(((worker, each["partition"]) for each in seen["partitions"]
                         for worker in self.here.workers
                         if names.get(each["task"]) == worker.name), None)
        worker, partition = until(find, "a worker has a task", PATIENCE_S)
        return worker, partition

    def until_taken_over(self, worker: Worker, partition: int) -> None:
        """The other worker commits the partition."""
        def next_of(seen: Any) -> int:
            return int(next(p["next"] for p in seen["partitions"] if p["partition"] == partition))
        before = next_of(self.here.until(
            "t", lambda seen: all(task.get("worker") != worker.name or task["state"] != "running"
                                  for task in seen["tasks"]), "the worker loses its tasks"))
        self.here.until("t", lambda seen: next_of(seen) > before, "another worker commits")

    def kill_worker(self) -> None:
        worker, partition = self.busy_worker()
        worker.kill()
        began = time.monotonic()
        self.until_taken_over(worker, partition)
        self.gaps.append(time.monotonic() - began)
        worker.launch()

    def kill_worker_in_commit(self) -> None:
        """As soon as a new data file is there."""
        def files() -> set[str]:
            return set(matching(f"{self.here.root}/db/*/data/*"))
        before, end = files(), time.monotonic() + PATIENCE_S
        while files() <= before:
            expect(time.monotonic() < end, lambda: f"no file is written: {self.state()}")
            time.sleep(0.001)
        for worker in self.here.workers:
            worker.kill()
        for worker in self.here.workers:
            worker.launch()

    def pause_worker(self) -> None:
        """It wakes with rows in its memory that the other one has committed by then."""
        worker, partition = self.busy_worker()
        worker.pause()
        self.until_taken_over(worker, partition)
        worker.resume()

    def kill_leader(self) -> None:
        self.here.world.kill_leader()

    def kill_broker(self) -> None:
        self.here.broker.kill()
        self.here.broker.start()

    def with_disk(self, broken: Callable[[], str], whole: str) -> None:
        """Mounts the store's disk with other options, until the pipeline says that it fails."""
        def remount(options: str) -> bool:
            return subprocess.run(["mount", "-o", f"remount,{options}", self.disk],
                                  capture_output=True, check=False).returncode == 0
        self.here.until("t", lambda seen: not seen.get("problem"), "it has no problem")
        until(lambda: remount(broken()), "the store fails")
        self.here.until("t", lambda seen: seen.get("problem"), "it says why it is stalled")
        expect(remount(whole), "the store takes writes again")

    def fill_disk(self) -> None:
        self.with_disk(lambda: f"size={shutil.disk_usage(self.disk).used}", DISK_SIZE)

    def break_store(self) -> None:
        self.with_disk(lambda: "ro", "rw")
