# SPDX-License-Identifier: Apache-2.0
"""Makes the data folders of the present program, and writes down what a reader of them sees.

usage: make [--again] [--snapshots N] [--binary TARN]

They are kept in a folder beside this file that has the release's number as its name. Everything
lies in /tmp/tarn-released-NUMBER while it is made, and is unpacked there again by the suite.
"""

import argparse
import contextlib
import json
import os
import pathlib
import re
import shutil
import subprocess
import sys
import time
import uuid
from typing import Any

from content import AWAY, READER, SECRET, SIGNING, Maker, fill, repeated, rights, rows, say
from expected import AMONG, ANY, hive, paths
from folders import ARCHIVE, HERE, ROOT, Node, held
from formats import RECORD, release_number, stored_forms
from pyiceberg.catalog.rest import RestCatalog
from wire import etcd, exchange, token

DAY_MS = 86400000
PEERS = {f"n{i}": f"127.46.4.{i}:22012" for i in (1, 2, 3)}  # members know each other by these
DELTA_PATHS = [f"/api/2.1/unity-catalog/delta/v1/catalogs/lake/schemas/delta/tables/{name}"
               for name in ("published", "shared", "followed")]
PAST_PATHS = ["/management/v1/warehouse/past/points", "/v1/past@good/namespaces",
              "/v1/past@part/namespaces/a/tables", "/v1/past@good/namespaces/a/views/v",
              *(f"/v1/past@good/namespaces/a/tables/{name}"
                for name in ("changed", "dropped", "moved", "restored"))]
REPLICA_PATHS = [f"/management/v1/warehouse/{name}/replica"
                 for name in ("original", "promoted", "standby")]
LAKE = "/management/v1/warehouse/lake"
ERASED = "/management/v1/warehouse/erased"
Expectation = dict[str, Any]


# --- what a reader must see ---

def marked(path: str, answer: Any) -> tuple[Any, int | None]:
    """Puts marks where time or the reader's node decides, and says how long an answer holds."""
    now = int(time.time() * 1000)
    text = path.split("?")[0]
    until = None
    if text == "/v1/config":
        answer["endpoints"].insert(0, AMONG)
    if text == "/management/v1/info":
        answer = dict.fromkeys(answer, ANY)
    if "/tasks" in text and text.startswith("/management"):
        for task in answer.get("tasks", [answer]):
            if task.get("state") == "running":  # its worker is gone after a while
                task.update(dict.fromkeys(("state", "fence", "worker", "started-ms", "attempt"),
                                          ANY))
            task.pop("waiting", None)  # it follows the workers
            if task.get("state") == "blocked":
                task["state"] = ANY
                task.pop("blocked-by", None)
        if "tasks" in answer:
            answer["tasks"].insert(0, AMONG)
        until = now + 6 * DAY_MS  # ended tasks are kept for a week
    if "/jobs" in text:
        for job in answer.get("jobs", [answer]):
            for name in ("next-ms", "served-ms", "last-task"):
                if name in job and not job.get("paused"):
                    job[name] = ANY
    if "/pipelines/" in text:
        for partition in answer["partitions"]:
            if partition.get("behind-ms"):
                partition["behind-ms"] = ANY
    if text == "/management/v1/cost":  # the sums grow with the days, the bytes do not
        live = {"live": answer["total"]["holders"]["live"]}
        answer = {"total": {"holders": live, "tables-not-measured": 0}}
    if text.endswith("/replica"):  # These follow the clock and the workers.
        answer = {key: value for key, value in answer.items() if key not in ("lag-ms", "problem")}
    if text.endswith("/readers"):  # Opening the folder adds readers.
        answer["readers"] = [AMONG, *(each for each in answer["readers"]
                                      if each["engine"] == READER)]
    if text.endswith("/workers"):
        answer = {"workers": ANY}
    if "/webhooks" in text:
        for hook in answer.get("webhooks", [answer]):
            if hook["status"] != "paused":
                hook.update(dict.fromkeys(("status", "failures", "error"), ANY))
    if text.endswith("/deleted-tabulars"):
        until = now + 3000 * DAY_MS
    return answer, until


def record(m: Maker, again: list[Expectation]) -> list[Expectation]:
    """Every answer, as expectations; last those of the requests that were repeated."""
    address = m.node.address
    found: list[Expectation] = []
    for path in [*paths(address), *DELTA_PATHS, *PAST_PATHS, *REPLICA_PATHS,
                 f"{ERASED}/erasures", f"{ERASED}/namespaces/a/tables/people/readers",
                 f"{ERASED}/erasures/{m.ask('GET', f'{ERASED}/erasures')['erasures'][0]['id']}",
                 "/management/v1/warehouse/undo/left-files",
                 "/management/v1/warehouse/undo/ownership/tables", "/management/v1/cost/prices",
                 "/management/v1/cost?table=shop.orders", f"{LAKE}/ownership",
                 f"{LAKE}/files/restored", f"{LAKE}/namespaces/ns/tables/parts/protection",
                 f"{LAKE}/namespaces/lent/tables/lender/borrowers"]:
        answer = exchange(address, "GET", path)
        expected: Expectation = {"ask": ["GET", path], "status": answer.status}
        body, until = marked(path, answer.json)
        if answer.status < 300:
            expected["answer"] = body
        if until:
            expected["until-ms"] = until
        found.append(expected)
    for warehouse in m.ask("GET", "/management/v1/warehouse")["warehouses"]:
        ask: list[Any] = ["POST", f"/v1/{warehouse['name']}/events", {"page-size": 1000}]
        events = m.ask(*ask)
        assert not events["has-more"], "more events than one page has"
        found.append({"ask": ask, "status": 200,
                      "answer": {"events": [AMONG, *events["events"]]},
                      "until-ms": int(time.time() * 1000) + 6 * DAY_MS})
    ask = ["POST", "/management/v1/warehouse/past/diff", {"from": "good"}]
    found.append({"ask": ask, "status": 200, "answer": {"changes": m.ask(*ask)["changes"]}})
    for call in (["get_database", "ns"], ["get_all_tables", "ns"], ["get_table", "ns", "parts"],
                 ["get_partitions_by_filter", "ns", "parts", "y > 0", -1],
                 ["get_function", "ns", "upper"], ["get_table", "ns", "apart"],
                 ["get_table_column_statistics", "ns", "truncated", "id"],
                 ["get_partition_column_statistics", "ns", "parts", "y=2/c=c", "id"]):
        found.append({"hive": call, "answer": hive(address, *call)})
    for item in again:
        if item.get("answer") == {}:
            item["answer"] = exchange(address, *item["ask"]).json
    return [*found, credentials(address), *keys(address), *again, table_rows(m)]


def credentials(address: str) -> Expectation:
    """A table whose storage has a sealed secret, asked for by somebody who may have it."""
    ask: list[Any] = ["GET", "/v1/cold/namespaces/frozen/tables/t", None,
           {"X-Iceberg-Access-Delegation": "vended-credentials"}]
    answer = exchange(address, *ask).json
    assert SECRET in json.dumps(answer["config"]), "the secret does not reach who may have it"
    for config in (answer["config"], *(each["config"] for each in answer["storage-credentials"])):
        config["s3.session-token-expires-at-ms"] = ANY
    return {"ask": ask, "status": 200, "answer": answer}


def keys(address: str) -> list[Expectation]:
    """All keys but those of a burst, now and at old revisions; one that is compacted away."""
    found = []
    for revision in (0, 5, 9, 12, 2):
        message = {"key": "\0", "range_end": "~", "revision": revision}
        answer = etcd(address, "Range", message)
        assert (answer is None) == (revision == 2), (revision, answer)
        if answer:
            answer["header"] = ANY
        found.append({"etcd": "Range", "message": message, "answer": answer})
    return found


def table_rows(m: Maker) -> Expectation:
    """Rows and checksums of every table, as PyIceberg reads them."""
    done = subprocess.run([sys.executable, str(HERE / "rows.py")],
                          input=json.dumps([token(), m.node.address, "lake"]),
                          capture_output=True, text=True, check=True)
    for line in done.stderr.splitlines():
        say(f"not read: {line}")
    return {"rows": "lake", "answer": json.loads(done.stdout)}


# --- the folders ---

class Release:
    """The folders of one version, while they are made in `place` and kept in `kept`."""

    def __init__(self, binary: str, place: str, kept: str) -> None:
        self.binary, self.place, self.kept = os.path.abspath(binary), place, kept

    def emptied(self) -> None:
        """For the next folder."""
        shutil.rmtree(self.place, ignore_errors=True)
        os.makedirs(self.place)

    def write(self, name: str, expectations: list[Expectation], **facts: Any) -> None:
        """One expectation a line, behind the facts of the folder."""
        facts = {"place": self.place, "made-ms": int(time.time() * 1000), **facts,
                 "s3": f"{AWAY}:22199", "webhook": [f"{AWAY}:22198", "index", SIGNING]}
        with open(f"{self.kept}/{name}.jsonl", "w", encoding="utf-8") as file:
            for item in (facts, *expectations):
                file.write(json.dumps(item, ensure_ascii=False, separators=(",", ":")) + "\n")

    def keep(self, name: str, *members: str) -> None:
        """Copies what the nodes left, without their logs.

        States are marked as of another machine, as they will be for whoever unpacks them: what was
        not stopped cleanly is rebuilt from snapshot and log. Without its file `origin`, an unpacked
        folder counts as the original, for which it stands.
        """
        for member in members:
            source, target = f"{self.place}/{member}", f"{self.kept}/{name}/{member}"
            if os.path.isdir(source):
                shutil.copytree(source, target)
            else:
                shutil.copy(source, target)
        for origin in pathlib.Path(self.kept, name).glob("*/origin"):
            origin.unlink()
        for mark in pathlib.Path(self.kept, name).glob("*/state/mark"):
            boot = f"boot {uuid.UUID(int=1)}"
            mark.write_text(re.sub(r"(?m)^boot .*", boot, mark.read_text()))

    def single(self, snapshots: int) -> None:
        """One node: a folder after a clean stop, and a backup of the same moment."""
        self.emptied()
        data = f"{self.place}/data"
        node = Node(self.binary, data, [], f"{self.place}/log").ready()
        try:
            m = Maker(self.binary, node, f"{data}/warehouse")
            again = fill(m, snapshots)
            granted = rights(m, data)
            time.sleep(1)  # purges and clean-ups end
            say("what a reader sees")
            expected = [*granted, *record(m, again)]
            m.cli("backup", "--out", f"{self.place}/backup",
                  TARN_ADMIN_URI=f"http://{node.admin}")
        finally:
            code = node.stop()
        assert code == 0, f"the node ended with {code}"
        self.write("clean", expected, folder="clean", data="data", flags=[])
        lasting = [item for item in expected if item not in again]
        self.write("backup", lasting, folder="clean", restore="backup", data="restored", held=True,
                   flags=["--warehouse", f"lake={data}/warehouse/lake", "--warehouse-root",
                          f"{data}/warehouse", "--secrets-key-file", f"{data}/secrets.key"])
        os.makedirs(f"{self.kept}/clean")
        self.keep("clean", "data", "backup")

    def killed(self) -> None:
        """The same folder a little later, killed while keys are written and a table is purged."""
        node = Node(self.binary, f"{self.place}/data", ["--purge-rate", "1"],
                    f"{self.place}/log").ready()
        put = []
        try:
            m = Maker(self.binary, node, f"{self.place}/data/warehouse")
            catalog = RestCatalog("tarn", uri=m.uri, warehouse="lake")
            table = catalog.load_table(("shop", "v2"))
            for i in range(10):
                table.append(rows(100 + i))
            large = catalog.create_table(("kept", "purged later"), schema=rows(0).schema)
            for i in range(20):
                large.append(rows(i))
            m.cli("ns", "create", "after")
            m.etcdctl("put", "after", "the stop")
            again = [item for item in repeated(m) if item["status"] < 500]
            m.ask("DELETE", "/v1/lake/namespaces/kept/tables/purged%20later"
                            "?purgeRequested=true&below-window=true")
            say("what a reader sees")
            expected = record(m, again)
            for i in range(500):
                assert etcd(node.address, "Put", {"key": f"~{i:03}", "value": str(i)})
                put.append({"key": f"~{i:03}", "value": str(i), "version": 1})
        finally:
            node.kill()
        for item in expected:
            if item.get("ask", ["", ""])[1].endswith("/lake/purges"):
                assert item["answer"]["purges"], "the purge had ended already"
                item["answer"]["purges"] = []  # it goes on, and ends
        expected.append({"etcd": "Range", "message": {"key": "~", "range_end": "\0"},
                         "answer": {"kvs": [AMONG, *put]}})
        self.write("killed", expected, folder="killed", data="data", flags=[])
        os.makedirs(f"{self.kept}/killed")
        self.keep("killed", "data")

    def cluster(self, snapshots: int) -> None:
        """Three nodes: one was killed and has missed something, two were stopped."""
        self.emptied()
        pathlib.Path(f"{self.place}/keys").write_text("07" * 32 + "\n", encoding="ascii")
        os.makedirs(f"{self.place}/more")
        flags = ["--warehouse", f"lake={self.place}/lake", "--warehouse-root",
                 f"{self.place}/more", "--secrets-key-file", f"{self.place}/keys"]
        peers = ",".join(f"{name}={address}" for name, address in PEERS.items())
        nodes = [Node(self.binary, f"{self.place}/{name}",
                      [*flags, "--node-name", name, "--peers", peers, "--peer-listen", address],
                      f"{self.place}/{name}.log") for name, address in PEERS.items()]
        try:
            for node in nodes:
                node.ready()
            m = Maker(self.binary, nodes[0], f"{self.place}/more")
            admin = f"http://{nodes[0].admin}"
            while m.cli("cluster", "members", TARN_ADMIN_URI=admin).count("voter") < 3:
                time.sleep(0.1)
            again = fill(m, snapshots)
            nodes[2].kill()
            m.cli("ns", "create", "missed")
            m.etcdctl("put", "missed", "by n3")
            say("what a reader sees")
            expected = record(m, again)
        finally:
            for node in nodes:
                node.stop()
        self.write("cluster", expected, folder="cluster", flags=flags, nodes=PEERS)
        os.makedirs(f"{self.kept}/cluster")
        self.keep("cluster", "keys", "lake", "more", *PEERS)


def pack(kept: str, archive: pathlib.Path) -> None:
    """One archive of all: the folders have much in common, and their logs are mostly holes."""
    for path in [*pathlib.Path(kept).rglob("*.seg"), *pathlib.Path(kept).rglob("*.mdb")]:
        subprocess.run(["fallocate", "--dig-holes", str(path)], check=True)
    expectations = sorted(path.name for path in pathlib.Path(kept).glob("*.jsonl"))
    tar = subprocess.Popen(
        ["tar", "--sparse", "--sort=name", "--owner=0", "--group=0", "--numeric-owner", "-C", kept,
         "-c", *expectations, "clean", "killed", "cluster"], stdout=subprocess.PIPE)
    with open(archive, "wb") as file:
        subprocess.run(["xz", "--lzma2=preset=9e,dict=64MiB", "-c"], stdin=tar.stdout, stdout=file,
                       check=True)
    assert tar.wait() == 0, "tar failed"


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__.split("\n", 1)[0])
    parser.add_argument("--again", action="store_true",
                        help="replace the folders of a release that nobody has got yet")
    parser.add_argument("--snapshots", type=int, default=75, help="of the longest history")
    parser.add_argument("--binary", default=str(ROOT / "build/tarn"))
    options = parser.parse_args()
    number = release_number()
    home, place = HERE / number, f"/tmp/tarn-released-{number}"
    if home.exists() and not options.again:
        sys.exit(f"{home} exists: give the release a new number in meson.build")
    home.mkdir(exist_ok=True)
    (home / RECORD).write_text("".join(f"{line}\n" for line in stored_forms()), encoding="utf-8")
    with held(place) as scratch, contextlib.ExitStack() as last:
        last.callback(shutil.rmtree, place, ignore_errors=True)
        release = Release(options.binary, place, scratch)
        release.single(options.snapshots)
        release.killed()
        release.cluster(min(options.snapshots, 45))
        say("packing")
        pack(scratch, home / ARCHIVE)
    say(f"{home}: {(home / ARCHIVE).stat().st_size} bytes of folders")


if __name__ == "__main__":
    main()
