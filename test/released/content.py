# SPDX-License-Identifier: Apache-2.0
"""What a user does in a month, so that a data folder holds something of everything."""

import contextlib
import datetime
import decimal
import json
import os
import subprocess
import tempfile
import time
import uuid
from typing import Any

import deltalake
import pyarrow as pa
import pyarrow.parquet as pq
from folders import Node
from pyiceberg.catalog.rest import RestCatalog
from pyiceberg.partitioning import PartitionField, PartitionSpec
from pyiceberg.schema import Schema
from pyiceberg.table.sorting import SortField, SortOrder
from pyiceberg.transforms import (BucketTransform, DayTransform, HourTransform, IdentityTransform,
                                  MonthTransform, Transform, TruncateTransform, VoidTransform,
                                  YearTransform)
from pyiceberg.types import (DoubleType, LongType, NestedField, StringType, TimestampType,
                             TimestamptzType)
from wire import bytes_text, etcd, exchange, quoted

import hms
import files
from broker import Broker
from engines import duckdb_connection
from pulsar_broker import LIBRARY, Pulsar
from timeline import Table

SECRET = "never+shown/again=="
SIGNING = "whsec_c2VjcmV0IG9mIHRoZSB3ZWJob29rIQ=="
# An address of this machine alone: nothing answers there while folders are made, and the suite's
# receivers come there.
AWAY = "127.46.4.9"
READER = "released-reader"  # an engine that only `erasures` names
LONG: dict[str, Any] = {"type": "struct", "fields": [
    {"id": 1, "name": "id", "required": True, "type": "long"},
    {"id": 2, "name": "name", "required": False, "type": "string"}]}


def say(text: str) -> None:
    """Progress, for whoever waits."""
    print(time.strftime("%H:%M:%S"), text, flush=True)


def struct(*fields: tuple[str, str]) -> dict[str, Any]:
    """A schema of optional columns, each a name and a type."""
    return {"type": "struct", "fields": [
        {"id": i, "name": name, "required": False, "type": kind}
        for i, (name, kind) in enumerate(fields, 1)]}


class Maker:
    """One node and its clients."""

    def __init__(self, binary: str, node: Node, root: str) -> None:
        self.binary, self.node, self.root = binary, node, root
        self.uri = f"http://{node.address}"

    def cli(self, *arguments: str, text: str | None = None, **environment: str) -> str:
        """A command that has to work; what it printed."""
        done = subprocess.run([self.binary, *arguments], input=text, capture_output=True,
                              text=True, env={**os.environ, "TARN_URI": self.uri, **environment},
                              check=False, timeout=120)
        if done.returncode != 0:
            raise RuntimeError(f"tarn {' '.join(arguments)}: {done.returncode} {done.stderr}")
        return done.stdout

    def ask(self, method: str, path: str, body: Any = None) -> Any:
        """A request that has to succeed."""
        answer = exchange(self.node.address, method, path, body)
        if answer.status >= 300:
            raise RuntimeError(f"{method} {path}: {answer.status} {answer.body[:600]!r}")
        return answer.json

    def commit(self, table: tuple[str, ...], *updates: dict[str, Any],
               warehouse: str = "lake") -> None:
        """Raw updates of a table, given as (namespace levels..., name)."""
        *levels, name = table
        self.ask("POST", f"/v1/{warehouse}/namespaces/{quoted(*levels)}/tables/{quoted(name)}",
                 {"requirements": [], "updates": list(updates)})

    def etcdctl(self, *arguments: str) -> None:
        """As a user of etcd types it."""
        subprocess.run(["etcdctl", "--endpoints", self.node.address, *arguments],
                       stdout=subprocess.DEVNULL, env={**os.environ, "ETCDCTL_API": "3"},
                       check=True, timeout=60)


def namespaces(m: Maker) -> None:
    """Nested ones, with properties and odd names."""
    m.cli("ns", "create", "shop", "-p", "owner=Åse", "-p", "comment=orders, and what belongs there")
    m.cli("ns", "set", "shop", "comment=orders", "retention=90 days", "--remove", "owner")
    for name in ("shop.eu", "shop.eu.north", "parts", "views", "kept", '"with.dot"',
                 '"with.dot"."a b"', '"quo""te"', "UPPER", "upper", "Ünï💧", '"50%/+#?&=;"',
                 '" edges "'):
        m.cli("ns", "create", name)
    m.ask("POST", "/v1/lake/namespaces", {"namespace": ["n" * 450], "properties": {
        "long": "x" * 2000, "empty": "", "json": '{"a": ["b"]}', "ünï": "💧",
        "line": "a\nb\tc"}})
    for depth in range(1, 13):
        m.ask("POST", "/v1/lake/namespaces", {"namespace": [f"d{i}" for i in range(1, depth + 1)]})


def rows(first: int, count: int = 3) -> pa.Table:
    """A few rows as the orders have them."""
    ids = range(first, first + count)
    return pa.table({"id": pa.array(ids, pa.int64()),
                     "country": ["NO" if i % 2 else "SE" for i in ids],
                     "amount": pa.array([i * 1.5 for i in ids], pa.float64())})


def tables(catalog: RestCatalog) -> None:
    """Format versions, schemas and specs that changed, tags, branches, deletes."""
    for version in ("1", "2"):
        table = catalog.create_table(("shop", f"v{version}"), schema=rows(0).schema,
                                     properties={"format-version": version, "made.by": "pyiceberg"})
        table.append(rows(0))
        table.append(rows(3))
        table.delete("id = 4")
    upgraded = catalog.create_table(("shop", "upgraded"), schema=rows(0).schema,
                                    properties={"format-version": "1"})
    upgraded.append(rows(0))
    with upgraded.transaction() as change:
        change.upgrade_table_version(2)
    upgraded.append(rows(10))

    changed = catalog.create_table(("shop", "eu", "changed"), schema=pa.schema([
        pa.field("id", pa.int32(), nullable=False), pa.field("price", pa.float32()),
        pa.field("gone", pa.string()), pa.field("old", pa.string()),
        pa.field("at", pa.struct([pa.field("x", pa.int32()), pa.field("y", pa.int32())])),
        pa.field("tags", pa.list_(pa.string())),
        pa.field("map", pa.map_(pa.string(), pa.int64()))]))
    first = {"id": pa.array([1, 2], pa.int32()), "price": pa.array([1.5, None], pa.float32()),
             "gone": ["a", "b"], "old": ["c", None], "at": [{"x": 1, "y": 2}, None],
             "tags": [["a", "b"], []], "map": [[("k", 1)], None]}
    changed.append(pa.table(first, schema=changed.schema().as_arrow()))
    with changed.update_schema(allow_incompatible_changes=True) as change:
        change.add_column("note", StringType(), doc="said on the phone")
        change.add_column(("at", "z"), LongType())
        change.rename_column("old", "new name")
        change.delete_column("gone")
        change.update_column("id", field_type=LongType())
        change.update_column("price", field_type=DoubleType(), doc="with tax")
        change.move_first("note")
    with changed.update_schema() as change:
        change.set_identifier_fields("id")
    changed.append(pa.table({
        "note": ["hello"], "id": pa.array([1 << 40], pa.int64()), "price": [2.25],
        "new name": ["d"], "at": [{"x": 5, "y": 6, "z": 1 << 50}], "tags": [None],
        "map": [[("k", 2), ("l", 3)]]}, schema=changed.schema().as_arrow()))


def everything_typed(m: Maker, catalog: RestCatalog) -> None:
    """Each type of format version 2; those of version 3 with defaults, and rows."""
    day = datetime.date(2026, 1, 31)
    noon = datetime.datetime(2026, 1, 31, 12, 0, 0, 123456)
    typed = pa.table({
        "boolean": [True, None], "int": pa.array([-1, 1], pa.int32()),
        "long": pa.array([-(1 << 63), (1 << 63) - 1], pa.int64()),
        "float": pa.array([0.1, None], pa.float32()), "double": [1e300, -0.0],
        "decimal": pa.array([decimal.Decimal("12345678901234567890.12345"), None],
                            pa.decimal128(38, 5)),
        "date": pa.array([day, datetime.date(1583, 1, 1)], pa.date32()),
        "time": pa.array([noon.time(), None], pa.time64("us")),
        "timestamp": pa.array([noon, None], pa.timestamp("us")),
        "timestamptz": pa.array([noon, None], pa.timestamp("us", "UTC")),
        "string": ["💧\n\0", ""], "binary": pa.array([b"\0\xff", b""], pa.binary()),
        "fixed": pa.array([b"abcd", None], pa.binary(4)),
        "uuid": pa.array([uuid.UUID(int=7).bytes, None], pa.binary(16))})
    catalog.create_table(("parts", "types"), schema=typed.schema).append(typed)
    kinds = ["timestamp_ns", "timestamptz_ns", "variant", "unknown", "geometry",
             "geography", "uuid", "fixed[16]", "decimal(9,2)"]
    fields = [{"id": 1, "name": "id", "required": True, "type": "long"},
              {"id": 2, "name": "defaulted", "required": True, "type": "int", "doc": "has defaults",
               "initial-default": 7, "write-default": 8}]
    fields += [{"id": 3 + i, "name": f"c{i}", "required": False, "type": kind}
               for i, kind in enumerate(kinds)]
    m.ask("POST", "/v1/lake/namespaces/parts/tables", {
        "name": "types3", "schema": {"type": "struct", "fields": fields},
        "properties": {"format-version": "3"}})
    m.ask("POST", "/v1/lake/namespaces/parts/tables", {
        "name": "geo", "properties": {"format-version": "3"}, "schema": struct(
            ("a", "geography(OGC:CRS84, spherical)"), ("b", "geometry(srid:3857)"))})
    m.commit(("parts", "types3"), {"action": "add-encryption-key", "encryption-key": {
        "key-id": "k1", "encrypted-key-metadata": "a2V5", "encrypted-by-id": "root",
        "properties": {"a": "b"}}})


def partitioned(catalog: RestCatalog) -> None:
    """Every transform, and specs that changed."""
    kinds: list[tuple[str, Transform]] = [
        ("id", BucketTransform(4)), ("city", IdentityTransform()), ("name", TruncateTransform(2)),
        ("a", YearTransform()), ("b", MonthTransform()), ("c", DayTransform()),
        ("d", HourTransform()), ("e", VoidTransform())]
    types = {"id": LongType(), "city": StringType(), "name": StringType(), "e": TimestamptzType()}
    schema = Schema(*(NestedField(i + 1, name, types.get(name, TimestampType()), required=False)
                      for i, (name, _) in enumerate(kinds)))
    spec = PartitionSpec(*(PartitionField(i + 1, 1000 + i, transform, f"{name}_part")
                           for i, (name, transform) in enumerate(kinds)))
    order = SortOrder(SortField(source_id=2, transform=IdentityTransform()),
                      SortField(source_id=1, transform=BucketTransform(4)))

    def some(first: int) -> pa.Table:
        ids = list(range(first, first + 3))
        at = [datetime.datetime(2020 + i % 7, 1 + i % 12, 1 + i % 28, i % 24) for i in ids]
        return pa.table({"id": pa.array(ids, pa.int64()), "city": ["Oslo", "Århus", None],
                         "name": [f"{i:03}x" for i in ids], "a": at, "b": at, "c": at, "d": at,
                         "e": at}, schema=schema.as_arrow())
    table = catalog.create_table(("parts", "every"), schema=schema, partition_spec=spec,
                                 sort_order=order)
    table.append(some(0))
    with table.update_spec() as change:
        change.remove_field("id_part")
        change.remove_field("name_part")
        change.remove_field("d_part")
        change.add_field("id", BucketTransform(8), "id_eight")
        change.rename_field("city_part", "town")
    table.append(some(3))
    with table.update_sort_order() as change:
        change.desc("id", IdentityTransform())
    table.append(some(6))
    old = catalog.create_table(("parts", "old"), schema=schema, properties={"format-version": "1"},
                               partition_spec=PartitionSpec(spec.fields[1], spec.fields[5]))
    old.append(some(0))
    with old.update_spec() as change:
        change.remove_field("city_part")
    old.append(some(3))


def history(m: Maker, catalog: RestCatalog, count: int) -> None:
    """Many snapshots, with tags and branches that keep some."""
    table = catalog.create_table(("shop", "orders"), schema=rows(0).schema, properties={
        "write.metadata.previous-versions-max": "4",
        "write.metadata.delete-after-commit.enabled": "true",
        "commit.manifest-merge.enabled": "true", "commit.manifest.min-count-to-merge": "10",
        "note": "ünï 💧", "empty": ""})
    for i in range(count - 4):
        table.append(rows(i, 1))
    table.delete("id = 5")
    table.overwrite(rows(1000, 1), overwrite_filter="id = 7")
    snapshots = table.metadata.snapshots
    table.manage_snapshots().create_tag(snapshots[9].snapshot_id, "tenth") \
        .create_tag(snapshots[count // 3].snapshot_id, "third", max_ref_age_ms=10 ** 12) \
        .create_branch(snapshots[count * 2 // 3].snapshot_id, "audit", max_snapshot_age_ms=10 ** 12,
                       min_snapshots_to_keep=3).commit()
    table.append(rows(2000, 2), branch="audit")
    table = catalog.load_table(("shop", "orders"))
    assert len(table.metadata.snapshots) >= count, len(table.metadata.snapshots)
    last = table.metadata.current_snapshot_id
    blob = {"type": "apache-datasketches-theta-v1", "snapshot-id": last, "sequence-number": 1,
            "fields": [1], "properties": {"ndv": "298"}}
    m.commit(("shop", "orders"),
             {"action": "set-partition-statistics", "partition-statistics": {
                 "snapshot-id": last, "statistics-path": f"{table.location()}/metadata/p.parquet",
                 "file-size-in-bytes": 42}},
             {"action": "set-statistics", "snapshot-id": last, "statistics": {
                 "snapshot-id": last, "statistics-path": f"{table.location()}/metadata/s.puffin",
                 "file-size-in-bytes": 4200, "file-footer-size-in-bytes": 42,
                 "blob-metadata": [blob]}})


def expired(m: Maker, catalog: RestCatalog) -> None:
    """An expiry that has taken a part of a pack; the files wait for the end of their grace time."""
    table = catalog.create_table(("shop", "expired"), schema=rows(0).schema, properties={
        "write.metadata.previous-versions-max": "1",
        "write.metadata.delete-after-commit.enabled": "true"})
    for i in range(42):
        table.append(rows(i, 1))
    m.cli("table", "expire", "shop.expired", "--older-than", "1ms", "--keep", "25",
          "--below-window", "--yes")


def duckdb_tables(m: Maker) -> None:
    """Delete files beside data files, in versions 2 and 3, as DuckDB writes them."""
    for version in (2, 3):
        m.ask("POST", "/v1/lake/namespaces/shop/tables", {
            "name": f"deletes{version}", "schema": struct(("id", "long"), ("name", "string")),
            "properties": {"format-version": str(version), "write.delete.mode": "merge-on-read",
                           "write.update.mode": "merge-on-read"}})
        with duckdb_connection(m.uri, "lake") as sql:
            table = f"lake.shop.deletes{version}"
            sql.execute(f"INSERT INTO {table} SELECT i, 'n' || i FROM range(20) t(i)")
            sql.execute(f"DELETE FROM {table} WHERE id % 5 = 0")
            sql.execute(f"UPDATE {table} SET name = 'changed' WHERE id = 7")
            sql.execute(f"INSERT INTO {table} VALUES (100, NULL)")


def view_version(number: int, *texts: tuple[str, str]) -> dict[str, Any]:
    """A version with one text for each dialect."""
    return {"version-id": number, "timestamp-ms": int(time.time() * 1000), "schema-id": 0,
            "summary": {"engine-name": "spark", "engine-version": "4.1"},
            "default-catalog": "lake", "default-namespace": ["shop"],
            "representations": [{"type": "sql", "sql": sql, "dialect": dialect}
                                for dialect, sql in texts]}


def views(m: Maker) -> None:
    """With several versions, dialects and schemas; renamed, dropped, protected."""
    at = "/v1/lake/namespaces/views/views"
    for name in ("totals", "renamed", "dropped", "kept", "Ünï view/%"):
        m.ask("POST", at, {
            "name": name, "schema": LONG, "properties": {"comment": "ünï", "n": name},
            "view-version": view_version(1, ("spark", "SELECT id, name FROM orders"))})
    for number in range(2, 6):
        wide = {**LONG, "fields": LONG["fields"] + [
            {"id": 2 + number, "name": f"c{number}", "required": False, "type": "double"}]}
        m.ask("POST", f"{at}/totals", {"requirements": [], "updates": [
            {"action": "add-schema", "schema": wide},
            {"action": "add-view-version", "view-version": {**view_version(
                number, ("spark", f"SELECT *, {number} FROM `orders`"),
                ("trino", f'SELECT *, {number} FROM "orders"')), "schema-id": -1}},
            {"action": "set-current-view-version", "view-version-id": -1},
            {"action": "set-properties", "updates": {"changed": str(number)}}]})
    m.cli("view", "rename", "views.renamed", "shop.eu.moved")
    m.cli("view", "drop", "views.dropped", "--yes")


def warehouses(m: Maker) -> None:
    """A second one on disk, one on S3 whose secrets are sealed, one made as Polaris' tools do."""
    m.cli("warehouse", "update", "lake", "--undrop-seconds", "316224000")
    m.cli("warehouse", "create", "plain", "--layout", "plain", "--shared-locations", "on",
          "--scan-planning", "server", "--publish", "async")
    profile = {"region": "eu-north-1", "endpoint": f"http://{AWAY}:22199", "path-style": True,
               "allow-private-endpoint": True, "access-key-id": "AKexample",
               "secret-access-key": SECRET, "session-token": "token+" + SECRET,
               "credentials": "static", "remote-signing": True, "sse": "AES256"}
    m.cli("warehouse", "create", "cold", "s3://bucket/cold", "--storage", "-", "--publish", "async",
          "--undrop-seconds", "604800", text=json.dumps(profile))
    m.cli("warehouse", "update", "cold", "-p", "storage-class=STANDARD_IA")
    keyless = {"identity": "node", "role-arn": "arn:aws:iam::123456789012:role/keyless",
               "endpoint": f"http://{AWAY}:22199", "allow-private-endpoint": True,
               "credentials": "sts", "requester-pays": True, "sse": "aws:kms:dsse"}
    m.cli("warehouse", "create", "keyless", "s3://bucket/keyless", "--storage", "-",
          text=json.dumps(keyless))
    m.ask("POST", "/v1/cold/namespaces", {"namespace": ["frozen"]})
    m.ask("POST", "/v1/cold/namespaces/frozen/tables", {"name": "t", "schema": LONG})
    for value in ("1", "2"):
        m.commit(("frozen", "t"), {"action": "set-properties", "updates": {"n": value}},
                 warehouse="cold")
    m.ask("POST", "/api/management/v1/catalogs", {"catalog": {
        "type": "INTERNAL", "name": "polar", "properties": {
            "default-base-location": f"file://{m.root}/polar"},
        "storageConfigInfo": {"storageType": "FILE", "allowedLocations": []}}})
    for name in ("plain", "polar"):
        m.ask("POST", f"/v1/{name}/namespaces", {"namespace": ["a"]})
        m.ask("POST", f"/v1/{name}/namespaces/a/tables", {"name": "t", "schema": LONG})


def dropped_and_protected(m: Maker, catalog: RestCatalog) -> None:
    """What can be restored, what was, and what must not be dropped."""
    for name in ("dropped1", "dropped2", "restored", "purged", "was here"):
        catalog.create_table(("kept", name), schema=rows(0).schema).append(rows(5))
    metadata = catalog.load_table(("kept", "was here")).metadata_location
    m.ask("DELETE", "/v1/lake/namespaces/kept/tables/was%20here?below-window=true")
    m.cli("table", "register", "kept.registered", metadata)
    for name in ("dropped1", "restored"):
        m.cli("table", "drop", f"kept.{name}", "--yes")
    m.cli("table", "drop", "kept.dropped2", "--purge", "--yes")
    m.ask("DELETE", "/v1/lake/namespaces/kept/tables/purged?purgeRequested=true&below-window=true")
    listed = m.ask("GET", "/management/v1/warehouse/lake/deleted-tabulars")["tabulars"]
    found, = [item["id"] for item in listed if item["name"] == "restored"]
    m.cli("undrop", "restore", found, "kept.back")
    m.cli("table", "rename", "kept.back", "shop.eu.north.back")
    m.cli("protect", "table", "shop.orders")
    m.cli("protect", "view", "views.kept")
    m.cli("protect", "namespace", "shop")
    m.cli("protect", "warehouse", "lake")


def points(m: Maker) -> None:
    """A warehouse with points, a table that only a point keeps, and a restore."""
    m.cli("warehouse", "create", "past", "--history-seconds", "316224000")
    m.cli("warehouse", "update", "past", "--undrop-seconds", "0")
    catalog = RestCatalog("tarn", uri=m.uri, warehouse="past")
    catalog.create_namespace("a")
    tables = {name: catalog.create_table(("a", name), schema=rows(0).schema)
              for name in ("changed", "dropped", "moved", "restored")}
    for table in tables.values():
        table.append(rows(0))
    m.ask("POST", "/v1/past/namespaces/a/views", {
        "name": "v", "schema": LONG, "view-version": view_version(1, ("spark", "SELECT 1"))})
    api = "/management/v1/warehouse/past"
    m.ask("POST", f"{api}/points", {"name": "good", "keep-seconds": 316224000, "comment": "ünï"})
    m.ask("POST", f"{api}/points", {"name": "part", "namespace": ["a"]})
    for name in "changed", "restored":
        with tables[name].update_schema() as change:
            change.delete_column("amount")
        tables[name].delete("id = 1")
    catalog.purge_table(("a", "dropped"))
    catalog.create_namespace("b")
    catalog.rename_table(("a", "moved"), ("b", "moved"))
    m.ask("DELETE", "/v1/past/namespaces/a/views/v")
    m.ask("POST", f"{api}/restore", {"to": "good", "namespace": ["a"], "table": "restored"})


def given_away(m: Maker) -> None:
    """Tables that were exported, registered, verified and dropped without a purge, in a warehouse
    whose engines may delete."""
    m.cli("warehouse", "create", "undo", "--history-seconds", "316224000", "--engines-delete", "on")
    catalog = RestCatalog("tarn", uri=m.uri, warehouse="undo")
    catalog.create_namespace("a")
    for name in ("exported", "left", "arrived"):
        table = catalog.create_table(("a", name), schema=rows(0).schema)
        table.append(rows(0))
    m.cli("export", "--warehouse", "undo", "--only", "a.exported", "--to-list", "-")
    catalog.drop_table(("a", "left"))
    m.cli("table", "register", "a.arrived", table.metadata_location, "--overwrite",
          "--warehouse", "undo")
    with subprocess.Popen([m.binary, "worker", "--uri", m.uri],
                          stderr=subprocess.DEVNULL) as worker:
        try:
            m.cli("table", "verify", "a.arrived", "--warehouse", "undo")
        finally:
            worker.terminate()


def policies(m: Maker) -> None:
    """Of each type, at each place."""
    m.cli("policy", "create", "shop.eager", "data-compaction", "target-file-size-bytes=134217728")
    m.cli("policy", "attach", "shop.eager", "namespace", "shop")
    m.cli("policy", "create", "shop.never", "snapshot-expiry", "enable=false")
    m.cli("policy", "attach", "shop.never", "table", "shop.orders")
    m.cli("policy", "create", "parts.manifests", "metadata-compaction")
    m.cli("policy", "attach", "parts.manifests", "warehouse")
    m.cli("policy", "create", "parts.orphans", "orphan-file-removal", "enable=false",
          "max_orphan_file_age_in_days=30")
    m.cli("policy", "attach", "parts.orphans", "namespace", "parts")
    m.cli("policy", "create", "parts.unused", "snapshot-expiry", "max_snapshot_age_days=30")
    policy = m.ask("GET", "/polaris/v1/lake/namespaces/parts/policies/unused")["policy"]
    m.ask("PUT", "/polaris/v1/lake/namespaces/parts/policies/unused", {
        "description": "changed once", "content": policy["content"],
        "current-policy-version": policy["version"]})


def jobs(m: Maker) -> None:
    """Definitions with schedules, and a task in each state."""
    m.cli("job", "create", "nightly", "report", "--queue", "etl", "--schedule", "0 3 * * 1-5",
          "--time-zone", "Europe/Berlin", "--input", '{"of": ["sales", 1.5, null]}')
    m.cli("job", "create", "often", "refresh", "--queue", "etl", "--schedule", "@every 10m")
    m.cli("job", "pause", "often")
    m.cli("job", "create", "on-commit", "refresh", "--queue", "etl", "--on", "update-table")
    api = "/management/v1"
    m.ask("POST", f"{api}/jobs", {
        "name": "full", "kind": "load", "queue": "etl", "tenant": "sales", "band": "backfill",
        "unique": "only-one", "attempts-max": 3, "need": {"cpu-milli": 500, "memory-mib": 64},
        "pools": {"store": 2}, "require": {"zone": "a"}, "schedule": "30 4 1 * *",
        "overlap": "queue", "catch-up": "none", "jitter-ms": 5000, "input": {"full": True}})
    m.ask("POST", f"{api}/pools/store", {"capacity": 8})
    m.ask("POST", f"{api}/tenants/sales", {"weight": 200})
    m.cli("job", "run", "nightly")

    worker = {"name": "w1", "queues": ["work"], "labels": {"zone": "a"},
              "capacity": {"cpu-milli": 8000, "memory-mib": 8192}, "lease-ms": 60000}
    session = m.ask("POST", f"{api}/workers", worker)["session"]

    def submit(**work: Any) -> int:
        return m.ask("POST", f"{api}/tasks", {"kind": "load", "queue": "work",
                                              "input": {"day": "2026-01-31"}, **work})["id"]

    def claim() -> tuple[int, int]:
        task, = m.ask("POST", f"{api}/workers/w1/claim", {"session": session, "max": 1})["tasks"]
        return task["id"], task["fence"]

    made = {}
    made["done"] = submit(unique="ended", band="interactive")
    task, fence = claim()
    m.ask("POST", f"{api}/tasks/{task}/logs", {"fence": fence, "lines": [
        "began", {"text": "ünï 💧", "severity": "WARN", "time-ms": 1790000000000}]})
    m.ask("POST", f"{api}/tasks/{task}/checkpoint", {"fence": fence, "checkpoint": {"at": 7},
                                                     "progress": {"done": 3, "total": 7}})
    m.ask("POST", f"{api}/tasks/{task}/complete", {"fence": fence, "result": {"rows": 1 << 60}})
    made["parked"] = submit()
    task, fence = claim()
    m.ask("POST", f"{api}/tasks/{task}/fail", {"fence": fence, "error": "no such file: ünï",
                                               "error-class": "permanent"})
    made["cancelled"] = submit()
    m.cli("job", "cancel", str(made["cancelled"]))
    made["delayed"] = submit()
    task, fence = claim()
    m.ask("POST", f"{api}/tasks/{task}/fail", {
        "fence": fence, "error": "busy", "error-class": "throttled", "retry-after-ms": 3600000})
    made["running"] = submit(pools={"lock": 1})
    task, fence = claim()
    m.ask("POST", f"{api}/tasks/{task}/checkpoint", {"fence": fence, "checkpoint": [1, 2, 3]})
    made["blocked"] = submit(pools={"lock": 1})
    m.ask("POST", f"{api}/workers/w1/claim", {"session": session, "max": 1})
    made["ready"] = submit(require={"zone": "nowhere"}, tenant="sales", need={"gpu": 1})
    states = {name: m.ask("GET", f"{api}/tasks/{task}")["state"] for name, task in made.items()}
    say(f"tasks: {states}")
    assert states == {name: name for name in made}, states

    session = m.ask("POST", f"{api}/workers", {
        "name": "w2", "queues": ["gpus"], "capacity": {"gpu": 2}, "lease-ms": 60000,
        "topology": {"gpus": [{"id": "GPU-a"}, {"id": "GPU-b"}], "links": [[0, 2], [2, 0]],
                     "paths": [["X", "PIX"], ["PIX", "X"]]}})["session"]
    submit(queue="gpus", need={"gpu": 2})
    held, = m.ask("POST", f"{api}/workers/w2/claim", {"session": session, "max": 1})["tasks"]
    m.ask("POST", f"{api}/tasks/{held['id']}/complete", {"fence": held["fence"]})


def compacted(m: Maker, catalog: RestCatalog) -> None:
    """An automatic compaction that has ended, so that the table's marks have what it has spent."""
    table = catalog.create_table(("shop", "compacted"), schema=rows(0).schema)
    for i in range(10):  # enough for the policy of its namespace
        table.append(rows(i))
    with subprocess.Popen([m.binary, "worker", "--uri", m.uri],
                          stderr=subprocess.DEVNULL) as worker:
        deadline = time.monotonic() + 60
        while len(list(table.refresh().scan().plan_files())) > 1 and time.monotonic() < deadline:
            time.sleep(0.5)
        worker.terminate()
    assert len(list(table.scan().plan_files())) == 1, "no compaction came"


def clustered(m: Maker, catalog: RestCatalog) -> None:
    """Scans that were counted, the advice for them, and files that are sorted by its keys."""
    table = catalog.create_table(("shop", "clustered"), pa.schema([("id", pa.int64())]))
    with table.transaction() as change:
        for first in range(4):
            change.append(pa.table({"id": pa.array(range(first, 40000, 4), pa.int64())}))
        size = int(change.table_metadata.snapshots[0].summary["added-files-size"])
        change.set_properties({"write.target-file-size-bytes": str(size),
                               "maintenance.enabled": "false"})
    for _ in range(100):
        m.ask("POST", "/v1/lake/namespaces/shop/tables/clustered/plan",
              {"filter": {"type": "eq", "term": "id", "value": 1}})
    m.cli("cost", "measure", "--warehouse", "lake")
    with subprocess.Popen([m.binary, "worker", "--uri", m.uri],
                          stderr=subprocess.DEVNULL) as worker:
        said = m.cli("table", "cluster", "shop.clustered", "--by", "auto", "--now", "--warehouse",
                     "lake")
        worker.terminate()
    assert "tarn has chosen" in said, said


def erasures(m: Maker) -> None:
    """One that is complete and one that waits for its deadline, and a reader of their table."""
    m.cli("warehouse", "create", "erased")
    catalog = RestCatalog("tarn", uri=m.uri, warehouse="erased")
    catalog.create_namespace("a")
    table = catalog.create_table(("a", "people"), pa.schema([("id", pa.int64())]))
    for first in 0, 100:
        table.append(pa.table({"id": pa.array(range(first, first + 100), pa.int64())}))
    exchange(m.node.address, "GET", "/v1/erased/namespaces/a/tables/people",
             headers={"User-Agent": READER})
    with subprocess.Popen([m.binary, "worker", "--uri", m.uri],
                          stderr=subprocess.DEVNULL) as worker:
        try:
            for flags in ("--where", "id = 7", "--now"), ("--where", "id = 107"):
                m.cli("erase", "a.people", *flags, "--yes", "--warehouse", "erased")
            deadline = time.monotonic() + 60
            while READER not in m.cli("table", "readers", "a.people", "--warehouse", "erased"):
                assert time.monotonic() < deadline, "the reader was not counted"
                time.sleep(0.2)
        finally:
            worker.terminate()


def copies(m: Maker) -> None:
    """A copy, a moved table, a fenced source, and a standby that has no worker any more."""
    for name in ("original", "copies", "promoted", "standby"):
        m.cli("warehouse", "create", name)
    catalog = RestCatalog("tarn", uri=m.uri, warehouse="original")
    catalog.create_namespace("a")
    for name, has_log in (("copied", "false"), ("moved", "true")):
        catalog.create_table(("a", name), schema=rows(0).schema,
                             properties={"delta-log.enabled": has_log}).append(rows(0))
    with subprocess.Popen([m.binary, "worker", "--uri", m.uri, "--queue", "tables", "--queue",
                           "streams", "--parallel", "8"], stderr=subprocess.DEVNULL) as worker:
        try:
            m.cli("table", "copy", "a.copied", "--warehouse", "original", "--to", "copies")
            m.cli("table", "move", "a.moved", "--warehouse", "original", "--to", "copies")
            for name, source in (("promoted", "original"), ("standby", "copies")):
                m.cli("replica", "create", name, m.uri, "--source-warehouse", source)
                deadline = time.monotonic() + 60
                while "following" not in m.cli("replica", "show", name):
                    assert time.monotonic() < deadline, f"{name} does not follow"
                    time.sleep(0.2)
            m.cli("replica", "promote", "promoted", "--yes")
        finally:
            worker.terminate()
    # Whoever opens the folders later has no source to follow.
    m.cli("replica", "create", "standby", f"http://{AWAY}:22193", "--source-warehouse", "copies")


def delta_tables(m: Maker, catalog: RestCatalog) -> None:
    """One of each kind, and a commit of a Delta client."""
    m.ask("POST", "/v1/lake/namespaces", {"namespace": ["delta"]})
    for name, writers in (("published", "none"), ("shared", "catalog")):
        table = catalog.create_table(("delta", name), schema=rows(0).schema, properties={
            "delta-log.enabled": "true", "delta-log.writers": writers})
        table.append(rows(0))
    deltalake.write_deltalake(deltalake.DeltaTable("uc://lake.delta.shared", storage_options={
        "unity_workspace_url": m.uri, "unity_allow_http_url": "true",
        "unity_access_token": "none"}), rows(3), mode="append")
    folder = f"{os.path.dirname(table.location())}/followed"
    deltalake.write_deltalake(folder, rows(0), partition_by=["country"])
    catalog.register_table(("delta", "followed"), f"{folder}/_delta_log")


def hive_tables(m: Maker, catalog: RestCatalog) -> None:
    """A Hive table with partitions, a dropped one, a lock, and a table that follows Hudi."""
    hive = hms.over_http(m.uri)
    hive.create_database(hms.t.Database("ns", "of Hive"))
    for name in ("parts", "gone"):
        hive.create_table(hms.table(name, "y int, c string"))
        for each in ("1", "a/b"), ("2", "c"), ("3", "d"):
            hms.put(hive.add_partition(hms.partition(name, *each)).sd.location, rows(0))
    hive.drop_partition("ns", "parts", ["3", "d"], True)
    hive.drop_table("ns", "gone", True)
    hive.create_table(hms.table("kept"))
    hive.drop_table("ns", "kept", False)  # its folder stays
    hms.lock(hive, "parts")
    hudi = Table(files.path(hive.get_database("ns").locationUri) + "/hudi", 9)
    hudi.commit(a=pa.table({"id": [1, 2]}))
    catalog.register_table(("ns", "hudi"), f"file://{hudi.folder}/.hoodie")


def hive_details(m: Maker) -> None:
    """A function and column statistics; Hive tables that are protected, imported, truncated and
    restorable; and a table that lies in another warehouse than its database."""
    hive, t = hms.over_http(m.uri), hms.t
    hive.create_function(hms.function("upper"))
    hive.update_partition_column_statistics(hms.statistics("parts", 1, 5, "y=2/c=c"))
    m.cli("protect", "table", "ns.parts")
    hive.create_table_with_environment_context(
        hms.table("imported"), t.EnvironmentContext({"tarn.imported": "true"}))
    for name in ("truncated", "restorable"):
        hive.create_table(hms.table(name))
        hms.put(hms.get(hive, name).sd.location, rows(0))
    hive.truncate_table("ns", "truncated", None)
    hive.update_table_column_statistics(hms.statistics("truncated", 1, 2))
    m.cli("table", "drop", "ns.restorable", "--purge", "--yes")
    m.cli("warehouse", "update", "lake", "--hive-includes", "polar")
    hive.create_table(hms.table("apart", location=f"file://{m.root}/polar/apart"))


def borrowed_and_imported(m: Maker, catalog: RestCatalog) -> None:
    """Two tables with the files of a third, of which one is revoked, and an imported table."""
    m.ask("POST", "/v1/lake/namespaces", {"namespace": ["lent"]})
    lender, *borrowers = (catalog.create_table(("lent", name), schema=rows(0).schema)
                          for name in ("lender", "borrower", "revoked", "left"))
    left = borrowers.pop()
    for table in (lender, left):
        table.append(rows(0))
    for table in borrowers:
        table.add_files([task.file.file_path for task in lender.scan().plan_files()])
    found = json.loads(m.cli("table", "borrowers", "lent.lender", "-o", "json"))
    revoked, = (each["id"] for each in found if each["table"].endswith("revoked"))
    m.cli("table", "borrowers", "lent.lender", "--revoke", revoked, "--yes")
    m.ask("DELETE", "/v1/lake/namespaces/lent/tables/left?below-window=true")
    m.ask("POST", "/v1/lake/namespaces/lent/register",
          {"name": "imported", "metadata-location": left.metadata_location, "x-imported": True})


def refused_commits(m: Maker, catalog: RestCatalog) -> list[dict[str, Any]]:
    """A table that remembers a file that it took by name, and one whose schema was narrowed; for
    each a commit that must be refused."""
    m.ask("POST", "/v1/lake/namespaces", {"namespace": ["checked"]})
    wide, narrow = (pa.table({"id": pa.array([1], kind)}) for kind in (pa.int64(), pa.int32()))
    taken = catalog.create_table(("checked", "taken"), schema=wide.schema)
    os.makedirs(folder := taken.location().removeprefix("file://"), exist_ok=True)
    pq.write_table(wide, f"{folder}/landed.parquet")
    taken.add_files([f"file://{folder}/landed.parquet"])
    again = taken.transaction()
    again.add_files([f"file://{folder}/landed.parquet"], check_duplicate_files=False)
    narrowed = catalog.create_table(("checked", "narrowed"), schema=narrow.schema)
    narrowed.update_schema().update_column("id", LongType()).commit()
    stale = narrowed.transaction()
    stale.append(wide)
    tables = "/v1/lake/namespaces/checked/tables"
    m.ask("POST", f"{tables}/narrowed",
          {"requirements": [], "updates": [{"action": "set-current-schema", "schema-id": 0}]})
    expected = []
    for name, change, words in (("taken", again, "already added"), ("narrowed", stale, "int now")):
        ask: list[Any] = ["POST", f"{tables}/{name}", {"requirements": [], "updates": [
            json.loads(each.model_dump_json()) for each in change._updates]}]
        assert words in exchange(m.node.address, *ask).json["error"]["message"]
        expected.append({"ask": ask, "status": 400,
                         "until-ms": int(time.time() * 1000) + 80 * 86400000})
    return expected


def restored_and_condemned(m: Maker, catalog: RestCatalog) -> None:
    """A table with an orphan that is deleted, one that waits, and one that was restored."""
    table = catalog.create_table(("lent", "littered"), schema=rows(0).schema)
    table.append(rows(0))
    for name, more in (("deleted", ["--grace", "0s"]), ("condemned", []), ("restored", [])):
        location = f"{table.location()}/data/{name}.parquet"
        with open(location.removeprefix("file://"), "wb") as file:
            os.utime(file.fileno(), (1, 1))
        m.cli("table", "orphans", "lent.littered", *more)
    m.cli("files", "restore", location)


def costs(m: Maker) -> None:
    """Meters of all tables, and a price sheet of the user's."""
    sheet = m.ask("GET", "/management/v1/cost/prices")
    m.ask("PUT", "/management/v1/cost/prices", sheet | {"currency": "NOK", "cpu-hour": 0.5})
    m.cli("cost", "measure", "--warehouse", "lake")


def pipelines(m: Maker) -> None:
    """One with rejections, a missing change, a table's key and unfilled columns; one that has
    rejected a message when asked, and asks about the next; one that has warned of its route and has
    tested its keys; one whose table has the hash of a shared key, and that doubts its new
    definition; one that asks about its route; and one that asks about a table with rows."""
    def event(op: str, number: int, n: int | str) -> dict[str, str]:
        row = [{"field": "id", "type": "int32"},
               {"field": "n", "type": "int32" if isinstance(n, int) else "string"}]
        schema = {"type": "struct", "optional": False, "fields": [
            *({"field": name, "type": "struct", "optional": True, "fields": row}
              for name in ("before", "after")), {"field": "op", "type": "string"},
            {"field": "source", "type": "struct",
             "fields": [{"field": "connector", "type": "string"}]}]}
        payload = {"op": op, "before" if op == "d" else "after": {"id": number, "n": n},
                   "source": {"connector": "postgresql"}}
        return {"key": json.dumps({"id": number}),
                "value": json.dumps({"schema": schema, "payload": payload})}

    def has_ended() -> bool:
        keyed, stops, routed, shares, differs = (
            m.ask("GET", f"/management/v1/warehouse/lake/pipelines/{name}")
            for name in ("keyed", "stops", "routed", "shares", "differs"))
        if stops["state"] == "blocked" and stops["rejected"] == 0:
            m.cli("pipeline", "resume", "stops", "--from", "reject")
            return False
        return bool(keyed.get("missing-changes") == 2 and keyed["unfilled"][0]["why"] and
                    stops["state"] == "blocked" and routed.get("unfilled") and
                    shares["messages"] == 2 and differs["state"] == "blocked")

    m.ask("POST", "/v1/lake/namespaces", {"namespace": ["fed"]})
    with tempfile.TemporaryDirectory() as folder, contextlib.ExitStack() as stack:
        broker = Broker(folder)
        stack.callback(broker.kill)
        broker.start()
        broker.produce(broker.create_topic("orders", 1),
                       [event("c", 1, 1), event("c", 2, 2), event("d", 0, 3), event("c", 2, "two"),
                        event("c", 3, "three")])
        for words in ("keyed --table fed.{topic} --time-unit s --kafka-setting client.rack=a "
                      "--on-doubt report --placeholder unsent",
                      "stops --table fed.stops --on-reject stop --on-doubt report"):
            m.cli("pipeline", "create", *words.split(), "--brokers", broker.address, "--topic",
                  "orders", "--format", "debezium", "--freshness", "1s")
        broker.produce(broker.create_topic("users", 1),
                       [{"key": "2", "value": '{"id": 1, "shop": "a"}'}])
        broker.produce(broker.create_topic("seats", 1), [
            {"key": '{"id": 1}', "value": json.dumps({
                "op": "c", "after": {"id": 1, "n": n},
                "source": {"connector": "postgresql", "name": "db", "txId": n}})} for n in (1, 2)])
        by_shop = "--topic users --key id --route-by shop"
        for words in (f"routed --table fed.shop_{{route}} {by_shop} --on-doubt report",
                      f"differs --table fed.store_{{route}} {by_shop}",
                      "shares --table fed.seats --topic seats --format debezium --on-doubt report"):
            m.cli("pipeline", "create", *words.split(), "--brokers", broker.address,
                  "--freshness", "1s")
        worker = stack.enter_context(subprocess.Popen(
            [m.binary, "worker", "--uri", m.uri, "--queue", "streams"], stderr=subprocess.DEVNULL))
        stack.callback(worker.terminate)
        deadline = time.monotonic() + 120
        while not has_ended() and time.monotonic() < deadline:
            time.sleep(0.5)
        for name in ("keyed", "routed", "shares"):
            m.cli("pipeline", "pause", name)
    assert has_ended(), "the pipelines have not read the topic"
    m.ask("POST", "/management/v1/warehouse/lake/pipelines", {
        "name": "mapped", "brokers": f"{AWAY}:22195", "topics": ["t"], "namespace": ["fed"],
        "table": "mapped", "start": "2027-01-01T01:00:00+01:00", "rename": {"meta.id": "id"},
        "drop": ["meta"], "flatten": ["customer"]})
    m.cli("pipeline", "pause", "mapped")
    second = m.ask("POST", "/management/v1/warehouse/lake/pipelines", {
        "name": "second", "brokers": f"{AWAY}:22195", "topics": ["t"], "namespace": ["fed"],
        "table": "orders"})
    assert second["state"] == "blocked", second
    shares = "/management/v1/warehouse/lake/pipelines/shares"
    replaced = m.ask("PUT", shares, m.ask("GET", shares)["definition"] | {"topics": ["chairs"]})
    assert "no longer reads seats" in replaced["unfilled"][0]["why"], replaced


def from_pulsar(m: Maker) -> None:
    """A paused pipeline with a sealed token, positions and a history."""
    def messages() -> int:
        return int(m.ask("GET", "/management/v1/warehouse/lake/pipelines/pulsed")["messages"])

    with tempfile.TemporaryDirectory() as folder, contextlib.ExitStack() as stack:
        broker = Pulsar(folder)
        stack.callback(broker.kill)
        broker.start()
        broker.produce(broker.create_topic("orders", 2), [b'{"id": %d}' % n for n in range(20)])
        m.ask("POST", "/management/v1/warehouse/lake/pipelines", {
            "name": "pulsed", "brokers": broker.address, "pulsar-admin": broker.admin_url,
            "pulsar-namespace": "public/default", "pulsar-subscription": "tarn.orders",
            "secrets": {"pulsar-token": SECRET}, "topics": ["orders"], "namespace": ["fed"],
            "table": "pulsed", "freshness-ms": 1000})
        with subprocess.Popen([m.binary, "worker", "--uri", m.uri, "--queue", "streams"],
                              env={**os.environ, "TARN_PULSAR": LIBRARY},
                              stderr=subprocess.DEVNULL) as worker:
            deadline = time.monotonic() + 120
            while messages() < 20 and time.monotonic() < deadline:
                time.sleep(0.5)
            m.cli("pipeline", "pause", "pulsed")
            worker.terminate()
    assert messages() == 20, "the pipeline has not read the topic"


def webhooks(m: Maker) -> None:
    """One that is paused, one whose receiver is not there."""
    m.cli("webhook", "create", "index", f"http://{AWAY}:22198/hook", "--allow-private",
          "--secret-file", "-", "--only-type", "update-table", "--only-type", "create-table",
          text=SIGNING)
    m.cli("webhook", "pause", "index")
    m.cli("webhook", "create", "away", f"http://{AWAY}:22197/", "--allow-private",
          "--warehouse", "plain")


def keys(m: Maker) -> None:
    """Versions, deletions, odd bytes, a compaction."""
    for i in range(6):
        m.etcdctl("put", "config/color", f"v{i}")
    for i in range(5):
        m.etcdctl("put", f"service/{i}", f"127.0.0.1:{i}")
    m.etcdctl("del", "service/1")
    m.etcdctl("put", "service/1", "again")
    m.etcdctl("del", "service/2")
    m.etcdctl("compaction", "4")
    m.etcdctl("put", "empty", "")
    m.etcdctl("put", "long", "x" * 5000)
    address = m.node.address
    assert etcd(address, "Put", {"key": bytes_text(b"\0\xff\0"),
                                 "value": bytes_text(bytes(range(256)))})
    assert etcd(address, "Put", {"key": "k" * 488, "value": "the longest key"})


def repeated(m: Maker) -> list[dict[str, Any]]:
    """Requests with an Idempotency-Key; each with what a repetition must be answered."""
    expected = []
    asked: list[tuple[str, str, Any]] = [
        ("POST", "/v1/lake/namespaces", {"namespace": ["once"]}),
        ("POST", "/v1/lake/namespaces/once/tables", {"name": "t", "schema": LONG}),
        ("POST", "/v1/lake/namespaces/once/tables/t",
         {"requirements": [],
          "updates": [{"action": "set-properties", "updates": {"a": "b"}}]}),
        ("DELETE", "/v1/lake/namespaces/later", None)]
    for number, (method, path, body) in enumerate(asked):
        headers = {"Idempotency-Key": f"01900000-0000-7000-8000-{number:012x}"}
        answer = exchange(m.node.address, method, path, body, headers)
        expected.append({"ask": [method, path, body, headers], "status": answer.status,
                         "until-ms": int(time.time() * 1000) + 25 * 60000})
        if answer.status < 300:
            expected[-1]["headers"] = {"idempotency-replayed": "true"}
            # A repeated table commit shows the table as it is now: looked at when all is done.
            expected[-1]["answer"] = answer.json if "namespace" in (body or {}) else {}
    # What was refused stays refused, though it could be done now.
    exchange(m.node.address, "POST", "/v1/lake/namespaces", {"namespace": ["later"]})
    say(f"idempotency: {[item['status'] for item in expected]}")
    return expected


def owned(m: Maker, admin: str, etl: str, ann: str) -> None:
    """Work that has an owner or a tenant, a location that a user has left, and the folder of a
    partition. These are stored only while access control is on."""
    def run(token: str, *commands: str) -> None:
        for words in commands:
            m.cli(*words.split(), TARN_TOKEN=token)

    def ask(token: str, path: str, body: Any) -> None:
        answer = exchange(m.node.address, "POST", path, body, {"Authorization": f"Bearer {token}"})
        assert answer.status < 300, (path, answer.body)

    run(admin, "ns create owned", "grant own on namespace owned to etl",
        "grant work on server to etl", "grant work on server to acme/ann", "auth on")
    ask(etl, "/v1/lake/namespaces/owned/tables", {"name": "t", "schema": LONG})
    ask(etl, "/v1/lake/namespaces/owned/tables",
        {"name": "left", "schema": LONG, "location": f"file://{m.root}/lake/owned/left"})
    undone = RestCatalog("tarn", uri=m.uri, warehouse="lake", token=etl).create_table(
        "owned.undone", schema=rows(0).schema)
    for number in range(2):
        undone.append(rows(number, 1))
    run(admin, "table rollback owned.undone main~1 --keep-for 36500d")
    hive = hms.over_http(m.uri, admin)
    hive.create_table(hms.table("far", "y int", EXTERNAL="TRUE"))
    hive.add_partition(hms.partition("far", "1", location=f"file://{m.root}/lake/loose"))
    run(etl, "table drop owned.left --yes", "job create of-etl refresh --queue owned",
        "job run of-etl", "policy create owned.never snapshot-expiry enable=false",
        "policy attach owned.never table owned.t")
    for name in "gone", "rebuilt":
        ask(etl, "/v1/lake/namespaces/owned/tables", {"name": name, "schema": LONG})
        run(admin, f"forbid read on table owned.{name} to role:analysts",
            f"policy attach owned.never table owned.{name}", f"table drop owned.{name} --yes")
    ask(etl, "/v1/lake/namespaces/owned/tables", {"name": "rebuilt", "schema": LONG})
    run(admin, f"pipeline create owned --brokers {AWAY}:22195 --topic t --table owned.fed",
        "pipeline pause owned",
        f"webhook create owned http://{AWAY}:22197/owned --allow-private --warehouse plain",
        "webhook pause owned --warehouse plain")
    for name in "left", "left_rejected":  # They stay linked after their pipeline has gone.
        ask(admin, "/v1/lake/namespaces/owned/tables", {"name": name, "schema": LONG})
    run(admin, f"pipeline create left --brokers {AWAY}:22195 --topic t --table owned.left",
        "pipeline rm left --yes")
    run(ann, "job create of-ann refresh --queue owned", "job run of-ann")
    ask(ann, "/management/v1/tasks", {"kind": "refresh", "queue": "owned", "unique": "once"})
    ask(ann, "/management/v1/workers", {"name": "of-ann", "queues": ["other"], "lease-ms": 60000})
    # A staged table's credentials outlast it. The token service is away, so the answer has none.
    run(admin, "warehouse update cold -p credentials=sts -p role-arn=arn:aws:iam::1:role/r "
               f"-p sts-endpoint=http://{AWAY}:22194")
    ask(admin, "/v1/cold/namespaces/frozen/tables",
        {"name": "s", "schema": LONG, "location": "s3://bucket/cold/frozen/s",
         "stage-create": True})
    run(admin, "warehouse update cold -p credentials=static", "auth off")


def rights(m: Maker, data: str) -> list[dict[str, Any]]:
    """Roles, grants, tokens and audit records, with the switch off; what their holders see."""
    def expect(token: str, method: str, path: str, body: Any = None) -> dict[str, Any]:
        ask: list[Any] = [method, f"/management/v1/{path}", body,
                          {"Authorization": f"Bearer {token}"}]
        answer = exchange(m.node.address, *ask)
        assert answer.status < 300, (path, answer.body)
        return {"ask": ask, "status": answer.status, "answer": answer.json}

    with open(f"{data}/bootstrap.token", encoding="ascii") as file:
        admin = expect(file.read().strip(), "POST", "access/init",
                       {"enabled": False})["answer"]["token"]
    etl = expect(admin, "POST", "access/tokens", {"user": "etl"})["answer"]["token"]
    for words in ("role create analysts", "role add analysts etl", "tenant create acme",
                  "grant own on tenant acme to acme/root",
                  "grant read on namespace shop to role:analysts --grant-option",
                  "forbid read on table shop.v1 to etl --network 10.0.0.0/8",
                  "grant write on keys /app/ to role:analysts", "forbid read on keys /app/x to etl",
                  "grant read on keys /ünï/ to everyone"):
        m.cli(*words.split(), TARN_TOKEN=admin)
    owned(m, admin, etl, expect(admin, "POST", "access/tokens",
                                {"user": "acme/ann"})["answer"]["token"])
    undone = "namespaces/owned/tables/undone"
    committers = expect(admin, "POST", f"warehouse/lake/{undone}/committers", {"snapshot-ids": [
        m.ask("GET", f"/v1/lake/{undone}")["metadata"]["current-snapshot-id"]]})
    assert committers["answer"]["committers"][0]["restored-by"] == "user:admin", committers
    return [committers,
            *(expect(admin, "GET", path) for path in ("access/roles", "access/tokens",
                                                      "access/tenants", "audit?after=0")),
            expect(admin, "POST", "access/grants", {}),
            expect(admin, "POST", "access/restrictions",
                   {"on": {"type": "warehouse", "warehouse": "lake"}}),
            *(expect(etl, "POST", "access/explain",
                     {"privilege": "write", "on": {"type": "keys", "prefix": prefix}})
              for prefix in ("/app/a", "/app/", "/app/x/", "/b"))]


def fill(m: Maker, snapshots: int) -> list[dict[str, Any]]:
    """Everything; what repeated requests must be answered."""
    catalog = RestCatalog("tarn", uri=m.uri, warehouse="lake")
    for step in (warehouses, namespaces, webhooks):
        say(step.__name__)
        step(m)
    say("tables")
    tables(catalog)
    everything_typed(m, catalog)
    partitioned(catalog)
    duckdb_tables(m)
    views(m)
    say(f"a history of {snapshots} snapshots")
    history(m, catalog, snapshots)
    expired(m, catalog)
    dropped_and_protected(m, catalog)
    for step in (points, policies, jobs, keys):
        say(step.__name__)
        step(m)
    compacted(m, catalog)
    clustered(m, catalog)
    delta_tables(m, catalog)
    hive_tables(m, catalog)
    hive_details(m)
    borrowed_and_imported(m, catalog)
    restored_and_condemned(m, catalog)
    refusals = refused_commits(m, catalog)
    given_away(m)
    costs(m)
    say("pipelines")
    pipelines(m)
    from_pulsar(m)
    copies(m)
    erasures(m)
    # The suite commits to this one.
    m.ask("POST", "/v1/lake/namespaces", {"namespace": ["next"]})
    catalog.create_table(("next", "t"), schema=pa.schema([pa.field("id", pa.int64())])).append(
        pa.table({"id": pa.array([1, 2, 3], pa.int64())}))
    return [*refusals, *repeated(m)]
