# SPDX-License-Identifier: Apache-2.0
"""Spark, Trino and Flink, each started with the settings that `tarn connect` prints.

Each has one catalog for each login, and takes one statement at a time.
"""

import contextlib
import dataclasses
import glob
import os
import re
import subprocess
import sys
import time
from pathlib import Path
from typing import Any

import requests

from node import free_ports, http_status, tail
from scenarios import flink, spark, trino

Rows = list[tuple[Any, ...]]
TIMEOUT_S = 300


@dataclasses.dataclass(frozen=True)
class Login:
    """One of tarn's own tokens, or what fills the blanks of the settings for a provider."""

    name: str
    subject: str
    token: str = ""
    blanks: dict[str, str] = dataclasses.field(default_factory=dict)

    @property
    def catalog(self) -> str:
        """The name of its catalog in an engine."""
        return self.name.replace("-", "_")

    def settings(self, printed: str, setting: str, remark: str, token_key: str) -> dict[str, str]:
        """Reads the output of `tarn connect`. Both patterns find a key and a value: `setting` in
        the text, and `remark` in the comments that say what replaces the token."""
        found = dict(re.findall(setting, printed, re.M))
        assert token_key in found, printed
        if self.token:
            return {**found, token_key: self.token}
        del found[token_key]
        instead = printed[printed.index("With an identity provider"):]
        found.update((key, self.blanks.get(value, value))
                     for key, value in re.findall(remark, instead, re.M))
        assert set(self.blanks.values()) <= set(found.values()), printed
        return found


class Engine:
    """`at_end` stops it. A statement that fails raises an exception with the engine's message."""

    scenario: Any
    version = ""
    list_namespaces = "SHOW SCHEMAS FROM {}"
    add_column = "ALTER TABLE {} ADD COLUMN amount BIGINT"
    remove_rows = "DELETE FROM {} WHERE id = 1"
    impossible: dict[str, str] = {}  # why a login of this name cannot work

    def __init__(self, printed: str, logins: list[Login], folder: Path,
                 at_end: contextlib.ExitStack) -> None:
        raise NotImplementedError

    def connect(self, login: Login) -> None:
        """Called when the login has a grant; without any, it does not see the warehouse."""

    def sql(self, text: str) -> Rows:
        """The rows of a statement, sorted."""
        raise NotImplementedError


class Spark(Engine):
    """One session."""

    scenario = spark

    def __init__(self, printed: str, logins: list[Login], folder: Path,
                 at_end: contextlib.ExitStack) -> None:
        sys.path.append(os.path.join(spark.HOME, "python"))
        from pyspark.sql import SparkSession
        settings = {**spark.QUICK, "spark.jars": ",".join(glob.glob(f"{spark.HOME}/jars/*.jar")),
                    "spark.sql.warehouse.dir": str(folder / "warehouse"),
                    "spark.local.dir": str(folder / "local")}
        root = "spark.sql.catalog.lake"
        for login in logins:
            for key, value in login.settings(printed, r"--conf (\S+?)=(\S+)",
                                             r" ([a-z0-9-]+)=(\S+)", f"{root}.token").items():
                whole = key if key.startswith("spark.") else f"{root}.{key}"
                settings[whole.replace(root, f"spark.sql.catalog.{login.catalog}")] = value
        settings["spark.sql.defaultCatalog"] = logins[0].catalog
        self.session = SparkSession.builder.master("local[1]").config(map=settings).getOrCreate()
        java = self.session.sparkContext._gateway.proc
        for end in (java.wait, java.kill, self.session.stop):
            at_end.callback(end)
        self.session.sparkContext.setLogLevel("OFF")
        self.version = self.session.version

    def sql(self, text: str) -> Rows:
        return sorted(tuple(row) for row in self.session.sql(text).collect())


class Trino(Engine):
    """One server."""

    scenario = trino
    version = trino.Server.version
    impossible = {"oidc-provider": "it sends a token along with its secret, which is refused"}

    def __init__(self, printed: str, logins: list[Login], folder: Path,
                 at_end: contextlib.ExitStack) -> None:
        self.server = trino.Server(str(folder), {
            login.catalog: {**login.settings(
                printed, r"^([\w.-]+)=(\S+)$", r"^#   ([\w.-]+)=(\S+)$",
                "iceberg.rest-catalog.oauth2.token"), **trino.LOCAL_FOLDERS}
            for login in logins})
        at_end.callback(self.server.close)

    def sql(self, text: str) -> Rows:
        return list(self.server.sql(text))


class Flink(Engine):
    """One session of the SQL gateway, because the client ends a script at the first refusal."""

    scenario = flink
    version = flink.Engine.version
    list_namespaces = "SHOW DATABASES FROM {}"
    add_column = "ALTER TABLE {} ADD amount BIGINT"
    remove_rows = "INSERT OVERWRITE {} VALUES (9)"  # Iceberg's connector has no DELETE

    def __init__(self, printed: str, logins: list[Login], folder: Path,
                 at_end: contextlib.ExitStack) -> None:
        self.start(folder, at_end)
        opened = self.call("/v2/sessions", {"properties": {"table.dml-sync": "true"}})
        self.session = f"/v2/sessions/{opened['sessionHandle']}"
        self.printed = printed

    def connect(self, login: Login) -> None:
        pair = r"'([\w.-]+)' = '([^']*)'"
        settings = login.settings(self.printed, f"^  {pair}", f"(?<!^ ) {pair}", "token")
        listed = ", ".join(f"'{key}' = '{value}'" for key, value in settings.items())
        self.sql(f"CREATE CATALOG IF NOT EXISTS {login.catalog} WITH ({listed})")

    def start(self, folder: Path, at_end: contextlib.ExitStack) -> None:
        """Returns when the gateway answers."""
        (self.port,) = free_ports(1)
        flink.configure(folder / "conf", folder)
        command = flink.java("org.apache.flink.table.gateway.SqlGateway",
                             "-Dsql-gateway.endpoint.rest.address=127.0.0.1",
                             "-Dsql-gateway.endpoint.rest.bind-address=127.0.0.1",
                             f"-Dsql-gateway.endpoint.rest.port={self.port}")
        with (folder / "log").open("wb") as log:
            process = at_end.enter_context(subprocess.Popen(
                command, env={**os.environ, "FLINK_CONF_DIR": str(folder / "conf")}, cwd=folder,
                stdin=subprocess.DEVNULL, stdout=log, stderr=log))
        at_end.callback(process.kill)
        deadline = time.monotonic() + TIMEOUT_S
        while http_status(self.port, "/v2/info") != 200:
            if process.poll() is not None or time.monotonic() > deadline:
                raise RuntimeError(f"Flink did not start:\n{tail(folder / 'log')}")
            time.sleep(0.2)

    def call(self, path: str, body: Any = None) -> Any:
        """A POST of the body, or a GET."""
        answer = requests.request("GET" if body is None else "POST",
                                  f"http://127.0.0.1:{self.port}{path}", json=body,
                                  timeout=TIMEOUT_S)
        if not answer.ok:
            raise RuntimeError("\n".join(answer.json()["errors"]))
        return answer.json()

    def sql(self, text: str) -> Rows:
        operation = self.call(f"{self.session}/statements", {"statement": text})["operationHandle"]
        path = f"{self.session}/operations/{operation}/result/0"
        rows: Rows = []
        deadline = time.monotonic() + TIMEOUT_S
        while path:
            assert time.monotonic() < deadline, f"no end of {text}"
            page = self.call(path)
            rows += [tuple(row["fields"]) for row in page.get("results", {}).get("data", [])]
            path = page.get("nextResultUri")
            time.sleep(0.05)
        return sorted(rows)
