# SPDX-License-Identifier: Apache-2.0
"""Debezium in Kafka Connect, on a PostgreSQL of its own. TARN_DEBEZIUM is a folder with their jars
(test/fixtures/formats/README.md)."""

import contextlib
import glob
import os
import shutil
import subprocess
import tempfile
from collections.abc import Iterator

from broker import QUICK_START, Broker
from harness import expect, wait_for
from node import free_ports, tail

JARS = os.environ.get("TARN_DEBEZIUM", "")


def properties(path: str, settings: dict[str, str]) -> str:
    with open(path, "w", encoding="utf-8") as file:
        file.writelines(f"{name}={value}\n" for name, value in settings.items())
    return path


class Source:
    def __init__(self, stack: contextlib.ExitStack) -> None:
        self.stack, self.folder = stack, tempfile.mkdtemp(prefix="tarn-debezium-")
        stack.callback(shutil.rmtree, self.folder, ignore_errors=True)
        self.programs = max(glob.glob("/usr/lib/postgresql/*/bin"))
        self.port, self.rest_port = free_ports(2)
        user = "nobody" if os.getuid() == 0 else None  # PostgreSQL refuses to run as root
        if user:
            shutil.chown(self.folder, user)
        data = os.path.join(self.folder, "data")
        subprocess.run([f"{self.programs}/initdb", "-NU", "postgres", "-E", "UTF8", data],
                       user=user, cwd=self.folder, check=True, capture_output=True)
        self.spawn("postgres", [f"{self.programs}/postgres", "-D", data, "-h", "127.0.0.1",
                                "-k", "", "-p", str(self.port), "-c", "wal_level=logical"], user)
        wait_for(lambda: self.psql("SELECT 1").returncode == 0, "PostgreSQL answers", 120)

    def spawn(self, name: str, command: list[str], user: str | None = None) -> None:
        with open(os.path.join(self.folder, f"{name}.log"), "wb") as log:
            process = subprocess.Popen(command, stdin=subprocess.DEVNULL, stdout=log, stderr=log,
                                       user=user, cwd=self.folder)
        self.stack.callback(process.wait)
        self.stack.callback(process.terminate)

    def psql(self, script: str) -> subprocess.CompletedProcess[str]:
        return subprocess.run(
            [f"{self.programs}/psql", "-XAtq", "-v", "ON_ERROR_STOP=1", "-h", "127.0.0.1", "-U",
             "postgres", "-p", str(self.port)],
            input=script, capture_output=True, text=True, timeout=120, check=False)

    def sql(self, script: str) -> str:
        done = self.psql(script)
        expect(done.returncode == 0, done.stderr)
        return done.stdout.strip()

    def connect(self, broker: Broker, converters: dict[str, dict[str, str]]) -> None:
        """Starts a connector for each prefix of topics. Returns when all have their snapshots."""
        json = "org.apache.kafka.connect.json.JsonConverter"
        files = [properties(f"{self.folder}/worker", {
            "bootstrap.servers": broker.address, "key.converter": json, "value.converter": json,
            "listeners": f"http://127.0.0.1:{self.rest_port}", "plugin.discovery": "only_scan",
            "offset.storage.file.filename": f"{self.folder}/offsets"})]
        for prefix, converter in converters.items():
            files.append(properties(f"{self.folder}/{prefix}", {
                "name": prefix, "topic.prefix": prefix, "slot.name": prefix,
                "connector.class": "io.debezium.connector.postgresql.PostgresConnector",
                "plugin.name": "pgoutput", "database.hostname": "127.0.0.1",
                "database.port": str(self.port), "database.user": "postgres",
                "database.dbname": "postgres", "skipped.operations": "none",
                **{f"{part}.converter{name}": value for name, value in converter.items()
                   for part in ("key", "value")}}))
        self.sql("CREATE PUBLICATION dbz_publication FOR ALL TABLES")
        self.spawn("connect", ["java", "-Xmx512m", *QUICK_START, "-cp", os.path.join(JARS, "*"),
                               "org.apache.kafka.connect.cli.ConnectStandalone", *files])
        active = "SELECT count(*) FROM pg_stat_replication WHERE state = 'streaming'"
        try:
            wait_for(lambda: self.sql(active) == str(len(converters)), "Debezium streams", 180)
        except AssertionError as late:
            raise AssertionError(f"{late}\n{tail(self.folder + '/connect.log', 60)}") from None


@contextlib.contextmanager
def source() -> Iterator[Source]:
    with contextlib.ExitStack() as stack:
        yield Source(stack)
