# SPDX-License-Identifier: Apache-2.0
"""A lake with the clients of both formats."""

import atexit
import contextlib
import functools
import json
import os
import re
import time
import uuid

import deltalake
import engines
import files
import minio
import pyarrow as pa
import runner
from checksum import lines
from lake import Lake, refused
from waiting import until
from world import World

UNITY = "/api/2.1/unity-catalog"
DUCKDB_REFUSAL = "Attach the warehouse as Iceberg"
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


def keys_for(folder):
    """A client that goes by path has keys of its own."""
    return minio.server().environment() if files.is_s3(folder) else None


def delta_at(folder, version=None):
    return deltalake.DeltaTable(folder, version=version, storage_options=keys_for(folder))


def write_at(folder, table, **options):
    deltalake.write_deltalake(folder, table, storage_options=keys_for(folder), **options)


def delta_duckdb(*folders):
    """With keys for the tables in these folders.

    Unity Catalog's API tells no address of a store, and DuckDB would ask Amazon. Of two secrets for
    one folder it takes the one whose name sorts first."""
    connection = engines.duckdb_with(("httpfs", "delta", "unity_catalog"), threads=1)
    connection.execute("SET TimeZone = 'UTC'")
    for number, folder in enumerate(filter(files.is_s3, folders)):
        connection.execute(f"SET s3_endpoint = '{minio.server().address}'")
        connection.execute(
            f"CREATE SECRET \"{number}\" (TYPE s3, KEY_ID '{minio.KEY}', SECRET '{minio.SECRET}', "
            f"ENDPOINT '{minio.server().address}', USE_SSL false, URL_STYLE 'path', "
            f"REGION '{minio.REGION}', SCOPE '{folder}')")
    return connection


class Formats(Lake):
    def rewrite(self, name):
        return self.compact(name, **{"rewrite-all": True})

    # --- as Iceberg ---

    def create(self, name, properties=ON, schema=None, **more):
        return self.catalog.create_table(("ns", name), schema or rows().schema,
                                         properties=properties, **more)

    def as_iceberg(self, name, snapshot=None):
        """to_arrow() fails on files that deltalake rewrote: docs/reference/compatibility.md."""
        return self.table(name).scan(snapshot_id=snapshot).to_arrow_batch_reader().read_all()

    # --- as Delta ---

    def route(self, name):
        return f"{UNITY}/delta/v1/catalogs/{self.warehouse}/schemas/ns/tables/{name}"

    def delta(self, name, version=None):
        address = {"aws_endpoint_url": self.world.store.uri, "aws_allow_http": "true",
                   "aws_region": minio.REGION} if self.world.is_production else {}
        return deltalake.DeltaTable(
            f"uc://{self.warehouse}.{self.namespace}.{name}", version=version,
            storage_options={"unity_workspace_url": self.uri, "unity_allow_http_url": "true",
                             "unity_access_token": self.token or "none", **address})

    def by_path(self, name, table, settings=None, **options):
        """Has deltalake write a table that tarn does not know yet; its folder."""
        write_at(folder := f"{self.root}/theirs/{name}", table, configuration=settings, **options)
        return folder

    def register(self, name, *flags, **options):
        return self.tarn("table", "register", f"ns.{name}",
                         files.url(f"{self.root}/theirs/{name}/_delta_log"), *flags, **options)

    def adopt(self, name, *flags):
        self.register(name, *flags)
        self.tarn("table", "adopt", f"ns.{name}")
        return self.table(name)

    def newest(self, name, kind):
        """The actions of this kind in the newest version."""
        found = map(json.loads, files.read(self.newest_commit(name)).splitlines())
        return [each[kind] for each in found if kind in each]

    def as_delta(self, name, version=None):
        return query(self.delta(name, version))

    def append(self, name, table):
        deltalake.write_deltalake(self.delta(name), table, mode="append")

    def delta_sql(self, text):
        names = re.findall(r'unity\.ns\."?(\w+)', text) if self.world.is_production else []
        with delta_duckdb(*map(self.folder, names)) as connection:
            connection.execute(f"CREATE SECRET (TYPE unity_catalog, TOKEN '{self.token or 'none'}',"
                               f" ENDPOINT '{self.uri}', AWS_REGION 'us-east-1')")
            connection.execute(f"ATTACH '{self.warehouse}' AS unity "
                               "(TYPE unity_catalog, DEFAULT_SCHEMA 'ns')")
            return connection.execute(text).to_arrow_table()

    def agree(self, name, duckdb_is_refused=False):
        """Two readers of each format have the same rows; these."""
        found = self.as_iceberg(name)
        others = {"deltalake": self.as_delta(name),
                  "Iceberg in DuckDB": self.sql(f'FROM lake.ns."{name}"')}
        with refused(DUCKDB_REFUSAL) if duckdb_is_refused else contextlib.nullcontext():
            others["DuckDB"] = self.delta_sql(f'FROM unity.ns."{name}"')
        for reader, other in others.items():
            assert lines(other) == lines(found), f"{reader}: {lines(other)}, not {lines(found)}"
        return found

    def newest_commit(self, name):
        """Its file, once the publisher is done with it and so will not write it again."""
        route = f"/management/v1/warehouse/{self.warehouse}/namespaces/ns/tables/{name}/delta-log"
        version = self.call("GET", route)["version"]
        until(lambda: self.call("GET", route)["written-version"] == version, "a written log", 60)
        return f"{self.folder(name)}/_delta_log/{version:020}.json"

    def until_followed(self, name, version):
        until(lambda: json.loads(self.table(name).properties["delta-log.state"]).get(
            "version", 0) == version, f"{name} follows version {version}")

    def until_behind(self, name, words):
        """Until a load fails with these words."""
        until(lambda: words in self.load(name).json().get("error", {}).get("message", ""),
              f"{name} is refused with: {words}")

    def until_caught_up(self, name):
        until(lambda: self.load(name).ok, f"{name} is served again")

    def load(self, name):
        return self.send("GET", f"/v1/{self.warehouse}/namespaces/ns/tables/{name}")

    def stage(self, name, *actions, ahead=1, info=None):
        """Writes a commit as a Delta client does; the request that asks to ratify it."""
        loaded = self.call("GET", self.route(name))
        version = loaded["latest-table-version"] + ahead
        file = f"{version:020}.{uuid.uuid4()}.json"
        folder = loaded["metadata"]["location"]
        info = {"inCommitTimestamp": int(time.time() * 1000) + 1, "txnId": file, **(info or {})}
        write_log(f"{folder}/_delta_log/_staged_commits/{file}", {"commitInfo": info}, *actions)
        return {"requirements": [{"type": "assert-table-uuid",
                                  "uuid": loaded["metadata"]["table-uuid"]}],
                "updates": [{"action": "add-commit", "commit": {
                    "version": version, "timestamp": info["inCommitTimestamp"], "file-name": file,
                    "file-size": 1, "file-modification-timestamp": 1}}]}

    def add_action(self, name, table, **options):
        """Writes a data file; its add action."""
        path = files.write_parquet(f"{self.folder(name)}/part-{uuid.uuid4()}.parquet", table,
                                   **options)
        return {"add": {"path": os.path.basename(path), "partitionValues": {}, "dataChange": True,
                        "size": files.size(path), "modificationTime": int(time.time() * 1000)}}


def actions(folder, version):
    """A task is complete with its commit, and the leader publishes the Delta version afterwards."""
    file = f"{folder}/_delta_log/{version:020}.json"
    until(lambda: files.exists(file), f"{file} is published")
    return list(map(json.loads, files.read(file).splitlines()))


def write_log(location, *actions):
    files.write(location, "".join(json.dumps(each) + "\n" for each in actions))


def redefine(folder, settings=None, writers=(), readers=(), **metadata_of):
    """Gives version 0 features and column metadata that deltalake cannot set."""
    first = actions(folder, 0)
    for action in first:
        if "protocol" in action and (writers or readers):
            action["protocol"] = {"minReaderVersion": 3, "minWriterVersion": 7,
                                  "readerFeatures": [*readers],
                                  "writerFeatures": [*readers, *writers]}
        if table := action.get("metaData"):
            schema = json.loads(table["schemaString"])
            for field in schema["fields"]:
                field["metadata"] |= metadata_of.get(field["name"], {})
            table["schemaString"] = json.dumps(schema)
            table["configuration"] |= settings or {}
    write_log(f"{folder}/_delta_log/{0:020}.json", *first)


def start(*flags, **options):
    """With the namespace `ns`. The arguments are those of World."""
    lake = Formats(World("--maintenance", "off", *flags, **options))
    lake.catalog.create_namespace("ns")
    return lake


@functools.cache
def _shared():
    lake = start(has_hive=True)
    atexit.register(lake.world.close)
    return lake


def shared():
    """The lake of all tests that need none of their own."""
    return runner.of_suite(_shared)


@functools.cache
def without_window():
    """A warehouse beside the shared one, in which expiries and purges need not wait."""
    lake = shared().new_warehouse("brief", "--history-seconds", "0")
    lake.catalog.create_namespace("ns")
    return lake
