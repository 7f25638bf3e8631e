# SPDX-License-Identifier: Apache-2.0
"""Webhooks: a real receiver that checks signatures, refuses, hangs; a node that is killed."""

import json

from harness import SCHEMA, as_admin, assert_error, exchange
from waiting import until
from webhook_receiver import SECRET, receiver


def hooks(target, method, path="", body=None):
    """A request about the webhooks of the warehouse."""
    data = None if body is None else json.dumps(body).encode()
    return exchange(target.address, method, f"/management/v1/warehouse/lake/webhooks{path}", data,
                    {"Content-Type": "application/json"})


def make_tables(target, namespace, names):
    """Creates them one after the other."""
    for name in names:
        answer = target.v1("POST", f"/namespaces/{namespace}/tables",
                           {"name": name, "schema": SCHEMA})
        assert answer.status == 200, answer


@as_admin
def test_changes_are_told_in_order_and_signed(target):
    name, space = target.name("hook"), target.namespace()
    with receiver() as server:
        made = hooks(target, "POST", body={
            "name": name, "url": server.url, "secret": SECRET, "allow-private-endpoint": True,
            "filter": {"operation-types": ["create-table"]}})
        assert made.status == 201 and made.json == {"name": name}, made
        names = [f"t{i}" for i in range(30)]
        make_tables(target, space, names)
        until(lambda: len(server.tables()) >= 30)
        assert server.tables() == names and server.bad == 0
        ids = [message_id for message_id, _ in server.taken]
        assert len(set(ids)) == 30, ids
        until(lambda: hooks(target, "GET", f"/{name}").json["delivered"] == 30)
        # Paused, it is told nothing; resumed, it goes on where it was.
        assert hooks(target, "POST", f"/{name}/pause").status == 204
        make_tables(target, space, ["later"])
        with receiver() as witness:
            assert hooks(target, "POST", body={
                "name": f"{name}-witness", "url": witness.url, "secret": SECRET,
                "allow-private-endpoint": True}).status == 201
            for count in 1, 2:  # the second one is sent in a later round
                make_tables(target, space, [f"seen{count}"])
                until(lambda count=count: f"seen{count}" in witness.tables(), "the witness")
            assert hooks(target, "DELETE", f"/{name}-witness").status == 204
        assert server.tables() == names
        assert hooks(target, "POST", f"/{name}/resume").status == 204
        until(lambda: server.tables() == names + ["later", "seen1", "seen2"])
        assert hooks(target, "DELETE", f"/{name}").status == 204
        assert_error(hooks(target, "GET", f"/{name}"), 404)


@as_admin
def test_a_receiver_that_fails_gets_everything_later(target):
    name, space = target.name("hook"), target.namespace()
    with receiver() as server:
        server.refuse = 2
        assert hooks(target, "POST", body={
            "name": name, "url": server.url, "secret": SECRET,
            "allow-private-endpoint": True}).status == 201
        make_tables(target, space, ["a", "b", "c"])
        until(lambda: server.refused == 2)
        until(lambda: server.tables() == ["a", "b", "c"])
        until(lambda: hooks(target, "GET", f"/{name}").json["status"] == "active")
        assert server.bad == 0
    make_tables(target, space, ["unheard"])
    until(lambda: hooks(target, "GET", f"/{name}").json["failures"] > 0)
    shown = hooks(target, "GET", f"/{name}").json
    assert shown["status"] == "failing" and shown["error"] and SECRET not in str(shown), shown
    assert hooks(target, "DELETE", f"/{name}").status == 204


@as_admin
def test_a_killed_node_misses_nothing(target):
    """kill -9 in the middle: each message at least once, the first time of each in order."""
    name, space = target.name("hook"), target.namespace()
    names = [f"k{i}" for i in range(60)]
    with receiver() as server:
        assert hooks(target, "POST", body={
            "name": name, "url": server.url, "secret": SECRET,
            "allow-private-endpoint": True}).status == 201
        make_tables(target, space, names[:40])
        until(lambda: len(server.tables()) >= 5)
        target.restart(kill=True)
        make_tables(target, space, names[40:])
        until(lambda: set(server.tables()) == set(names))
        first = list(dict.fromkeys(server.tables()))
        assert first == names, first
        server.check_ids()
        assert hooks(target, "DELETE", f"/{name}").status == 204


@as_admin
def test_what_is_no_webhook(target):
    good = {"name": target.name("hook"), "url": "https://127.0.0.1:9/x"}
    for change in ({"url": "http://example.com/"}, {"url": "ftp://example.com/"},
                   {"url": "https://user@example.com/"}, {"url": "https://example.com/a b"},
                   {"name": "a/b"}, {"secret": "whsec_c2hvcnQ="}, {"secret": "short"},
                   {"filter": {"page-size": 1}}, {"filter": []},
                   {"filter": {"operation-types": ["create-table"] * 1001}}):
        assert_error(hooks(target, "POST", body={**good, **change}), 400)
    made = hooks(target, "POST", body=good)
    assert made.status == 201 and made.json["secret"].startswith("whsec_"), made
    assert_error(hooks(target, "POST", body=good), 409, "AlreadyExistsException")
    assert made.json["secret"] not in str(hooks(target, "GET").json)
    # A private address is refused when it is called, whatever its name.
    inside = {"name": good["name"] + "i", "url": "https://localhost:9/"}
    assert hooks(target, "POST", body=inside).status == 201
    target.namespace()
    until(lambda: hooks(target, "GET", f"/{inside['name']}").json["failures"] > 0)
    for name in (good["name"], inside["name"]):
        assert hooks(target, "DELETE", f"/{name}").status == 204
