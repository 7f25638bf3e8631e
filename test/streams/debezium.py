# SPDX-License-Identifier: Apache-2.0
"""Debezium in Kafka Connect, on a PostgreSQL or a MariaDB of its own. TARN_DEBEZIUM is a folder
with their jars, and TARN_MARIADB one with Debian's unpacked MariaDB."""

import contextlib
import glob
import os
import shutil
import subprocess
import tempfile
from collections.abc import Iterator

import jvm
from broker import Broker
from harness import expect
from node import free_ports, tail
from waiting import until

JARS = os.environ.get("TARN_DEBEZIUM", "")
MARIADB = os.environ.get("TARN_MARIADB", "")


def properties(path: str, settings: dict[str, str]) -> str:
    with open(path, "w", encoding="utf-8") as file:
        file.writelines(f"{name}={value}\n" for name, value in settings.items())
    return path


class Database:
    """With one process of Kafka Connect."""

    def __init__(self, stack: contextlib.ExitStack) -> None:
        self.stack, self.folder = stack, tempfile.mkdtemp(prefix="tarn-debezium-")
        stack.callback(shutil.rmtree, self.folder, ignore_errors=True)
        self.port, self.rest_port = free_ports(2)
        self.client: list[str] = []
        self.environment: dict[str, str] | None = None
        self.running: dict[str, subprocess.Popen[bytes]] = {}
        self.files: list[str] = []

    def spawn(self, name: str, command: list[str], user: str | None = None) -> None:
        with open(os.path.join(self.folder, f"{name}.log"), "ab") as log:
            self.running[name] = subprocess.Popen(command, stdin=subprocess.DEVNULL, stdout=log,
                                                  stderr=log, user=user, cwd=self.folder)
        self.stack.callback(self.running[name].wait)
        self.stack.callback(self.running[name].terminate)

    def run(self, script: str) -> subprocess.CompletedProcess[str]:
        return subprocess.run(self.client, input=script, capture_output=True, text=True,
                              timeout=120, check=False, env=self.environment)

    def sql(self, script: str) -> str:
        done = self.run(script)
        expect(done.returncode == 0, done.stderr)
        return done.stdout.strip()

    def settings(self, prefix: str, broker: Broker) -> dict[str, str]:
        """Those without which a connector does not start."""
        raise NotImplementedError

    def streaming(self) -> int:
        """How many connectors read the database's log."""
        raise NotImplementedError

    def connect(self, broker: Broker, connectors: dict[str, dict[str, str]]) -> None:
        """Starts a connector for each prefix of topics, with these further settings. Returns when
        all have their snapshots."""
        json = "org.apache.kafka.connect.json.JsonConverter"
        self.files = [properties(f"{self.folder}/worker", {
            "bootstrap.servers": broker.address, "key.converter": json, "value.converter": json,
            "listeners": f"http://127.0.0.1:{self.rest_port}", "plugin.discovery": "service_load",
            "offset.flush.interval.ms": "2000",
            "offset.storage.file.filename": f"{self.folder}/offsets"})]
        for prefix, more in connectors.items():
            self.files.append(properties(f"{self.folder}/{prefix}", {
                "name": prefix, "topic.prefix": prefix, "database.hostname": "127.0.0.1",
                "database.port": str(self.port), **self.settings(prefix, broker), **more}))
        self._start_connect()

    def _start_connect(self) -> None:
        self.spawn("connect", ["java", "-Xmx512m", *jvm.QUICK, "-cp", os.path.join(JARS, "*"),
                               "org.apache.kafka.connect.cli.ConnectStandalone", *self.files])
        try:
            until(lambda: self.streaming() == len(self.files) - 1, "Debezium streams", 180)
        except AssertionError as late:
            raise AssertionError(f"{late}\n{tail(self.folder + '/connect.log', 60)}") from None

    def kill_connect(self) -> None:
        """Starts it again. It then sends its last events once more."""
        until(lambda: os.path.exists(f"{self.folder}/offsets"), "Connect stores offsets", 120)
        self.running["connect"].kill()
        self.running["connect"].wait()
        self._start_connect()


class PostgreSQL(Database):
    def __init__(self, stack: contextlib.ExitStack) -> None:
        super().__init__(stack)
        programs = max(glob.glob("/usr/lib/postgresql/*/bin"))
        user = "nobody" if os.getuid() == 0 else None  # PostgreSQL refuses to run as root
        if user:
            shutil.chown(self.folder, user)
        data = os.path.join(self.folder, "data")
        subprocess.run([f"{programs}/initdb", "-NU", "postgres", "-E", "UTF8", data],
                       user=user, cwd=self.folder, check=True, capture_output=True)
        self.spawn("postgres", [f"{programs}/postgres", "-D", data, "-h", "127.0.0.1",
                                "-k", "", "-p", str(self.port), "-c", "wal_level=logical"], user)
        self.client = [f"{programs}/psql", "-XAtq", "-v", "ON_ERROR_STOP=1", "-h", "127.0.0.1",
                       "-U", "postgres", "-p", str(self.port)]
        until(lambda: self.run("SELECT 1").returncode == 0, "PostgreSQL answers", 120)
        self.sql("CREATE PUBLICATION dbz_publication FOR ALL TABLES")

    def settings(self, prefix: str, broker: Broker) -> dict[str, str]:
        return {"connector.class": "io.debezium.connector.postgresql.PostgresConnector",
                "slot.name": prefix, "plugin.name": "pgoutput", "database.user": "postgres",
                "database.dbname": "postgres"}

    def streaming(self) -> int:
        return int(self.sql("SELECT count(*) FROM pg_stat_replication WHERE state = 'streaming'"))


class MariaDB(Database):
    """Its tables are in the database `public`."""

    def __init__(self, stack: contextlib.ExitStack) -> None:
        super().__init__(stack)
        common = ["--no-defaults", f"--basedir={MARIADB}/usr", f"--datadir={self.folder}/data",
                  "--innodb-log-file-size=8M", *(["--user=root"] if os.getuid() == 0 else [])]
        subprocess.run([f"{MARIADB}/usr/bin/mariadb-install-db", *common, "--skip-test-db",
                        "--auth-root-authentication-method=normal", "--skip-name-resolve"],
                       check=True, capture_output=True)
        self.spawn("mariadb", [f"{MARIADB}/usr/sbin/mariadbd", *common, "--bind-address=127.0.0.1",
                               f"--port={self.port}", f"--socket={self.folder}/socket",
                               "--log-bin=changes", "--binlog-format=ROW", "--server-id=1",
                               "--character-set-server=utf8mb4"])
        self.client = [f"{MARIADB}/usr/bin/mariadb", "--no-defaults", "-NBr", "-h", "127.0.0.1",
                       "-P", str(self.port), "-u", "root", "--default-character-set=utf8mb4"]
        until(lambda: self.run("CREATE DATABASE public").returncode == 0, "MariaDB answers", 120)
        self.client.append("public")

    def settings(self, prefix: str, broker: Broker) -> dict[str, str]:
        return {"connector.class": "io.debezium.connector.mariadb.MariaDbConnector",
                "database.user": "root", "database.password": "", "database.server.id": "2",
                "schema.history.internal.kafka.bootstrap.servers": broker.address,
                "schema.history.internal.kafka.topic": f"history-{prefix}"}

    def streaming(self) -> int:
        return self.sql("SHOW PROCESSLIST").count("Binlog Dump")


@contextlib.contextmanager
def source(kind: type[Database] = PostgreSQL) -> Iterator[Database]:
    with contextlib.ExitStack() as stack:
        yield kind(stack)
