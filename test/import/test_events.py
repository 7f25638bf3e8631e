# SPDX-License-Identifier: Apache-2.0
"""The change feed of a real node: order, waiting, kills, followers, restored backups."""

import http.client
import json
import os
import subprocess
import threading
import time

from harness import SCHEMA, in_a_folder, rows


class Feed:
    """A reader with a token of its own."""

    def __init__(self, node, **filters):
        self.node, self.filters, self.token = node, filters, None

    def ask(self, **more):
        """(status, answer) of one call; the token goes on with a success."""
        body = {**self.filters, **more}
        if self.token:
            body["continuation-token"] = self.token
        connection = http.client.HTTPConnection("127.0.0.1", self.node.port, timeout=60)
        try:
            connection.request("POST", "/v1/lake/events", json.dumps(body),
                               {"Content-Type": "application/json"})
            response = connection.getresponse()
            answer = json.loads(response.read())
        finally:
            connection.close()
        if response.status == 200:
            self.token = answer["continuation-token"]
        return response.status, answer

    def rest(self, page_size=100):
        """All events up to now."""
        found = []
        while True:
            status, answer = self.ask(**{"page-size": page_size})
            assert status == 200, answer
            found += answer["events"]
            if not answer["has-more"]:
                return found


def send(node, method, path, body=None):
    """(status, answer) of one request; status None when the answer got lost."""
    connection = http.client.HTTPConnection("127.0.0.1", node.port, timeout=60)
    try:
        connection.request(method, "/v1/lake" + path, json.dumps(body) if body else None,
                           {"Content-Type": "application/json"})
        response = connection.getresponse()
        return response.status, response.read()
    except (OSError, http.client.HTTPException):
        return None, b""
    finally:
        connection.close()


def test_a_client_reads_what_another_did(catalogs):
    node = catalogs.start("a")
    catalog = catalogs.catalog(node.uri)
    catalog.create_namespace("sales", {"owner": "ann"})
    table = catalog.create_table(("sales", "orders"), SCHEMA)
    table.append(rows(1))
    catalog.rename_table(("sales", "orders"), ("sales", "sold"))
    catalog.drop_table(("sales", "sold"))
    events = Feed(node).rest()
    kinds = [each["operation"]["operation-type"] for each in events]
    assert kinds == ["create-namespace", "create-table", "update-table", "rename-table",
                     "drop-table"], kinds
    update = events[2]["operation"]
    assert update["identifier"] == {"namespace": ["sales"], "name": "orders"}, update
    assert update["table-uuid"] == str(table.metadata.table_uuid)
    assert any(each["action"] == "add-snapshot" for each in update["updates"]), update
    assert events[0]["operation"]["properties"]["owner"] == "ann"
    stamps = [each["timestamp-ms"] for each in events]
    assert stamps == sorted(stamps) and abs(stamps[-1] / 1000 - time.time()) < 60


def test_a_reader_waits_for_news(catalogs):
    node = catalogs.start("a")
    feed = Feed(node)
    assert feed.rest() == []
    begin = time.monotonic()
    status, answer = feed.ask(**{"wait-ms": 700})
    assert status == 200 and answer["events"] == [] and time.monotonic() - begin >= 0.6
    begin = time.monotonic()
    threading.Timer(0.5, send, (node, "POST", "/namespaces", {"namespace": ["a"]})).start()
    status, answer = feed.ask(**{"wait-ms": 30000})
    took = time.monotonic() - begin
    assert status == 200 and len(answer["events"]) == 1 and 0.5 <= took < 20, (took, answer)
    # A stop does not wait for readers.
    reader = threading.Thread(target=feed.ask, kwargs={"wait-ms": 30000})
    reader.start()
    time.sleep(0.3)
    begin = time.monotonic()
    node.stop()
    assert time.monotonic() - begin < 20
    reader.join()


def test_none_is_lost_and_none_comes_twice(catalogs):
    """Writers, a reader and kill -9: each acknowledged change has one event, in order."""
    node = catalogs.start("a")
    assert send(node, "POST", "/namespaces", {"namespace": ["n"]})[0] == 200
    for number in range(4):
        body = {"name": f"t{number}", "schema": {"type": "struct", "schema-id": 0, "fields": []}}
        assert send(node, "POST", "/namespaces/n/tables", body)[0] == 200
    acknowledged, in_doubt, stop = [], [], threading.Event()

    def write(number):
        for count in range(100000):
            if stop.is_set():
                return
            mark = f"{number}-{count}"
            body = {"requirements": [], "updates": [
                {"action": "set-properties", "updates": {"mark": mark}}]}
            status, _ = send(node, "POST", f"/namespaces/n/tables/t{number}", body)
            (acknowledged if status == 200 else in_doubt).append(mark)
            if status != 200:
                time.sleep(0.02)

    writers = [threading.Thread(target=write, args=(number,)) for number in range(4)]
    feed, events = Feed(node, **{"operation-types": ["update-table"]}), []
    for writer in writers:
        writer.start()
    try:
        for turn in range(4):
            end = time.monotonic() + 0.6
            while time.monotonic() < end or len(acknowledged) < 12 * (turn + 1):
                status, answer = feed.ask(**{"page-size": 7, "wait-ms": 100})
                assert status == 200, answer
                events += answer["events"]
            node.kill_leader()
    finally:
        stop.set()
        for writer in writers:
            writer.join()
    events += feed.rest()
    marks = [each["operation"]["updates"][0]["updates"]["mark"] for each in events]
    positions = [int(each["request-id"]) for each in events]
    assert len(set(marks)) == len(marks), "an event came twice"
    assert not set(acknowledged) - set(marks), "an acknowledged change has no event"
    assert set(marks) <= set(acknowledged) | set(in_doubt), "an event of nothing"
    assert positions == list(range(positions[0], positions[0] + len(positions))), "a gap"
    for number in range(4):
        own = [int(mark.split("-")[1]) for mark in marks if mark.startswith(f"{number}-")]
        assert own == sorted(own), "not in the order of the commits"


@in_a_folder
def test_a_restored_catalog_refuses_tokens_of_what_it_has_lost(catalogs):
    node = catalogs.start("a")
    send(node, "POST", "/namespaces", {"namespace": ["kept"]})
    feed, early = Feed(node), Feed(node)
    early.rest()
    saved = os.path.join(catalogs.folder, "saved")
    catalogs.tarn("snapshot", "save", "--admin-uri", node.nodes[0].admin_uri, "--out", saved)
    send(node, "POST", "/namespaces", {"namespace": ["lost"]})
    feed.rest()
    node.stop()
    copy = os.path.join(catalogs.folder, "b", "data")
    os.mkdir(os.path.dirname(copy))
    subprocess.run([catalogs.binary, "snapshot", "restore",
                    os.path.join(saved, os.listdir(saved)[0]), "--data", copy],
                   check=True, capture_output=True)
    restored = catalogs.start("b")
    feed.node = early.node = restored
    assert early.rest() == [], "what was kept went on"
    status, answer = feed.ask()
    assert status == 410 and answer["error"]["type"] == "EventsExpiredException", answer
    send(restored, "POST", "/namespaces", {"namespace": ["other"]})
    status, answer = feed.ask()
    assert status == 410, answer
    assert [each["operation"]["namespace"] for each in early.rest()] == [["other"]]


def test_what_is_kept_is_a_setting(catalogs):
    node = catalogs.start("a", "--events.keep", "64")
    feed = Feed(node)
    feed.rest()
    for number in range(200):
        send(node, "POST", "/namespaces", {"namespace": [f"n{number}"]})
    status, answer = feed.ask()
    assert status == 410, answer
    assert 64 <= len(Feed(node).rest()) <= 128
