# SPDX-License-Identifier: Apache-2.0
"""The JSON gateway, and the limits of messages."""

import json
import socket
from typing import Any

from client import Client, bare, lone_node, same, server
from harness import PATIENCE_S, Group, expect, full_answer
from waiting import until


def post(etcd: Client, path: str, body: Any, method: str = "POST") -> tuple[int, Any]:
    """The status and the answer without its header."""
    code, _, answer = full_answer(etcd.port, method, path, body)
    return code, bare(answer)


def open_stream(etcd: Client, path: str, body: str) -> Any:
    """The socket of a request, as a file."""
    with socket.create_connection(("127.0.0.1", etcd.port), PATIENCE_S) as connection:
        connection.sendall(f"POST {path} HTTP/1.1\r\nHost: localhost\r\n"
                           f"Content-Length: {len(body)}\r\n\r\n{body}".encode())
        return connection.makefile("rb")


def chunk(file: Any) -> Any:
    """The next chunk, which must be one whole message; None behind the last one."""
    line = file.readline()
    if line.startswith(b"HTTP/"):
        while file.readline().strip():
            continue
        line = file.readline()
    data = file.read(int(line, 16) + 2)[:-2]
    return json.loads(data) if data else None


def test_unary(group: Group) -> None:
    """Names, base64, numbers as strings, enums, and errors."""
    with server(group) as etcd:
        same(post(etcd, "/v3/lease/grant", {"TTL": 90, "ID": "5"}), (200, {"ID": "5", "TTL": "90"}))
        same(post(etcd, "/v3beta/kv/put", {"key": "YQ==", "value": "_-8", "lease": 5, "x": [1]}),
             (200, {}))
        kv = {"key": "YQ==", "create_revision": "2", "mod_revision": "2", "version": "1",
              "value": "/+8=", "lease": "5"}
        code, answer = post(etcd, "/v3/kv/txn", {
            "compare": [{"key": "YQ==", "target": "MOD", "result": 1, "modRevision": "1"}],
            "success": [{"request_range": {"key": "YQ==", "sort_order": "DESCEND"}}]})
        same((code, answer["succeeded"], bare(answer["responses"][0]["response_range"])),
             (200, True, {"kvs": [kv], "count": "1"}))
        same(post(etcd, "/v3/kv/lease/timetolive", {"ID": 5, "keys": True})[1]["keys"], ["YQ=="])
        same(post(etcd, "/v3/lease/leases", None), (200, {"leases": [{"ID": "5"}]}))
        same(post(etcd, "/v3/lock/lock", {"name": "bA==", "lease": 5}), (200, {"key": "bC81"}))
        same(post(etcd, "/v3/lease/revoke", {"ID": 6}),
             (404, {"code": 5, "message": "etcdserver: requested lease not found"}))
        same(post(etcd, "/v3/auth/authenticate", {"name": "a", "password": "b"}),
             (400, {"code": 9, "message": "etcdserver: authentication is not enabled"}))
        same(post(etcd, "/v3/nothing", {}), (404, {"code": 5, "message": "Not Found"}))
        same(post(etcd, "/v3/kv/range", None, "GET")[0], 501)
        for body in ({"key": "!"}, {"key": "YQ==", "limit": "x"}, {"key": 5}, []):
            code, answer = post(etcd, "/v3/kv/range", body)
            same((code, answer["code"]), (400, 3))


def test_streams(group: Group) -> None:
    """Each message is a chunk. A client that hangs up gives up its place at a lock."""
    with server(group) as etcd:
        lease = etcd.lease()
        with open_stream(etcd, "/v3/lease/keepalive", f'{{"ID":"{lease}"}} {{"ID":1}}') as file:
            same([bare(chunk(file)["result"]) for _ in range(2)],
                 [{"ID": str(lease), "TTL": "300"}, {"ID": "1"}])
            same(chunk(file), None)
        create = {"create_request": {"key": "YQ==", "filters": ["NOPUT"]}}
        with open_stream(etcd, "/v3/watch", json.dumps(create)) as file:
            same(bare(chunk(file)["result"]), {"created": True})
            etcd.put(b"a")
            etcd.call("DeleteRange", key=b"a")
            same(chunk(file)["result"]["events"],
                 [{"type": "DELETE", "kv": {"key": "YQ==", "mod_revision": "3"}}])
        etcd.call("Lock", name=b"l", lease=lease)
        with open_stream(etcd, "/v3/lock/lock", '{"name":"bA=="}'):
            until(lambda: len(etcd.keys(b"l/")) == 2, "it waits")
        until(lambda: len(etcd.keys(b"l/")) == 1, "it has left")


def test_a_stop_ends_streams(group: Group) -> None:
    """Clients are told to go elsewhere, and the node does not wait for them."""
    node = lone_node(group)
    etcd = Client(node.api)
    watch = etcd.watch(key=b"a")
    with open_stream(etcd, "/v3/watch", '{"create_request":{"key":"YQ=="}}') as file:
        chunk(file)
        same(node.stop(), 0)
        same(chunk(file), {"error": {"code": 14, "message": "etcdserver: server stopped"}})
    same(watch.take()["end"][0], "UNAVAILABLE")
    same(node.events("drain.cut"), [])


def test_limits_of_messages(group: Group) -> None:
    """Too large for gRPC, too large for a write, and no protobuf."""
    with server(group) as etcd:
        same(etcd.refusal("Put", key=b"a", value=bytes(3 << 20))[0], "RESOURCE_EXHAUSTED")
        same(etcd.refusal("Put", key=b"a", value=bytes((3 << 19) - 20)),
             ("INVALID_ARGUMENT", "etcdserver: request is too large"))
        etcd.put(b"a", bytes((3 << 19) - 100))
        error = etcd.channel.unary_unary("/etcdserverpb.KV/Put").future(b"\x0a\x05a").exception(60)
        expect(error.code().name == "INTERNAL", error)
        stream = etcd.stream("Watch").send(create={"key": bytes(3 << 20)})
        same(stream.take()["end"][0], "RESOURCE_EXHAUSTED")
