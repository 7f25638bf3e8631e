# SPDX-License-Identifier: Apache-2.0
"""The change feed of a cluster and its webhooks: whole through failovers, on every node."""

import http.client
import os
import threading
import time

from harness import expect, full_answer, key, make_namespace, write
from waiting import until
from webhook_receiver import SECRET, receiver

EVENTS = "/v1/lake/events"
LIST = "/v1/lake/namespaces"
HOOKS = "/management/v1/warehouse/lake/webhooks"


def whole_feed(node):
    """All events of a node, page after page."""
    events, token = [], None
    while True:
        body = {"page-size": 50, **({"continuation-token": token} if token else {})}
        code, _, answer = full_answer(node.api, "POST", EVENTS, body)
        expect(code == 200, f"events at {node.name}: {code} {answer}")
        events, token = events + answer["events"], answer["continuation-token"]
        if not answer["has-more"]:
            return events


def gets_on(acknowledged):
    """Some time at work, and some changes."""
    before = len(acknowledged)
    time.sleep(1)
    until(lambda: len(acknowledged) > before + 5, "writes get on")


def write_through_failovers(group, nodes):
    """Writers at all nodes while three leaders are killed; names acknowledged, and tried."""
    acknowledged, tried, stop = set(), set(), threading.Event()

    def write(writer):
        for count in range(100000):
            if stop.is_set():
                return
            name, identity = f"w{writer}n{count}", key()
            tried.add(name)
            for attempt in range(200):  # the same key: carried out once
                try:
                    code, _, _ = full_answer(nodes[(writer + attempt) % 3].api, "POST", LIST,
                                             {"namespace": [name]}, identity, 10)
                except (OSError, http.client.HTTPException):
                    code = None
                if code == 200:
                    acknowledged.add(name)
                if code == 200 or stop.is_set():
                    break
                time.sleep(0.02)

    writers = [threading.Thread(target=write, args=(each,)) for each in range(3)]
    for each in writers:
        each.start()
    try:
        for _ in range(3):
            gets_on(acknowledged)
            leader = group.leader()
            leader.kill()
            gets_on(acknowledged)
            leader.start()
            group.whole(nodes)
    finally:
        stop.set()
        for each in writers:
            each.join()
    group.same_state()
    return acknowledged, tried


def test_each_acknowledged_change_once_through_failovers(group):
    nodes = group.three()
    acknowledged, tried = write_through_failovers(group, nodes)
    feeds = [whole_feed(each) for each in nodes]
    expect(feeds[0] == feeds[1] == feeds[2], "the nodes tell different stories")
    positions = [int(each["request-id"]) for each in feeds[0]]
    expect(positions == list(range(1, len(positions) + 1)), "positions have gaps")
    names = [each["operation"]["namespace"][0] for each in feeds[0]]
    expect(len(names) == len(set(names)), "an event came twice")
    expect(acknowledged <= set(names) <= tried,
           f"without event: {sorted(acknowledged - set(names))[:5]}")


def test_a_webhook_is_told_everything_through_failovers(group):
    """At least once, and the first time of each event in the order of the feed."""
    keys = os.path.join(group.folder, "keys")
    with open(keys, "w", encoding="ascii") as file:
        file.write("5a" * 32 + "\n")
    os.chmod(keys, 0o600)
    nodes = group.three(["--secrets-key-file", keys])
    with receiver() as server:
        server.refuse = 2
        code, answer = write(nodes[0], HOOKS, {"name": "h", "url": server.url, "secret": SECRET,
                                               "allow-private-endpoint": True})
        expect(code in (201, 409), answer)  # 409: made, but the first answer did not come
        write_through_failovers(group, nodes)
        feed = whole_feed(nodes[0])
        until(lambda: len({each["event-id"] for each in server.events()}) >= len(feed),
              "everything was told")
        first = {each["event-id"]: each for each in reversed(server.events())}
        told = list(dict.fromkeys(each["event-id"] for each in server.events()))
        expect([first[each] for each in told] == feed, "the webhook was told another story")
        expect(server.bad == 0 and server.refused == 2, f"{server.bad} signatures are wrong")
        server.check_ids()


def test_a_reader_waits_at_a_follower(group):
    nodes = group.three()
    follower = group.followers(nodes)[0]
    answers = []

    def wait_for_news():
        answers.append(full_answer(follower.api, "POST", EVENTS, {"wait-ms": 30000}))

    reader = threading.Thread(target=wait_for_news)
    reader.start()
    time.sleep(0.5)
    make_namespace(group.leader(nodes), "news")
    begin = time.monotonic()
    reader.join()
    expect(time.monotonic() - begin < 15, "the news came late")
    expect(answers[0][0] == 200 and len(answers[0][2]["events"]) == 1, answers)
