# SPDX-License-Identifier: Apache-2.0
"""What the tests of import and export share: nodes over one lake, the program, and PyIceberg."""

import contextlib
import json
import os
import subprocess
import sys

HERE = os.path.dirname(os.path.abspath(__file__))
ROOT = os.path.dirname(os.path.dirname(HERE))
sys.path.insert(0, os.path.join(ROOT, "test", "support"))

import node as nodes  # noqa: E402
import pyarrow as pa  # noqa: E402
from pyiceberg.catalog.rest import RestCatalog  # noqa: E402
from runner import Skip  # noqa: E402

SCHEMA = pa.schema([pa.field("id", pa.int64(), nullable=False), ("name", pa.string())])


def rows(*ids):
    """A small table of rows with these ids."""
    return pa.Table.from_pylist([{"id": i, "name": f"n{i}"} for i in ids], schema=SCHEMA)


def ids(table):
    """The ids that a scan of the table finds, in order."""
    return sorted(table.scan().to_arrow()["id"].to_pylist())


class World:
    """A folder with a lake in it, and the nodes that share the lake."""

    def __init__(self, binary, folder):
        self.binary, self.folder = os.path.abspath(binary), os.path.realpath(folder)
        self.lake = os.path.join(self.folder, "lake")
        self.nodes, self.servers = [], []
        os.mkdir(self.lake)

    def node(self, name, *arguments):
        """A running node whose warehouse is the shared lake."""
        node = nodes.Node(self.binary, os.path.join(self.folder, name),
                          arguments=["--warehouse", f"lake={self.lake}", *arguments])
        node.start()
        self.nodes.append(node)
        return node

    def catalog(self, uri, name="it"):
        """PyIceberg over a REST catalog."""
        return RestCatalog(name, uri=uri)

    def tarn(self, *words, uri=None, code=0):
        """Runs the program with --json and returns what it says."""
        command = [self.binary, *words, "--json"]
        if uri:
            command += ["--uri", uri]
        done = subprocess.run(command, capture_output=True, text=True, timeout=150, check=False,
                              stdin=subprocess.DEVNULL)
        assert done.returncode == code, \
            f"{' '.join(command)}\n  ended with {done.returncode}:\n{done.stdout}{done.stderr}"
        return json.loads(done.stdout) if done.stdout.strip() else done.stderr

    def reference(self):
        """Iceberg's own REST server over the shared lake; Skip where it cannot run."""
        log = os.path.join(self.folder, "reference.log")
        with open(log, "wb") as errors:
            server = subprocess.Popen(
                [os.path.join(ROOT, "bench", "reference", "run"), "--port", "0", "--dir",
                 self.lake, "--java-opts", "-Xmx512m"],
                stdout=subprocess.PIPE, stderr=errors, text=True, start_new_session=True)
        self.servers.append(server)
        line = server.stdout.readline()
        if not line.startswith("ready "):
            raise Skip("the reference server does not run here: " + nodes.tail(log))
        return line.split()[1]

    def close(self):
        """Ends everything that was started."""
        for server in self.servers:
            server.terminate()
            with contextlib.suppress(subprocess.TimeoutExpired):
                server.wait(30)
        nodes.stop_all(self.nodes)


def outcomes(report):
    """{name: outcome} of a report."""
    return {each["name"]: each["outcome"] for each in report["objects"]}
