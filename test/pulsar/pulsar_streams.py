# SPDX-License-Identifier: Apache-2.0
"""What the tests of Pulsar stand on: a broker that all share, and tarn with its workers."""

import atexit
import contextlib
import itertools
import json
import os
import shutil
import subprocess
import sys
import tempfile
import threading

from harness import expect
from pulsar_broker import HERE, LIBRARY, ROOT, Pulsar

sys.path.append(os.path.join(ROOT, "test", "streams"))
os.environ.setdefault("TARN_PULSAR", LIBRARY)

import streams  # noqa: E402

_lock, _java_lock = threading.Lock(), threading.Lock()
_shared, _produced = [], []
_numbers = itertools.count()


def shared_broker(binary):
    """Started by the first test that needs it. Its certificates are in the folder `pki`."""
    with _lock:
        if not _shared:
            broker = Pulsar(tempfile.mkdtemp(prefix="tarn-pulsar-"))
            atexit.register(shutil.rmtree, broker.folder, ignore_errors=True)
            atexit.register(broker.kill)
            pki = os.path.join(broker.folder, "pki")
            for words in (["ca"], ["node", "--name", "broker", "--host", "127.0.0.1"],
                          ["client", "--name", "ada"]):
                subprocess.run([binary, "cert", *words, "--out", pki], check=True,
                               capture_output=True)
            broker.secure(pki)
            broker.settings += "transactionCoordinatorEnabled=true\n"
            broker.start()
            _shared.append(broker)
        return _shared[0]


class PulsarStreams(streams.Streams):
    """Its broker is Pulsar."""

    def topic(self, partitions=0, name="events"):
        return self.broker.create_topic(f"{name}-{next(_numbers)}", partitions)

    def pipeline(self, name, topic, **members):
        super().pipeline(name, topic, **{"pulsar_admin": self.broker.admin_url, **members})

    def took(self, name, messages):
        return self.until(name, lambda seen: seen["messages"] == messages,
                          f"{messages} messages are committed")

    def question(self, name, kind):
        asked = self.until(name, lambda seen: seen["state"] == "blocked", "it asks")["question"]
        expect(asked["kind"] == kind, asked)
        return asked

    def pause(self, name):
        """Returns when no worker reads for it any more."""
        self.manage("POST", f"/{name}/pause", {})
        for worker in self.workers:
            worker.kill()
            worker.launch()

    def resume(self, name, answer=None):
        self.manage("POST", f"/{name}/resume", {"from": answer} if answer else {})

    def from_java(self):
        """Fills the topics of Produce.java, once."""
        with _java_lock:
            if not _produced:
                done = subprocess.run(
                    self.broker.command(os.path.join(HERE, "Produce.java"), self.broker.address),
                    capture_output=True, text=True, timeout=300, check=False)
                expect(done.returncode == 0, done.stderr)
                _produced.append(True)


@contextlib.contextmanager
def lake(group):
    """One node and one worker."""
    with streams.lake(group, shared_broker(group.binary), kind=PulsarStreams) as here:
        yield here


def numbered(first, end, **fields):
    """Messages {"id": n, ...}."""
    return [json.dumps({"id": n, **fields}).encode() for n in range(first, end)]


ids = streams.ids
