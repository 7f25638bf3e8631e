# SPDX-License-Identifier: Apache-2.0
"""What the tests of import and export share: catalogs over one lake, the program, and PyIceberg."""

import contextlib
import json
import os
import subprocess
import sys

HERE = os.path.dirname(os.path.abspath(__file__))
ROOT = os.path.dirname(os.path.dirname(HERE))
sys.path.insert(0, os.path.join(ROOT, "test", "support"))

import minio  # noqa: E402
import node as nodes  # noqa: E402
import pyarrow as pa  # noqa: E402
from pyiceberg.catalog.rest import RestCatalog  # noqa: E402
import runner  # noqa: E402
from world import World  # noqa: E402

SCHEMA = pa.schema([pa.field("id", pa.int64(), nullable=False), ("name", pa.string())])


def rows(*ids):
    """A small table of rows with these ids."""
    return pa.Table.from_pylist([{"id": i, "name": f"n{i}"} for i in ids], schema=SCHEMA)


def ids(table):
    """The ids that a scan of the table finds, in order."""
    return sorted(table.scan().to_arrow()["id"].to_pylist())


class Catalogs:
    """Several catalogs whose warehouse is one place, `lake`."""

    def __init__(self, is_production):
        self.is_production, self.binary = is_production, nodes.TARN
        self.folder = os.path.realpath(runner.scratch("tarn-import-"))
        self.lake = f"{minio.server().new_bucket() if is_production else self.folder}/lake"
        self.worlds, self.servers = [], []

    def start(self, name, *flags):
        """A further tarn."""
        os.makedirs(folder := f"{self.folder}/{name}", exist_ok=True)
        self.worlds.append(World("--worker", "off" if self.is_production else "auto", *flags,
                                 is_production=self.is_production, root=self.lake, folder=folder))
        return self.worlds[-1]

    def catalog(self, uri, name="it"):
        """PyIceberg over a REST catalog."""
        tokens = [{"token": each.token} for each in self.worlds if each.uri == uri and each.token]
        return RestCatalog(name, uri=uri, **(tokens[0] if tokens else {}))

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
            raise runner.Skip("the reference server does not run here: " + nodes.tail(log))
        return line.split()[1]

    def close(self):
        """Ends everything that was started."""
        for server in self.servers:
            server.terminate()
            with contextlib.suppress(subprocess.TimeoutExpired):
                server.wait(30)
        for world in self.worlds:
            world.close()


def in_a_folder(test):
    """Marks a test that needs local files, or the data folder of a single node."""
    test.in_a_folder = True
    return test


def outcomes(report):
    """{name: outcome} of a report."""
    return {each["name"]: each["outcome"] for each in report["objects"]}
