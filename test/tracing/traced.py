# SPDX-License-Identifier: Apache-2.0
"""Nodes and workers with OTEL_* variables, and what the tests ask them."""

import contextlib
import os
import re
import secrets
import subprocess
import urllib.request
from collections.abc import Iterator
from typing import Any

import harness
from collector import CALLERS, Collector
from harness import expect
from waiting import until

TABLE = "/v1/lake/namespaces/demo/tables/t"
TABLE_ROUTE = "/v1/{prefix}/namespaces/{namespace}/tables/{table}"
CHANGE = {"requirements": [], "updates": [{"action": "set-properties", "updates": {"a": "1"}}]}
# Only what a client has sampled.
ONLY_ASKED = {"TRACES_SAMPLER": "parentbased_always_off", "TARN_TAIL_SAMPLING": "false"}


def prefix(collector: Collector | None, variables: dict[str, str]) -> list[str]:
    """Words before a command that give it these OTEL_ variables, and none of the test's own."""
    given = {"BSP_SCHEDULE_DELAY": "30", **variables}
    if collector is not None:
        given = {"EXPORTER_OTLP_ENDPOINT": collector.url, **given}
    return ["env", *(f"--unset={name}" for name in os.environ if name.startswith("OTEL_")),
            *(f"OTEL_{name}={value}" for name, value in given.items())]


def single(group: Any, collector: Collector | None, variables: dict[str, str],
           publish: str = "async") -> Any:
    """A node that is no cluster, so that it starts its own workers."""
    node = group.node(f"n{len(group.nodes) + 1}")
    for flag in ("--node-name", "--peer-listen", "--warehouse"):
        node.drop(flag)
    node.command = prefix(collector, variables) + node.command
    node.extra = ["--warehouse", f"lake=file://{node.data}-lake,publish={publish}",
                  "--maintenance", "off"]
    node.start()
    node.until_ready()
    return node


def three(group: Any, collector: Collector, variables: dict[str, str], *flags: str) -> list[Any]:
    """The leader, then the followers. Elections are slow, so that the leader stays."""
    nodes = group.listed(3, ("--maintenance", "off", "--election-timeout", "3s", *flags))
    for each in nodes:
        each.command = prefix(collector, variables) + each.command
        each.start()
    leader = group.whole(nodes)
    return [leader, *(each for each in nodes if each is not leader)]


@contextlib.contextmanager
def worker(group: Any, node: Any, collector: Collector, variables: dict[str, str],
           *flags: str) -> Iterator[None]:
    path = os.path.join(group.folder, "worker.log")
    with open(path, "ab") as log:
        process = subprocess.Popen(
            [*prefix(collector, variables), group.binary, "worker", "--name", "w1", "--uri",
             f"http://127.0.0.1:{node.api}", "--scratch", f"{group.folder}/scratch", *flags],
            stdin=subprocess.DEVNULL, stdout=log, stderr=log)
    try:
        yield
        with open(path, encoding="utf-8") as file:
            expect(process.poll() is None, f"the worker has ended: {file.read()[-2000:]}")
    finally:
        process.kill()
        process.wait()


def make_table(node: Any) -> None:
    harness.make_namespace(node)
    harness.make_table(node, "t")


def new_trace(sampled: bool = True) -> tuple[str, dict[str, str]]:
    """A trace id, and the header that continues it."""
    trace = secrets.token_hex(16)
    CALLERS[trace] = secrets.token_hex(8)
    return trace, {"traceparent": f"00-{trace}-{CALLERS[trace]}-0{int(sampled)}"}


def ask(node: Any, method: str = "GET", path: str = "/v1/lake/namespaces", body: Any = None,
        code: int = 200, sampled: bool | None = True) -> str:
    """The trace id of a request. `sampled` None: it has no traceparent."""
    trace, headers = new_trace(bool(sampled))
    status, answered, answer = harness.full_answer(node.api, method, path, body,
                                                   None if sampled is None else headers)
    expect(status == code, f"{method} {path}: {status} {answer}")
    expect(sampled is None or answered["x-tarn-trace-id"] == trace, answered)
    return str(answered["x-tarn-trace-id"])


def metrics(node: Any, accept: str = "text/plain") -> str:
    request = urllib.request.Request(f"http://127.0.0.1:{node.admin}/metrics",
                                     headers={"accept": accept})
    with urllib.request.urlopen(request, timeout=harness.PATIENCE_S) as answer:
        return str(answer.read().decode())


def metric(node: Any, series: str) -> float:
    found = re.search(f"^{re.escape(series)} (.*)$", metrics(node), re.MULTILINE)
    return float(found[1]) if found else 0


def items(node: Any, result: str) -> float:
    return metric(node, f'tarn_telemetry_items_total{{signal="trace",result="{result}"}}')


def until_items(node: Any, ok: int, dropped: int) -> None:
    until(lambda: items(node, "ok") + items(node, "dropped") >= ok + dropped,
          "the spans are counted")
    counted = (items(node, "ok"), items(node, "dropped"))
    expect(counted == (ok, dropped), f"ok and dropped are {counted}, not {(ok, dropped)}")
