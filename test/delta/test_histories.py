# SPDX-License-Identifier: Apache-2.0
"""Random writers of both formats on one table, while tarn compacts it and its processes are killed.

SEED=7 STEPS=200 KILL_EACH=1 test/suites/delta.sh histories.   is a longer and harder one
"""

import contextlib
import itertools
import json
import os
import pathlib
import random
import re
import threading
import time

import deltalake
import pyarrow as pa
import runner
import spark
from harness import fresh_group
from lake import SHARED, Lake, ids
from node import Process
from waiting import until
from world import ROLE, World, moto, moto_program

SEED = int(os.environ.get("SEED", "1"))
STEPS = int(os.environ.get("STEPS", "60" if runner.ALL else "14"))
KILL_EACH = int(os.environ.get("KILL_EACH", "5"))
CONFLICT = re.compile("concurrent|conflict|CommitFailed|ValidationException", re.I)


def rows(*new):
    """Without texts, which PyIceberg cannot filter once deltalake has rewritten them."""
    return pa.table({"id": pa.array(new, pa.int64())})


def in_sql(run, table, deletes=True):
    """A writer: how it appends some ids, and how it deletes one."""
    def append(*new):
        run(f"INSERT INTO {table} VALUES " + ", ".join(f"({each})" for each in new))
    return append, (lambda one: run(f"DELETE FROM {table} WHERE id = {one}")) if deletes else None


def python_writers(lake):
    return {"deltalake": (lambda *new: lake.append("t", rows(*new)),
                          lambda one: lake.delta("t").delete(f"id = {one}")),
            "PyIceberg": (lambda *new: lake.table("t").append(rows(*new)),
                          lambda one: lake.table("t").delete(f"id = {one}"))}


def local_writers(lake):
    return {**python_writers(lake), "DuckDB": in_sql(lake.delta_sql, "unity.ns.t", False),
            "DuckDB as Iceberg": in_sql(lake.iceberg_sql, "lake.ns.t", False)}


class History:
    """Clients use the node `door`, which is never killed and does not lead."""

    def __init__(self, group):
        self.group, self.random = group, random.Random(SEED)
        key = pathlib.Path(group.folder, "secrets.key")
        key.touch(0o600)
        key.write_text(os.urandom(32).hex(), encoding="ascii")
        self.door = group.three(("--maintenance", "off", "--worker", "off",
                                 "--secrets-key-file", str(key)))[0]
        self.uri = f"http://127.0.0.1:{self.door.api}"
        self.worker = Process(
            [group.binary, "worker", "--uri", self.uri, "--name", "w", "--scratch",
             f"{group.folder}/scratch", "--queue", "tables", "--queue", "streams"],
            f"{group.folder}/worker.log")
        self.states, self.numbers = [[]], itertools.count()

    def victim(self):
        if self.random.random() < 0.3:
            return self.worker
        while (leader := self.group.leader()) is self.door:
            self.group.tarn("cluster", "transfer-leader", self.group.nodes[1].name, node=self.door)
        return leader

    @contextlib.contextmanager
    def a_kill(self):
        victim = self.victim()
        killer = threading.Timer(self.random.random() * 0.15,
                                 lambda: (victim.kill(), time.sleep(0.3), victim.launch()))
        killer.start()
        try:
            yield
        finally:
            killer.join()
        self.group.whole()

    def write(self, lake, name, append, delete, rows_each=3):
        now = self.states[-1]
        if delete and now and self.random.random() < 0.4:
            change, given = delete, [self.random.choice(now)]
        else:
            change, given = append, list(itertools.islice(self.numbers, rows_each))
        self.states.append(sorted(set(now) ^ set(given)))
        for attempt in itertools.count():
            try:
                return change(*given)
            except Exception as error:
                # A compaction may be in the way. An Iceberg commit without a key may be in doubt.
                said = f"{error!r} {error}"
                if "Iceberg" in name and "CommitStateUnknown" in said:
                    if ids(lake.as_iceberg("t")) != now:
                        return None
                elif attempt >= 3 or not CONFLICT.search(said):
                    raise

    def run(self, lake, writers):
        self.worker.launch()
        try:
            for step in range(STEPS):
                if step % 4 == 3:
                    lake.submit("compact", "t", "tables", **{"rewrite-all": True})
                name = self.random.choice(sorted(writers))
                with contextlib.nullcontext() if (step + 1) % KILL_EACH else self.a_kill():
                    try:
                        self.write(lake, name, *writers[name])
                    except Exception as error:
                        error.add_note(f"seed {SEED}, step {step}, {name}")
                        raise
            until(lambda: any(each.summary.operation.value == "replace"
                              for each in lake.table("t").snapshots()), "a compaction", 120)
        finally:
            self.worker.kill()
        lake.task("tidy-delta-log", "t")
        return self.judge(lake)

    def judge(self, lake):
        def changes(states):
            return [state for state, _ in itertools.groupby(states)]
        table, newest = lake.table("t"), lake.delta("t").version()
        as_delta = [ids(lake.as_delta("t", each)) for each in range(newest + 1)]
        as_iceberg = [ids(lake.as_iceberg("t", each.snapshot_id)) for each in table.history()]
        assert changes(as_delta) == self.states, (as_delta, self.states)
        assert changes([[], *as_iceberg]) == self.states, (as_iceberg, self.states)
        self.group.same_state()
        return f"{newest} versions"


def with_table(lake):
    lake.catalog.create_namespace("ns")
    lake.create("t", {**SHARED, "delta.checkpointInterval": "5"}, rows().schema)
    return lake


def test_in_a_folder():
    with fresh_group() as group:
        history = History(group)
        lake = with_table(Lake(history.uri))
        return history.run(lake, local_writers(lake))


def comes_in(lake):
    """A table that is written by path is followed and adopted."""
    def append(one):
        deltalake.write_deltalake("s3://lake/cloud/old", rows(one), mode="append", storage_options={
            **lake.options, "aws_access_key_id": "any", "aws_secret_access_key": "any"})
    append(1)
    lake.tarn("table", "register", "ns.old", "s3://lake/cloud/old/_delta_log")
    append(2)
    lake.tarn("table", "adopt", "ns.old")
    assert ids(lake.as_iceberg("old")) == ids(lake.as_delta("old")) == [1, 2]


def test_on_s3_with_vended_credentials():
    with fresh_group() as group, moto(moto_program(), group.folder) as store:
        history = History(group)
        World(history.uri, store).warehouse("cloud", credentials="sts",
                                            **{"role-arn": ROLE, "sts-endpoint": store})
        # Unity Catalog's API has keys, but no address. So DuckDB cannot take part.
        lake = with_table(Lake(history.uri, "cloud", options={
            "aws_endpoint_url": store, "aws_allow_http": "true", "aws_region": "us-east-1"}))
        versions = history.run(lake, python_writers(lake))
        comes_in(lake)
        return versions


@contextlib.contextmanager
def pipeline(lake):
    """A writer that appends one message at a time."""
    import broker
    kafka = broker.Broker(runner.scratch("tarn-kafka-"))
    kafka.start()
    try:
        lake.call("POST", "/management/v1/warehouse/lake/pipelines", {
            "name": "p", "brokers": kafka.address, "topics": [kafka.create_topic("t", 1)],
            "namespace": ["ns"], "table": "t", "freshness-ms": 1000})

        def append(one):
            kafka.produce("t", [json.dumps({"id": one})])
            until(lambda: one in ids(lake.as_delta("t")), "the pipeline commits", 120)
        yield append, None, 1
    finally:
        kafka.kill()


def test_with_spark_and_a_pipeline():
    spark.require()
    with fresh_group() as group:
        history = History(group)
        lake = with_table(Lake(history.uri))
        session = spark.Spark(lake)
        with pipeline(lake) as piped:
            return history.run(lake, {
                **local_writers(lake), "pipeline": piped, "Spark": in_sql(session.sql, "lake.ns.t"),
                "Spark as Iceberg": in_sql(session.sql, "ice.ns.t")})
