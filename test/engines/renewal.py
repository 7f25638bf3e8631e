# SPDX-License-Identifier: Apache-2.0
"""A task of `tarn worker --engine` goes on when the token of its start has been revoked."""

import contextlib
import glob
import os
import time
from pathlib import Path
from typing import Any

import pyarrow as pa

from interposed import Proxy
from node import TARN
from scenarios import spark, trino
from waiting import until


def with_spark(folder: Path, uri: str, token: str, at_end: contextlib.ExitStack) -> dict[str, str]:
    """The variables of the worker. Spark gets the catalog from there."""
    del uri, token, at_end
    settings = {**spark.QUICK, "spark.jars": ",".join(glob.glob(f"{spark.HOME}/jars/*.jar")),
                "spark.local.dir": str(folder)}
    flags = " ".join(f'--conf "{key}={value}"' for key, value in settings.items())
    return {"PYTHONPATH": f"{spark.HOME}/python",
            "PYSPARK_SUBMIT_ARGS": f"--master local[1] {flags} pyspark-shell"}


def with_trino(folder: Path, uri: str, token: str, at_end: contextlib.ExitStack) -> dict[str, str]:
    """Trino's own token only gets it the catalog's configuration."""
    server = trino.Server(str(folder), {"lake": {
        "connector.name": "iceberg", "iceberg.catalog.type": "rest", **trino.LOCAL_FOLDERS,
        "iceberg.rest-catalog.uri": uri, "iceberg.rest-catalog.warehouse": "lake",
        "iceberg.rest-catalog.security": "OAUTH2", "iceberg.rest-catalog.oauth2.token": token,
        "iceberg.rest-catalog.session": "USER"}})
    at_end.callback(server.close)
    return {"TRINO_URI": server.uri, "TRINO_SEND_TOKEN": "true"}


ENGINES = {"spark": with_spark, "trino": with_trino}
OPTIONS = {"spark": {"strategy": "sort", "sort-order": "id DESC NULLS LAST"}, "trino": {}}


def outlives_its_token(world: Any, engine: str) -> None:
    """The worker gets a new token at the first of three commits. At the second the old one ends."""
    def command(*words: str) -> str:
        return str(world.command(*words, "--token", world.administrator)).strip()

    folder, user = world.folder / f"renewal-{engine}", f"worker-{engine}"
    folder.mkdir()
    rows = pa.table({"id": [1, 2, 3]})
    table = world.catalog(token=world.administrator).create_table(f"shop.{engine}", rows.schema)
    table.update_spec().add_identity("id").commit()
    for _ in range(2):
        table.append(rows)
    size = int(table.current_snapshot().summary["total-files-size"])
    command("grant", "maintain", "on", "server", "to", user)
    command("grant", "describe", "on", "warehouse", "lake", "to", engine)
    (folder / "token").write_text(command("token", "create", user))
    (old,) = (each["id"] for each in world.send(
        world.administrator, "/management/v1/access/tokens").json()["tokens"]
              if each["user"].endswith(user))
    proxy, revoked = Proxy(world.node.uri), []

    def replace() -> None:
        (folder / "new").write_text(command("token", "create", user))
        os.rename(folder / "new", folder / "token")
        time.sleep(3)  # the worker looks once a second
        proxy.before_commit = lambda: revoked.append(command("token", "revoke", str(old)))

    proxy.before_commit = replace
    with contextlib.ExitStack() as at_end:
        variables = ENGINES[engine](folder, proxy.uri, command("token", "create", engine), at_end)
        worker = world.start([TARN, "worker", "--uri", proxy.uri, "--engine", engine,
                              "--token", f"@{folder}/token", "--scratch", str(folder / "scratch")],
                             **variables)
        at_end.callback(worker.kill)
        made = world.send(world.administrator, "/management/v1/tasks", {
            "kind": "compact", "queue": engine, "attempts-max": 1, "input": {
                "warehouse": "lake", "namespace": ["shop"], "table": engine, "limits": {},
                "min-input-files": 2, "max-file-group-size-bytes": size // 2,
                "max-concurrent-file-group-rewrites": 1, **OPTIONS[engine]}}).json()

        def task() -> Any:
            return world.send(world.administrator, f"/management/v1/tasks/{made['id']}").json()
        until(lambda: task()["state"] in ("done", "parked"), seconds=240)
    assert task()["state"] == "done" and revoked, command("job", "logs", str(made["id"]))
    assert (task()["result"]["commits"], task()["result"]["added-data-files"]) == (3, 3), task()
    assert sorted(table.refresh().scan().to_arrow()["id"].to_pylist()) == [1, 1, 2, 2, 3, 3]
