# SPDX-License-Identifier: Apache-2.0
"""Topics, batches, positions and logins of Pulsar."""

import datetime
import json
import os
import subprocess
import time
from pathlib import Path

import pulsar
from harness import expect, request
from pulsar_broker import TOPICS
from pulsar_streams import ids, lake, numbered
from waiting import until
from streams import PATIENCE_S, PIPELINES


def backlog(here, topic, subscription="tarn.lake.t"):
    """In entries; None without the subscription."""
    found = here.broker.admin("GET", f"{TOPICS}/{topic}/stats?getPreciseBacklog=true")
    return found["subscriptions"].get(subscription, {}).get("msgBacklog")


def test_partitions_batches_and_columns(group):
    with lake(group) as here:
        topic = here.topic(3)
        here.broker.produce(topic, numbered(0, 100), compression_type=pulsar.CompressionType.LZ4)
        here.broker.produce(topic, [(b'{"id": 100}', {
            "partition_key": "k", "properties": {"trace": "a1"}, "event_timestamp": 5})], batch=0)
        here.tarn("pipeline", "create", "t", "--brokers", here.broker.address, "--pulsar-admin",
                  here.broker.admin_url, "--topic", f"persistent://public/default/{topic}",
                  "--table", "db.t", "--freshness", "1s", "--tasks", "2",
                  "--columns", "topic,partition,offset,timestamp,key,headers")
        here.took("t", 101)
        here.broker.add_partitions(topic, 4)
        here.broker.produce(f"{topic}-partition-3", numbered(101, 110))
        state = here.took("t", 110)
        rows = here.rows("t", "id")
        expect(ids(rows) == list(range(110)), "each once")
        for each in state["partitions"]:
            offsets = [row["_kafka_offset"] for row in rows
                       if row["_kafka_partition"] == each["partition"]]
            expect(offsets == list(range(each["next"])), f"offsets count the messages: {each}")
        headers = [(one["key"], one["value"]) for one in json.loads(rows[100]["_kafka_headers"])]
        expect([headers[0], headers[1][0], headers[2]]
               == [("trace", "a1"), "pulsar.message-id", ("pulsar.event-time-ms", "5")], headers)
        expect((rows[100]["_kafka_key"], rows[100]["_kafka_topic"]) == (b"k", topic), rows[100])
        until(lambda: backlog(here, f"{topic}-partition-3") == 1,
              "the subscription keeps only the last entry", PATIENCE_S)
        said = here.tarn("pipeline", "rm", "t", "--yes", with_notes=True)
        expect(f"unsubscribe -s tarn.lake.t public/default/{topic}" in said, said)


def test_a_pattern_finds_new_topics(group):
    with lake(group) as here:
        first = here.topic(2, "shop")
        here.broker.produce(first, numbered(0, 5))
        here.broker.produce(here.topic(0, "other"), numbered(50, 55))
        here.pipeline("t", None, topic_pattern="shop-.*", table="{topic}")
        here.took("t", 5)
        second = here.topic(0, "shop")
        here.broker.produce(second, numbered(5, 8))
        here.took("t", 8)
        for topic, wanted in ((first, range(5)), (second, range(5, 8))):
            expect(ids(here.rows(topic.replace("-", "_"))) == list(wanted), topic)


def test_where_it_begins(group):
    with lake(group) as here:
        topic = here.topic()
        here.broker.produce(topic, numbered(0, 10))
        moment = int(time.time()) + 1
        time.sleep(moment - time.time() + 0.05)
        here.broker.produce(topic, numbered(10, 20))
        start = datetime.datetime.fromtimestamp(moment, datetime.UTC).strftime("%Y-%m-%dT%H:%M:%SZ")
        here.pipeline("timed", topic, start=start)
        here.pipeline("late", topic, start="latest")
        here.until("late", lambda seen: seen["partitions"], "it knows the end")
        here.broker.produce(topic, numbered(20, 23))
        here.took("timed", 13)
        here.took("late", 3)
        expect(ids(here.rows("timed")) == list(range(10, 23)), "from the time on")
        expect(ids(here.rows("late")) == [20, 21, 22], "only new ones")


def test_rewind_and_a_position_inside_a_batch(group):
    with lake(group) as here:
        topic = here.topic()
        here.broker.produce(topic, numbered(0, 14))
        here.pipeline("t", topic)
        ledger = here.took("t", 14)["partitions"][0]["position"].split(":")[0]
        snapshot = here.table("t").current_snapshot().snapshot_id
        here.broker.produce(topic, numbered(14, 20))
        here.took("t", 20)
        here.manage("POST", "/t/rewind", {"to-snapshot": snapshot})
        here.took("t", 20)
        expect(ids(here.rows("t")) == list(range(20)), "each once after a rewind")
        expect(len(here.table("t").snapshots()) > 2, "they were read again")
        here.pause("t")
        here.tarn("pipeline", "resume", "t", "--offsets", f"{topic}:0={ledger}:1:5")
        here.took("t", 28)
        expect(ids(here.rows("t")) == sorted([*range(20), *range(12, 20)]), "from the sixth on")


def test_the_lag_counts_messages_of_batches(group):
    with lake(group) as here:
        topic = here.topic()
        here.broker.produce(topic, numbered(0, 10), batch=10)
        here.pipeline("t", topic, freshness_ms=600000)
        here.took("t", 10)
        here.broker.produce(topic, numbered(10, 60), batch=10)
        here.until("t", lambda seen: seen["lag"] == 50 and seen["lag-is-known"], "50 wait")
        expect(backlog(here, topic) == 6, "the subscription keeps what is not committed")


def test_large_compressed_messages_are_fetched_few_at_a_time(group):
    with lake(group) as here:
        topic = here.topic()
        here.broker.produce(topic, [b"x" * 4000000] * 100, batch=0,
                            compression_type=pulsar.CompressionType.ZSTD)
        dry_run = [group.binary, "pipeline", "create", "t", "--dry-run", "--uri", here.uri,
                   "--brokers", here.broker.address, "--pulsar-admin", here.broker.admin_url,
                   "--topic", topic, "--table", "db.t", "--format", "bytes"]
        with subprocess.Popen(dry_run, stdout=subprocess.PIPE, text=True) as reader:
            expect("messages read: 3" in reader.stdout.read(), "it reads a few")
        sent = here.broker.admin("GET", f"{TOPICS}/{topic}/stats")["msgOutCounter"]
        expect(3 <= sent <= 20, f"the broker has sent {sent}")


def test_a_dry_run_leaves_no_subscription(group):
    with lake(group) as here:
        topic = here.topic()
        here.broker.produce(topic, [*numbered(0, 4), b"{"])
        seen = json.loads(here.tarn(
            "pipeline", "create", "t", "--dry-run", "-o", "json", "--brokers", here.broker.address,
            "--pulsar-admin", here.broker.admin_url, "--topic", topic, "--table",
            "db.t"))["preview"]
        expect((seen["messages"], seen["tables"][0]["rows"], seen["rejected"]) == (5, 4, 1), seen)
        expect(backlog(here, topic) is None, "no subscription")


def test_tls_with_a_token_or_a_certificate(group):
    with lake(group) as here:
        broker, pki = here.broker, os.path.join(here.broker.folder, "pki")
        topic = here.topic()
        broker.produce(topic, numbered(0, 3))

        def create(name, *flags, brokers=broker.tls_address):
            here.tarn("pipeline", "create", name, "--brokers", brokers, "--pulsar-admin",
                      broker.tls_admin_url, "--topic", topic, "--table", f"db.{name}",
                      "--freshness", "1s", *flags)
        token = os.path.join(group.folder, "token")
        with open(os.open(token, os.O_WRONLY | os.O_CREAT, 0o600), "w", encoding="utf-8") as file:
            file.write(broker.token("bob") + "\n")
        trust = ("--pulsar-ca-cert", f"{pki}/ca.crt")
        create("by_token", *trust, "--pulsar-token", f"@{token}")
        both, key = os.path.join(group.folder, "both.pem"), Path(pki, "ada.key").read_text()
        Path(both).touch(0o600)
        Path(both).write_text(key + Path(pki, "ada.crt").read_text())
        create("by_cert", *trust, "--pulsar-cert", both, "--pulsar-key", both)
        create("distrusts")
        create("misnamed", *trust, brokers=broker.tls_address.replace("127.0.0.1", "localhost"))
        for name in ("by_token", "by_cert"):
            here.until_problem(name, "may consume")
        for role in ("bob", "ada"):
            broker.admin("POST", f"{TOPICS}/{topic}/permissions/{role}", ["consume"])
        for name in ("by_token", "by_cert"):
            here.took(name, 3)
            expect(backlog(here, topic, f"tarn.lake.{name}") is not None, "it may subscribe")
        here.until_problem("distrusts", "certificate")
        here.until_problem("misnamed", "give no reader")
        shown = json.dumps(here.manage("GET", ""))
        expect(broker.token("bob") not in shown and key.split("\n")[1] not in shown, "no secret")


def test_mistakes_are_named(group):
    with lake(group) as here:
        topic = here.topic()
        good = {"name": "p", "brokers": here.broker.address, "topics": [topic], "table": "p",
                "namespace": ["db"]}
        for members, words in (
                ({"kafka-settings": {"client.id": "a"}}, "only for Kafka"),
                ({"brokers": "localhost:9092", "pulsar-namespace": "a/b"}, "only for brokers with"),
                ({"pulsar-namespace": "a/b/../c"}, "TENANT/NAMESPACE"),
                ({"pulsar-admin": "http://ada:sesame@localhost"}, "no user"),
                ({"pulsar-subscription": "billing"}, "begins with `tarn.`"),
                ({"topics": ["persistent://a/b/c"]}, "pulsar-namespace"),
                ({"brokers": here.broker.tls_address, "pulsar-admin": here.broker.admin_url},
                 "https://")):
            code, answer = request(here.world.port, "POST", PIPELINES, {**good, **members})
            expect(code == 400 and words in json.dumps(answer), (members, answer))
        said = here.tarn("pipeline", "create", "p", "--brokers", here.broker.address, "--table",
                         "db.p", "--topic", "non-persistent://a/b/c", code=2)
        expect("keeps no messages" in said, said)
        here.pipeline("absent", "no-such-topic")
        here.pipeline("odd", topic, brokers="pulsar://127.0.0.1:x")
        here.pipeline("astray", topic, pulsar_admin=here.uri)
        here.pipeline("t", topic)
        here.until_problem("absent", "does not exist")
        here.until_problem("odd", "not the address of a broker")
        here.until_problem("astray", "admin api")
        expect(not any("no-such" in name for name in here.broker.admin("GET", TOPICS)),
               "no topic is made")
        definition = here.until("t", lambda seen: seen["partitions"], "it knows")["definition"]
        del definition["pulsar-admin"]
        code, answer = request(here.world.port, "PUT", PIPELINES + "/t",
                               {**definition, "brokers": "localhost:9092"})
        expect(code == 400 and "another kind of broker" in json.dumps(answer), answer)
        expect("from Kafka" in here.tarn("pipeline", "handover", "t", code=2), "no handover")


def test_doctor_tells_of_the_library(group):
    def doctor(library):
        return subprocess.run([group.binary, "doctor", "--data", group.folder], text=True,
                              env={**os.environ, "TARN_PULSAR": library}, capture_output=True,
                              check=False).stdout
    expect(os.environ["TARN_PULSAR"] in doctor(os.environ["TARN_PULSAR"]), "it names the file")
    expect("pip install pulsar-client" in doctor("/no/such/file"), "it says how to get it")
