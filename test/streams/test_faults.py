# SPDX-License-Identifier: Apache-2.0
"""Messages flow into a table while workers, nodes, the broker and the store fail. After each fault
the table must have exactly the messages below the pipeline's offsets, each once.

TARN_STREAM_FAULTS is the number of faults (default: each kind once, ten times that with --long),
and TARN_STREAM_SEED their order and moments.
"""

import json
import os
import random
import statistics
import subprocess
import threading
import time
from collections.abc import Callable
from typing import Any

from broker import Broker
from faults import DISK_SIZE, Faults
from harness import expect
from runner import leave_out
from streams import PATIENCE_S, Streams, ids, lake, numbered
from world import World

PARTITIONS = 4
TOPIC = "flow"


class Flow(threading.Thread):
    """Produces messages without end. The one at offset o of partition p has the id 4 o + p."""

    def __init__(self, broker: Broker) -> None:
        super().__init__(daemon=True)
        self.producer, self.count, self.ends = broker.producer(), 0, threading.Event()

    def run(self) -> None:
        while not self.ends.wait(0.02):
            for _ in range(20 if len(self.producer) < 20000 else 0):
                # Some messages belong into the rejected table.
                value = json.dumps({"id": self.count})[:None if self.count % 1000 < 999 else 4]
                self.producer.produce(TOPIC, value, partition=self.count % PARTITIONS)
                self.count += 1
            self.producer.poll(0)

    def end(self) -> int:
        self.ends.set()
        self.join()
        expect(self.producer.flush(PATIENCE_S) == 0, "messages were not delivered")
        return self.count


def check(here: Streams) -> int:
    """Each partition has all offsets from 0 on, once, with the right ids. Returns their number."""
    # Both tables change in one entry, but they are loaded one after the other.
    here.manage("POST", "/t/pause", {})
    state = here.manage("GET", "/t")
    both = "SELECT id, _kafka_partition AS p, _kafka_offset AS o FROM lake.db.t"
    if state["rejected"]:
        both += (" UNION ALL SELECT _kafka_offset * 4 + _kafka_partition, _kafka_partition,"
                 " _kafka_offset FROM lake.db.t_rejected")
    found = here.tuples(f"SELECT p, count(*), count(DISTINCT o), min(o), max(o), sum(id)"
                        f" FROM ({both}) GROUP BY p ORDER BY p")
    wanted = [(p, n, n, 0, n - 1, 2 * n * (n - 1) + p * n) for p, n in sorted(
        (each["partition"], each["next"]) for each in state["partitions"]) if n > 0]
    expect(found == wanted, f"the tables have {found}, the offsets say {wanted}")
    here.manage("POST", "/t/resume", {})
    return sum(each[1] for each in wanted)


def run(here: Streams, has_own_disk: bool) -> None:
    seed = int(os.environ.get("TARN_STREAM_SEED", "1"))
    chance, faults, flow = random.Random(seed), Faults(here, has_own_disk), Flow(here.broker)
    rounds = 10 if os.environ.get("TARN_LONG") else 1
    count = int(os.environ.get("TARN_STREAM_FAULTS", rounds * len(faults.kinds)))
    flow.start()
    here.pipeline("t", TOPIC, tasks=2, columns=["partition", "offset"],
                  properties={"write.metadata.delete-after-commit.enabled": "true",
                              "write.metadata.previous-versions-max": "5"})
    faults.kill_worker_in_commit()  # the very first one
    turns: list[Callable[[], None]] = []
    for _ in range(count):
        turns = turns or chance.sample(faults.kinds, len(faults.kinds))
        faults.until_commits(1)
        time.sleep(chance.uniform(0, 0.7))
        turns.pop()()
        faults.until_commits(2)
        check(here)
    produced = flow.end()
    here.committed("t", produced)
    expect(check(here) == produced, "all that was produced")
    gaps = faults.gaps or [0.0]
    snapshots = here.table("t").snapshots()
    rewrites = sum(each.summary.operation.value == "replace" for each in snapshots)
    print(f"      {count + 1} faults of {len(faults.kinds)} kinds, {produced} messages, each once;"
          f" {rewrites} rewrites by maintenance;"
          f" next commit after a worker's death: median {statistics.median(gaps):.1f} s,"
          f" worst {max(gaps):.1f} s")


def test_each_message_once_whatever_fails(group: Any) -> None:
    disk = os.path.join(group.folder, "warehouse")
    os.mkdir(disk)
    has_own_disk = subprocess.run(["mount", "-t", "tmpfs", "-o", DISK_SIZE, "tmpfs", disk],
                                  capture_output=True, check=False).returncode == 0
    if not has_own_disk:
        leave_out("faults of the store", "this user may not mount a small file system")
    broker = Broker(os.path.join(group.folder, "kafka"))
    try:
        broker.start()
        broker.create_topic(TOPIC, PARTITIONS)
        # In a folder, which can be filled. The same test with Pulsar also runs on S3.
        with World(is_production=False, is_cluster=True, root=disk) as world:
            here = Streams(world, broker)
            for node, queue in zip(world.nodes, ("streams", "streams", "tables")):
                here.worker(queue=queue, uri=node.uri)
            run(here, has_own_disk)
    finally:
        broker.kill()
        if has_own_disk:
            subprocess.run(["umount", "--lazy", disk], check=False)


def test_another_cluster_of_kafka_stops_it(group: Any) -> None:
    other = Broker(os.path.join(group.folder, "kafka"))
    with lake(group) as here:
        topic = here.topic()
        here.broker.produce(topic, numbered(0, 5))
        here.pipeline("t", topic)
        definition = here.committed("t", 5)["definition"]
        try:
            other.start()
            other.produce(other.create_topic(topic), numbered(0, 9))  # as a mirror would
            here.manage("PUT", "/t", {**definition, "brokers": other.address})
            state = here.until("t", lambda seen: seen["state"] == "blocked", "it asks")
            expect(state["question"]["kind"] == "cluster-changed", state)
            here.manage("POST", "/t/resume", {"from": "same"})
            here.committed("t", 9)
            expect(ids(here.rows("t")) == list(range(9)), "each once")
        finally:
            other.kill()
