# SPDX-License-Identifier: Apache-2.0
"""etcdctl against any of three nodes."""

import json
import os
import shutil
import subprocess
import time

from harness import Skip, expect
from waiting import until


PATIENT = ("--command-timeout=60s", "--dial-timeout=60s")


def grpc_status(node, method, message, timeout):
    """What a call that waits only so long is answered, and its text."""
    command = ["curl", "-s", "--http2-prior-knowledge", "-D", "-", "-o", os.devnull, "-m", "60",
               "-H", "content-type: application/grpc", "-H", "te: trailers",
               "-H", f"grpc-timeout: {timeout}", "--data-binary", "@-",
               f"http://127.0.0.1:{node.api}/etcdserverpb.KV/{method}"]
    frame = b"\0" + len(message).to_bytes(4, "big") + message
    done = subprocess.run(command, input=frame, capture_output=True, timeout=90, check=False)
    fields = dict(line.split(": ", 1) for line in done.stdout.decode().split("\r\n")
                  if ": " in line)
    return int(fields.get("grpc-status", -1)), fields.get("grpc-message", "")


def etcdctl(node, *words):
    if shutil.which("etcdctl") is None:
        raise Skip("etcdctl is not installed")
    done = subprocess.run(["etcdctl", f"--endpoints=127.0.0.1:{node.api}", *PATIENT, *words],
                          env={**os.environ, "ETCDCTL_API": "3"}, capture_output=True, text=True,
                          timeout=90, check=False)
    expect(done.returncode == 0, f"etcdctl {' '.join(words)} at {node.name}: {done.stderr}")
    return done.stdout


def leaders(nodes):
    """Those that lead by their own word."""
    found = []
    for each in nodes:
        (seen,) = json.loads(etcdctl(each, "endpoint", "status", "-w", "json"))
        if seen["Status"]["leader"] == seen["Status"]["header"]["member_id"]:
            found.append(each)
    return found


def test_any_node(group):
    nodes = group.three()
    leader = group.leader()
    follower = group.followers()[0]
    etcdctl(follower, "put", "greeting", "hello")
    for each in nodes:
        expect(etcdctl(each, "get", "greeting") == "greeting\nhello\n", f"get at {each.name}")
        members = json.loads(etcdctl(each, "member", "list", "-w", "json"))
        expect({m["name"] for m in members["members"]} == {"n1", "n2", "n3"}, members)
    until(lambda: leaders(nodes) == [group.leader()], "one leads, and etcdctl knows it")
    expect(etcdctl(follower, "del", "greeting") == "1\n", "deleted at a follower")
    expect(etcdctl(leader, "get", "greeting") == "", "gone at the leader")
    leader.kill()
    etcdctl(follower, "put", "after", "the kill")
    leader.start()
    group.whole()
    expect(etcdctl(leader, "get", "after") == "after\nthe kill\n", "the killed one shows it")


def test_deadlines_hold(group):
    nodes = group.three(["--election-timeout", "5s"])  # it leads on while nobody answers
    leader = group.leader()
    put, get = b"\x0a\x04late\x12\x05value", b"\x0a\x04late"
    expect(grpc_status(leader, "Put", put, "10S")[0] in (0, -1), "with time enough")
    expect(grpc_status(leader, "Put", put, "soon") == (13, "malformed grpc-timeout"), "malformed")
    expect(grpc_status(leader, "Put", put, "1n")[0] == 4, "before it began")
    for each in nodes:
        if each is not leader:
            each.pause()
    begin = time.monotonic()
    late = (4, "context deadline exceeded")
    seen = grpc_status(leader, "Put", b"\x0a\x05other\x12\x05value", "150m")
    expect(seen == late, seen)
    seen = grpc_status(leader, "Range", get, "150m")
    expect(seen == late, seen)
    expect(time.monotonic() - begin < 4, "they waited for the next election")
    for each in nodes:
        if each is not leader:
            each.resume()
    group.whole()
    group.same_state()
    etcdctl(leader, "put", "after", "all")
