# SPDX-License-Identifier: Apache-2.0
"""What operators of etcd use on one node: probes, alarms, hashes, metrics and reflection."""

import base64
import collections
import contextlib
import json
import random
import re
import time
from collections.abc import Iterator
from typing import Any

import etcd_wire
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
        said += [{"errors": " ".join(_post(at, "maintenance/status")["errors"]).split()},
                 _post(at, "kv/put", **key),
                 _post(at, "kv/txn", failure=[{"request_put": key}]), _post(at, "kv/range", **key),
                 _post(at, "lease/grant", ID=6, TTL=600), _post(at, "kv/deleterange", **key),
                 _post(at, "lease/revoke", ID=5), _post(at, "kv/compaction", revision=2),
                 _post(at, "maintenance/alarm", action="DEACTIVATE", memberID=7, alarm=alarm),
                 _post(at, "kv/put", **key)]
    return said


def test_alarms_as_in_etcd(target: harness.Target) -> None:
    with _real_etcd(_need(target, "etcd")) as real, _own_node(target) as node:
        for ours, theirs in zip(_under_alarms(node.address), _under_alarms(real), strict=True):
            if theirs.get("header", "") is None:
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


def _hashes(at: str) -> list[Any]:
    """Of a random history: at new and older revisions, before and after compactions."""
    chance, said = random.Random(14), []
    _post(at, "lease/grant", ID=5, TTL=600)

    def note(revision: int) -> None:  # the gateway of etcd 3.4 lacks this method
        with grpc.insecure_channel(at) as channel:
            call = channel.unary_unary("/etcdserverpb.Maintenance/HashKV").future(
                etcd_wire.encode({1: ("revision", "int")}, {"revision": revision}), 20)
            answer = {} if call.exception() else _fields(call.result())
            said.append({"hash": answer[2][0], "compacted": answer[3]} if answer
                        else {"error": call.details()})

    note(0)
    for step in range(1, 91):
        one, other = ({"key": _bytes(key)} for key in chance.sample([*"abcde", "f" * 600], 2))
        put = {**one, "value": _bytes("v" * chance.randrange(300)), "lease": chance.choice([0, 5])}
        ops = chance.choice([[{"request_put": put}], [{"request_delete_range": one}],
                             [{"request_put": other}, {"request_put": put}]])
        newest = int(_post(at, "kv/txn", success=ops)["header"])
        if step % 30 == 0:  # at a put: etcd 3.4 treats a deletion there in another way
            newest = int(_post(at, "kv/put", **one)["header"])
            _post(at, "kv/compaction", revision=newest, physical=True)
            note(newest - 1)
        elif step % 5 == 0:
            note(0)
            note(newest - 1)
            note(newest + 1)
    _post(at, "kv/deleterange", key=_bytes("a"), range_end=_bytes("z"))
    note(0)
    return said


def test_hashes_as_in_etcd(target: harness.Target) -> None:
    with _real_etcd(_need(target, "etcd")) as real, _own_node(target) as node:
        theirs = _hashes(real)
        assert len({each.get("hash") for each in theirs}) > 25, theirs
        for number, pair in enumerate(zip(_hashes(node.address), theirs, strict=True)):
            assert pair[0] == pair[1], (number, pair)
        assert _post(node.address, "maintenance/hash")["hash"] == theirs[-1]["hash"]


def test_a_hash_does_not_depend_on_cleaning(target: harness.Target) -> None:
    said = []
    for physical in (False, True):
        with _own_node(target) as node:
            for name in ("put", "put", "deleterange", "put", "put"):
                _post(node.address, f"kv/{name}", key=_bytes("k"))
            _post(node.address, "kv/compaction", revision=5, physical=physical)
            said.append([_post(node.address, "maintenance/hashkv", revision=at) for at in (5, 6)])
    assert said[0] == said[1] and said[0][0]["hash_revision"] == "5", said


def test_what_a_single_node_refuses(target: harness.Target) -> None:
    assert "Finished defragmenting" in _etcdctl(target, "defrag")
    own = _post(target.address, "cluster/member/list")["members"][0]["ID"]
    assert "code" not in _post(target.address, "maintenance/transfer-leadership", targetID=own)
    bad_urls = ([], ["h:1"], ["http://h"], ["http://:1"], ["http://h:0"], ["http://h:65536"],
                ["http://a/b:1"], ["http://[]:1"], ["http://::1:1"], [f"http://{'h' * 300}:1"])
    for name, request, code, text in [
            ("maintenance/downgrade", {"version": "3.5"}, 3, "invalid downgrade target"),
            ("maintenance/downgrade", {"action": 1, "version": "3."}, 3, "version format"),
            ("maintenance/downgrade", {"action": "CANCEL"}, 9, "no inflight downgrade"),
            ("maintenance/transfer-leadership", {}, 9, "bad leader transferee"),
            ("cluster/member/remove", {}, 5, "member not found"),
            ("cluster/member/remove", {"ID": own}, 9, "not enough started members"),
            ("cluster/member/promote", {"ID": own}, 9, "can only promote a learner"),
            ("cluster/member/add", {"peerURLs": ["http://[::1]:1"]}, 9, "--peer-listen"),
            *(("cluster/member/add", {"peerURLs": urls}, 3, "URLs are invalid")
              for urls in bad_urls)]:
        answer = _post(target.address, name, **request)
        assert answer.get("code") == code and text in answer["message"], (name, request, answer)


def _samples(at: str) -> dict[str, float]:
    lines = [line.rsplit(" ", 1) for line in _get(at, "/metrics")[1].splitlines() if line[0] != "#"]
    assert len({name for name, _ in lines}) == len(lines), "a series is there twice"
    return {name: float(value) for name, value in lines}


def test_metrics(target: harness.Target) -> None:
    put = 'grpc_method="Put",grpc_service="etcdserverpb.KV",grpc_type="unary"'
    watch = 'grpc_method="Watch",grpc_service="etcdserverpb.Watch",grpc_type="bidi_stream"'
    with _own_node(target) as node, grpc.insecure_channel(node.address) as channel:
        etcd_wire.call_all(node.address, [("Put", {"key": key}) for key in (b"a", b"b", b"a", b"")])
        stream = channel.stream_stream("/etcdserverpb.Watch/Watch")(iter([b"\n\3\n\1a"]), 60)
        next(stream)
        seen = _samples(node.address)
        for name, value in {
                "etcd_server_has_leader": 1, "etcd_server_proposals_failed_total": 0,
                "etcd_debugging_mvcc_keys_total": 2, "etcd_debugging_mvcc_current_revision": 4,
                "etcd_debugging_mvcc_watcher_total": 1,
                "etcd_network_client_grpc_received_bytes_total": 3 * 3 + 5,
                f"grpc_server_started_total{{{put}}}": 4,
                f'grpc_server_handled_total{{grpc_code="OK",{put}}}': 3,
                f'grpc_server_handled_total{{grpc_code="InvalidArgument",{put}}}': 1,
                f"grpc_server_started_total{{{watch}}}": 1,
                f'grpc_server_handled_total{{grpc_code="Canceled",{watch}}}': 0}.items():
            assert seen[name] == value, (name, seen[name])
        for name in ('etcd_disk_wal_fsync_duration_seconds_bucket{le="+Inf"}',
                     "etcd_disk_backend_commit_duration_seconds_count",
                     f'grpc_server_handling_seconds_bucket{{{put},le="+Inf"}}',
                     "etcd_mvcc_db_total_size_in_bytes", "process_resident_memory_bytes",
                     "etcd_network_client_grpc_sent_bytes_total", "process_cpu_seconds_total"):
            assert seen[name] >= 0 and (seen[name] > 0 or "cpu" in name), name
        assert not [name for name in seen if not name.startswith(("etcd_", "grpc_", "process_"))]
        stream.cancel()
        ended = f'grpc_server_handled_total{{grpc_code="Canceled",{watch}}}'
        while _samples(node.address)[ended] == 0:
            time.sleep(0.02)


def test_the_authority_of_client_3_5_0(target: harness.Target) -> None:
    _need(target, "etcdctl")
    options = [("grpc.default_authority", f"#initially=[http://{target.address}]")]
    with grpc.insecure_channel(target.address, options) as channel:
        assert channel.unary_unary("/etcdserverpb.KV/Range")(b"\n\1a", 20)


def _fields(data: bytes) -> dict[int, list[Any]]:
    """Any protobuf message, by the numbers of its fields."""
    found, at = collections.defaultdict(list), 0
    while at < len(data):
        tag, at = etcd_wire._read_varint(data, at)
        value, at = etcd_wire._read_varint(data, at)
        found[tag >> 3].append(data[at:at + value] if tag & 7 == 2 else value)
        at += value if tag & 7 == 2 else 0
    return found


def _declared(scope: str, messages: list[bytes], enums: list[bytes]) -> dict[str, Any]:
    """The descriptors of all types in a file or message, by their full names."""
    found = {f"{scope}.{_fields(each)[1][0].decode()}": None for each in enums}
    for message in map(_fields, messages):
        name = f"{scope}.{message[1][0].decode()}"
        found |= {name: message, **_declared(name, message[3], message[4])}
    return found


def test_reflection(target: harness.Target) -> None:
    """Every service can be described, with every type that it names."""
    _need(target, "etcdctl")
    channel = grpc.insecure_channel(target.address)

    def ask(version: str, field: int, *texts: bytes) -> list[dict[int, list[Any]]]:
        path = f"/grpc.reflection.{version}.ServerReflection/ServerReflectionInfo"
        requests = (bytes([field << 3 | 2, len(text)]) + text for text in texts)
        return [_fields(each) for each in channel.stream_stream(path)(requests, 20)]

    with channel:
        services = [_fields(each)[1][0] for each in _fields(ask("v1alpha", 7, b"")[0][6][0])[1]]
        assert {b"etcdserverpb.KV", b"v3lockpb.Lock", b"grpc.health.v1.Health"} <= set(services)
        for service, answer in zip(services, ask("v1", 4, *services), strict=True):
            files, types = [_fields(each) for each in _fields(answer[4][0])[1]], {}
            for file in files:
                types |= _declared("." + file[2][0].decode(), file[4], file[5])
            methods = [_fields(method) for each in files[0][6] for method in _fields(each)[2]]
            named = [name for method in methods for name in method[2] + method[3]]
            named += [name for message in types.values() if message
                      for field in message[2] for name in _fields(field)[6]]
            assert methods and {name.decode() for name in named} <= set(types), service
            if service == b"etcdserverpb.KV":
                fields = map(_fields, types[".mvccpb.KeyValue"][2])
                assert {each[3][0]: (each[1][0].decode(), {3: "int", 12: "bytes"}[each[5][0]])
                        for each in fields} == etcd_wire.KV
        assert ask("v1", 3, b"mvccpb.proto")[0][4] and ask("v1", 4, b"etcdserverpb.KV.Put")[0][4]
        for answer in ask("v1", 4, b"", b".", b"etcdserverpb.No") + ask("v1", 3, b"", b".proto"):
            assert _fields(answer[7][0])[1] == [5], answer
