# SPDX-License-Identifier: Apache-2.0
"""Spark, Trino and Flink log in at a node whose access control is on, and work with few grants.

Usage: logins.py [ENGINE]...
"""

import contextlib
import functools
import os
import signal
import sys
import tempfile
import time
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import pyarrow as pa

sys.path.insert(0, str(Path(__file__).resolve().parents[1] / "identity"))

from providers import BRIEF_S, SECRET, Keycloak, OidcProvider, Provider  # noqa: E402
from guarded import Guarded  # noqa: E402
from connected import Engine, Flink, Login, Spark, Trino  # noqa: E402
import renewal  # noqa: E402
from runner import Report  # noqa: E402

ENGINES: dict[str, type[Engine]] = {"spark": Spark, "trino": Trino, "flink": Flink}
# Java renews a token in the last tenth of its life. Half a second is too little on a busy machine.
LEEWAY_S = 2
# The warehouse is a folder. These keep the engines' S3 clients from looking for keys elsewhere.
NO_CLOUD = {"AWS_ACCESS_KEY_ID": "none", "AWS_SECRET_ACCESS_KEY": "none",
            "AWS_REGION": "us-east-1", "AWS_EC2_METADATA_DISABLED": "true"}


class Case:
    """One login of one engine. It has a namespace of its own, and no grant between the cases."""

    def __init__(self, guarded: Guarded, engine: Engine, login: Login, namespace: str) -> None:
        self.guarded, self.engine, self.login, self.namespace = guarded, engine, login, namespace
        self.sql = engine.sql
        self.administrator = guarded.catalog(token=guarded.administrator)
        self.administrator.create_namespace(namespace)

    def table(self, name: str) -> str:
        """What the engine calls a table of the namespace."""
        return f"{self.login.catalog}.{self.namespace}.{name}"

    @contextlib.contextmanager
    def granted(self, privilege: str, kind: str, name: str) -> Iterator[None]:
        """The login has this grant while the block runs."""
        what, token = [privilege, "on", kind, name], ["--token", self.guarded.administrator]
        self.guarded.command("grant", *what, "to", self.login.subject, *token)
        try:
            self.engine.connect(self.login)
            yield
        finally:
            self.guarded.command("revoke", *what, "from", self.login.subject, *token)

    def outlive_tokens(self) -> None:
        """Waits until every token that the engine has from a provider has expired."""
        if not self.login.token:
            time.sleep(BRIEF_S + LEEWAY_S + 1)

    def reads(self, table: str, wanted: list[tuple[Any, ...]]) -> None:
        """The engine reads these rows."""
        rows = self.sql(f"SELECT * FROM {table}")
        assert rows == wanted, rows

    def refused(self, statement: str, *reasons: str) -> None:
        """The statement fails, and the message has one of the reasons."""
        try:
            self.sql(statement)
        except Exception as error:
            assert any(reason in str(error) for reason in reasons), f"{statement}: another reason"
        else:
            raise AssertionError(f"not refused: {statement}")

    def denied(self, statement: str, privilege: str) -> None:
        """The statement fails for lack of the privilege. The audit log says that, because Flink's
        local cluster ends with the job and loses its error."""
        self.refused(statement, privilege, "MiniCluster", "Fail to wait execution finish")
        records = self.guarded.command("audit", "search", "--outcome", "denied", "-o", "json",
                                       "--token", self.guarded.administrator)
        assert privilege in records, records


def create_is_enough_for_the_life_of_a_table(case: Case) -> None:
    """Also for a table that is made from a query."""
    made, copied = case.table("made"), case.table("copied")
    with case.granted("create", "namespace", case.namespace):
        case.sql(f"CREATE TABLE {made} (id BIGINT)")
        case.sql(f"INSERT INTO {made} VALUES (1), (2)")
        case.outlive_tokens()
        case.sql(f"CREATE TABLE {copied} AS SELECT * FROM {made}")
        case.reads(copied, [(1,), (2,)])
        case.sql(case.engine.add_column.format(made))
        case.reads(made, [(1, None), (2, None)])
        case.sql(f"DROP TABLE {made}")
        case.sql(f"DROP TABLE {copied}")
    assert case.administrator.list_tables(case.namespace) == []


def append_adds_rows_and_removes_none(case: Case) -> None:
    """The namespace `shop` and its table stay hidden."""
    name, orders = f"{case.namespace}.orders", case.table("orders")
    first = pa.table({"id": [1]})
    case.administrator.create_table(name, first.schema).append(first)
    with case.granted("append", "table", name):
        case.sql(f"INSERT INTO {orders} VALUES (2)")
        case.outlive_tokens()
        case.sql(f"INSERT INTO {orders} VALUES (3)")
        case.denied(case.engine.remove_rows.format(orders), f"write on table {name}")
        case.reads(orders, [(1,), (2,), (3,)])
        seen = {row[0] for row in case.sql(case.engine.list_namespaces.format(case.login.catalog))}
        assert seen - {"information_schema", "system"} == {case.namespace}, seen
        case.refused(f"SELECT * FROM {case.login.catalog}.shop.salaries",
                     "not found", "does not exist", "cannot be found")
    kept = case.administrator.load_table(name).scan().to_arrow()["id"].to_pylist()
    assert sorted(kept) == [1, 2, 3], kept


CASES = [create_is_enough_for_the_life_of_a_table, append_adds_rows_and_removes_none]


def start(report: Report, guarded: Guarded) -> list[Login]:
    """Starts the node and the providers that are installed."""
    providers: list[Provider] = [OidcProvider(guarded.folder)]
    if Keycloak.is_installed():
        providers.append(Keycloak(guarded.folder))
    else:
        report.skip("logins at keycloak", "not installed; ./dev setup keycloak installs it")
    guarded.serve(*(f"{provider.name}={provider.issuer},audience=tarn,leeway={LEEWAY_S}"
                    for provider in providers))
    guarded.catalog(token=guarded.administrator).create_table(
        "shop.salaries", pa.schema({"id": pa.int64()}))
    token = guarded.command("token", "create", "etl", "--token", guarded.administrator).strip()
    logins = [Login("own-token", "user:etl", token)]
    for provider in providers:
        guarded.at_end.callback(provider.stop)
        provider.start()
        logins.append(Login(provider.name, provider.group("engineers", provider.name), blanks={
            "CLIENT-ID:SECRET": f"brief:{SECRET}", "TOKEN-ENDPOINT": provider.token_endpoint,
            "SCOPE": "catalog"}))
    return logins


def run_engine(report: Report, name: str, guarded: Guarded, logins: list[Login]) -> None:
    """All cases with all logins, in one process of the engine."""
    printed = guarded.command("connect", name, "--token", guarded.administrator)
    (guarded.folder / name).mkdir()
    with contextlib.ExitStack() as at_end:
        engine = ENGINES[name](printed, logins, guarded.folder / name, at_end)
        print(f"# logins of {name} {engine.version}", flush=True)
        for login in logins:
            if why := engine.impossible.get(login.name):
                report.skip(f"{name} with {login.name}", why)
                continue
            for number, function in enumerate(CASES):
                case = Case(guarded, engine, login, f"{name}_{login.catalog}_{number}")
                title = f"{name} with {login.name}: {function.__name__.replace('_', ' ')}"
                report.run(title, functools.partial(function, case))


def main() -> int:
    """Starts nothing where no engine is installed."""
    signal.signal(signal.SIGTERM, signal.default_int_handler)  # so the children are stopped
    os.environ.update(NO_CLOUD, SPARK_LOCAL_IP="127.0.0.1")
    names, report = [], Report()
    for name in sys.argv[1:] or ENGINES:
        if name not in ENGINES:
            sys.exit(f"there is no engine '{name}' (there are: {' '.join(ENGINES)})")
        if why := ENGINES[name].scenario.Engine.missing():
            report.skip(f"logins of {name}", why)
        else:
            names.append(name)
    if names:
        with tempfile.TemporaryDirectory(prefix="tarn-logins-") as folder, \
                contextlib.ExitStack() as at_end:
            guarded = Guarded(Path(folder), at_end)
            logins = start(report, guarded)
            for name in names:
                run_engine(report, name, guarded, logins)
                if name in renewal.ENGINES:
                    report.run(f"{name} as a worker: a task outlives its token",
                               functools.partial(renewal.outlives_its_token, guarded, name))
    return report.end()


if __name__ == "__main__":
    sys.exit(main())
