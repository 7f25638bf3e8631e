# SPDX-License-Identifier: Apache-2.0
"""Real clients with few privileges: PyIceberg, DuckDB, etcdctl, and tarn's worker."""

import contextlib
import os
import shutil
import subprocess
from typing import Any, Iterator

import duckdb
import etcd_wire
import grpc
import judge
import pyarrow as pa
from harness import engines
from lab import MANAGE, Client, Json, Lab, Skip, change, on
from pyiceberg import exceptions
from pyiceberg.types import StringType
from waiting import until

ROWS = pa.table({"id": [1, 2, 3]})
IN_SHOP = on("namespace", "shop")


@contextlib.contextmanager
def refused(*kinds: type[Exception], text: str = "") -> Iterator[None]:
    try:
        yield
    except kinds as error:
        assert text in str(error), error
    else:
        raise AssertionError("it was not refused")


def filled(lab: Lab, appends: int = 1, *flags: str) -> tuple[Client, Any]:
    """The administrator, and its view of the table shop.t."""
    admin = lab.shop(*flags)
    catalog = engines.pyiceberg_catalog(lab.node.uri, "lake", token=admin.token)
    table = catalog.create_table("shop.t", ROWS.schema)
    for _ in range(appends):
        table.append(ROWS)
    return admin, table


def test_pyiceberg(lab: Lab) -> None:
    admin, truth = filled(lab)
    users = {name: admin.user(name, name, IN_SHOP) for name in ("append", "read")}

    def catalogs(name: str, token: str | None) -> Iterator[Any]:
        for way in ({"token": token}, {"credential": f"{name}:{token}"}, {"auth": {
                "type": "basic", "basic": {"username": name, "password": token}}}):
            yield lambda way=way: engines.pyiceberg_catalog(lab.node.uri, "lake", **way)

    for name, user in users.items():
        for connect in catalogs(name, user.token):
            catalog = connect()
            assert catalog.list_namespaces() == [("shop",)]
            assert not catalog.table_exists("vault.salaries")
            assert catalog.load_table("shop.t").scan().to_arrow().num_rows >= 3
            with contextlib.nullcontext() if name == "append" else \
                    refused(exceptions.ForbiddenError, text="append"):
                catalog.load_table("shop.t").append(ROWS)
            with refused(exceptions.ForbiddenError, text="write"):
                catalog.load_table("shop.t").delete("id = 2")
            with refused(exceptions.ForbiddenError, text="alter"):
                catalog.load_table("shop.t").update_schema().add_column("s", StringType()).commit()
            with refused(exceptions.ForbiddenError, text="create"):
                catalog.create_table("shop.more", ROWS.schema)
            with refused(exceptions.ForbiddenError, text="drop"):
                catalog.drop_table("shop.t")
    for connect in catalogs("read", "tarn_wrong"):
        with refused(exceptions.UnauthorizedError, exceptions.OAuthError):
            connect()
    assert sorted(truth.refresh().scan().to_arrow()["id"].to_pylist()) == sorted([1, 2, 3] * 4)

    admin.grant("maker", "create", IN_SHOP)
    maker = engines.pyiceberg_catalog(lab.node.uri, "lake", token=admin.user("maker").token)
    with maker.create_table_transaction("shop.staged", ROWS.schema) as staged:
        staged.append(ROWS)
    assert maker.list_tables("shop") == [("shop", "staged")]


def test_duckdb(lab: Lab) -> None:
    admin, truth = filled(lab)
    uri = lab.node.uri

    def attached(secret: str) -> Any:
        connection = engines.duckdb_with()
        connection.execute(f"CREATE SECRET s (TYPE iceberg, {secret})")
        connection.execute(f"ATTACH 'lake' AS lake (TYPE iceberg, ENDPOINT '{uri}', SECRET s)")
        return connection

    def secrets(name: str, token: str | None) -> list[str]:
        return [f"TOKEN '{token}'", f"CLIENT_ID '{name}', CLIENT_SECRET '{token}', "
                f"OAUTH2_SERVER_URI '{uri}/v1/oauth/tokens'"]

    for name in ("append", "read"):
        for secret in secrets(name, admin.user(name, name, IN_SHOP).token):
            sql = attached(secret).execute
            assert [row[1:3] for row in sql("SHOW ALL TABLES").fetchall()] == \
                [("shop", "orders"), ("shop", "t")]
            assert sql("SELECT count(*) FROM lake.shop.t").fetchone()[0] >= 3
            with contextlib.nullcontext() if name == "append" else refused(duckdb.Error):
                sql("INSERT INTO lake.shop.t VALUES (4)")
            for statement in ("DELETE FROM lake.shop.t WHERE id = 2", "DROP TABLE lake.shop.t",
                              "UPDATE lake.shop.t SET id = 9", "CREATE TABLE lake.shop.n (a int)",
                              "SELECT * FROM lake.vault.salaries"):
                with refused(duckdb.Error):
                    sql(statement)
    for secret in secrets("read", "tarn_wrong"):
        with refused(duckdb.Error):
            attached(secret)
    assert sorted(truth.refresh().scan().to_arrow()["id"].to_pylist()) == [1, 2, 3, 4, 4]
    sql = attached(secrets("maker", admin.user("maker", "create", IN_SHOP).token)[0]).execute
    sql("CREATE TABLE lake.shop.made AS SELECT 1 AS a")
    assert sql("SELECT a FROM lake.shop.made").fetchall() == [(1,)]


def keys(prefix: str) -> Json:
    return {"type": "keys", "prefix": prefix}


def test_etcdctl(lab: Lab) -> None:
    if shutil.which("etcdctl") is None:
        raise Skip("etcdctl is not installed")
    admin = lab.serve()
    app = admin.user("app", "write", keys("/app/"))
    admin.grant("app", "read", keys("/shared/"))

    def etcdctl(user: str | None, *words: str, text: str = "") -> str | None:
        """What it prints; None when it fails."""
        done = subprocess.run(
            ["etcdctl", "--endpoints", f"127.0.0.1:{admin.port}", "--dial-timeout", "60s",
             "--command-timeout", "60s", *(("--user", user) if user else ()), *words], input=text,
            capture_output=True, text=True, timeout=90, env={**os.environ, "ETCDCTL_API": "3"})
        return done.stdout if done.returncode == 0 else None

    root, user = f"admin:{admin.token}", f"app:{app.token}"
    for key in ("/shared/a", "/other/a"):
        assert etcdctl(root, "put", key, "1") == "OK\n"
    assert etcdctl(user, "put", "/app/a", "2") == "OK\n"
    assert etcdctl(user, "get", "/app/", "--prefix") == "/app/a\n2\n"
    assert etcdctl(user, "get", "/shared/", "--prefix") == "/shared/a\n1\n"
    for words in ("put /shared/a 3", "del /shared/a", "get /other/a", "get /app --prefix",
                  "get /app/ --from-key", "del / --prefix", "compact 2"):
        assert etcdctl(user, *words.split()) is None, words
    assert etcdctl(user, "txn", text='value("/shared/a") = "1"\n\nput /app/b 1\n\n\n')
    assert etcdctl(None, "get", "/app/a") is None
    assert etcdctl("app:tarn_wrong", "get", "/app/a") is None
    assert etcdctl(root, "get", "/", "--prefix", "--print-value-only") == "2\n1\n1\n1\n"


class Etcd:
    """Calls of etcd's API at the newest node."""

    def __init__(self, lab: Lab) -> None:
        self.channel = lab.stack.enter_context(grpc.insecure_channel(f"127.0.0.1:{lab.node.port}"))

    def code(self, method: str, message: Json, *metadata: tuple[str, str | None]) -> str:
        """A method without a service is one of KV."""
        sent = etcd_wire.encode(etcd_wire.METHODS[method][0], message) if message else b""
        try:
            self.channel.unary_unary("/etcdserverpb." + (method if "/" in method else
                                                         f"KV/{method}"))(sent, 60, metadata)
        except grpc.RpcError as error:
            return error.code().name
        return "OK"


def test_every_call_of_etcd(lab: Lab) -> None:
    admin, code = lab.serve(), Etcd(lab).code
    key = {"key": b"k"}
    calls: list[Any] = [
        ("read", "Range", key), ("write", "Put", key), ("write", "DeleteRange", key),
        ("read", "Txn", {"compare": [key]}), ("write", "Txn", {"failure": [{"put": key}]}),
        ("write", "Compact", {"revision": 1}), ("", "Cluster/MemberList", {}),
        ("", "Maintenance/Status", {}), ("", "Maintenance/Alarm", {})]
    # Of the grants on the server only these two hold for keys.
    users = [(name if name in ("own", "grant") else "", admin.user(f"s-{name}", name))
             for name in ("", *sorted(judge.ALL))]
    users += [(name, admin.user(f"k-{name}", name, keys("")))
              for name in ("read", "write", "grant", "own")]
    for needs, *call in calls:
        assert code(*call) in ("UNAUTHENTICATED", "INVALID_ARGUMENT"), call
        for name, user in users:
            allowed = not needs or needs in judge.INCLUDES.get(name, ())
            got = code(*call, ("token", user.token)).replace("OUT_OF_RANGE", "OK")  # compacted
            assert got == ("OK" if allowed else "PERMISSION_DENIED"), (call, name, got)


def test_ranges_of_keys(lab: Lab) -> None:
    """A request needs its privilege on every key that it could touch."""
    admin = lab.serve()
    app = admin.user("app", "write", keys("/app/"))
    admin.change(change("grant", "app", "read", keys("/shared/")),
                 change("forbid", "app", "read", keys("/app/closed/")))
    code = Etcd(lab).code

    def span(key: str, end: str = "") -> Json:
        return {"key": key.encode(), "range_end": end.encode()}

    mine, foreign = {"put": {"key": b"/app/a"}}, {"put": {"key": b"/shared/a"}}
    allowed = [("Range", span("/app/")), ("Range", span("/shared/", "/shared0")),
               ("Range", span("/app/", "/app/closed/")), ("Range", span("/app/closed0", "/app0")),
               ("DeleteRange", span("/app/a", "/app/b")), ("Put", mine["put"]),
               ("Txn", {"compare": [span("/shared/a")], "success": [mine]})]
    denied = [("Range", span("/app")), ("Range", span("/app0")), ("Range", span("/app/closed/a")),
              ("Range", span("/shared/", "/shared0\0")), ("Range", span("/shared/", "\0")),
              ("Range", span("\0", "\0")), ("Range", span("/app/", "/app0")),
              ("Range", span("/other") | {"serializable": 1, "count_only": 1}),
              ("DeleteRange", span("/app/b", "/app/d")), ("DeleteRange", span("/shared/a")),
              ("Put", foreign["put"]), ("Put", {"key": b"/app/closed/a"}),
              ("Txn", {"compare": [span("/other")], "success": [mine]}),
              ("Txn", {"compare": [span("/shared/", "\0")], "success": [mine]}),
              ("Txn", {"success": [mine], "failure": [foreign]}),
              ("Txn", {"success": [{"txn": {"success": [{"range": span("/other")}]}}]}),
              ("Compact", {"revision": 1})]
    for wanted, calls in (("OK", allowed), ("PERMISSION_DENIED", denied)):
        for call in calls:
            assert (got := code(*call, ("token", app.token))) == wanted, (call, got)
    assert code(*allowed[0], ("authorization", f"Bearer {app.token}")) == "OK"
    assert code(*allowed[0], ("token", "tarn_wrong")) == "UNAUTHENTICATED"
    assert code(*allowed[0]) in ("UNAUTHENTICATED", "INVALID_ARGUMENT")
    owner = admin.user("owner", "own", on("warehouse"))
    assert code(*allowed[0], ("token", owner.token)) == "PERMISSION_DENIED"
    admin.revoke("app", "write", keys("/app/"))
    assert code(*allowed[0], ("token", app.token)) == "PERMISSION_DENIED"


def run_task(client: Client, kind: str, queue: str, **more: Any) -> Json:
    """The result of a task about shop.t."""
    number = client.ok("POST", MANAGE + "/tasks", {"kind": kind, "queue": queue, "input": {
        "warehouse": "lake", "namespace": ["shop"], "table": "t", **more}})["id"]

    def ended() -> Json | None:
        task = client.ok("GET", f"{MANAGE}/tasks/{number}")
        assert task["state"] != "parked" and not task.get("failures"), task
        return task if task["state"] == "done" else None
    return until(ended)["result"]


def compact(admin: Client, table: Any) -> Json:
    """Lets the keeper of one table compact it; the record of the commit."""
    keeper = admin.user("keeper", "maintain", on("table", "shop.t"))
    run_task(keeper, "compact", "tables")
    assert len(list(table.refresh().scan().plan_files())) == 1
    assert table.scan().to_arrow().num_rows == 18
    record = [each for each in admin.audit() if each["operation"] == "TABLE_COMMIT"][-1]
    run_task(keeper, "compute-statistics", "tables")
    admin.without_window()
    run_task(keeper, "expire-snapshots", "catalog", **{"older-than-ms": 2**42, "keep": 1})
    assert len(table.refresh().snapshots()) == 1 and table.metadata.statistics
    return record


def test_the_worker_of_a_node(lab: Lab) -> None:
    assert compact(*filled(lab, 6))["proof"] == "worker"


def test_a_worker_with_a_token(lab: Lab) -> None:
    admin, table = filled(lab, 6, "--worker", "off")
    file = lab.folder / "token"
    file.write_text(f"{admin.user('worker', 'maintain').token}\n")
    with open(lab.folder / "worker.log", "wb") as log:
        worker = subprocess.Popen([lab.binary, "worker", "--uri", lab.node.uri, "--token",
                                   f"@{file}", "--scratch", str(lab.folder / "scratch")],
                                  stderr=log)
    lab.stack.callback(worker.wait)
    lab.stack.callback(worker.kill)
    assert compact(admin, table)["user"] == "user:worker"
    assert file.read_text().strip() not in (lab.folder / "worker.log").read_text()
