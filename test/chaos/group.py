# SPDX-License-Identifier: Apache-2.0
"""The cluster that chaos is made with: tarn with a disk, links and clocks of its own."""

import fcntl
import os
import struct
import time

import nemesis
import nodes
import proxy

FS_IOC_SHUTDOWN, NO_LOG_FLUSH = 0x8004587D, b"\x02\0\0\0"
HERE = os.path.dirname(os.path.abspath(__file__))
SERVE_S, WHOLE_S, EQUAL_S = 60, 120, 60


class Disk:
    """A small ext4 of its own for all nodes, in a file."""

    def __init__(self, folder, megabytes):
        self.image, self.mount = os.path.join(folder, "disk"), os.path.join(folder, "mount")
        with open(self.image, "wb") as image:
            image.truncate(megabytes << 20)
        nodes.run("mkfs.ext4", "-q", "-F", self.image)
        os.mkdir(self.mount)
        nodes.run("mount", "-o", "loop", self.image, self.mount)

    def cut(self):
        """FS_IOC_SHUTDOWN: from now on every call on it fails."""
        folder = os.open(self.mount, os.O_RDONLY | os.O_DIRECTORY)
        try:
            fcntl.ioctl(folder, FS_IOC_SHUTDOWN, NO_LOG_FLUSH)
        finally:
            os.close(folder)

    def remount(self):
        """As after a restart of the machine: the journal is replayed."""
        nodes.run("umount", self.mount)
        nodes.run("mount", "-o", "loop", self.image, self.mount)

    def close(self):
        """Removes it; a process that was just killed may hold it a little longer."""
        for _ in range(50):
            if nodes.run("umount", self.mount, check=False).returncode == 0:
                break
            time.sleep(0.1)


def clock_library():
    """The clock that can be moved, compiled when its source is newer."""
    source, made = os.path.join(HERE, "clock.c"), nodes.BUILD / "clock.so"
    if not made.exists() or made.stat().st_mtime < os.stat(source).st_mtime:
        fresh = nodes.BUILD / f"clock.so.{os.getpid()}"
        nodes.run(os.environ.get("CC", "gcc"), "-std=gnu11", "-D_GNU_SOURCE", "-O2", "-Wall",
                  "-Wextra", "-shared", "-fPIC", source, "-o", str(fresh), "-ldl")
        fresh.replace(made)
    return str(made)


class ClockedNode(nodes.Member):
    """A node whose wall clock can be moved."""

    def __init__(self, cluster, index, folder):
        super().__init__(cluster, index, folder)
        self.clock = f"{folder}/{self.name}.clock"

    def prepare_clock(self):
        """From its next start on."""
        self.set_clock(0)
        self.environment = {**os.environ, "LD_PRELOAD": clock_library(), "CHAOS_CLOCK": self.clock}

    def set_clock(self, seconds):
        """How far it is from the true time."""
        with open(self.clock, "r+b" if os.path.exists(self.clock) else "wb") as out:
            out.write(struct.pack("=q", int(seconds * 1e9)))


class Group(nodes.TarnCluster):
    """tarn's processes with what the nemeses named need."""

    node_class = ClockedNode

    def __init__(self, names, disk, **rest):
        # A small log makes snapshots, and their way to nodes that come back, part of every run.
        super().__init__(options=["--snapshot-after", "1MiB", "--limits.disk-reserve", "16MiB"],
                         namespaces=bool(nemesis.NEEDS_SPACES & names), **rest)
        self.disk, self.proxies = disk, None
        if nemesis.NEEDS_PROXIES & names:
            self.proxies = proxy.Proxies([node.peer_port for node in self.nodes])
            for node, gate in zip(self.nodes, self.proxies.gates):
                node.dialled = f"127.0.0.1:{gate.port}"
        if nemesis.NEEDS_CLOCK & names:
            for node in self.nodes:
                node.prepare_clock()

    def close(self):
        super().close()
        if self.proxies:
            self.proxies.close()

    def serves(self):
        """A write through every node in time, whatever clients do."""
        for node in self.nodes:
            end = time.monotonic() + SERVE_S
            while not nodes.probe("put", "--keys", 1, node.endpoint)[0]["ok"]:
                if time.monotonic() > end:
                    raise nodes.Untrue(f"{node.name} takes no writes {SERVE_S} s after everything "
                                       f"was healed: {node.admin()[1]}", self.tails())
                time.sleep(0.1)

    def equal(self):
        """The same state on all nodes, while nobody writes."""
        end, rows = time.monotonic() + EQUAL_S, []
        while time.monotonic() < end:
            rows = [node.admin()[1] for node in self.nodes]
            wrong = [row for row in rows if row and (row["diverged"] or row["failed"])]
            if wrong:
                raise nodes.Untrue(f"a node has given up: {wrong}", self.tails())
            if all(rows) and all(row["ready"] for row in rows) and \
                    len({row["applied-index"] for row in rows}) == 1:
                if len({row["digest"] for row in rows}) == 1:
                    return
                raise nodes.Untrue(f"states differ at index {rows[0]['applied-index']}: "
                                   f"{[row['digest'] for row in rows]}")
            time.sleep(0.05)
        raise nodes.Untrue(f"not equal in {EQUAL_S} s: {rows}", self.tails())


def signal_all(processes, number):
    """A signal to all that run."""
    for process in processes:
        if process.poll() is None:
            process.send_signal(number)
