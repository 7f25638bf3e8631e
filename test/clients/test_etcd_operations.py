# SPDX-License-Identifier: Apache-2.0
"""What operators of etcd use on one node: probes, alarms, hashes, metrics and reflection."""

import base64
import contextlib
import json
import re
from collections.abc import Iterator
from typing import Any

import grpc
import harness
from test_etcd import _etcdctl, _need, _real_etcd

Json = dict[str, Any]


@contextlib.contextmanager
def _own_node(target: harness.Target, *arguments: str) -> Iterator[harness.Target]:
    if target.reference:
        raise harness.Skip("the reference server has no etcd API")
    server = harness.OwnNode(arguments=("--worker", "off", *arguments))
    try:
        yield harness.Target(server.uri, "lake", node=server.node)
    finally:
        server.stop()


def _post(address: str, name: str, **request: Any) -> Json:
    """The answer of the JSON gateway, with only the revision of its header; or the error."""
    answer = harness.exchange(address, "POST", f"/v3/{name}", json.dumps(request)).json
    if "code" in answer:
        return {"code": answer["code"], "message": answer["message"]}
    return {**answer, "header": answer.get("header", {}).get("revision")}


def _get(address: str, path: str) -> tuple[int, str]:
    answer = harness.exchange(address, "GET", path)
    return answer.status, answer.body.decode()


def _bytes(text: str) -> str:
    return base64.b64encode(text.encode()).decode()


def test_version_and_status(target: harness.Target) -> None:
    """Patroni reads each part of a version as a number."""
    _need(target, "etcdctl")
    versions = json.loads(_get(target.address, "/version")[1])
    assert set(versions) == {"etcdserver", "etcdcluster", "storage"}
    assert all(re.fullmatch(r"3\.6\.\d+", each) for each in versions.values())
    status = _post(target.address, "maintenance/status")
    assert status["version"].startswith("3.6.") and status["storageVersion"] == "3.6.0"
    assert int(status["dbSizeQuota"]) >= int(status["dbSize"]) and "errors" not in status
    assert ", started, default, " in _etcdctl(target, "member", "list")
    assert len(_post(target.address, "cluster/member/list", linearizable=True)["members"]) == 1


def test_probes(target: harness.Target) -> None:
    with _own_node(target) as node:
        at = node.address
        assert _get(at, "/health") == (200, '{"health":"true","reason":""}')
        for path in ("/livez", "/readyz", "/readyz/non_learner", "/livez/serializable_read"):
            assert _get(at, path) == (200, "ok\n"), path
        assert _get(at, "/readyz?verbose&exclude=non_learner") == (
            200, "[+]data_corruption ok\n[+]serializable_read ok\n[+]linearizable_read ok\nok\n")
        for path in ("/livez/non_learner", "/readyzz", "/readyz/"):
            assert _get(at, path)[0] == 404, path
        assert harness.exchange(at, "POST", "/health").status == 405
        _post(at, "maintenance/alarm", action="ACTIVATE", memberID=7, alarm="CORRUPT")
        assert _get(at, "/readyz/data_corruption") == (
            503, "[-]data_corruption failed: alarm activated: CORRUPT\n\n")
        assert _get(at, "/readyz?exclude=data_corruption")[0] == _get(at, "/livez")[0] == 200
        assert _get(at, "/health") == (503, '{"health":"false","reason":"ALARM CORRUPT"}\n')
        assert _get(at, "/health?exclude=NOSPACE&exclude=CORRUPT")[0] == 200


def test_health_of_grpc(target: harness.Target) -> None:
    _need(target, "etcdctl")
    serving, unknown, other = b"\x08\x01", b"\x08\x03", b"\x0a\x01x"
    with grpc.insecure_channel(target.address) as channel:
        check = channel.unary_unary("/grpc.health.v1.Health/Check")
        assert check(b"", 20) == serving
        assert check.future(other, 20).code() == grpc.StatusCode.NOT_FOUND
        for request, status in ((b"", serving), (other, unknown)):
            watch = channel.unary_stream("/grpc.health.v1.Health/Watch")(request, 20)
            assert next(watch) == status and watch.is_active()
            watch.cancel()


def _under_alarms(at: str) -> list[Json]:
    key = {"key": _bytes("k")}
    said = [_post(at, "kv/put", **key), _post(at, "lease/grant", ID=5, TTL=600)]
    for alarm in ("NOSPACE", "CORRUPT"):
        said += [_post(at, "maintenance/alarm", action=action, memberID=7, alarm=alarm)
                 for action in ("DEACTIVATE", "ACTIVATE", "ACTIVATE")]
        said += [_post(at, "maintenance/alarm", alarm=asked) for asked in ("NONE", "NOSPACE")]
        said += [_post(at, "maintenance/status")["errors"], _post(at, "kv/put", **key),
                 _post(at, "kv/txn", failure=[{"request_put": key}]), _post(at, "kv/range", **key),
                 _post(at, "lease/grant", ID=6, TTL=600), _post(at, "kv/deleterange", **key),
                 _post(at, "lease/revoke", ID=5), _post(at, "kv/compaction", revision=2),
                 _post(at, "maintenance/alarm", action="DEACTIVATE", memberID=7, alarm=alarm),
                 _post(at, "kv/put", **key)]
    return said


def test_alarms_as_in_etcd(target: harness.Target) -> None:
    with _real_etcd(_need(target, "etcd")) as real, _own_node(target) as node:
        for ours, theirs in zip(_under_alarms(node.address), _under_alarms(real), strict=True):
            if isinstance(theirs, dict) and theirs.get("header", "") is None:
                assert ours.pop("header") and not theirs.pop("header")  # etcd 3.4 has no revision
            assert ours == theirs, (ours, theirs)


def test_an_alarm_lasts_and_spares_the_catalog(target: harness.Target) -> None:
    with _own_node(target) as node:
        _post(node.address, "maintenance/alarm", action="ACTIVATE", memberID=7, alarm="NOSPACE")
        _post(node.address, "kv/compaction", revision=1, physical=True)
        node.restart(kill=True)
        assert "database space exceeded" in _etcdctl(node, "put", "k", "v", fails=True)
        node.namespace()
        assert _etcdctl(node, "alarm", "disarm") == "memberID:7 alarm:NOSPACE \n"
        assert _etcdctl(node, "put", "k", "v") == "OK\n"
        for wrong in ({"action": 3}, {"action": 1, "alarm": 3}, {"action": 1, "alarm": -1}):
            assert _post(node.address, "maintenance/alarm", **wrong)["code"] == 3
        said = [_post(node.address, "maintenance/alarm", action=1, memberID=member, alarm=1)
                for member in range(65)]
        assert [each.get("code") for each in said] == [None] * 64 + [3]
