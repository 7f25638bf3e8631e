# SPDX-License-Identifier: Apache-2.0
"""The messages of the case throughput, in a broker of Pulsar."""

import contextlib
import os
import subprocess
import sys
from collections.abc import Iterator

from stage import PARTITIONS, ROOT, Stage, click

sys.path.append(os.path.join(ROOT, "test", "pulsar"))

from pulsar_broker import JARS, LIBRARY, Pulsar  # noqa: E402

NOW = "2026-01-31T12:00:00.000Z"


def fill(address: str, topic: str, numbers: range) -> None:
    done = subprocess.run(
        ["java", "-Dorg.slf4j.simpleLogger.defaultLogLevel=warn", "-cp", os.path.join(JARS, "*"),
         os.path.join(ROOT, "bench", "ingest", "Fill.java"), address, topic],
        input="".join(click(number, NOW) + "\n" for number in numbers), text=True, check=False,
        capture_output=True)
    if done.stdout.split()[-1:] != [str(len(numbers))]:
        raise AssertionError(f"Pulsar has not stored all messages: {done.stdout}{done.stderr}")


@contextlib.contextmanager
def filled(here: Stage, topic: str, count: int) -> Iterator[tuple[str, ...]]:
    """Gives the flags with which a pipeline reads them. Batches have the client's default size."""
    os.environ.setdefault("TARN_PULSAR", LIBRARY)
    broker = Pulsar(os.path.join(here.folder, "pulsar"), java=())
    try:
        broker.start()
        broker.create_topic(topic, PARTITIONS)
        for partition in range(PARTITIONS):
            name = f"{topic}-partition-{partition}"
            broker.admin("PUT", f"persistent/public/default/{name}/subscription/kept")
            fill(broker.address, name, range(partition, count, PARTITIONS))
        yield "--brokers", broker.address, "--pulsar-admin", broker.admin_url
    finally:
        broker.kill()
