# SPDX-License-Identifier: Apache-2.0
"""Who may probe, maintain and change a cluster through etcd's API."""

import urllib.request
from typing import Any

import grpc
from gateway import DENIED, Gateway, keys
from lab import Lab
from waiting import until

CHANGES: list[tuple[str, dict[str, Any]]] = [
    ("maintenance/alarm", {"action": "ACTIVATE", "alarm": "NOSPACE"}),
    ("maintenance/alarm", {"action": "DEACTIVATE", "alarm": "NOSPACE"}),
    *((f"maintenance/{name}", {})
      for name in ("hash", "hashkv", "defragment", "downgrade", "transfer-leadership")),
    *((f"cluster/member/{name}", {}) for name in ("add", "remove", "update", "promote"))]


def test_changes_need_operate(lab: Lab) -> None:
    admin = lab.serve()
    writer = Gateway(admin.port, admin.user("app", "own", keys("")).token)
    operator = Gateway(admin.port, admin.user("ops", "operate").token)
    for path, request in CHANGES:
        assert writer.error(path, **request) == DENIED, path
        assert Gateway(admin.port).call(path, **request).get("code") in (3, 16), path
        assert operator.error(path, **request) != DENIED, path
    assert "alarms" not in writer.ok("maintenance/alarm")
    until(lambda: "/etcdserverpb.Cluster/MemberRemove" in lab.log())


def test_probes_need_nothing(lab: Lab) -> None:
    admin = lab.serve()
    for path in ("/version", "/health", "/livez", "/readyz", "/metrics"):
        with urllib.request.urlopen(f"http://127.0.0.1:{admin.port}{path}", timeout=60) as answer:
            assert answer.status == 200
    channel = lab.stack.enter_context(grpc.insecure_channel(f"127.0.0.1:{admin.port}"))
    assert channel.unary_unary("/grpc.health.v1.Health/Check")(b"", 60) == b"\x08\x01"
    reflect = channel.stream_stream("/grpc.reflection.v1.ServerReflection/ServerReflectionInfo")
    assert next(reflect(iter([b"\x3a\x00"]), 60, [("token", admin.token)]))
    for metadata in ([], [("token", str(admin.token)[:-4] + "AAAA")]):
        call = reflect(iter([b"\x3a\x00"]), 60, metadata)
        assert call.code() in (grpc.StatusCode.UNAUTHENTICATED, grpc.StatusCode.INVALID_ARGUMENT)
