# SPDX-License-Identifier: Apache-2.0
"""Pipelines as people set them up: by the command line, on S3 with access control, beside Flink."""

import importlib.util
import json
import os
import subprocess
from typing import Any

import s3_servers
from confluent_kafka import Consumer, TopicPartition
from engines import pyiceberg_catalog
from harness import ROOT, Skip, expect
from node import SANITIZERS
from waiting import until
from streams import PATIENCE_S, ids, lake, numbered, shared_broker


def test_a_single_node_on_s3_with_access_control(group: Any) -> None:
    """The node starts the worker, which has only the keys that the catalog gives for each table."""
    broker = shared_broker(group.binary)
    topic = broker.create_topic("guarded", 2)
    node = group.node("n1")
    node.drop("--node-name")
    node.drop("--peer-listen")
    node.start()
    node.until_ready()
    uri = f"http://127.0.0.1:{node.api}"

    def tarn(*words: str) -> Any:
        done = subprocess.run([group.binary, *words, "--uri", uri, "--json"], capture_output=True,
                              env={"PATH": os.environ["PATH"], "HOME": group.folder, **SANITIZERS},
                              check=False)
        expect(done.returncode == 0, done)
        return json.loads(done.stdout)

    def until_rows(count: int) -> None:
        until(lambda: tarn("pipeline", "get", "t", "--warehouse", "s3")["messages"] == count,
              f"{count} messages are committed", PATIENCE_S)
    with s3_servers.moto(s3_servers.moto_program(), group.folder) as store:
        s3_servers.Warehouses(uri, store).warehouse(
            "s3", credentials="sts", **{"role-arn": s3_servers.ROLE, "sts-endpoint": store})
        token = tarn("auth", "init", "--data", node.data)["token"]
        broker.produce(topic, [*numbered(0, 6, 2), "no JSON"])
        tarn("pipeline", "create", "t", "--warehouse", "s3", "--brokers", broker.address,
             "--topic", topic, "--table", "db.t", "--key", "id", "--freshness", "1s",
             "--on-reject", "table")
        until_rows(7)
        broker.produce(topic, numbered(4, 8, 2, note="new"))
        until_rows(11)
        catalog = pyiceberg_catalog(uri, "s3", token=token)
        rows = catalog.load_table("db.t").scan().to_arrow().sort_by("id").to_pylist()
        expect(rows == [{"id": n, "note": "new" if n >= 4 else None} for n in range(8)], rows)
        expect(len(catalog.load_table("db.t_rejected").scan().to_arrow()) == 1, "the rejected one")
        expect(node.stop() == 0, "the node ends with its worker")


def test_flink_takes_the_stream_and_gives_it_back(group: Any) -> None:
    if not os.path.isdir(os.path.join(ROOT, ".cache", "engines", "flink")):
        raise Skip("Flink is not installed; test/engines/setup flink installs it")
    spec = importlib.util.spec_from_file_location(
        "flink", f"{ROOT}/test/engines/scenarios/flink.py")
    assert spec is not None and spec.loader is not None
    spec.loader.exec_module(flink := importlib.util.module_from_spec(spec))
    with lake(group) as here:
        topic = here.topic(2)
        fields = {"at": "2026-01-31T12:00:00Z", "user": {"tags": ["a"]}}
        here.pipeline("t", topic, columns=["partition", "offset"])
        here.broker.produce(topic, numbered(0, 10, 2, **fields))
        here.committed("t", 10)
        script, conf = (os.path.join(group.folder, name) for name in ("handover.sql", "conf"))
        printed = subprocess.check_output(
            [group.binary, "pipeline", "handover", "t", "--uri", here.uri], text=True)
        with open(script, "w", encoding="utf-8") as file:
            file.write("SET 'execution.runtime-mode' = 'streaming';\n"
                       "SET 'table.dml-sync' = 'true';\n"
                       + printed.replace("YOUR-TOKEN", here.world.token))
        here.broker.produce(topic, numbered(10, 30, 2, **fields))
        flink.configure(conf, group.folder)
        consumer = Consumer({"bootstrap.servers": here.broker.address, "group.id": "flink-t"})
        asked = [TopicPartition(topic, p) for p in range(2)]
        with open(script + ".log", "wb") as log, subprocess.Popen(
                flink.java("org.apache.flink.table.client.SqlClient", "embedded", "-f", script),
                env={**os.environ, "FLINK_CONF_DIR": conf}, stdin=subprocess.DEVNULL, stdout=log,
                stderr=log) as job:
            try:
                until(lambda: job.poll() is not None or len(here.rows("t")) == 30 and [
                    each.offset for each in consumer.committed(asked, 60)] == [15, 15],
                    "Flink has committed", 300)
                expect(job.poll() is None, f"Flink has ended: see {script}.log")
            finally:
                job.kill()
        consumer.close()
        here.broker.produce(topic, numbered(30, 40, 2, **fields))
        here.tarn("pipeline", "resume", "t", "--offsets", f"{topic}:0=15,{topic}:1=15")
        here.committed("t", 40)
        rows = here.rows("t")
        expect(ids(rows) == list(range(40)), "each once")
        expect(all(row["_kafka_offset"] == row["id"] // 2 and row["at"] == rows[0]["at"]
                   and row["user"] == fields["user"] for row in rows), rows)
