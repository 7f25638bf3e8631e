# SPDX-License-Identifier: Apache-2.0
"""The generated files: they are fresh, fit the binary and the docs, and show something."""

import contextlib
import glob
import json
import os
import pathlib
import re
import subprocess
import time
from collections.abc import Iterator
from typing import Any

import confluent_kafka
import faults
import prometheus
from harness import PATIENCE_S, ROOT, Group, Node, expect, request
from prometheus import DEPLOY, RULES, alerts

import generate  # isort: skip
from waiting import until


def text_of(*path: str) -> str:
    """A whole file."""
    return pathlib.Path(*path).read_text(encoding="utf-8")


def test_files_are_fresh(group: Group) -> None:
    made = generate.files(generate.read_metrics(group.binary))
    there = glob.glob("**/*.json", root_dir=DEPLOY, recursive=True) + ["alerts.yaml"]
    expect(sorted(there) == sorted(made), there)
    for path, text in made.items():
        expect(text_of(DEPLOY, path) == text, f"{path} is stale: run deploy/monitoring/generate.py")
    subprocess.run([prometheus.program("promtool"), "check", "rules", "--lint-fatal", RULES],
                   check=True, stdout=subprocess.DEVNULL)


def test_unknown_names_are_refused(group: Group) -> None:
    metrics = generate.read_metrics(group.binary)
    for expression, texts, blamed in (
            ("tarn_disk_fool == 1", "", "no metric tarn_disk_fool"),
            ("tarn_disk_full and (tarn_wal_bytes > 1)", "", "no metric tarn_wal_bytes"),
            ('tarn_disk_full{area="used"} + tarn_state_size_bytes', "", "no label area"),
            ("sum by (table) (rate(tarn_wal_bytes_total[5m]))", "", "no label table"),
            ("tarn_disk_full", "{{ $labels.queue }}", "no label queue"),
            ("tarn_disk_full", "{{queue}}", "no label queue")):
        try:
            said = str(generate.names_in(expression, texts, metrics))
        except ValueError as problem:
            said = str(problem)
        expect(blamed in said, f"{expression}: {said}")


def test_each_alert_has_its_page(group: Group) -> None:
    page = text_of(ROOT, "docs/operations/runbooks.md")
    sections = {title.lower().replace(" ", "-"): body for title, body in
                re.findall(r"^### (.*)\n((?:(?!#).*\n)*)", page, re.MULTILINE)}
    pages = {anchor for anchor, body in sections.items() if body.startswith("\nAlert `Tarn")}
    expect(pages == {each.page for each in alerts.ALERTS}, pages)
    expect(set(faults.FAULTS) <= pages, "each of the ten faults has an alert")
    for alert in alerts.ALERTS:
        expect(f"`{alert.name}` ({alert.severity})" in sections[alert.page], alert.name)
    metrics = generate.read_metrics(group.binary)
    for name in re.findall(r"`(tarn_\w+)", page + text_of(ROOT, "docs/operations/monitoring.md")):
        expect(name in metrics or f"{name}_count" in metrics, f"the docs name {name}")


def queries() -> Iterator[tuple[str, dict[str, Any]]]:
    """The title and the target of each query, with its variables filled in as Grafana would."""
    values = {"$namespace": ".*", "$job": "tarn", "$instance": ".*", "$__rate_interval": "1m"}
    for path in glob.glob(os.path.join(DEPLOY, "dashboards", "*.json")):
        for panel in json.loads(text_of(path))["panels"]:
            for target in panel.get("targets", []):
                target["expr"] = re.sub(r"\$\w+", lambda name: values[name[0]], target["expr"])
                yield panel["title"], target


@contextlib.contextmanager
def pipeline(group: Group, node: Node) -> Iterator[None]:
    """A pipeline that reads from the broker inside librdkafka."""
    producer = confluent_kafka.Producer({"test.mock.num.brokers": 1, "log_level": 0})
    (broker,) = producer.list_topics("clicks", timeout=60).brokers.values()
    group.tarn("pipeline", "create", "clicks", "--brokers", f"{broker.host}:{broker.port}",
               "--topic", "clicks", "--table", "demo.clicks", "--freshness", "1s", node=node)
    with faults.process(group, "streams", group.binary, "worker", "--queue", "streams",
                        "--uri", f"http://127.0.0.1:{node.api}"), \
            faults.repeated(lambda: producer.produce("clicks", b'{"id": 1}'), 0.2):
        yield


@contextlib.contextmanager
def traced(nodes: list[Node]) -> Iterator[None]:
    """The nodes send the traces that clients ask for to a collector that only accepts them."""
    def accept(asked: Any, _: Any) -> Any:
        asked.status, asked.headers = 200, {"Content-Type": "application/x-protobuf"}
        return asked

    collector = faults.borrowed("openapi/proxy.py").Proxy()
    collector.between = accept
    for node in nodes:
        node.command = ["env", f"OTEL_EXPORTER_OTLP_ENDPOINT={collector.uri}",
                        "OTEL_TRACES_SAMPLER=parentbased_always_off", *node.command]
    try:
        yield
    finally:
        collector.stop()


def check_exemplars(server: prometheus.Server, node: Node) -> None:
    """The graph of commit latency leads to the trace of a client's commit."""
    trace = os.urandom(16).hex()
    target = next(target for title, target in queries() if title == "Commit latency")
    body = {"requirements": [], "updates": [{"action": "set-properties", "updates": {"a": "b"}}]}

    def has_arrived() -> bool:
        request(node.api, "POST", f"{faults.TABLES}/steady", body,
                {"traceparent": f"00-{trace}-{'1' * 16}-01"})
        time.sleep(0.5)
        return any(each["labels"]["trace_id"] == trace and 0 < float(each["value"]) < PATIENCE_S
                   for series in server.ask("query_exemplars", query=target["expr"]) or []
                   for each in series["exemplars"])
    expect(target["exemplar"], "the panel asks for exemplars")
    until(has_arrived, "Prometheus has the exemplar")


def test_each_panel_shows_data(group: Group) -> None:
    """A cluster that does a bit of everything, under a real Prometheus."""
    nodes = faults.listed(group, 3)
    faults.certify(group, nodes)
    with prometheus.server(group) as server, faults.s3_behind_proxy(group) as proxy, \
            traced(nodes), faults.running(group, nodes, None), pipeline(group, nodes[0]):
        leader = group.leader()
        group.tarn("backup", "--out", os.path.join(group.folder, "backups"), node=leader)
        faults.make_s3_table(leader, proxy)
        faults.make_table(leader, "hot")
        for name in "source", "standby":
            group.tarn("warehouse", "create", name, node=leader)
        group.tarn("replica", "create", "standby", f"http://127.0.0.1:{leader.api}",
                   "--source-warehouse", "source", node=leader)
        proxy.is_busy = True
        with faults.repeated(lambda: faults.race(leader, 6), 0.3), \
                faults.repeated(lambda: faults.set_property(leader, faults.S3_TABLE), 0.5):
            empty, end = list(queries()), time.monotonic() + 90
            while empty:
                expect(time.monotonic() < end, f"no data: {[title for title, _ in empty]}")
                time.sleep(1)
                empty = [(title, target) for title, target in empty if not any(
                    each["value"][1] != "NaN"
                    for each in server.ask("query", query=target["expr"])["result"])]
        check_exemplars(server, leader)

        def evaluated() -> list[dict[str, Any]]:
            rules = [rule for each in server.ask("rules")["groups"] for rule in each["rules"]]
            return rules if all(rule["health"] != "unknown" for rule in rules) else []
        rules = until(evaluated, "Prometheus has evaluated the rules")
        expect([rule["health"] for rule in rules] == ["ok"] * len(alerts.ALERTS), rules)
