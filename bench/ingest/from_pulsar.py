# SPDX-License-Identifier: Apache-2.0
"""The messages of the case throughput, in a broker of Pulsar."""

import contextlib
import os
import sys
from collections.abc import Iterator

from stage import PARTITIONS, ROOT, Stage, click

sys.path.append(os.path.join(ROOT, "test", "pulsar"))

from pulsar_broker import LIBRARY, Pulsar  # noqa: E402

NOW = "2026-01-31T12:00:00.000Z"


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
            broker.produce(name, (click(number, NOW).encode()
                                  for number in range(partition, count, PARTITIONS)), batch=1000)
        yield "--brokers", broker.address, "--pulsar-admin", broker.admin_url
    finally:
        broker.kill()
