# SPDX-License-Identifier: Apache-2.0
"""Tokens of Kubernetes become keys at SeaweedFS, and engines write while those keys expire."""

import concurrent.futures
import glob
import os
import pathlib
import subprocess
import sys
import time
from collections.abc import Callable
from typing import Any

import keyless
import pods
import pyarrow as pa
import requests
import runner
import seaweed
from lake import Lake
from node import TARN
from recorder import Exchange
from seaweed import LIFETIME_S, Keys, Seaweed
from session import ENGINES, QUICK
from waiting import until
from world import USER, secrets

ROWS = 1000  # of each append
GENERATIONS = 3
SCHEMA = pa.schema([("id", pa.int64())])


def rows(batch: int) -> Any:
    return pa.table({"id": range(batch * ROWS, (batch + 1) * ROWS)}, SCHEMA)


def ids(lake: Lake, table: str) -> list[int]:
    return sorted(lake.table(table).scan().to_arrow()["id"].to_pylist())


def session_of(user: str) -> str:
    """The role session name that tarn's log has for this user; empty before the first keys."""
    return next((event["session"] for node in keyless.shared()[1].nodes
                 for event in node.events("access.credentials")
                 if event["user"] == f"user:{user}"), "")


def keys_used(store: Seaweed, folder: str, user: str, method: str = "PUT") -> list[Keys]:
    """The user's keys with which such a request for a data file succeeded, the oldest first."""
    path, session = folder.removeprefix("s3:/") + "/data/", session_of(user)
    used = {each.key_id for each in list(store.s3.seen)
            if (each.method, each.status // 100) == (method, 2) and each.target.startswith(path)}
    return [keys for keys in list(store.keys.values())
            if keys.key_id in used and keys.session == session]


def generations(used: list[Keys]) -> int:
    """Each node vends keys of its own, so only keys that were issued after the last ended count."""
    count, end = 0, 0.0
    for keys in used:
        if keys.issued > end:
            count, end = count + 1, keys.expires
    return count


def expect_ends(store: Seaweed, used: list[Keys], location: str) -> None:
    """SeaweedFS itself refuses the first keys now, and nobody has tried expired keys."""
    assert store.status(used[0], "GET", location) in (400, 403)
    late = [(store.keys[each.key_id].session, each.method, each.target, each.agent)
            for each in list(store.s3.seen) if each.at > store.keys[each.key_id].expires]
    assert not late, f"requests with expired keys: {late}"


def write_through_renewals(table: str, append: Callable[[int], None]) -> tuple[int, str]:
    """Appends while the worker compacts the same table; the number of batches, and a summary."""
    lake, world = keyless.shared()
    folder, begin, batches = lake.table(table).location(), time.monotonic(), 0
    with concurrent.futures.ThreadPoolExecutor(1) as pool:
        compaction = None
        while True:
            append(batches)
            batches += 1
            if batches == 5:
                compaction = pool.submit(lake.compact, table)
            used = keys_used(world.store, folder, USER)
            assert used, "no write with the user's keys was recorded"
            if generations(used) >= GENERATIONS and compaction and compaction.done():
                break
            assert time.monotonic() - begin < 4 * LIFETIME_S + 120, f"{len(used)} sets of keys"
            time.sleep(LIFETIME_S / 20)
    assert compaction.result()["rewritten-data-files"] >= 5, compaction.result()
    assert keys_used(world.store, folder, "worker"), "the worker has not used vended keys"
    assert ids(lake, table) == list(range(batches * ROWS))
    expect_ends(world.store, used, lake.table(table).metadata_location)
    return batches, f"{batches} appends with {len(used)} sets of keys"


def test_only_the_external_id_is_at_fault() -> None:
    """SeaweedFS ignores the external id, so tarn must report that the role opens without it."""
    lake, world = keyless.shared()
    shown = lake.admin.tarn("warehouse", "show", "lake")
    report = lake.admin.tarn("warehouse", "validate", "lake", code=1)
    faults = [line for line in report.splitlines() if line.split()[1:2] in (["warn"], ["fail"])]
    assert len(faults) == 1 and "external" in faults[0], report
    (external_id,) = {keys.form["ExternalId"] for keys in list(world.store.keys.values())
                      if "Policy" in keys.form}
    assert external_id in shown, shown


def test_the_role_may_be_created_later() -> None:
    """Its trust policy needs the external id, so the guide gives tarn the profile first."""
    admin = keyless.shared()[0].admin
    role = f"role-arn={seaweed.LAKE_ROLE}-later"
    admin.tarn("warehouse", "create", "later", f"s3://{seaweed.BUCKET}/later",
               "-p", "identity=node", "-p", role)
    admin.tarn("warehouse", "update", "later", "-p", "credentials=sts")
    assert "external-id" in admin.tarn("warehouse", "show", "later")
    assert "could not assume the role" in admin.tarn("warehouse", "validate", "later", code=1)
    admin.tarn("warehouse", "drop", "later", "--yes")


def test_doctor_names_the_identity() -> None:
    """The token of another namespace's pod, or for another audience, is refused."""
    store = keyless.shared()[1].store

    def doctor(file: pods.TokenFile) -> str:
        said = subprocess.run(
            [TARN, "doctor", "--data", runner.scratch("tarn-doctor-")], check=False, text=True,
            env=os.environ | store.variables(file), capture_output=True, timeout=120).stdout
        return next((line for line in said.splitlines() if "identity" in line), said)
    said = doctor(pods.TokenFile(seaweed.AUDIENCE))
    assert said.startswith("PASS") and seaweed.NODE_ROLE in said and "web identity" in said, said
    for file in (pods.TokenFile(seaweed.AUDIENCE, "other"), pods.TokenFile("tarn")):
        said = doctor(file)
        assert said.startswith("FAIL") and file.issued[0] not in said, said


def test_pyiceberg_writes_through_renewals() -> str:
    """PyIceberg does not renew keys by itself. It gets the current ones when it loads a table."""
    lake = keyless.shared()[0]
    lake.catalog.create_table("ns.python", SCHEMA)
    return write_through_renewals("python", lambda at: lake.table("python").append(rows(at)))[1]


def start_spark(lake: Lake) -> Any:
    """It gets the catalog's address and a token, and nothing about the store."""
    if not (ENGINES / "spark").is_dir():
        raise runner.Failure("there is no Spark; ./dev setup spark installs it")
    sys.path.append(f"{ENGINES}/spark/python")
    folder = runner.scratch("tarn-spark-")
    os.environ.update(SPARK_HOME=f"{ENGINES}/spark/python/pyspark", SPARK_LOCAL_IP="127.0.0.1",
                      SPARK_CONF_DIR=folder)
    from pyspark.sql import SparkSession
    catalog = {"": "org.apache.iceberg.spark.SparkCatalog", ".type": "rest", ".uri": lake.uri,
               ".warehouse": "lake", ".token": lake.token, ".cache.expiration-interval-ms": "-1",
               ".header.X-Iceberg-Access-Delegation": "vended-credentials"}
    jars = glob.glob(f"{ENGINES}/spark/jars/*.jar")
    return SparkSession.builder.master("local[1]").config(map={
        **QUICK, "spark.driver.extraClassPath": ":".join(jars), "spark.local.dir": folder,
        "spark.sql.warehouse.dir": folder,
        **{f"spark.sql.catalog.lake{key}": value for key, value in catalog.items()}}).getOrCreate()


def test_spark_writes_through_renewals() -> str:
    """Spark keeps the table in its cache, and must renew the keys by itself."""
    lake = keyless.shared()[0]
    with start_spark(lake) as spark:
        spark.sql("CREATE TABLE lake.ns.spark (id bigint) USING iceberg")
        batches, summary = write_through_renewals("spark", lambda at: spark.sql(
            f"INSERT INTO lake.ns.spark SELECT id FROM range({at * ROWS}, {(at + 1) * ROWS})"))
        assert sorted(row.id for row in spark.sql("SELECT id FROM lake.ns.spark").collect()) \
            == list(range(batches * ROWS))
    return summary


def test_a_compaction_outlives_its_keys() -> None:
    """The store holds its answers to the worker back, until the worker's first keys have ended."""
    lake, world = keyless.shared()
    store, batches = world.store, 12
    folder = lake.catalog.create_table("ns.slow", SCHEMA).location()
    for at in range(batches):
        lake.table("slow").append(rows(at))
    first: list[Keys] = []

    def slowly(seen: Exchange) -> None:
        if "/data/" in seen.target and store.keys[seen.key_id].session == session_of("worker"):
            first.append(store.keys[seen.key_id])
            time.sleep(max(0, first[0].expires + 1 - time.time()))
    store.s3.before_answer = slowly
    try:
        task = lake.submit("slow")
        result = lake.wait(task, LIFETIME_S + 180)
    finally:
        store.s3.before_answer = lambda _: None
    assert result["rewritten-data-files"] == batches, result
    assert not lake.call("GET", f"/management/v1/tasks/{task}").get("failures")
    assert keys_used(store, folder, "worker")[-1].expires > first[0].expires
    assert ids(lake, "slow") == list(range(batches * ROWS))
    assert store.status(first[0], "GET", lake.table("slow").metadata_location) in (400, 403)


def test_vended_keys_open_one_table() -> None:
    """The nodes' own keys open nothing, so every request of theirs has used the role."""
    lake, world = keyless.shared()
    store = world.store
    mine, other = (lake.catalog.create_table(f"ns.{name}", SCHEMA) for name in ("mine", "other"))
    keys, others = (store.keys[lake.table(name).io.properties["s3.access-key-id"]]
                    for name in ("mine", "other"))
    for method in ("GET", "PUT", "DELETE"):
        assert store.status(keys, method, other.metadata_location) == 403, method
    assert store.status(keys, "GET", mine.metadata_location) == 200
    assert store.status(others, "GET", other.metadata_location) == 200
    own = [each for each in list(store.keys.values()) if "WebIdentityToken" in each.form][-1]
    assert store.status(own, "GET", mine.metadata_location) == 403
    assert requests.get(mine.metadata_location.replace(
        "s3:/", f"http://127.0.0.1:{store.s3.behind}"), timeout=60).status_code == 403


def test_the_session_names_the_user() -> None:
    """That is the name in the cloud's audit log."""
    lake, world = keyless.shared()
    table = lake.catalog.create_table("ns.named", SCHEMA)
    keys = world.store.keys[table.io.properties["s3.access-key-id"]]
    assert keys.session == session_of(USER) == f"tarn-lake@{USER}", keys.session


def test_nodes_read_their_rotated_tokens() -> None:
    """Each node renews in the background, under one session name, and before its keys end."""
    world = keyless.shared()[1]
    for file in world.token_files:
        def logins(issued: list[str] = file.issued) -> list[Keys]:
            return [keys for keys in list(world.store.keys.values())
                    if keys.form.get("WebIdentityToken") in issued]
        until(lambda: len(logins()) > GENERATIONS, "several logins", 3 * LIFETIME_S + 30)
        made = logins()
        assert len({keys.form["WebIdentityToken"] for keys in made}) >= GENERATIONS
        assert len({keys.session for keys in made}) == 1
        assert all(new.issued < old.expires for old, new in zip(made, made[1:]))
    assert not [event for node in world.nodes for event in node.events("identity.failed")
                if "-later" not in event["identity"]]


def test_no_key_is_stored() -> str:
    """Not in the files, logs, arguments or variables of tarn, nor in the bucket or a backup."""
    lake, world = keyless.shared()
    lake.catalog.create_table("ns.last", SCHEMA).append(rows(0))
    lake.admin.tarn("backup", "--out", f"{world.folder}/backup")
    seen = pathlib.Path(runner.scratch("tarn-seen-"))
    (seen / "bucket").write_bytes(b"".join(each.body for each in list(world.store.s3.seen)))
    (seen / "profile").write_text(lake.admin.tarn("warehouse", "show", "lake", "--json"))
    for each in world.processes():
        told = b"".join(pathlib.Path(f"/proc/{each.process.pid}/{kind}").read_bytes()
                        for kind in ("environ", "cmdline"))
        assert b"ACCESS_KEY" not in told, each.name
        (seen / each.name).write_bytes(told)

    def files_with(*texts: str) -> list[str]:
        return subprocess.run(
            ["grep", "-rlsF", "-f", "-", world.folder, secrets(), os.environ["HOME"], seen],
            input="\n".join(texts), env=os.environ | {"LC_ALL": "C"}, capture_output=True,
            text=True, check=False).stdout.split()
    issued = list(world.store.keys.values())
    tokens = [*(keys.token for keys in issued),
              *(token for file in world.token_files for token in file.issued)]
    # The last part of a token is its signature.
    found = files_with(*(keys.secret for keys in issued), *(each.split(".")[-1] for each in tokens))
    assert not found, found
    # The same search does find the profile's role in each node's data.
    found = files_with(seaweed.LAKE_ROLE)
    assert all(any(each.startswith(f"{node.data}/") for each in found) for node in world.nodes)
    return f"{len(issued)} sets of keys were issued"
