# SPDX-License-Identifier: Apache-2.0
"""Where Pulsar's reader would skip, the pipeline either knows that nothing is lost, or asks."""

import contextlib
import datetime
import http.client
import http.server
import json
import math
import os
import re
import select
import socket
import socketserver
import threading
import time

import pulsar
from cryptography.hazmat.primitives import serialization
from cryptography.hazmat.primitives.asymmetric import rsa
from harness import expect
from pulsar_broker import TOPICS
from pulsar_streams import ids, lake, numbered
from waiting import until
from streams import PATIENCE_S


def until_trimmed(here, topic, ledger):
    def is_gone():
        here.broker.admin("POST", f"{TOPICS}/{topic}/trim")
        return here.broker.stats(topic)["ledgers"][0]["ledgerId"] > ledger
    until(is_gone, "the ledger is deleted", PATIENCE_S)


def open_ledger(here, topic):
    return here.broker.stats(topic)["ledgers"][-1]["ledgerId"]


def destroy_backlog(here, topic):
    """As a time to live does."""
    ledger = open_ledger(here, topic)
    here.broker.admin("POST", f"{TOPICS}/{topic}/subscription/tarn.lake.t/skip_all")
    here.broker.trim(topic)
    until_trimmed(here, topic, ledger)


@contextlib.contextmanager
def relay(port):
    """A way to the port. Once `is_shut` is set, it ends all connections and counts new ones."""
    class Passage(socketserver.BaseRequestHandler):
        def handle(self):
            server.turned_away += server.is_shut
            with socket.create_connection(("127.0.0.1", port)) as far:
                other = {far: self.request, self.request: far}
                while not server.is_shut:
                    for side in select.select(list(other), [], [], 0.05)[0]:
                        if not (data := side.recv(65536)):
                            return
                        other[side].sendall(data)

    with socketserver.ThreadingTCPServer(("127.0.0.1", 0), Passage) as server:
        server.is_shut, server.turned_away, server.daemon_threads = False, 0, True
        threading.Thread(target=server.serve_forever, args=(0.05,), daemon=True).start()
        yield server
        server.shutdown()


def test_without_the_admin_api_a_commit_waits_and_asks_seldom(group):
    with lake(group) as here, relay(int(here.broker.admin_url.rsplit(":", 1)[1])) as way:
        topic = here.topic()
        here.broker.produce(topic, numbered(0, 5))
        here.pipeline("t", topic, pulsar_admin=f"http://127.0.0.1:{way.server_address[1]}")
        here.took("t", 5)
        way.is_shut = True
        here.broker.produce(topic, numbered(5, 10))
        here.until_problem("t", "admin api")
        began, before = time.monotonic(), way.turned_away
        until(lambda: way.turned_away >= before + 6, "it asks again")
        expect((way.turned_away - before) / (time.monotonic() - began) < 10, way.turned_away)
        expect(ids(here.rows("t")) == list(range(5)), "nothing is committed unchecked")
        way.is_shut = False
        here.took("t", 10)


def test_the_subscription_keeps_what_is_not_committed(group):
    with lake(group) as here:
        topic = here.topic()
        here.broker.produce(topic, numbered(0, 8))
        first = open_ledger(here, topic)
        here.pipeline("t", topic)
        here.took("t", 8)
        here.pause("t")
        for start in (8, 16, 24):
            here.broker.produce(topic, numbered(start, start + 8))
            here.broker.trim(topic)
        here.resume("t")
        here.took("t", 32)
        expect(ids(here.rows("t")) == list(range(32)), "each once")
        until_trimmed(here, topic, first)
        here.broker.produce(topic, numbered(32, 33))
        here.until("t", lambda seen: seen["messages"] == 33 and seen["partitions"][0]["oldest"]
                   .split(":")[0] != str(first), "it has seen the trim")
        said = here.tarn("pipeline", "rewind", "t", "--to-start", "--yes", code=4)
        expect("Pulsar has deleted" in said and len(here.rows("t")) == 33, said)


def test_deleted_messages_are_a_question(group):
    with lake(group) as here:
        topic = here.topic()
        here.broker.produce(topic, numbered(0, 8))
        here.pipeline("t", topic, columns=["offset"])
        here.took("t", 8)
        here.pause("t")
        here.broker.produce(topic, numbered(8, 25))
        destroy_backlog(here, topic)
        here.broker.trim(topic)  # the broker forgets what it has deleted
        here.broker.produce(topic, numbered(25, 30))
        here.resume("t")
        expect("may have deleted" in here.question("t", "truncated")["text"], "it says why")
        here.resume("t", "earliest")
        here.took("t", 13)
        rows = here.rows("t")
        expect(ids(rows) == [*range(8), *range(25, 30)], "it goes on with the oldest")
        expect(len({row["_kafka_offset"] for row in rows}) == 13, "no offset is given twice")


def compact(here, topic):
    path = f"{TOPICS}/{topic}/compaction"
    here.broker.admin("PUT", path)
    until(lambda: here.broker.admin("GET", path)["status"] == "SUCCESS", "it is compacted")


def test_a_start_time_finds_messages_that_the_compacted_form_lacks(group):
    with lake(group) as here:
        topic, times = here.topic(), []
        here.broker.admin("PUT", f"{TOPICS}/{topic}/subscription/keeper")
        for start in (0, 10, 20):
            times.append(math.ceil(time.time()))
            time.sleep(times[-1] - time.time() + 0.01)
            here.broker.produce(topic, [(each, {"partition_key": "k"})
                                        for each in numbered(start, start + 10)], batch=3)
            if start == 10:
                here.broker.trim(topic)
        compact(here, topic)
        for number, seconds in enumerate(times):
            here.pipeline(f"t{number}", topic,
                          start=time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime(seconds)))
            here.took(f"t{number}", 30 - 10 * number)  # the lag is an estimate, and may be 0 early
            found = ids(here.rows(f"t{number}"))
            expect(found == list(range(10 * number, 30)), found)


def test_messages_that_only_the_compacted_form_has_are_a_question(group):
    with lake(group) as here:
        topic = here.topic()

        def produce(start, end):
            here.broker.produce(topic, [(each, {"partition_key": each.decode()})
                                        for each in numbered(start, end)], batch=0)

        def compact_and_trim():
            ledger = open_ledger(here, topic)
            compact(here, topic)
            here.broker.trim(topic)
            return ledger

        def dry_run(start):
            return json.loads(here.tarn(
                "pipeline", "create", "t", "--dry-run", "-o", "json", "--topic", topic, "--table",
                "db.t", "--brokers", here.broker.address, "--pulsar-admin", here.broker.admin_url,
                "--start", start))["preview"]
        here.broker.admin("PUT", f"{TOPICS}/{topic}/subscription/keeper")
        produce(0, 3)
        ledger = compact_and_trim()
        here.pipeline("whole", topic)
        here.took("whole", 3)
        here.tarn("pipeline", "rm", "whole", "--yes")
        for name in ("keeper", "tarn.lake.whole"):
            here.broker.admin("DELETE", f"{TOPICS}/{topic}/subscription/{name}?force=true")
        produce(3, 4)
        compact_and_trim()
        until_trimmed(here, topic, ledger)
        expect("would ask `truncated`" in dry_run("earliest")["problem"], "a dry run says so")
        expect("problem" not in dry_run("latest"), "but not if it would begin behind them")
        here.pipeline("t", topic)
        here.pipeline("dated", topic, start="2020-01-01T00:00:00Z")
        here.pipeline("late", topic, start="latest")
        for name in ("t", "dated"):
            expect("compacted form" in here.question(name, "truncated")["text"], "it says why")
        here.until("late", lambda seen: seen["partitions"], "it has begun")
        left = sum(each["entries"] for each in here.broker.stats(topic)["ledgers"])
        here.resume("t", "earliest")
        produce(4, 6)
        here.took("late", 2)
        here.took("t", left + 2)
        expect(ids(here.rows("t")) == list(range(4 - left, 6)), "it goes on with the oldest ledger")


def test_an_empty_partition(group):
    """Pulsar replaces its ledger at each load. That is no loss, but expired messages are one."""
    with lake(group) as here:
        topic = here.topic()
        here.pipeline("t", topic)

        def until_followed():
            here.until("t", lambda seen: [each["position"] for each in seen["partitions"]]
                       == [f"{open_ledger(here, topic)}:0:0"], "it is at the open ledger")

        def until_warned_of(ledger):
            until_followed()
            until(lambda: f"deleted the ledger {ledger}," in here.workers[0].said(), "it warns")
        until_followed()
        expect("pipeline.gap.unproven" not in here.workers[0].said(), "no warning without a gap")
        ledger = open_ledger(here, topic)
        here.broker.trim(topic)
        until_warned_of(ledger)
        here.pause("t")
        ledger = open_ledger(here, topic)
        here.broker.trim(topic)
        here.resume("t")
        until_warned_of(ledger)
        here.pause("t")
        here.broker.produce(topic, numbered(0, 3))
        destroy_backlog(here, topic)
        here.resume("t")
        here.question("t", "truncated")


def test_a_topic_made_anew_is_a_question(group):
    with lake(group) as here:
        topic = here.topic(2)
        here.broker.produce(topic, numbered(0, 10), batch=0)
        here.pipeline("t", topic)
        here.took("t", 10)
        here.pause("t")
        here.broker.admin("DELETE", f"{TOPICS}/{topic}/partitions?force=true")
        here.broker.produce(here.broker.create_topic(topic, 2), numbered(100, 130), batch=0)
        here.resume("t")
        here.question("t", "topic-changed")
        here.resume("t", "earliest")
        here.took("t", 40)
        expect(ids(here.rows("t")) == [*range(10), *range(100, 130)], "each once")


def test_a_compacted_topic_made_anew_is_a_second_question(group):
    with lake(group) as here:
        topic = here.topic()

        def produce(start, end):
            here.broker.produce(topic, [(each, {"partition_key": each.decode()})
                                        for each in numbered(start, end)], batch=0)
        produce(0, 3)
        here.pipeline("t", topic)
        here.took("t", 3)
        here.pause("t")
        here.broker.admin("DELETE", f"{TOPICS}/{topic}?force=true")
        here.broker.create_topic(topic)
        here.broker.admin("PUT", f"{TOPICS}/{topic}/subscription/keeper")
        produce(10, 13)
        ledger = open_ledger(here, topic)
        compact(here, topic)
        here.broker.trim(topic)
        here.broker.admin("DELETE", f"{TOPICS}/{topic}/subscription/keeper?force=true")
        produce(13, 14)
        compact(here, topic)
        here.broker.trim(topic)
        until_trimmed(here, topic, ledger)
        here.resume("t")
        here.question("t", "topic-changed")
        here.resume("t", "earliest")
        expect("compacted form" in here.question("t", "truncated")["text"], "it tells of the gap")
        left = sum(each["entries"] for each in here.broker.stats(topic)["ledgers"])
        here.resume("t", "earliest")
        produce(14, 15)
        here.took("t", 4 + left)
        expect(ids(here.rows("t")) == [0, 1, 2, *range(14 - left, 15)], here.rows("t"))


@contextlib.contextmanager
def as_version_3(admin_url):
    """The admin API without the headers about transactions."""
    class Handler(http.server.BaseHTTPRequestHandler):
        def relay(self):
            far = http.client.HTTPConnection(admin_url.removeprefix("http://"))
            far.request(self.command, self.path,
                        self.rfile.read(int(self.headers.get("Content-Length", 0))),
                        {"Content-Type": "application/json"})
            answer = far.getresponse()
            body = answer.read()
            far.close()
            if self.path.endswith("/brokers/version"):
                body = re.sub(rb"^4\.\d+\.\d+$", b"3.0.2", body)
            self.send_response(answer.status)
            for name, value in answer.getheaders():
                if re.match(r"x-pulsar-(?!txn-)|content-type", name.lower()):
                    self.send_header(name, value)
            self.send_header("Content-Length", str(len(body)))
            self.end_headers()
            self.wfile.write(body)
        do_GET = do_PUT = do_POST = relay

        def log_message(self, *_):
            pass

    with http.server.ThreadingHTTPServer(("127.0.0.1", 0), Handler) as server:
        threading.Thread(target=server.serve_forever, args=(0.05,), daemon=True).start()
        yield f"http://127.0.0.1:{server.server_address[1]}"
        server.shutdown()


def test_an_old_broker_is_named_at_an_aborted_transaction(group):
    with lake(group) as here, as_version_3(here.broker.admin_url) as url:
        here.from_java()
        here.pipeline("old", "transactions", pulsar_admin=url)
        text = here.question("old", "rejected")["text"]
        expect("Pulsar 3.0.2" in text and "4.0 or later" in text, text)


def test_only_committed_transactions_are_read(group):
    with lake(group) as here:
        here.from_java()
        here.pipeline("t", "transactions")
        state = here.until("t", lambda seen: seen["messages"] >= 3 and seen["lag"] == 0 and
                           seen["partitions"][0]["position"].endswith(":10:0"),
                           "it waits before the open transaction")
        expect(ids(here.rows("t")) == [0, 2, 4] and state["state"] == "running", state)


def test_a_damaged_message_is_a_question(group):
    with lake(group) as here:
        here.from_java()
        here.pipeline("t", "damaged")
        expect("damaged" in here.question("t", "rejected")["text"], "it says why")
        expect(ids(here.rows("t")) == [0], "what came before is committed")
        here.resume("t", "reject")
        here.took("t", 3)
        here.manage("POST", "/t/replay", {})
        here.until("t", lambda seen: not seen["replay-wanted"], "the replay is over")
        lost, = here.rows("t_rejected")
        expect(ids(here.rows("t")) == [0, 2] and "cannot be read" in lost["reason"], lost)


def test_an_encrypted_message_is_a_question(group):
    with lake(group) as here:
        topic, path = here.topic(), os.path.join(group.folder, "public.pem")
        with open(path, "wb") as file:
            file.write(rsa.generate_private_key(65537, 2048).public_key().public_bytes(
                serialization.Encoding.PEM, serialization.PublicFormat.SubjectPublicKeyInfo))
        here.broker.produce(topic, numbered(0, 1), batch=0, encryption_key="k",
                            crypto_key_reader=pulsar.CryptoKeyReader(path, path))
        here.pipeline("t", topic)
        expect("encrypted" in here.question("t", "rejected")["text"], "it says why")


def test_chunked_and_delayed_messages_are_read(group):
    with lake(group) as here:
        topic, long = here.topic(), os.urandom(700000).hex()
        here.broker.produce(topic, [
            json.dumps({"id": 0, "text": long}).encode(),
            (b'{"id": 1}', {"deliver_after": datetime.timedelta(days=1)})],
            batch=0, chunking_enabled=True)
        here.pipeline("t", topic)
        here.took("t", 2)
        expect(here.rows("t", "id") == [{"id": 0, "text": long}, {"id": 1, "text": None}], "whole")
        here.pause("t")
        position = f"{open_ledger(here, topic)}:2"
        here.manage("POST", "/t/resume",
                    {"offsets": [{"topic": topic, "partition": 0, "position": position}]})
        expect("first chunks" in here.question("t", "rejected")["text"], "half a message is none")


def test_a_new_task_knows_later_messages_of_a_key_or_says_that_they_are_gone(group):
    """The topic with the older message joins the pipeline later, so a new task reads it."""
    with lake(group) as here:
        for name in ("kept", "gone"):
            older, newer = here.topic(), here.topic()
            here.broker.admin("PUT", f"{TOPICS}/{older}/subscription/keeper")
            if name == "kept":
                here.broker.admin("PUT", f"{TOPICS}/{newer}/subscription/keeper")
            here.broker.produce(older, numbered(0, 3, plan="old"), batch=0)
            here.pipeline(name, newer, key=["id"], on_doubt="report")
            here.broker.produce(newer, numbered(1, 2, plan="new"))
            here.took(name, 1)
            ledger = open_ledger(here, newer)
            here.broker.trim(newer)
            here.broker.produce(newer, numbered(3, 4, plan="new"))  # its ledger is always kept
            definition = here.took(name, 2)["definition"]
            if name == "gone":
                until_trimmed(here, newer, ledger)
            here.manage("PUT", f"/{name}", definition | {"topics": [older, newer]})
            why = str(here.took(name, 5).get("unfilled"))
            plans = [row["plan"] for row in here.rows(name, "id")][:3]
            expect("had deleted" in why if name == "gone" else
                   plans == ["old", "new", "old"] and "deleted" not in why,
                   f"{name}: {why} {plans}")
