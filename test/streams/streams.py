# SPDX-License-Identifier: Apache-2.0
"""What the tests of pipelines stand on: a broker that all share, and a lake with workers."""

import atexit
import contextlib
import itertools
import json
import os
import shutil
import subprocess
import tempfile
import threading
from collections.abc import Callable, Iterator
from typing import Any

import harness
from broker import Broker
from harness import expect
from lake import Lake
from node import free_ports
from waiting import until
from world import Worker, World

PIPELINES = "/management/v1/warehouse/lake/pipelines"
PATIENCE_S = 120
USER, PASSWORD = "ada", "open sesame"

_lock = threading.Lock()
_shared: list[Broker] = []
_numbers = itertools.count()


def _secure(broker: Broker, binary: str) -> None:
    """Adds the listeners SSL, which demands a client's certificate, and SASL_SSL."""
    pki = os.path.join(broker.folder, "pki")
    for words in (["ca"], ["node", "--name", "broker", "--host", "127.0.0.1"],
                  ["client", "--name", USER]):
        subprocess.run([binary, "cert", *words, "--out", pki], check=True, capture_output=True)
    with open(f"{pki}/store.pem", "w", encoding="utf-8") as store:
        store.write(pem(broker, "broker.key") + pem(broker, "broker.crt"))
    for name, port in zip(("SSL", "SASL_SSL"), free_ports(2), strict=True):
        broker.listeners[name] = f"127.0.0.1:{port}"
    modules = "org.apache.kafka.common.security"
    broker.settings += f"""
ssl.keystore.type=PEM
ssl.keystore.location={pki}/store.pem
ssl.truststore.type=PEM
ssl.truststore.location={pki}/ca.crt
listener.name.ssl.ssl.client.auth=required
listener.security.protocol.map=PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT,SSL:SSL,SASL_SSL:SASL_SSL
sasl.enabled.mechanisms=PLAIN,SCRAM-SHA-256,SCRAM-SHA-512
listener.name.sasl_ssl.plain.sasl.jaas.config=\
{modules}.plain.PlainLoginModule required user_{USER}="{PASSWORD}";
listener.name.sasl_ssl.scram-sha-256.sasl.jaas.config={modules}.scram.ScramLoginModule required;
listener.name.sasl_ssl.scram-sha-512.sasl.jaas.config={modules}.scram.ScramLoginModule required;
"""
    for bits in (256, 512):
        broker.format_flags += ["--add-scram",
                                f'SCRAM-SHA-{bits}=[name={USER},password="{PASSWORD}"]']


def pem(broker: Broker, name: str) -> str:
    """A file of the shared broker's authority: ca.crt, ada.crt, ada.key."""
    with open(os.path.join(broker.folder, "pki", name), encoding="utf-8") as file:
        return file.read()


def shared_broker(binary: str) -> Broker:
    """Started by the first test that needs it."""
    with _lock:
        if not _shared:
            broker = Broker(tempfile.mkdtemp(prefix="tarn-kafka-"))
            atexit.register(shutil.rmtree, broker.folder, ignore_errors=True)
            atexit.register(broker.kill)
            _secure(broker, binary)
            broker.start()
            _shared.append(broker)
        return _shared[0]


class Streams(Lake):
    """A lake with a broker. Tables are in the namespace `db`.

    Only an administrator may name a broker with a private address, so the administrator defines the
    pipelines. The ordinary user reads their tables with PyIceberg."""

    namespace = "db"

    def __init__(self, world: World, broker: Broker) -> None:
        super().__init__(world)
        self.broker, self.workers = broker, world.workers
        self.token = world.admin_token
        self.defaults: dict[str, Any] = {}  # members of each definition
        self.call("POST", "/v1/lake/namespaces", {"namespace": ["db"]})

    def pyiceberg(self) -> Any:
        return Lake(self.world).pyiceberg()

    def worker(self, *flags: str, queue: str = "streams", uri: str | None = None) -> Worker:
        return self.world.worker("--queue", queue, *flags, uri=uri)

    def topic(self, partitions: int = 1, name: str = "events") -> str:
        """A new topic, whose name begins with `name`."""
        return self.broker.create_topic(f"{name}-{next(_numbers)}", partitions)

    def manage(self, method: str, path: str, body: Any = None) -> Any:
        """A request below /pipelines that must succeed."""
        code, answer = harness.request(self.world.port, method, PIPELINES + path, body)
        expect(code // 100 == 2, f"{method} {path}: {code} {answer}")
        return answer

    def pipeline(self, name: str, topic: str | None, **members: Any) -> None:
        """Makes a pipeline into the table db.`name`. `_` in the name of a member is `-`."""
        definition = {"name": name, "brokers": self.broker.address, "namespace": ["db"],
                      "table": name, "freshness-ms": 1000, **({"topics": [topic]} if topic else {})}
        definition.update(self.defaults)
        definition.update({key.replace("_", "-"): value for key, value in members.items()})
        self.manage("POST", "", definition)

    def until(self, name: str, condition: Callable[[Any], Any], what: str) -> Any:
        """Waits until the pipeline's state meets the condition, and returns that state."""
        seen: list[Any] = [None]

        def look() -> Any:
            seen[0] = self.manage("GET", f"/{name}")
            return condition(seen[0])
        try:
            until(look, what, PATIENCE_S)
        except AssertionError as late:
            logs = "".join(each.said()[-1500:] for each in self.workers)
            raise AssertionError(f"{late}: {json.dumps(seen[0])}\n{logs}") from None
        return seen[0]

    def asked(self, name: str, kind: str) -> Any:
        """Waits until the pipeline is blocked, which must be with this question."""
        seen = self.until(name, lambda seen: seen["state"] == "blocked", f"{name} asks")
        expect(seen["question"]["kind"] == kind, seen)
        return seen

    def answer(self, name: str, answer: str) -> Any:
        return self.manage("POST", f"/{name}/resume", {"from": answer})

    def until_problem(self, name: str, words: str) -> None:
        """Waits until the pipeline says with these words why it is stalled."""
        self.until(name, lambda seen: words in seen.get("problem", "").lower(), f"it says {words}")

    def committed(self, name: str, offsets: int) -> Any:
        """Waits until the next offsets of all partitions add up to this number."""
        def has_all(seen: Any) -> bool:
            return bool(sum(max(each["next"], 0) for each in seen["partitions"]) == offsets)
        last = self.until(name, lambda seen: has_all(seen) or seen["state"] == "blocked",
                          f"{offsets} offsets are committed")
        expect(has_all(last), f"{name} asks before {offsets} offsets: {last.get('question')}")
        return last

    def rows(self, name: str, order: str | None = None) -> list[dict[str, Any]]:
        """The table as PyIceberg reads it."""
        found = self.table(name).scan().to_arrow()
        return list((found.sort_by(order) if order else found).to_pylist())

    def tuples(self, query: str) -> list[tuple[Any, ...]]:
        """DuckDB's answer; the tables are lake.db.NAME."""
        with self.duckdb() as connection:
            return list(connection.sql(query).fetchall())


@contextlib.contextmanager
def lake(group: Any, broker: Broker | None = None, workers: int = 1,
         flags: tuple[str, ...] = ("--maintenance", "off"),
         kind: type[Streams] = Streams, has_hive: bool = False) -> Iterator[Streams]:
    """With workers of the queue `streams`."""
    broker = broker or shared_broker(group.binary)
    with World("--worker", "off", *flags, for_admin=True, has_hive=has_hive) as world:
        made = kind(world, broker)
        for _ in range(workers):
            made.worker()
        yield made


@contextlib.contextmanager
def reporting_lake(group: Any, **options: Any) -> Iterator[Streams]:
    """Its pipelines report what they notice and go on. test_questions.py has the default."""
    with lake(group, **options) as made:
        made.defaults = {"on-doubt": "report"}
        yield made


def numbered(first: int, end: int, partitions: int = 1, **fields: Any) -> list[dict[str, Any]]:
    """Messages {"id": n, ...} that go to the partitions in turn."""
    return [{"value": json.dumps({"id": n, **fields}), "partition": n % partitions}
            for n in range(first, end)]


def ids(rows: list[dict[str, Any]]) -> list[int]:
    return sorted(row["id"] for row in rows)


def put(key: int, **row: Any) -> dict[str, Any]:
    return {"key": str(key), "value": json.dumps({"id": key, **row}) if row else None}


def restart(here: Streams, *names: str) -> None:
    """Gives the pipelines new tasks, which remember nothing."""
    for name in names:
        here.manage("POST", f"/{name}/pause")
        here.manage("POST", f"/{name}/resume")


def tarn(here: Streams, *words: str) -> str:
    """What `tarn pipeline WORDS` prints. It must succeed."""
    done = subprocess.run([here.world.binary, "pipeline", *words, "--uri", here.uri], check=False,
                          capture_output=True, text=True, timeout=PATIENCE_S)
    expect(done.returncode == 0, done.stderr)
    return done.stdout + done.stderr
