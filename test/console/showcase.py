# SPDX-License-Identifier: Apache-2.0
"""A node with something on each page of the console."""

import contextlib
import pathlib
import sys
import time
import urllib.parse
from typing import Any

import pyarrow
from harness import Group, Node, expect, request
from pyiceberg.catalog.rest import RestCatalog
from visitor import Visitor, address
from world import PRODUCTION, World, secrets

sys.path.append(str(pathlib.Path(__file__).parents[1] / "login"))
from provider import Provider

MANAGE = "/management/v1"
QUIET = ("--worker", "off", "--maintenance", "off", "--audit.readers-every", "1d")
# Each would show if it were read as markup, by a shell, or as a flag.
TAGS = "<img src=x onerror=alert(1)><b>"
MARKUP = TAGS + "\"'&amp;"
ODD_SPACE = "-a.b $(echo c) \\ é"
ODD_TABLE = f"{MARKUP}; `d` %2F+#?"
SCHEMA = {"type": "struct", "schema-id": 0,
          "fields": [{"id": 1, "name": "id", "type": "long", "required": True}]}


def dotted(*levels: str) -> str:
    """A name as docs/reference/cli.md writes it."""
    return ".".join('"' + each.replace('"', '""') + '"' if "." in each or '"' in each else each
                    for each in levels)


class Follower:
    """The production setup, in the place of a node. Requests to the API go to all nodes in turn. A
    session holds only at the node where it began, so visitors stay with one follower."""

    def __init__(self, world: World) -> None:
        self.world, self.node = world, world.follower()
        self.api, self.admin, self.admin_uri = world.port, self.node.admin_port, self.node.admin_uri

    def said(self) -> str:
        return self.world.said()


class Client:
    """Of the API."""

    def __init__(self, node: Any, token: str = "") -> None:
        self.node, self.token = node, token

    def send(self, method: str, path: str, body: Any = None) -> tuple[int, Any]:
        headers = {"authorization": f"Bearer {self.token}"} if self.token else {}
        answer: tuple[int, Any] = request(self.node.api, method, path, body, headers)
        return answer

    def status_at_admin_port(self, path: str) -> int:
        bearer = {"authorization": f"Bearer {self.token}"}
        return self.stranger().send("GET", path, None, bearer).status

    def post(self, path: str, body: Any) -> Any:
        code, answer = self.send("POST", path, body)
        expect(200 <= code < 300, f"POST {path}: {code} {answer}")
        return answer

    def user(self, name: str, *grants: tuple[str, dict[str, Any]]) -> "Client":
        for privilege, on in grants:
            self.post(MANAGE + "/access/changes", {"changes": [
                {"action": "grant", "subject": name, "privileges": [privilege], "on": on}]})
        return Client(self.node, self.post(MANAGE + "/access/tokens", {"user": name})["token"])

    def stranger(self) -> Visitor:
        """A visitor that has not logged in."""
        return Visitor(self.node.admin,
                       f"{secrets()}/ca.crt" if isinstance(self.node, Follower) else None)

    def visitor(self) -> Visitor:
        return self.stranger().login(self.token) if self.token else self.stranger()

    def variables(self) -> dict[str, str]:
        """For the command line."""
        told = self.node.world.variables() if isinstance(self.node, Follower) else {
            "TARN_URI": self.node.uri}
        return told | {"TARN_ADMIN_URI": self.node.admin_uri, "TARN_TOKEN": self.token}


def single(group: Group, *flags: str) -> Node:
    node: Node = group.node("n1")
    node.drop("--node-name")
    node.drop("--peer-listen")
    node.extra = [*QUIET, *flags]
    node.start()
    node.until_ready()
    return node


def administrator(node: Node) -> Client:
    """Turns access control on."""
    first = Client(node, pathlib.Path(node.data, "bootstrap.token").read_text().strip())
    return Client(node, first.post(MANAGE + "/access/init", {"name": "admin"})["token"])


def guarded(group: Group, *flags: str) -> Client:
    """The administrator of a catalog with access control, in the setup of this run."""
    if not PRODUCTION:
        return administrator(single(group, *flags))
    world = group.at_end.enter_context(World(*QUIET, *flags))
    return Client(Follower(world), world.admin_token)


def make_tables(admin: Client) -> None:
    """shop.orders gets 100 * (1 + 4 + 9 + 16 + 25) = 5,500 rows in five files."""
    catalog = RestCatalog("tarn", uri=f"http://127.0.0.1:{admin.node.api}", warehouse="lake",
                          token=admin.token or None)
    for namespace in (("shop",), ("shop", "eu"), ("secret",)):
        catalog.create_namespace(namespace, {"owner": "sales"})

    def rows(count: int) -> pyarrow.Table:
        return pyarrow.table({"id": range(count), "price": [i * 1.37 for i in range(count)],
                              "buyer": [{"name": f"n{i * 7919}", "tags": ["a"]}
                                        for i in range(count)]})

    orders = catalog.create_table("shop.orders", rows(1).schema, properties={"comment": MARKUP})
    for i in range(1, 6):
        orders.append(rows(100 * i * i))
    first = orders.snapshots()[0].snapshot_id
    admin.post("/polaris/v1/lake/namespaces/shop/policies", {
        "name": "month", "type": "system.snapshot-expiry",
        "content": '{"enable": true, "config": {"max_snapshot_age_days": 30}}'})
    orders.manage_snapshots().create_tag(first, "v1").create_branch(first, MARKUP).commit()
    admin.post("/v1/lake/namespaces", {"namespace": [ODD_SPACE], "properties": {MARKUP: MARKUP}})
    odd = {"type": "struct", "fields": [
        {"id": 1, "name": MARKUP, "type": "long", "required": True, "doc": MARKUP}]}
    admin.post(f"/v1/lake/namespaces/{urllib.parse.quote(ODD_SPACE, safe='')}/tables",
               {"name": ODD_TABLE, "schema": odd, "partition-spec": {"fields": [
                   {"source-id": 1, "name": "bucket", "transform": "bucket[4]"}]}})
    admin.post("/v1/lake/namespaces/shop/tables", {"name": "salaries", "schema": SCHEMA})
    admin.post("/v1/lake/namespaces/secret/tables", {"name": "orders_of_ceo", "schema": SCHEMA})
    admin.post("/v1/lake/namespaces/shop/views", {
        "name": "large_orders", "schema": SCHEMA, "properties": {}, "view-version": {
            "version-id": 1, "timestamp-ms": int(time.time() * 1000), "schema-id": 0, "summary": {},
            "default-namespace": ["shop"], "representations": [
                {"type": "sql", "dialect": "spark",
                 "sql": f"SELECT id\nFROM orders\nWHERE price > 100 -- {MARKUP}"}]}})


def with_provider(group: Group, at_end: contextlib.ExitStack, *flags: str) -> tuple[Client, Any]:
    """A node whose administrator has granted everything to the group of the provider's user."""
    provider = Provider(at_end)
    admin = administrator(single(
        group, "--oidc", f"corp={provider.issuer},audience=tarn,client-id=cli,groups-claim=groups",
        *flags))
    admin.post(MANAGE + "/access/changes", {"changes": [
        {"action": "grant", "subject": "group:corp~/analysts", "privileges": ["own"],
         "on": {"type": "server"}}]})
    return admin, provider


def claim(admin: Client, queue: str) -> Any:
    worker = admin.post(MANAGE + "/workers", {"name": f"{queue}-1", "queues": [queue],
                                              "lease-ms": 600000, "capacity": {"cpu-milli": 4000}})
    return admin.post(f"{MANAGE}/workers/{queue}-1/claim",
                      {"session": worker["session"], "wait-ms": 10000})["tasks"][0]


def make_work(admin: Client) -> int:
    """A job whose task has failed, and a pipeline whose worker has reported. The task's id."""
    admin.post(MANAGE + "/jobs", {"name": "nightly", "kind": "load", "queue": "etl",
                                  "schedule": "0 3 1 1 *", "input": {"note": MARKUP}})
    admin.post(MANAGE + "/jobs/nightly/run", {})
    task = claim(admin, "etl")
    path, fence = f"{MANAGE}/tasks/{task['id']}", {"fence": task["fence"]}
    admin.post(path + "/logs", fence | {"lines": ["begins", {"text": MARKUP, "severity": "WARN"}]})
    admin.post(path + "/fail", fence | {"error": f"no input: {MARKUP}", "error-class": "permanent"})
    pipelines = MANAGE + "/warehouse/lake/pipelines"
    admin.post(pipelines, {"name": "clicks", "brokers": "127.0.0.1:1", "topics": ["clicks"],
                           "namespace": ["shop"], "table": "clicks"})
    ingest = claim(admin, "streams")
    admin.post(pipelines + "/clicks/report", {
        "task": ingest["id"], "fence": ingest["fence"], "problem": f"no broker: {MARKUP}",
        "partitions": [{"topic": "clicks", "partition": i, "first": 0, "end": end}
                       for i, end in enumerate((1200, 48000, 300))]})
    return int(task["id"])


def fill(admin: Client) -> dict[str, str]:
    """The address of each kind of page, by a name."""
    make_tables(admin)
    task = make_work(admin)
    orders = {"warehouse": "lake", "name": "shop.orders"}
    odd = {"warehouse": "lake", "name": dotted(ODD_SPACE, ODD_TABLE)}
    return {name: address(name) for name in
            ("cost", "cluster", "warehouses", "jobs", "tasks", "pipelines", "grants", "audit")} | {
        "lake": address(""),
        "warehouse": address("warehouse", warehouse="lake"),
        "namespace": address("namespace", warehouse="lake", name="shop"),
        "odd-namespace": address("namespace", warehouse="lake", name=dotted(ODD_SPACE)),
        "table": address("table", **orders),
        "schema": address("table/schema", **orders),
        "odd-schema": address("table/schema", **odd),
        "history": address("table/history", **orders),
        "refs": address("table/refs", **orders),
        "policies": address("table/policies", **orders),
        "namespace-policies": address("namespace/policies", warehouse="lake", name="shop"),
        "sorted": address("namespace", warehouse="lake", name="shop", kind="tables", sort="rows"),
        "columns": address("search", q="name", type="column"),
        "files": address("table/files", **orders),
        "rows": address("table/rows", **orders),
        "table-grants": address("grants", **odd),
        "view": address("view", warehouse="lake", name="shop.large_orders"),
        "job": address("job", name="nightly"),
        "task": address("task", name=str(task)),
        "pipeline": address("pipeline", warehouse="lake", name="clicks"),
        "search": address("search", q=TAGS)}
