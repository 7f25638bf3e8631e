# SPDX-License-Identifier: Apache-2.0
"""Moving from etcd and back: `tarn etcd`, snapshots that etcd reads, and the import."""

import base64
import contextlib
import http.client
import json
import os
import pathlib
import subprocess
import tempfile
import time
from collections.abc import Callable, Iterator
from typing import Any

import harness
from test_etcd import _need

TARN = harness.nodes.TARN
READY = "ready to serve client requests"
Json = dict[str, Any]


def _run(*command: Any, code: int = 0, **variables: str) -> str:
    """What the command prints: its answer, or its error if it is to fail."""
    done = subprocess.run(command, capture_output=True, text=True, timeout=90, check=False,
                          env={**os.environ, "ETCDCTL_API": "3", **variables})
    assert done.returncode == code, (command, done.returncode, done.stdout + done.stderr)
    return done.stderr if code else done.stdout


def _until(holds: Callable[[], Any], why: Callable[[], Any] = str) -> None:
    deadline = time.monotonic() + 60
    while not holds():
        assert time.monotonic() < deadline, why()
        time.sleep(0.02)


def _b64(data: bytes) -> str:
    return base64.b64encode(data).decode()


class Member(harness.nodes.Process):
    """A server with etcd's flags: a real etcd, or tarn."""

    may_end = (0, 1)

    def __init__(self, lab: "Lab", name: str) -> None:
        client, peer = harness.nodes.free_ports(2)
        super().__init__([], lab.folder / f"{name}.log")
        self.lab, self.address = lab, f"127.0.0.1:{client}"
        self.url, self.peer = f"http://{self.address}", f"http://127.0.0.1:{peer}"
        self.data = lab.folder / name
        self.flags = {"name": name, "data-dir": str(self.data), "listen-client-urls": self.url,
                      "advertise-client-urls": self.url, "listen-peer-urls": self.peer,
                      "initial-advertise-peer-urls": self.peer,
                      "initial-cluster": f"{name}={self.peer}"}

    def words(self) -> list[str]:
        return [f"--{name}={value}" for name, value in self.flags.items()]

    def spawn(self, *command: Any, **variables: str) -> "Member":
        self.command, self.environment = list(command), {**os.environ, **variables}
        self.earlier = len(self.said())
        self.launch()
        self.lab.stack.callback(self.stop)
        return self

    def ready(self) -> "Member":
        self.wait_until(lambda: READY in self.said()[self.earlier:])
        return self

    def send(self, path: str, **body: Any) -> harness.Response:
        return harness.exchange(self.address, "POST", "/v3/" + path, json.dumps(body).encode())

    def call(self, path: str, **body: Any) -> Json:
        answer = self.send(path, **body)
        assert answer.status == 200, (path, answer)
        return answer.json

    def put(self, key: bytes, value: bytes = b"v", **more: Any) -> int:
        answer = self.call("kv/put", key=_b64(key), value=_b64(value), **more)
        return int(answer["header"]["revision"])

    def ctl(self, *words: Any, code: int = 0) -> str:
        return _run(self.lab.etcdctl, "--endpoints", self.url, "--command-timeout=60s", *words,
                    code=code)


class Lab:
    """A temporary folder with a link named etcd, and the servers in it."""

    def __init__(self, target: harness.Target, stack: contextlib.ExitStack) -> None:
        self.target, self.stack, self.etcdctl = target, stack, _need(target, "etcdctl")
        self.folder = pathlib.Path(stack.enter_context(tempfile.TemporaryDirectory()))
        self.link = self.folder / "etcd"
        self.link.symlink_to(TARN)

    def tarn(self, name: str, *more: str) -> Member:
        member = Member(self, name)
        return member.spawn(self.link, *member.words(), *more).ready()

    def etcd(self, member: Member) -> Member:
        return member.spawn(_need(self.target, "etcd"), *member.words(), "--heartbeat-interval=10",
                            "--election-timeout=100").ready()


@contextlib.contextmanager
def _lab(target: harness.Target) -> Iterator[Lab]:
    with contextlib.ExitStack() as stack:
        yield Lab(target, stack)


@harness.needs_node
def test_a_cluster_from_flags_variables_and_a_file(target: harness.Target) -> None:
    """Each of three nodes gets its settings in another way."""
    with _lab(target) as lab:
        a, b, c = members = [Member(lab, name) for name in "abc"]
        for member in members:
            member.flags["initial-cluster"] = ",".join(f"{m.name}={m.peer}" for m in members)
        a.flags["advertise-client-urls"] = a.url.replace("127.0.0.1", "localhost")
        a.spawn(lab.link, *a.words(), "-snapshot-count", "5", "--unsafe-no-fsync",
                "--force-new-cluster=false", "--experimental-watch-progress-notify-interval=1m0.5s")
        b.spawn(TARN, "etcd", "--name", "b", **{
            "ETCD_" + name.upper().replace("-", "_"): value
            for name, value in (b.flags | {"name": "x"}).items()})
        file = lab.folder / "c.yml"
        file.write_text(json.dumps(c.flags | {"log-outputs": ["stderr"], "proxy": "off",
                                              "client-transport-security": {"auto-tls": False}}))
        c.spawn(lab.link, "--name=x", "--config-file", file)
        for member in members:
            member.ready()
        assert [member.put(b"k") for member in members] == [2, 3, 4]
        listed = a.call("cluster/member/list")["members"]
        assert {each["name"]: each["clientURLs"] for each in listed} == {
            member.name: [member.flags["advertise-client-urls"]] for member in members}
        assert "snapshot-count unsafe-no-fsync" in a.said()
        assert _run(lab.link, "--version").startswith("etcd Version: 3.")


@harness.needs_node
def test_flags_that_are_refused(target: harness.Target) -> None:
    """Nothing starts that is less safe than it was asked to be, or empty in place of etcd."""
    with _lab(target) as lab:
        member = Member(lab, "a")
        secure = "--listen-client-urls=https://" + member.address
        file = lab.folder / "a.yml"
        file.write_text(json.dumps(
            member.flags | {"peer-transport-security": {"allowed-cn": ["x"]}}))
        # An address for documentation, which no machine has.
        for words, text in (
                (["--listen-client-urls=http://192.0.2.1:1"], "TARN_INSECURE=true"),
                (["--listen-peer-urls=https://192.0.2.1:1", "--peer-auto-tls"], "--peer-cert-file"),
                ([f"--listen-client-urls={member.url},http://192.0.2.1:1"], "TARN_INSECURE=true"),
                (["--listen-client-urls=" + ",".join(f"http://[::1]:{n}" for n in range(1, 17))],
                 "at most 15"),
                ([f"--listen-peer-urls={member.url},{member.peer}"], "one URL"),
                ([secure], "--cert-file"),
                ([secure, "--auto-tls", "--client-cert-auth"], "--trusted-ca-file"),
                (["--peer-crl-file", "x"], "revocation"), (["--force-new-cluster"], "restore"),
                (["--tls-min-version=TLS1.1"], "tls-min-version"),
                (["--cipher-suites=TLS_RSA_WITH_AES_128_CBC_SHA"], "none of"),
                (["--config-file", file], "peer-cert-allowed-cn"),
                (["--election-timeout=soon"], "not a time"), (["--pre-vote=yes"], "true or false"),
                (["--nonsense"], "no flag"), (["--name"], "needs a value")):
            assert text in _run(lab.link, *member.words(), *words, code=2), words
        assert not member.data.exists()
        (member.data / "member").mkdir(parents=True)
        assert "--from-etcd" in _run(lab.link, *member.words(), code=2)


@harness.needs_node
def test_automatic_certificate_and_compaction(target: harness.Target) -> None:
    """--auto-tls serves HTTPS, and old history goes by itself."""
    with _lab(target) as lab:
        member = Member(lab, "a-name-that-is-shortened" * 4)
        member.url = member.flags["listen-client-urls"] = "https://" + member.address
        member.spawn(lab.link, *member.words(), "--auto-tls", "--auto-compaction-retention=50ms")
        member.ready()
        unverified = ("--insecure-transport=false", "--insecure-skip-tls-verify")
        for value in "12":
            member.ctl(*unverified, "put", "k", value)
        _until(lambda: "compacted" in subprocess.run(
            [lab.etcdctl, "--endpoints", member.url, *unverified, "get", "k", "--rev=2"],
            capture_output=True, text=True, timeout=90, check=False).stderr)
        assert member.ctl(*unverified, "get", "k", "--rev=3") == "k\n2\n"


@harness.needs_node
def test_a_quota_raises_an_alarm(target: harness.Target) -> None:
    """As in etcd, it ends by a compaction and `alarm disarm`."""
    with _lab(target) as lab:
        member = lab.tarn("a", "--quota-backend-bytes=1000000")
        member.put(b"k", bytes(1200000))
        _until(lambda: "NOSPACE" in member.ctl("alarm", "list"))
        assert b"space exceeded" in member.send("kv/put", key="AA==").body
        revision = member.call("kv/deleterange", **ALL)["header"]["revision"]
        member.call("kv/compaction", revision=revision, physical=True)
        _until(lambda: member.ctl("alarm", "disarm") == "")
        member.put(b"k")


def _fill(member: Member) -> None:
    """History on both sides of a compaction at a deletion, large values, and leases."""
    for lease in (7, 8, 2**62):
        member.call("lease/grant", ID=lease, TTL=600 + lease % 10)
    for round_ in range(12):
        member.call("kv/txn", success=[{"request_put": {
            "key": _b64(b"many/%04d" % ((round_ * 100 + n) % 1100)), "value": _b64(b"x" * 7 * n)}}
            for n in range(128)])
    member.put(b"gone")
    member.put(b"old\0\xff", b"")
    member.put(b"moved" * 200, lease=7)
    member.call("kv/deleterange", key=_b64(b"many/0000"))
    compacted = member.call("kv/deleterange", key=_b64(b"gone"))["header"]["revision"]
    member.put(b"moved" * 200, b"2", lease=8)
    member.put(b"leased", lease=7)
    member.put(b"large", bytes(range(256)) * 5000)
    member.call("kv/deleterange", key=_b64(b"many/001"), range_end=_b64(b"many/003"))
    member.put(b"gone", b"back")
    member.call("kv/compaction", revision=compacted, physical=True)


COMPACTED, NEWEST = 18, 23
ALL = {"key": "AA==", "range_end": "AA=="}


@contextlib.contextmanager
def _watch(member: Member, start: int) -> Iterator[Callable[[], list[Json]]]:
    """Creates a watcher; gives a function that reads its events up to the newest revision."""
    connection = http.client.HTTPConnection(member.address, timeout=60)
    with contextlib.closing(connection):
        connection.request("POST", "/v3/watch", json.dumps(
            {"create_request": ALL | {"start_revision": start, "prev_kv": True}}))
        answer = connection.getresponse()
        assert json.loads(answer.readline())["result"]["created"]

        def read() -> list[Json]:
            events: list[Json] = []
            while not events or int(events[-1]["kv"]["mod_revision"]) < NEWEST:
                result = json.loads(answer.readline())["result"]
                if result.get("canceled"):
                    return [{"compacted": int(result["compact_revision"])}]
                events += result["events"]
            return events
        yield read


def _state(member: Member) -> Json:
    """All that a client can learn about what _fill has written."""
    assert "compacted" in member.send("kv/range", **ALL, revision=COMPACTED - 1).body.decode()
    leases = [member.call("lease/timetolive", ID=each["ID"], keys=True)
              for each in member.call("lease/leases")["leases"]]
    with _watch(member, COMPACTED + 1) as read:
        return {"revision": member.call("kv/range", key="AA==")["header"]["revision"],
                "keys": [member.call("kv/range", **ALL, revision=revision)["kvs"]
                         for revision in range(COMPACTED, NEWEST + 1)],
                "events": read(),
                "leases": {each["ID"]: (each["grantedTTL"], each.get("keys")) for each in leases}}


def _assert_same(member: Member, wanted: Json) -> None:
    for part, got in _state(member).items():
        assert got == wanted[part], f"{member.name}: {part} differ"


def _import(member: Member, source: Any, *more: str, code: int = 0) -> str:
    return _run(TARN, "import", "--uri", member.url, "--from-etcd", source, *more, code=code)


@harness.needs_node
def test_etcd_serves_a_snapshot(target: harness.Target) -> None:
    """etcdctl saves, checks and restores it; etcd then changes and compacts the trees."""
    with _lab(target) as lab:
        tarn, etcd, file = lab.tarn("tarn"), Member(lab, "real"), lab.folder / "snapshot"
        tarn.ctl("snapshot", "save", file)
        assert json.loads(tarn.ctl("snapshot", "status", file, "-w", "json"))["totalKey"] == 0
        _fill(tarn)
        tarn.ctl("snapshot", "save", file)
        assert json.loads(tarn.ctl("snapshot", "status", file, "-w", "json"))["revision"] == NEWEST
        tarn.ctl("snapshot", "restore", file, *(
            word for word in etcd.words() if not word.startswith(("--listen", "--advertise"))))
        _assert_same(lab.etcd(etcd), _state(tarn))
        etcd.call("kv/deleterange", **ALL)
        etcd.call("kv/compaction", revision=etcd.put(b"k"), physical=True)
        assert etcd.call("kv/range", **ALL)["count"] == "1"


@harness.needs_node
def test_import_from_etcd(target: harness.Target) -> None:
    """A running etcd, its snapshot and its database give the same state, and watchers go on."""
    with _lab(target) as lab:
        etcd, file = lab.etcd(Member(lab, "real")), lab.folder / "snapshot"
        database = etcd.data / "member" / "snap" / "db"
        _fill(etcd)
        wanted = _state(etcd)
        etcd.ctl("snapshot", "save", file)
        a, b, c = (lab.tarn(name) for name in "abc")
        with _watch(a, COMPACTED + 1) as in_time, _watch(a, COMPACTED - 1) as too_late:
            assert "imported" in _import(a, etcd.url)
            assert in_time() == wanted["events"]
            assert too_late() == [{"compacted": COMPACTED}]
        assert "running etcd" in _import(c, database, code=1)
        etcd.ctl("user", "add", "root:secret")
        etcd.ctl("auth", "enable")
        assert "--from-credential" in _import(b, etcd.url, code=6)
        report = json.loads(
            _import(b, etcd.url, "--from-credential=root:secret", "--dry-run", "--json"))
        assert report["left-out"] == {"users": 1, "roles": 1, "auth-enabled": True}, report
        assert (report["revision"], report["compacted"], report["leases"]) == (NEWEST, COMPACTED, 3)
        etcd.stop()
        _import(b, file)
        _import(c, database)
        for member in (a, b, c):
            _assert_same(member, wanted)
        assert "has keys" in _import(a, file, code=4)
        assert a.call("lease/revoke", ID=7)["header"]["revision"] == str(NEWEST + 1)
        assert "kvs" not in a.call("kv/range", key=_b64(b"leased"))
        assert a.call("kv/range", key=_b64(b"moved" * 200))["count"] == "1"


@harness.needs_node
def test_import_of_users(target: harness.Target) -> None:
    """They log in with their passwords and have their rights."""
    with _lab(target) as lab:
        real, file = Member(lab, "real"), lab.folder / "snapshot"
        real.flags["bcrypt-cost"] = "4"
        etcd, tarn = lab.etcd(real), lab.tarn("tarn")
        for words in ("user add root:secret", "user add app:pä$$", "user add etl --no-password",
                      "user add a+b:x", "role add reader", "role add a+b",
                      "role grant-permission reader read /app/ --prefix", "put /app/a 1",
                      "user grant-role app a+b", "user grant-role app reader", "auth enable"):
            etcd.ctl(*words.split())
        etcd.ctl("--user=root:secret", "snapshot", "save", file)
        report = json.loads(_import(tarn, file, "--with-users", "--json"))
        assert report["left-out"] == {"users": 1, "roles": 1, "auth-enabled": False}, report
        assert tarn.ctl("--user=root:secret", "user", "list").split() == ["app", "etl", "root"]
        assert tarn.ctl("--user=app:pä$$", "get", "/app/a") == "/app/a\n1\n"
        assert "denied" in tarn.ctl("--user=app:pä$$", "put", "/app/a", "2", code=1)
        assert "name is empty" in tarn.ctl("get", "/app/a", code=1)


@harness.needs_node
def test_an_interrupted_import(target: harness.Target) -> None:
    """Its part is never served, also after a restart, and the next import removes it."""
    with _lab(target) as lab:
        source, tarn, file = lab.tarn("source"), lab.tarn("tarn"), lab.folder / "snapshot"
        _fill(source)
        source.ctl("snapshot", "save", file)
        whole = file.read_bytes()
        for name, content, text in (("cut", whole[:len(whole) // 8192 * 4096], "cut off"),
                                    ("changed", whole[:-1] + bytes([whole[-1] ^ 1]), "checksum"),
                                    ("other", b"text", "no snapshot")):
            (lab.folder / name).write_bytes(content)
            assert text in _import(tarn, lab.folder / name, code=1)

        def step(number: int, **more: Any) -> harness.Response:
            return tarn.send("tarn/import", id=1, step=number, revision=9, **more)
        assert step(0).status == 200
        for number in (1, 2, 2, 3):
            kv = {"create_revision": 2, "mod_revision": number + 1, "version": number, "lease": 9}
            assert step(number, records=[
                {"kv": kv | {"key": _b64(b"stale%d" % n * (n % 90 + 1))}, "sub": n}
                for n in range(1000)]).status == 200
        assert step(4, leases=[{"ID": 9, "TTL": 600}]).status == 200
        assert "out of order" in step(5, records=[{"kv": kv | {"key": "AA=="}}]).json["message"]
        tarn.stop()
        tarn.spawn(lab.link, *tarn.words()).ready()
        for path in ("kv/range", "kv/put", "lease/grant", "maintenance/snapshot"):
            assert b"import is not finished" in tarn.send(path, key="AA==").body, path
        _import(tarn, source.url)
        assert "another import" in step(5, is_last=True).json["message"]
        _assert_same(tarn, _state(source))
