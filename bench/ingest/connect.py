# SPDX-License-Identifier: Apache-2.0
"""Kafka Connect with Apache Iceberg's own sink: one worker and one task, writing through tarn."""

import json
import os
import subprocess
import urllib.request

from stage import PATIENCE_S, ROOT, Stage
from waiting import until  # stage.py has put its folder on the path

from node import free_ports  # isort: skip

JARS = os.environ.get("TARN_CONNECT_JARS", os.path.join(ROOT, "build", "connect"))


class Connect:
    """A worker that copies one topic into one table; it may be killed and started again."""

    def __init__(self, stage: Stage, table: str, topic: str, commit_s: int) -> None:
        subprocess.run([os.path.join(ROOT, "tools", "kafka", "fetch"), JARS,
                        os.path.join(ROOT, "bench", "ingest", "connect.xml")], check=True)
        self.stage, self.name = stage, table
        self.rest = f"http://127.0.0.1:{free_ports(1)[0]}"
        self.log = os.path.join(stage.folder, f"{table}.log")
        self.properties = os.path.join(stage.folder, f"{table}.properties")
        self._write_properties()
        self.process = self.start()
        self.config = {
            "connector.class": "org.apache.iceberg.connect.IcebergSinkConnector", "tasks.max": "1",
            "topics": topic, "iceberg.tables": f"db.{table}", "iceberg.catalog.type": "rest",
            "iceberg.catalog.uri": stage.node.uri, "iceberg.catalog.warehouse": "lake",
            "iceberg.control.topic": stage.broker.create_topic(f"{table}-control"),
            "iceberg.control.commit.interval-ms": str(commit_s * 1000),
            "transforms": "place",
            "transforms.place.type": "org.apache.kafka.connect.transforms.InsertField$Value",
            "transforms.place.partition.field": "_kafka_partition",
            "transforms.place.offset.field": "_kafka_offset"}
        until(self._configure, "Connect takes the connector", 300, 0.5)

    def _write_properties(self) -> None:
        lines = [f"bootstrap.servers={self.stage.broker.address}", f"group.id={self.name}",
                 f"listeners={self.rest}",
                 "key.converter=org.apache.kafka.connect.storage.StringConverter",
                 "value.converter=org.apache.kafka.connect.json.JsonConverter",
                 "value.converter.schemas.enable=false",
                 # By default the last rows of a topic would wait for a minute or two.
                 "offset.flush.interval.ms=5000"]
        for kind in ("config", "offset", "status"):
            lines += [f"{kind}.storage.topic={self.name}-{kind}",
                      f"{kind}.storage.replication.factor=1"]
        with open(self.properties, "w", encoding="utf-8") as file:
            file.write("\n".join(lines) + "\n")

    def _configure(self) -> bool:
        request = urllib.request.Request(
            f"{self.rest}/connectors/{self.name}/config", json.dumps(self.config).encode(),
            {"content-type": "application/json"}, method="PUT")
        try:
            with urllib.request.urlopen(request, timeout=60):
                return True
        except OSError:
            return False

    def start(self) -> subprocess.Popen[bytes]:
        """With the heap and the collector of Kafka's own start script."""
        self.process = self.stage.spawn(self.name, [
            "java", "-Xms256M", "-Xmx2G", "-XX:+UseG1GC", "-XX:MaxGCPauseMillis=20",
            "-cp", os.path.join(JARS, "*"), "org.apache.kafka.connect.cli.ConnectDistributed",
            self.properties])
        return self.process

    def until_first_commit_begins(self) -> None:
        """Its coordinator has heard of the first files, and has not committed them yet."""
        with open(self.log, encoding="utf-8", errors="replace") as log:
            until(lambda: "Handled event of type: DATA_WRITTEN" in log.read(),
                  "Connect writes files", PATIENCE_S, pause=0.001)
