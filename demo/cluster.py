#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""A cluster at work: clients commit through every node while its leader is killed again and again.

Each client appends snapshots to a table of its own. A commit carries an Idempotency-Key, and a
client that got no answer repeats it at the next node, as any careful client would. At the end each
table must hold exactly the acknowledged commits, in order, none lost and none twice.
"""

import argparse
import http.client
import json
import os
import random
import shutil
import sys
import tempfile
import threading
import time
import uuid

ROOT = os.path.dirname(os.path.dirname(os.path.abspath(__file__)))
sys.path.append(os.path.join(ROOT, "test", "support"))

from node import TARN, Node, free_ports, stop_all, tail  # noqa: E402

GIVE_UP_S = 60  # a commit that no node has taken for so long has failed


def request(port, method, path, body=None, headers=None, timeout=10):
    """One HTTP request: status and parsed answer."""
    connection = http.client.HTTPConnection("127.0.0.1", port, timeout=timeout)
    try:
        text = None if body is None else json.dumps(body)
        connection.request(method, path, text,
                           {"content-type": "application/json", **(headers or {})})
        answer = connection.getresponse()
        data = answer.read()
        return answer.status, json.loads(data) if data else None
    finally:
        connection.close()


class Member(Node):
    """A node of a cluster. `ports` are those for clients, for operators and for its peers."""

    own_session = False

    def __init__(self, binary, folder, name, ports, peers):
        self.api, self.admin, self.peer = ports
        super().__init__(binary, os.path.join(folder, name), f"127.0.0.1:{self.api}",
                         f"127.0.0.1:{self.admin}")
        self.drop("--address-file")
        self.command += ["--node-name", name, *(["--peers", peers] if peers else []),
                         "--peer-listen", f"127.0.0.1:{self.peer}",
                         "--warehouse", f"lake=file://{folder}/warehouse,publish=async",
                         "--log-format", "json"]

    def is_started(self):
        """It cannot serve before the others are started."""
        return True

    def look(self):
        """What it says of the cluster; None when it does not answer soon."""
        try:
            code, answer = request(self.admin, "GET", "/v1/cluster", timeout=2)
            return answer if code == 200 else None
        except (OSError, http.client.HTTPException, ValueError):
            return None


class Client(threading.Thread):
    """Appends to one table through any node, one commit after another."""

    def __init__(self, number, nodes, stop):
        super().__init__(daemon=True)
        self.table, self.nodes, self.stop = f"t{number}", nodes, stop
        self.at = number % len(nodes)
        self.acknowledged = []
        self.failed = []
        self.repeated = 0
        self.longest_s = 0.0

    def call(self, method, path, body, headers=None):
        """Repeats at the next node until one answers for good."""
        begin = time.monotonic()
        while True:
            node = self.nodes[self.at]
            try:
                code, answer = request(node.api, method, path, body, headers)
                if code not in (429, 500, 502, 503, 504):
                    self.longest_s = max(self.longest_s, time.monotonic() - begin)
                    return code, answer
            except (OSError, http.client.HTTPException, ValueError):
                pass
            if time.monotonic() - begin > GIVE_UP_S:
                return 0, None
            self.repeated += 1
            self.at = (self.at + 1) % len(self.nodes)
            time.sleep(0.01)

    def create(self):
        body = {"name": self.table, "schema": {"type": "struct", "schema-id": 0, "fields": [
            {"id": 1, "name": "id", "type": "long", "required": True}]}}
        code, answer = self.call("POST", "/v1/lake/namespaces/demo/tables", body,
                                 {"Idempotency-Key": str(uuid.uuid4())})
        if code != 200:
            raise SystemExit(f"could not create {self.table}: HTTP {code} {answer}")

    def commit(self, parent, sequence):
        snapshot_id = random.getrandbits(62)
        body = {
            "requirements": [{"type": "assert-ref-snapshot-id", "ref": "main",
                              "snapshot-id": parent}],
            "updates": [
                {"action": "add-snapshot", "snapshot": {
                    "snapshot-id": snapshot_id, "parent-snapshot-id": parent,
                    "sequence-number": sequence, "timestamp-ms": int(time.time() * 1000),
                    "schema-id": 0, "summary": {"operation": "append"},
                    "manifest-list": f"file:///demo/{self.table}/{snapshot_id}.avro"}},
                {"action": "set-snapshot-ref", "ref-name": "main", "type": "branch",
                 "snapshot-id": snapshot_id}]}
        if parent is None:
            del body["updates"][0]["snapshot"]["parent-snapshot-id"]
        code, answer = self.call("POST", f"/v1/lake/namespaces/demo/tables/{self.table}", body,
                                 {"Idempotency-Key": str(uuid.uuid4())})
        if code != 200:
            self.failed.append((code, answer))
            return parent
        self.acknowledged.append(snapshot_id)
        return snapshot_id

    def run(self):
        parent = None
        while not self.stop.is_set():
            parent = self.commit(parent, len(self.acknowledged) + 1)


class Show:
    """The cluster on the terminal, a line for each half second and for each event."""

    def __init__(self, as_json):
        self.as_json = as_json
        self.begin = time.monotonic()
        self.steps = []
        self.is_over = False

    def line(self, text):
        if not self.as_json and not self.is_over:
            print(f"{time.monotonic() - self.begin:6.1f} s  {text}", flush=True)

    def step(self, title, ok, detail=""):
        self.steps.append(ok)
        if self.as_json:
            print(json.dumps({"step": title, "ok": ok, "detail": detail}), flush=True)
        else:
            print(f"  {'ok  ' if ok else 'FAIL'}  {title}{': ' + detail if detail else ''}",
                  flush=True)


def leader_of(nodes):
    """The node that says it leads, by the highest term."""
    best = None
    for node in nodes:
        status = node.look()
        if status and status["is-leader"] and status["ready"] and (
                best is None or status["term"] > best[1]):
            best = (node, status["term"])
    return best[0] if best else None


def wait_for(condition, seconds, what):
    end = time.monotonic() + seconds
    while time.monotonic() < end:
        result = condition()
        if result:
            return result
        time.sleep(0.05)
    raise SystemExit(f"demo: {what} within {seconds} s")


def all_voters(nodes):
    node = leader_of(nodes)
    status = node.look() if node else None
    if not status or status["joint"]:
        return None
    voters = [each for each in status["members"] if each["role"] == "voter"]
    return node if len(voters) == len(nodes) else None


def start_cluster(args, folder, show):
    ports = [free_ports(3) for _ in range(args.nodes)]
    names = [f"n{i + 1}" for i in range(args.nodes)]
    peers = ",".join(f"{name}=127.0.0.1:{each[2]}" for name, each in zip(names, ports))
    nodes = [Member(args.binary, folder, name, each, peers) for name, each in zip(names, ports)]
    for node in nodes:
        node.start()
    leader = wait_for(lambda: all_voters(nodes), 60, "the cluster did not form")
    show.step(f"{args.nodes} nodes form a cluster", True, f"{leader.name} leads")
    return nodes


def kill_leader(nodes, clients, show, stop, pause_s):
    """Kills whoever leads, measures until the next one leads, starts the killed one again."""
    gaps = []
    while not stop.wait(pause_s):
        victim = leader_of(nodes)
        if victim is None:
            continue
        victim.kill()
        begin = time.monotonic()
        # The second one from now on surely began after the kill.
        wanted = [len(each.acknowledged) + 2 for each in clients]
        while any(len(each.acknowledged) < count for each, count in zip(clients, wanted)):
            if time.monotonic() - begin > GIVE_UP_S:
                break
            time.sleep(0.002)
        gaps.append(time.monotonic() - begin)
        show.line(f"kill -9 {victim.name}, the leader; every client has two more commits "
                  f"after {gaps[-1] * 1000:.0f} ms")
        stop.wait(pause_s / 4)
        victim.start()
        show.line(f"{victim.name} is started again on its folder")
    return gaps


def watch(nodes, clients, show, stop):
    last = 0
    while not stop.wait(0.5):
        total = sum(len(each.acknowledged) for each in clients)
        leader = leader_of(nodes)
        state = " ".join(f"{node.name}:{'up' if node.is_up() else 'DOWN'}"
                         for node in nodes)
        show.line(f"{state}  leader {leader.name if leader else '-':4}  "
                  f"{total:6} commits  {(total - last) * 2:5}/s")
        last = total


def check_tables(nodes, clients, show):
    """Every acknowledged commit is in its table once, in order, read through every node."""
    wrong = []
    for node in nodes:
        for client in clients:
            code, answer = request(node.api, "GET",
                                   f"/v1/lake/namespaces/demo/tables/{client.table}", timeout=30)
            found = [each["snapshot-id"] for each in answer["metadata"].get("snapshots", [])
                     ] if code == 200 else []
            if found != client.acknowledged:
                wrong.append(f"{client.table} at {node.name}: {len(found)} snapshots, "
                             f"{len(client.acknowledged)} acknowledged")
    show.step("every node shows every acknowledged commit once and in order", not wrong,
              "; ".join(wrong[:3]))


def run_clients(args, nodes, show):
    stop, stop_chaos = threading.Event(), threading.Event()
    clients = [Client(i, nodes, stop) for i in range(args.clients)]
    code, _ = clients[0].call("POST", "/v1/lake/namespaces", {"namespace": ["demo"]},
                              {"Idempotency-Key": str(uuid.uuid4())})
    show.step("a namespace and tables are created", code == 200)
    for client in clients:
        client.create()
    for client in clients:
        client.start()
    watcher = threading.Thread(target=watch, args=(nodes, clients, show, stop), daemon=True)
    watcher.start()
    gaps = []
    if args.chaos:
        timer = threading.Timer(args.seconds, stop_chaos.set)
        timer.daemon = True  # it must not outlast an interrupt
        timer.start()
        gaps = kill_leader(nodes, clients, show, stop_chaos, args.pause)
    else:
        time.sleep(args.seconds)
    stop.set()
    for client in clients:
        client.join(GIVE_UP_S * 2)
    watcher.join()
    total = sum(len(each.acknowledged) for each in clients)
    failed = [each for client in clients for each in client.failed]
    show.step("commits while the leader was killed" if args.chaos else "commits", total > 0,
              f"{total} acknowledged, {sum(c.repeated for c in clients)} repeated")
    show.step("no commit failed", not failed, str(failed[:2]) if failed else "")
    if gaps:
        gaps.sort()
        show.step("commits went on after each kill", max(gaps) < GIVE_UP_S,
                  f"{len(gaps)} kills, median {gaps[len(gaps) // 2] * 1000:.0f} ms, "
                  f"longest {gaps[-1] * 1000:.0f} ms")
    wait_for(lambda: all_voters(nodes) and all(node.look() for node in nodes), 60,
             "the cluster was not whole again")
    check_tables(nodes, clients, show)


def main():
    parser = argparse.ArgumentParser(prog="./dev demo", description=__doc__)
    parser.add_argument("--nodes", type=int, default=3, help="3 or 5 are sensible")
    parser.add_argument("--chaos", action="store_true", help="kill -9 the leader every few seconds")
    parser.add_argument("--seconds", type=float, default=30)
    parser.add_argument("--pause", type=float, default=4, help="between two kills")
    parser.add_argument("--clients", type=int, default=4)
    parser.add_argument("--json", action="store_true")
    parser.add_argument("--binary", default=TARN)
    args = parser.parse_args()
    if args.nodes < 1 or args.clients < 1:
        parser.error("--nodes and --clients must be 1 or more")
    folder = tempfile.mkdtemp(prefix="tarn-cluster-")
    show = Show(args.json)
    nodes = []
    try:
        nodes = start_cluster(args, folder, show)
        run_clients(args, nodes, show)
    except SystemExit as problem:
        show.step(str(problem), False)
        for node in nodes:
            sys.stderr.write(tail(node.log, 5))
    except KeyboardInterrupt:
        show.is_over = True
        for node in nodes:  # the terminal has interrupted them too
            node.kill()
        shutil.rmtree(folder, ignore_errors=True)
        nodes = []
        return 130
    finally:
        stop_all(nodes, GIVE_UP_S)
        if harm := "".join(node.complaint() for node in nodes):
            show.step("no node died", False, harm)
        if all(show.steps):
            shutil.rmtree(folder, ignore_errors=True)
        else:
            print(f"logs and data are kept in {folder}", file=sys.stderr)
    return 0 if show.steps and all(show.steps) else 1


if __name__ == "__main__":
    sys.exit(main())
