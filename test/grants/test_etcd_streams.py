# SPDX-License-Identifier: Apache-2.0
"""Watches, leases, locks and elections of etcd's API under access control."""

import base64
import queue
from typing import Any

import grpc
from gateway import BAD_TOKEN, DENIED, NO_TOKEN, Gateway, b64, keys
from lab import MANAGE, Client, Json, Lab, change
from trio import Trio
from waiting import until

WATCH = {"key": "/app/", "range_end": "/app0"}


def watching(port: int, token: str | None) -> Any:
    stream = Gateway(port, token).stream("watch", create_request=WATCH)
    first = next(stream)
    assert first.get("created") and not first.get("canceled"), first
    return stream


def check_end_of_watch(admin: Client, port: int) -> None:
    """The watchers are at `port`, the writer is at the administrator's."""
    root = Gateway(admin.port, admin.token)
    for name in ("revoked", "forbidden", "tokenless"):
        made = admin.ok("POST", MANAGE + "/access/tokens", {"user": name})
        admin.grant(name, "read", keys("/app/"))
        Gateway(port, made["token"]).ok("kv/range", key="/app/a")  # the node has the grant now
        stream = watching(port, made["token"])
        root.ok("kv/put", key="/app/a", value="before")
        assert next(stream)["events"][0]["kv"]["value"] == b64("before")
        if name == "revoked":
            admin.revoke(name, "read", keys("/app/"))
        elif name == "forbidden":
            admin.change(change("forbid", name, "read", keys("/app/closed/")))
        else:
            admin.ok("DELETE", f"{MANAGE}/access/tokens/{made['id']}")
        root.ok("kv/put", key="/app/a", value="after")
        last = next(stream)
        assert "events" not in last, (name, last)
        if name == "tokenless":
            assert last["message"] == BAD_TOKEN and not list(stream), last
        else:
            assert last["canceled"] and DENIED in last["cancel_reason"], last


def test_a_revocation_ends_a_watch(lab: Lab) -> None:
    admin = lab.serve()
    check_end_of_watch(admin, admin.port)


def test_an_expired_token_ends_a_watch(lab: Lab) -> None:
    admin = lab.serve()
    admin.grant("app", "read", keys("/app/"))
    for seconds in (1, 4, 30):  # a busy machine may need longer to start the watch
        token = admin.ok("POST", MANAGE + "/access/tokens",
                         {"user": "app", "lifetime-seconds": seconds})["token"]
        stream = Gateway(admin.port, token).stream("watch", create_request=WATCH)
        if "canceled" not in next(stream):
            break
    until(lambda: Gateway(admin.port, token).error("kv/range", key="/app/a") == BAD_TOKEN)
    Gateway(admin.port, admin.token).ok("kv/put", key="/app/a")
    assert [each.get("message") for each in stream] == [BAD_TOKEN]


def test_a_revocation_ends_a_watch_of_grpc(lab: Lab) -> None:
    admin = lab.serve()
    app, root = admin.user("app", "read", keys("/app/")), Gateway(admin.port, admin.token)
    channel = lab.stack.enter_context(grpc.insecure_channel(f"127.0.0.1:{admin.port}"))
    requests: queue.Queue[bytes | None] = queue.Queue()
    lab.stack.callback(requests.put, None)
    requests.put(b"\x0a\x08\x0a\x06/app/a")  # create_request {key}
    answers = channel.stream_stream("/etcdserverpb.Watch/Watch")(
        iter(requests.get, None), 60, [("token", app.token)])
    assert b"etcdserver" not in next(answers)
    root.ok("kv/put", key="/app/a", value="before")
    assert b"before" in next(answers)
    admin.revoke("app", "read", keys("/app/"))
    root.ok("kv/put", key="/app/a", value="after")
    last = next(answers)
    assert DENIED.encode() in last and b"after" not in last, last


def test_a_watcher_with_an_ended_token_is_refused_by_a_message(lab: Lab) -> None:
    """jetcd logs in again only after this message. As etcd does, the node keeps the stream."""
    admin = lab.serve()
    made = admin.ok("POST", MANAGE + "/access/tokens", {"user": "app"})
    admin.ok("DELETE", f"{MANAGE}/access/tokens/{made['id']}")
    channel = lab.stack.enter_context(grpc.insecure_channel(f"127.0.0.1:{admin.port}"))
    for token, reason in ((made["token"], f"Unauthenticated desc = {BAD_TOKEN}"),
                          ("e30.e30.AA", f"Unauthenticated desc = {BAD_TOKEN}"),
                          ("", f"InvalidArgument desc = {NO_TOKEN}")):
        requests: queue.Queue[bytes | None] = queue.Queue()
        lab.stack.callback(requests.put, None)
        answers = channel.stream_stream("/etcdserverpb.Watch/Watch")(
            iter(requests.get, None), 60, [("token", token)] if token else [])
        text = f"rpc error: code = {reason}".encode()
        for _ in range(2):
            requests.put(b"\x0a\x08\x0a\x06/app/a")
            # watch_id -1, created, canceled, cancel_reason
            assert next(answers).endswith(b"\x10" + b"\xff" * 9 + b"\x01\x18\x01\x20\x01\x32" +
                                          bytes([len(text)]) + text)
        answers.cancel()


def check_leases(admin: Client, port: int) -> None:
    owner, other, reader = (Gateway(port, admin.user(name, privilege, keys(prefix)).token)
                            for name, privilege, prefix in (("owner", "write", "/own/"),
                                                            ("other", "write", "/other/"),
                                                            ("reader", "read", "/own/")))
    lease = owner.ok("lease/grant", TTL=600)["ID"]
    owner.ok("kv/put", key="/own/a", lease=lease)
    put: Json = {"key": b64("/other/a"), "lease": lease}
    for client in (other, reader):
        for path in ("lease/revoke", "kv/lease/revoke", "lease/keepalive"):
            assert client.error(path, ID=lease) == DENIED, path
        assert "keys" not in client.ok("lease/timetolive", ID=lease)
    assert other.error("lease/timetolive", ID=lease, keys=True) == DENIED
    assert other.error("kv/put", key="/other/a", lease=lease) == DENIED
    assert other.error("kv/txn", success=[{"request_put": put}]) == DENIED
    assert other.error("lock/lock", name=b64("/other/lock"), lease=lease) == DENIED
    assert reader.ok("lease/timetolive", ID=lease, keys=True)["keys"] == [b64("/own/a")]
    assert owner.ok("lease/keepalive", ID=lease)["TTL"] == "600"
    owner.ok("lease/revoke", ID=lease)


def check_locks(admin: Client, port: int) -> None:
    holder, reader, stranger = (Gateway(port, admin.user(name, privilege, keys(prefix)).token)
                                for name, privilege, prefix in (("holder", "write", "/l/"),
                                                                ("observer", "read", "/l/"),
                                                                ("stranger", "write", "/s/")))
    lock, election = b64("/l/lock"), b64("/l/election")
    held = holder.ok("lock/lock", name=lock)["key"]
    leader = holder.ok("election/campaign", name=election, value="one")["leader"]
    calls = [("lock/lock", {"name": lock}), ("election/campaign", {"name": election}),
             ("lock/unlock", {"key": held}), ("election/resign", {"leader": leader}),
             ("election/proclaim", {"leader": leader, "value": "two"})]
    for message in (calls[2][1], leader):  # the client encodes keys again
        message["key"] = base64.b64decode(message["key"]).decode()
    for client in (reader, stranger):
        for path, message in calls:
            assert client.error(path, **message) == DENIED, path
    for path in ("election/leader", "election/observe"):
        assert DENIED in stranger.error(path, name=election), path
        assert reader.ok(path, name=election)["kv"]["value"] == b64("one")
    observed = reader.stream("election/observe", name=election)
    assert next(observed)["kv"]["value"] == b64("one")
    admin.revoke("observer", "read", keys("/l/"))
    holder.ok("election/proclaim", leader=leader, value="two")
    rest = list(observed)
    assert len(rest) == 1 and DENIED in rest[0]["message"], rest
    holder.ok("lock/unlock", **calls[2][1])


def check_gateway(admin: Client, port: int) -> None:
    app = Gateway(port, admin.user("app", "write", keys("/app/")).token)
    for path in ("kv/put", "kv/range", "kv/deleterange"):
        app.ok(path, key="/app/a")
        assert app.error(path, key="/b") == DENIED, path
    assert DENIED in app.error("watch", create_request={"key": "/b"})
    assert app.error("kv/compaction", revision=1) == DENIED
    calls: list[Any] = [
        *((path, {"key": "/app/a"}) for path in ("kv/put", "kv/range", "lock/unlock")),
        *((path, {"name": b64("/app/l")}) for path in ("lock/lock", "election/observe")),
        *((f"lease/{name}", {"ID": 1}) for name in ("grant", "revoke", "keepalive", "timetolive")),
        ("lease/leases", {}), ("watch", {"create_request": WATCH})]
    for token, text in ((None, NO_TOKEN), ("tarn_" + "0" * 64, BAD_TOKEN), ("a.1", BAD_TOKEN)):
        for path, message in calls:
            assert Gateway(port, token).error(path, **message) == text, (path, token)


def test_the_lease_of_another_user(lab: Lab) -> None:
    check_leases(lab.serve(), lab.node.port)


def test_locks_and_elections(lab: Lab) -> None:
    check_locks(lab.serve(), lab.node.port)


def test_the_gateway(lab: Lab) -> None:
    for flags in ((), ("--auth",)):  # the second node refuses strangers before it routes them
        check_gateway(lab.serve(*flags), lab.node.port)


def test_through_a_follower(lab: Lab) -> None:
    trio = Trio(lab)
    for check in (check_gateway, check_leases, check_locks, check_end_of_watch):
        check(trio.admin, trio.group.followers()[-1].api)
