# SPDX-License-Identifier: Apache-2.0
"""A lake whose days can pass, and a judge of who holds a table's bytes."""

import collections
import functools
import json
import os
import struct
import subprocess

import files
import runner
from both import Formats
from world import World

DAY_NS = 86400 * 10**9
GIB = 1 << 30


class Books(Formats):
    def cost(self, *words):
        return json.loads(self.tarn("cost", *words, "-o", "json"))

    def measure(self, *words):
        """A whole warehouse needs `maintain` on the server."""
        return (self if words else self.admin).cost("measure", *words)

    def holders(self, *words):
        found = self.cost("report", *words)["total"]["holders"]
        return {name: size for name, size in found.items() if size}

    def pass_days(self, days):
        """A node believes a jump of its clock at once only when it starts."""
        self.days += days
        self.world.stop()
        with open(self.dial, "r+b") as file:
            file.write(struct.pack("=q", self.days * DAY_NS))
        self.world.start()

    def set_price(self, gib_month):
        """A high price gives small tables sums that can be compared."""
        sheet = self.cost("prices")
        sheet["stores"]["s3" if self.world.is_production else "file"]["hot"]["gib-month"] = \
            gib_month
        self.admin.call("PUT", "/management/v1/cost/prices", sheet)

    def granted(self, name, privilege, /, **on):
        self.admin.call("POST", "/management/v1/access/changes", {"changes": [
            {"action": "grant", "subject": name, "privileges": [privilege], "on": on}]})
        return self.user(name)


@functools.cache
def _clock():
    """A library that moves the clock of the process that loads it."""
    library = runner.of_suite(lambda: runner.scratch("tarn-clock-")) + "/clock.so"
    subprocess.run(["cc", "-shared", "-fPIC", "-o", library, runner.ROOT / "test/chaos/clock.c"],
                   check=True)
    return library


def books(*flags, **options):
    """The arguments are those of World."""
    dial = files.write(runner.scratch("tarn-cost-") + "/clock", bytes(8))
    lake = Books(World("--maintenance", "off", *flags, has_hive=True, **options, environment={
        "LD_PRELOAD": _clock(), "CHAOS_CLOCK": dial,
        "ASAN_OPTIONS": os.environ.get("ASAN_OPTIONS", "") + ":verify_asan_link_order=0"}))
    lake.dial, lake.days = dial, 0
    lake.catalog.create_namespace("ns")
    return lake


def listing(folder):
    return {path: size for path, size in files.below(folder).items() if "/_tarn/" not in path}


def listed_bytes(folder):
    return sum(listing(folder).values())


def judge(table):
    """By PyIceberg's reading of the manifests, for a table without expired snapshots."""
    holder, entries = {}, {}

    def hold(name, snapshots):
        for snapshot in snapshots:
            holder[files.path(snapshot.manifest_list)] = "metadata"
            for manifest in snapshot.manifests(table.io):
                holder[path := files.path(manifest.manifest_path)] = "metadata"
                if path not in entries:  # most snapshots share their manifests
                    entries[path] = manifest.fetch_manifest_entry(table.io)
                for entry in entries[path]:
                    holder[files.path(entry.data_file.file_path)] = name

    hold("history", table.snapshots())
    hold("branches-and-tags", [table.snapshot_by_id(ref.snapshot_id)
                               for ref in table.refs().values()])
    hold("live", [table.current_snapshot()] if table.current_snapshot() else [])
    sums = collections.Counter()
    for path, size in listing(files.path(table.location())).items():
        is_metadata = path.endswith(".metadata.json") or "/_delta_log/" in path
        sums[holder.get(path, "metadata" if is_metadata else "orphans")] += size
    return {name: size for name, size in sums.items() if size}
