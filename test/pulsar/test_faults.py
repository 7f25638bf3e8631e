# SPDX-License-Identifier: Apache-2.0
"""Messages flow from Pulsar into a table while workers, nodes and the broker fail, ledgers are
trimmed, and the topic is made anew. After each fault the table must have each message once. Only a
fault that destroys messages may lose any, and then the pipeline must ask.

TARN_STREAM_FAULTS is the number of faults (default: each kind once, ten times that with --long),
and TARN_STREAM_SEED their order and moments.
"""

import collections
import contextlib
import json
import os
import random
import threading
import time

import pulsar
from harness import expect
from pulsar_broker import TOPICS, BrokerError, Pulsar
from pulsar_streams import PulsarStreams
from faults import Faults  # isort: skip (pulsar_streams makes it importable)
from streams import PATIENCE_S  # isort: skip
from waiting import until
from world import World

PARTITIONS = 3
TOPIC = "flow"
UNANSWERED_MAX = 1000  # or a slow restart of the broker would make the test larger
NAMES = [f"{TOPIC}-partition-{n}" for n in range(PARTITIONS)]
# Ledgers are short and are trimmed at once. A producer's second try is dropped by the broker.
# After a kill, the broker's reader of topic policies may never reach the end of its own topic. The
# broker then serves no topic, so these policies are off.
SETTINGS = """
managedLedgerMaxEntriesPerLedger=40
managedLedgerMinLedgerRolloverTimeMinutes=0
retentionCheckIntervalInSeconds=1
brokerDeduplicationEnabled=true
brokerDeduplicationEntriesInterval=10
allowAutoTopicCreation=false
topicLevelPoliciesEnabled=false
"""


class Flow(threading.Thread):
    """Produces messages with ids from `first` on, until it is ended."""

    def __init__(self, broker, first):
        super().__init__(daemon=True)
        self.producer = broker.client().create_producer(
            TOPIC, batching_enabled=True, batching_max_messages=4, send_timeout_millis=0,
            block_if_queue_full=True, max_pending_messages=100000,
            max_pending_messages_across_partitions=300000)
        self.first, self.count, self.results, self.ends = first, first, [], threading.Event()
        self.turn = threading.Lock()  # who holds it stops the flow
        self.start()

    def run(self):
        while not self.ends.wait(0.02):
            with self.turn:
                for _ in range(10 if self.unanswered() < UNANSWERED_MAX else 0):
                    self.producer.send_async(json.dumps({"id": self.count}).encode(),
                                             lambda result, _: self.results.append(result),
                                             partition_key=str(self.count))
                    self.count += 1

    def unanswered(self):
        return self.count - self.first - len(self.results)

    def until_sent(self):
        until(lambda: self.unanswered() == 0, "all is sent", PATIENCE_S)
        expect(set(self.results) <= {pulsar.Result.Ok}, set(self.results))

    def end(self):
        """Returns the next id."""
        self.ends.set()
        self.join()
        self.until_sent()
        self.producer.close()
        return self.count


class PulsarFaults(Faults):
    def __init__(self, here):
        super().__init__(here, has_own_disk=False)
        self.kinds += [self.trim, self.unsubscribe, self.expire, self.remake_topic]
        self.flow, self.forgiven, self.questions = Flow(here.broker, 0), set(), 0

    def trim(self):
        self.here.manage("POST", "/t/pause", {})
        for name in NAMES:
            self.here.broker.trim(name)
        self.here.resume("t")

    def unsubscribe(self):
        """Whether that loses messages depends on the moment."""
        name, broker = NAMES[0], self.here.broker
        with self.without_flow():
            broker.admin("DELETE", f"{TOPICS}/{name}/subscription/tarn.lake.t?force=true")
            self.here.until("t", lambda seen: seen["state"] == "blocked"
                            or "tarn.lake.t" in broker.stats(name)["cursors"], "it subscribes")

    def expire(self):
        self.here.manage("POST", "/t/pause", {})
        broker, name = self.here.broker, NAMES[1]
        time.sleep(0.3)
        ledger = broker.stats(name)["ledgers"][-1]["ledgerId"]

        def is_gone():
            with contextlib.suppress(BrokerError):  # a task's last request may be under way
                broker.admin("POST", f"{TOPICS}/{name}/subscription/tarn.lake.t/skip_all")
            return broker.stats(name)["ledgers"][0]["ledgerId"] > ledger
        until(is_gone, "the ledger is deleted", PATIENCE_S)
        with self.without_flow():
            self.here.resume("t")
            self.here.question("t", "truncated")

    def remake_topic(self):
        with self.without_flow():
            self.here.broker.admin("DELETE", f"{TOPICS}/{TOPIC}/partitions?force=true")
            self.here.broker.create_topic(TOPIC, PARTITIONS)
            self.here.until("t", lambda seen: seen["state"] == "blocked", "it asks")

    @contextlib.contextmanager
    def without_flow(self):
        """Afterwards all questions are answered. If there was one, what is missing is forgiven."""
        sent, asked = self.flow.end(), self.questions
        yield
        for number, name in enumerate(NAMES):
            self.here.broker.produce(name, [json.dumps({"id": sent + number}).encode()])
        last = set(range(sent, sent + PARTITIONS))

        def has_last():
            if self.state()["state"] == "blocked":
                self.questions += 1
                self.here.resume("t", "earliest")
            return last <= self.taken(f"id >= {sent}").keys()
        until(has_last, "it reads on", PATIENCE_S)
        if self.questions > asked:
            self.forgiven |= set(range(self.flow.first, sent)) - self.taken().keys()
        self.flow = Flow(self.here.broker, sent + PARTITIONS)

    def taken(self, where="true"):
        return collections.Counter(
            self.here.table("t").scan(where, ("id",)).to_arrow()["id"].to_pylist())

    def check(self):
        """The table must come to have exactly what was sent.

        The flow waits meanwhile. On a busy machine it would outrun the pipeline, and each check
        would leave more messages and files for the next one."""
        with self.flow.turn:
            self.flow.until_sent()
            wanted = collections.Counter(set(range(self.flow.count)) - self.forgiven)
            state = self.here.until(
                "t", lambda seen: seen["messages"] >= len(wanted) or seen["state"] != "running",
                f"{len(wanted)} messages are committed")
            expect(state["state"] == "running", f"it asks without a cause: {state}")
            taken = self.taken()
        expect(taken == wanted, lambda: f"missing: {sorted(wanted - taken)[:10]}, "
                                        f"too many: {sorted(taken - wanted)[:10]}")
        return len(wanted)


def run(here):
    chance = random.Random(int(os.environ.get("TARN_STREAM_SEED", "1")))
    here.pipeline("t", TOPIC, tasks=2, properties={
        "write.metadata.delete-after-commit.enabled": "true",
        "write.metadata.previous-versions-max": "5"})
    here.until("t", lambda seen: len(seen["partitions"]) == PARTITIONS, "it knows the partitions")
    faults, turns, checked = PulsarFaults(here), [], 0
    rounds = 10 if os.environ.get("TARN_LONG") else 1
    count = int(os.environ.get("TARN_STREAM_FAULTS", rounds * len(faults.kinds)))
    for _ in range(count):
        turns = turns or chance.sample(faults.kinds, len(faults.kinds))
        faults.until_commits(1)
        time.sleep(chance.uniform(0, 0.7))
        turns.pop()()
        checked = faults.check()
    faults.flow.end()
    print(f"      {count} faults of {len(faults.kinds)} kinds, {checked} messages, each once;"
          f" {faults.questions} questions about {len(faults.forgiven)} destroyed ones")


def test_each_message_once_or_a_question(group):
    broker = Pulsar(os.path.join(group.folder, "pulsar"))
    broker.settings += SETTINGS
    try:
        broker.start()
        broker.create_topic(TOPIC, PARTITIONS)
        with World("--worker", "off", is_cluster=True, for_admin=True) as world:
            here = PulsarStreams(world, broker)
            for queue in "streams", "streams", "tables":  # the last one compacts in long runs
                here.worker(queue=queue)
            run(here)
    finally:
        broker.kill()
