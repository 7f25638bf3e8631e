# SPDX-License-Identifier: Apache-2.0
"""A node with the namespace `ns`, and the clients of both formats."""

import atexit
import contextlib
import functools
import json
import os
import subprocess
import time
import uuid

import deltalake
import duckdb
import engines
import pyarrow as pa
import pyarrow.parquet as pq
import requests
import runner
from checksum import lines
from node import TARN, Node, stop_all
from waiting import until

UNITY = "/api/2.1/unity-catalog"
ON = {"delta-log.enabled": "true"}
SHARED = {**ON, "delta-log.writers": "catalog"}


def rows(*ids):
    return pa.table({"id": pa.array(ids, pa.int64()),
                     "name": pa.array([f"n{each % 3}" for each in ids], pa.string())})


def ids(table):
    return sorted(table["id"].to_pylist())


def query(table, where="true"):
    return pa.table(deltalake.QueryBuilder().register("t", table)
                    .execute(f"SELECT * FROM t WHERE {where}").read_all())


def delta_duckdb():
    connection = duckdb.connect(config={"autoinstall_known_extensions": False, "threads": 1})
    engines.load_extensions(connection, ("httpfs", "delta", "unity_catalog"))
    connection.execute("SET TimeZone = 'UTC'")
    return connection


@contextlib.contextmanager
def refused(words):
    """The block must fail with a message that has these words."""
    try:
        yield
    except Exception as error:
        assert words in str(error), f"refused, but with: {error}"
    else:
        raise AssertionError(f"not refused: {words}")


@functools.cache
def _home():
    """Keeps the CLI away from the user's profiles."""
    return runner.of_suite(lambda: runner.scratch("tarn-home-"))


class Lake:
    """`options`: what deltalake needs to reach the warehouse's storage."""

    def __init__(self, uri, warehouse="lake", token=None, options=None):
        self.uri, self.warehouse, self.token = uri, warehouse, token
        self.options = options or {}

    @functools.cached_property
    def catalog(self):
        return engines.pyiceberg_catalog(self.uri, self.warehouse,
                                         **({"token": self.token} if self.token else {}))

    def send(self, method, path, body=None, headers=None):
        bearer = {"Authorization": f"Bearer {self.token}"} if self.token else {}
        return requests.request(method, self.uri + path, json=body, timeout=120,
                                headers=bearer | (headers or {}))

    def call(self, method, path, body=None):
        answer = self.send(method, path, body)
        assert answer.ok, f"{method} {path}: {answer.status_code} {answer.text}"
        return answer.json() if answer.content else None

    def tarn(self, *words):
        """The CLI's output; a failure raises it."""
        environment = {**os.environ, "TARN_URI": self.uri, "TARN_TOKEN": self.token or "",
                       "TARN_WAREHOUSE": self.warehouse, "XDG_CONFIG_HOME": _home()}
        done = subprocess.run([TARN, *words], env=environment, capture_output=True, text=True,
                              timeout=200, check=False, stdin=subprocess.DEVNULL)
        assert done.returncode == 0, done.stdout + done.stderr
        return done.stdout

    def submit(self, kind, name, queue, **members):
        return self.call("POST", "/management/v1/tasks", {
            "kind": kind, "queue": queue, "band": "interactive",
            "input": {"warehouse": self.warehouse, "namespace": ["ns"], "table": name, **members}})

    def task(self, kind, name, queue="catalog", **members):
        """Has a task done; its result."""
        task = self.submit(kind, name, queue, **members)

        def ended():
            found = self.call("GET", f"/management/v1/tasks/{task['id']}")
            assert found["state"] != "parked", found
            return found if found["state"] == "done" else None
        return until(ended, f"{kind} of {name}", 120)["result"]

    def compact(self, name):
        return self.task("compact", name, "tables", **{"rewrite-all": True})

    # --- as Iceberg ---

    def create(self, name, properties=ON, schema=None, **more):
        return self.catalog.create_table(("ns", name), schema or rows().schema,
                                         properties=properties, **more)

    def table(self, name):
        return self.catalog.load_table(("ns", name))

    def commit(self, name, *updates):
        return self.call("POST", f"/v1/{self.warehouse}/namespaces/ns/tables/{name}",
                         {"requirements": [], "updates": updates})

    def set(self, name, properties):
        self.commit(name, {"action": "set-properties", "updates": properties})

    def folder(self, name):
        return self.table(name).location().removeprefix("file://")

    def iceberg_sql(self, text):
        with engines.duckdb_connection(self.uri, self.warehouse) as connection:
            return connection.execute(text).to_arrow_table()

    def as_iceberg(self, name, snapshot=None):
        """to_arrow() fails on files that deltalake has rewritten: docs/compatibility.md."""
        return self.table(name).scan(snapshot_id=snapshot).to_arrow_batch_reader().read_all()

    # --- as Delta ---

    def route(self, name):
        return f"{UNITY}/delta/v1/catalogs/{self.warehouse}/schemas/ns/tables/{name}"

    def delta(self, name, version=None):
        return deltalake.DeltaTable(
            f"uc://{self.warehouse}.ns.{name}", version=version,
            storage_options={"unity_workspace_url": self.uri, "unity_allow_http_url": "true",
                             "unity_access_token": self.token or "none", **self.options})

    def as_delta(self, name, version=None):
        return query(self.delta(name, version))

    def append(self, name, table):
        deltalake.write_deltalake(self.delta(name), table, mode="append")

    def delta_sql(self, text):
        with delta_duckdb() as connection:
            connection.execute(f"CREATE SECRET (TYPE unity_catalog, TOKEN '{self.token or 'none'}',"
                               f" ENDPOINT '{self.uri}', AWS_REGION 'us-east-1')")
            connection.execute(f"ATTACH '{self.warehouse}' AS unity "
                               "(TYPE unity_catalog, DEFAULT_SCHEMA 'ns')")
            return connection.execute(text).to_arrow_table()

    def agree(self, name):
        """Two readers of each format have the same rows; these."""
        found = self.as_iceberg(name)
        for reader, other in (("deltalake", self.as_delta(name)),
                              ("DuckDB", self.delta_sql(f'FROM unity.ns."{name}"')),
                              ("Iceberg in DuckDB", self.iceberg_sql(f'FROM lake.ns."{name}"'))):
            assert lines(other) == lines(found), f"{reader}: {lines(other)}, not {lines(found)}"
        return found

    def until_followed(self, name, version):
        until(lambda: json.loads(self.table(name).properties["delta-log.state"]).get(
            "version", 0) == version, f"{name} follows version {version}")

    def stage(self, name, *actions, ahead=1, info=None):
        """Writes a commit as a Delta client does; the request that asks to ratify it."""
        loaded = self.call("GET", self.route(name))
        version = loaded["latest-table-version"] + ahead
        file = f"{version:020}.{uuid.uuid4()}.json"
        folder = loaded["metadata"]["location"].removeprefix("file://")
        info = {"inCommitTimestamp": int(time.time() * 1000) + 1, "txnId": file, **(info or {})}
        os.makedirs(f"{folder}/_delta_log/_staged_commits", exist_ok=True)
        with open(f"{folder}/_delta_log/_staged_commits/{file}", "w", encoding="utf-8") as out:
            out.writelines(json.dumps(each) + "\n" for each in ({"commitInfo": info}, *actions))
        return {"requirements": [{"type": "assert-table-uuid",
                                  "uuid": loaded["metadata"]["table-uuid"]}],
                "updates": [{"action": "add-commit", "commit": {
                    "version": version, "timestamp": info["inCommitTimestamp"], "file-name": file,
                    "file-size": 1, "file-modification-timestamp": 1}}]}

    def add_action(self, name, table, **options):
        """Writes a data file; its add action."""
        path = f"{self.folder(name)}/part-{uuid.uuid4()}.parquet"
        pq.write_table(table, path, **options)
        return {"add": {"path": os.path.basename(path), "partitionValues": {}, "dataChange": True,
                        "size": os.path.getsize(path),
                        "modificationTime": int(os.path.getmtime(path) * 1000)}}


def actions(folder, version):
    with open(f"{folder}/_delta_log/{version:020}.json", encoding="utf-8") as file:
        return [json.loads(line) for line in file]


def start(*flags):
    node = Node(TARN, os.path.join(runner.scratch("tarn-delta-"), "data"), arguments=flags)
    node.start()
    lake = Lake(node.uri)
    lake.node, lake.root = node, os.path.join(node.data, "warehouse", "lake")
    return lake


@functools.cache
def _shared():
    lake = start("--maintenance", "off")
    atexit.register(stop_all, [lake.node])
    lake.catalog.create_namespace("ns")
    return lake


def shared():
    """The node of all tests that need none of their own."""
    return runner.of_suite(_shared)
