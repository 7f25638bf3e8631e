# SPDX-License-Identifier: Apache-2.0
"""A node whose days can pass, and a judge of who holds a table's bytes."""

import collections
import contextlib
import json
import os
import pathlib
import struct
import subprocess

import door
import runner
from lake import Lake
from node import TARN, Node, free_ports

DAY_NS = 86400 * 10**9
GIB = 1 << 30


class Books(Lake):
    def cost(self, *words):
        return json.loads(self.tarn("cost", *words, "-o", "json"))

    def measure(self, *words):
        return self.cost("measure", *words)

    def holders(self, *words):
        found = self.cost("report", *words)["total"]["holders"]
        return {name: size for name, size in found.items() if size}

    def pass_days(self, days):
        """A node believes a jump of its clock at once only when it starts."""
        self.days += days
        self.node.stop()
        with open(self.dial, "r+b") as file:
            file.write(struct.pack("=q", self.days * DAY_NS))
        self.node.start()

    def set_price(self, gib_month):
        """Of folders. A high price gives small tables sums that can be compared."""
        sheet = self.cost("prices")
        sheet["stores"]["file"]["hot"]["gib-month"] = gib_month
        self.call("PUT", "/management/v1/cost/prices", sheet)

    def user(self, name, privilege, /, **on):
        self.call("POST", "/management/v1/access/changes", {"changes": [
            {"action": "grant", "subject": name, "privileges": [privilege], "on": on}]})
        token = self.call("POST", "/management/v1/access/tokens", {"user": name})["token"]
        return Books(self.uri, token=token)


@contextlib.contextmanager
def books(*flags):
    folder, port = runner.scratch("tarn-cost-"), free_ports(1)[0]
    os.mkdir(f"{folder}/lake")
    pathlib.Path(f"{folder}/clock").write_bytes(bytes(8))
    subprocess.run(["cc", "-shared", "-fPIC", "-o", f"{folder}/clock.so",
                    runner.ROOT / "test/chaos/clock.c"], check=True)
    node = Node(TARN, f"{folder}/data", arguments=[
        "--hive", f"127.0.0.1:{port}", "--warehouse", f"lake={folder}/lake", "--maintenance", "off",
        *flags])
    node.environment = os.environ | {
        "LD_PRELOAD": f"{folder}/clock.so", "CHAOS_CLOCK": f"{folder}/clock",
        "ASAN_OPTIONS": os.environ.get("ASAN_OPTIONS", "") + ":verify_asan_link_order=0"}
    node.start()
    lake = Books(node.uri)
    lake.node, lake.root, lake.port = node, f"{folder}/lake", port
    lake.dial, lake.days = f"{folder}/clock", 0
    lake.catalog.create_namespace("ns")
    try:
        yield lake
    finally:
        node.stop()


def listing(folder):
    return {str(each): each.stat().st_size for each in pathlib.Path(folder).rglob("*")
            if "_tarn" not in each.parts and each.is_file()}


def listed_bytes(folder):
    return sum(listing(folder).values())


def judge(table):
    """By PyIceberg's reading of the manifests, for a table without expired snapshots."""
    holder = {}

    def hold(name, snapshots):
        for snapshot in snapshots:
            holder[door.path(snapshot.manifest_list)] = "metadata"
            for manifest in snapshot.manifests(table.io):
                holder[door.path(manifest.manifest_path)] = "metadata"
                for entry in manifest.fetch_manifest_entry(table.io):
                    holder[door.path(entry.data_file.file_path)] = name

    hold("history", table.snapshots())
    hold("branches-and-tags", [table.snapshot_by_id(ref.snapshot_id)
                               for ref in table.refs().values()])
    hold("live", [table.current_snapshot()] if table.current_snapshot() else [])
    sums = collections.Counter()
    for path, size in listing(door.path(table.location())).items():
        is_metadata = path.endswith(".metadata.json") or "/_delta_log/" in path
        sums[holder.get(path, "metadata" if is_metadata else "orphans")] += size
    return {name: size for name, size in sums.items() if size}
