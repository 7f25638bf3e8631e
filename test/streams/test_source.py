# SPDX-License-Identifier: Apache-2.0
"""How a pipeline reads: where it begins, what it leaves out, and when it stops with a question."""

import subprocess
from typing import Any

from confluent_kafka import Consumer, TopicPartition
from confluent_kafka.admin import NewPartitions
from harness import expect, request
from waiting import until
from streams import PASSWORD, PIPELINES, USER, Streams, ids, lake, numbered, pem


def blocked(here: Streams, kind: str) -> Any:
    state = here.until("t", lambda seen: seen["state"] == "blocked", "it stops with a question")
    expect(state["question"]["kind"] == kind, state)
    return state


def test_only_committed_transactions_are_read(group: Any) -> None:
    with lake(group) as here:
        topic = here.topic()
        here.pipeline("t", topic)
        producer = here.broker.producer(transactional_id=topic, message_timeout_ms=600000,
                                        transaction_timeout_ms=600000)
        producer.init_transactions(120)
        for first, end in ((0, producer.commit_transaction), (5, producer.abort_transaction),
                           (10, producer.commit_transaction), (15, producer.abort_transaction)):
            producer.begin_transaction()
            for message in numbered(first, first + 5):
                producer.produce(topic, **message)
            producer.flush(120)
            end(120)
        here.committed("t", 24)  # each end of a transaction has an offset
        expect(ids(here.rows("t")) == [*range(5), *range(10, 15)], "aborted rows")
        here.until("t", lambda seen: seen["lag"] == 0, "no lag is left")
        expect("pipeline.gap.unproven" not in here.workers[0].said(), "such gaps are no doubt")


def test_compressed_and_large_messages(group: Any) -> None:
    with lake(group) as here:
        topic = here.topic()
        for at, codec in enumerate(("gzip", "snappy", "lz4", "zstd")):
            here.broker.produce(topic, numbered(at * 50, at * 50 + 50), compression_type=codec)
        here.broker.produce(topic, numbered(200, 201, text="x" * 20_000_000),
                            compression_type="zstd", message_max_bytes=30_000_000)
        here.pipeline("t", topic)
        here.committed("t", 201)
        seen = here.tuples("SELECT count(DISTINCT id), count(*), max(length(text)) FROM lake.db.t")
        expect(seen == [(201, 201, 20_000_000)], seen)


def test_where_it_begins(group: Any) -> None:
    with lake(group) as here:
        topic = here.topic()
        here.broker.produce(topic, [{**message, "timestamp": 1769860800000 + 1000 * at}
                                    for at, message in enumerate(numbered(0, 5))])
        here.pipeline("late", topic, start="latest")
        here.pipeline("timed", topic, start="2026-01-31T12:00:03Z")
        here.committed("late", 5)
        admin = here.broker.admin()
        admin.create_partitions([NewPartitions(topic, 2)])[topic].result(120)
        until(lambda: len(admin.list_topics(timeout=60).topics[topic].partitions) == 2, "grown")
        here.broker.produce(topic, numbered(5, 7, partitions=2))
        for name, wanted in (("late", [5, 6]), ("timed", [3, 4, 5, 6])):
            here.committed(name, 7)
            expect(ids(here.rows(name)) == wanted, name)


def test_kafkas_tools_see_the_offsets_but_do_not_decide(group: Any) -> None:
    with lake(group) as here:
        topic = here.topic()
        here.pipeline("told", topic)
        consumer = Consumer({"bootstrap.servers": here.broker.address, "log_level": 0,
                             "group.id": "tarn.lake.told", "enable.auto.commit": False})
        count = 0

        def is_told() -> bool:
            nonlocal count
            here.broker.produce(topic, numbered(count, count + 1))
            count += 1
            here.committed("told", count)
            return bool(consumer.committed([TopicPartition(topic, 0)], 120)[0].offset > 0)
        until(is_told, "Kafka has an offset", 120)
        here.workers[0].kill()
        consumer.commit(offsets=[TopicPartition(topic, 0, 0)], asynchronous=False)
        consumer.close()
        here.workers[0].launch()
        here.broker.produce(topic, numbered(count, count + 1))
        here.committed("told", count + 1)
        expect(ids(here.rows("told")) == list(range(count + 1)), "each once")


def test_a_truncated_topic_stops_it(group: Any) -> None:
    with lake(group) as here:
        topic = here.topic()
        here.broker.produce(topic, numbered(0, 5))
        here.pipeline("t", topic)
        here.committed("t", 5)
        here.manage("POST", "/t/pause", {})
        here.broker.produce(topic, numbered(5, 10))
        admin = here.broker.admin()
        for done in admin.delete_records([TopicPartition(topic, 0, 8)]).values():
            done.result(120)
        here.manage("POST", "/t/resume", {})
        blocked(here, "truncated")
        code, answer = request(here.world.port, "POST", PIPELINES + "/t/resume", {})
        expect(code // 100 == 4, f"the question needs an answer: {code} {answer}")
        expect(ids(here.rows("t")) == list(range(5)), "nothing behind the gap")
        here.manage("POST", "/t/resume", {"from": "earliest"})
        here.committed("t", 10)
        expect(ids(here.rows("t")) == [*range(5), 8, 9], "it goes on")


def make_anew(here: Streams, topic: str) -> None:
    """With more messages than before, so that the old offset is a valid one."""
    here.broker.delete_topic(topic)
    here.broker.create_topic(topic)
    here.broker.produce(topic, numbered(100, 120))


def goes_on_from_the_start(here: Streams) -> None:
    blocked(here, "topic-changed")
    expect(ids(here.rows("t")) == list(range(5)), "nothing of the new topic")
    here.manage("POST", "/t/resume", {"from": "earliest"})
    here.committed("t", 20)
    expect(ids(here.rows("t")) == [*range(5), *range(100, 120)], "all of the new topic")


def test_a_topic_made_anew_during_a_pause_stops_it(group: Any) -> None:
    with lake(group) as here:
        topic = here.topic()
        here.broker.produce(topic, numbered(0, 5))
        here.pipeline("t", topic)
        here.committed("t", 5)
        here.manage("POST", "/t/pause", {})
        make_anew(here, topic)
        here.manage("POST", "/t/resume", {})
        goes_on_from_the_start(here)


def test_a_topic_made_anew_under_a_worker_stops_it(group: Any) -> None:
    with lake(group) as here:
        topic = here.topic()
        here.broker.produce(topic, numbered(0, 5))
        here.pipeline("t", topic)
        here.committed("t", 5)
        here.workers[0].pause()
        make_anew(here, topic)
        here.workers[0].resume()
        goes_on_from_the_start(here)


def test_a_topic_made_anew_is_known_by_its_id(group: Any) -> None:
    """The new topic has no message at the offset of the last one that was committed."""
    with lake(group) as here:
        topic = here.topic()
        here.broker.produce(topic, numbered(0, 5))
        here.pipeline("t", topic)
        here.committed("t", 5)
        here.manage("POST", "/t/pause", {})
        make_anew(here, topic)
        admin = here.broker.admin()
        for done in admin.delete_records([TopicPartition(topic, 0, 5)]).values():
            done.result(120)
        here.manage("POST", "/t/resume", {})
        blocked(here, "topic-changed")
        expect(ids(here.rows("t")) == list(range(5)), "nothing of the new topic")


def test_a_rewind_reads_again(group: Any) -> None:
    with lake(group) as here:
        topic = here.topic(2)
        here.pipeline("t", topic)
        here.broker.produce(topic, numbered(0, 10, 2))
        here.committed("t", 10)
        snapshot = here.table("t").current_snapshot().snapshot_id
        here.broker.produce(topic, numbered(10, 30, 2))
        here.committed("t", 30)
        here.manage("POST", "/t/pause", {})
        here.manage("POST", "/t/rewind", {"to-snapshot": snapshot})
        here.committed("t", 10)
        expect(ids(here.rows("t")) == list(range(10)), "the table went back")
        here.manage("POST", "/t/resume", {})
        here.committed("t", 30)
        expect(ids(here.rows("t")) == list(range(30)), "each once")


def test_tls_and_sasl(group: Any) -> None:
    with lake(group) as here:
        topic = here.topic()
        here.broker.produce(topic, numbered(0, 3))
        authority = pem(here.broker, "ca.crt")
        here.pipeline("mutual", topic, brokers=here.broker.listeners["SSL"], security="tls",
                      ca_certificate=authority, client_certificate=pem(here.broker, f"{USER}.crt"),
                      secrets={"client-key": pem(here.broker, f"{USER}.key")})
        locked = subprocess.run(["openssl", "pkey", "-aes256", "-passout", f"pass:{PASSWORD}"],
                                input=pem(here.broker, f"{USER}.key"), text=True, check=True,
                                capture_output=True).stdout
        here.pipeline("locked", topic, security="tls", ca_certificate=authority,
                      brokers=here.broker.listeners["SSL"].replace("127.0.0.1", "localhost"),
                      kafka_settings={"ssl.endpoint.identification.algorithm": "none"},
                      client_certificate=pem(here.broker, f"{USER}.crt"),
                      secrets={"client-key": locked, "client-key-password": PASSWORD})
        sasl = {"brokers": here.broker.listeners["SASL_SSL"], "security": "sasl-tls",
                "sasl_user": USER, "ca_certificate": authority,
                "secrets": {"sasl-password": PASSWORD}}
        mechanisms = ("PLAIN", "SCRAM-SHA-256", "SCRAM-SHA-512")
        for name in mechanisms:
            here.pipeline(name, topic, **sasl, sasl_mechanism=name, table=name.replace("-", "_"))
        for name in ("mutual", "locked", *mechanisms):
            expect(PASSWORD not in str(here.committed(name, 3)), "a secret is shown")
            here.manage("DELETE", f"/{name}")
        guess = {"secrets": {"sasl-password": "guess"}}
        by_name = sasl["brokers"].replace("127.0.0.1", "localhost")
        wrong: list[tuple[str, dict[str, Any]]] = [
            ("authentication", {**sasl, **guess}),
            ("authentication", {**sasl, **guess, "sasl_mechanism": "SCRAM-SHA-512"}),
            ("certificate is refused", {**sasl, "ca_certificate": ""}),
            ("has this name of the broker", {**sasl, "brokers": by_name}),
            ("security matches the listener", {"brokers": sasl["brokers"]}),
            ("security matches the listener", {"security": "tls", "ca_certificate": authority}),
            ("may need sasl", {"brokers": sasl["brokers"], "security": "tls",
                               "ca_certificate": authority}),
            ("write host:port", {"brokers": "127.0.0.1:port"}),
            ("does not exist", {"topics": ["not-there"]})]
        for at, (_, members) in enumerate(wrong):
            here.pipeline(f"wrong{at}", topic, **members)
        for at, (words, _) in enumerate(wrong):
            here.until_problem(f"wrong{at}", words)
            here.manage("DELETE", f"/wrong{at}")
        expect(PASSWORD not in here.workers[0].said() + here.world.said(), "a secret is logged")
