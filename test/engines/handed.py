# SPDX-License-Identifier: Apache-2.0
"""Tables handed to an engine: a worker whose tasks a program of contrib/ does."""

import json
import os
import subprocess
import sys
import urllib.request

from stage import ROOT
from node import pause_all
from waiting import until

LATE = "the task is not yours any more"


class Handover:
    """`tarn worker` with one program, which begins each task when there is the file `gate`."""

    def __init__(self, lake, program, **environment):
        self.lake, self.queue = lake, program
        self.said, self.gate, script = map(lake.file, ("said", "gate", "compact"))
        with open(script, "w", encoding="utf-8") as text:
            text.write(f'#!/bin/sh\nexec 2>"{self.said}"\n'
                       f'until [ -e "{self.gate}" ]; do sleep 0.1; done\n'
                       f'exec "{sys.executable}" "{ROOT}/contrib/{program}"\n')
        os.chmod(script, 0o755)
        self.process = subprocess.Popen(
            [os.environ["TARN"], "worker", "--uri", lake.uri, "--queue", self.queue,
             "--parallel", "1", "--scratch", lake.file("scratch"), "--run", f"compact={script}"],
            env={**os.environ, **environment})

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.process.kill()
        self.process.wait()

    def ask(self, method, path, body=None):
        """A request to the management API."""
        request = urllib.request.Request(
            f"{self.lake.uri}/management/v1/tasks{path}", method=method,
            data=None if body is None else json.dumps(body).encode(),
            headers={"Content-Type": "application/json"})
        with urllib.request.urlopen(request, timeout=30) as reply:
            return json.load(reply)

    def submit(self, name, options):
        """A new task for a table; its path."""
        namespace, table = name.split(".")
        wanted = {"warehouse": self.lake.vended, "namespace": [namespace], "table": table}
        task = self.ask("POST", "", {"kind": "compact", "queue": self.queue,
                                     "input": {**wanted, **options}})
        return f"/{task['id']}"

    def ended(self, name, **options):
        """A compaction, once it is done or parked."""
        with open(self.gate, "wb"):
            pass
        task = self.submit(name, options)
        until(lambda: self.ask("GET", task)["state"] in ("done", "parked"), seconds=240)
        return self.ask("GET", task)

    def compact(self, name, **options):
        """Has a table compacted; the task's result."""
        task = self.ended(name, **options)
        assert task["state"] == "done", task
        return task["result"]

    def compact_too_late(self, name, **options):
        """Takes the task away while the worker sleeps, then lets the engine work: its commit must
        be refused."""
        os.remove(self.gate)
        os.remove(self.said)
        task = self.submit(name, options)
        until(lambda: os.path.exists(self.said), seconds=240)
        pause_all([self.process])
        self.ask("POST", f"{task}/cancel", {})
        with open(self.gate, "wb"):
            pass
        until(lambda: LATE in self.words(), seconds=240)

    def words(self):
        """What the program has said."""
        with open(self.said, encoding="utf-8") as said:
            return said.read()
