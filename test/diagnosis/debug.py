# SPDX-License-Identifier: Apache-2.0
"""Runs `tarn debug`, and opens what it makes."""

import json
import os
import subprocess
import sys
import tarfile
import urllib.request
from typing import Any

from harness import ROOT, Group, Node, expect
from waiting import until

sys.path.append(os.path.join(ROOT, "test", "monitoring"))

IS_LONG = os.environ.get("TARN_LONG") == "1"
Json = dict[str, Any]


def url(node: Node) -> str:
    """Of its admin port."""
    return f"http://127.0.0.1:{node.admin}"


def run(group: Group, *words: str) -> subprocess.CompletedProcess[str]:
    """A command without the variables and profiles of the user."""
    environment = {key: value for key, value in os.environ.items() if not key.startswith("TARN_")}
    environment["XDG_CONFIG_HOME"] = os.path.join(group.folder, "config")
    return subprocess.run([group.binary, *words], env=environment, stdin=subprocess.DEVNULL,
                          capture_output=True, text=True, timeout=300, check=False)


def answer(group: Group, codes: tuple[int, ...], *words: str) -> Any:
    """The JSON of a command that ends with one of the exit codes."""
    done = run(group, "debug", *words, "-o", "json")
    expect(done.returncode in codes,
           f"{words}: exit code {done.returncode}: {done.stdout}{done.stderr}")
    return json.loads(done.stdout)


def bundle(group: Group, *words: str, codes: tuple[int, ...] = (0,)) -> tuple[str, list[Json]]:
    """The file of a new bundle, and the nodes of its manifest."""
    path = os.path.join(group.folder, "bundle.tar.gz")
    patience = () if "--timeout" in words else ("--timeout", "60s")
    made = answer(group, codes, "bundle", "--file", path, "--force", *patience, *words)
    return path, made["manifest"]["nodes"]


def findings(group: Group, *words: str) -> list[Json]:
    """The faults that last."""
    return list(answer(group, (0, 1, 7), "analyze", *words)["findings"])


def finding(group: Group, fault: str, *words: str) -> Json:
    """Waits until the analysis names a fault."""
    return dict(until(lambda: next((each for each in findings(group, *words)
                                    if each["fault"] == fault), None), f"the finding {fault}"))


def events(group: Group, *words: str) -> list[Json]:
    """All recorded events."""
    return list(answer(group, (0,), "events", "--limit", "100000", *words))


def files(path: str) -> dict[str, bytes]:
    """The files of a bundle, by their names below its top folder."""
    found = {}
    with tarfile.open(path) as archive:
        for member in archive:
            content = archive.extractfile(member)
            assert content is not None
            found[member.name.removeprefix("tarn-bundle/")] = content.read()
    return found


def metrics(node: Node) -> dict[str, float]:
    """By name with labels."""
    with urllib.request.urlopen(f"{url(node)}/metrics", timeout=60) as reply:
        lines = reply.read().decode().splitlines()
    return {line.rsplit(" ", 1)[0]: float(line.rsplit(" ", 1)[1])
            for line in lines if not line.startswith("#")}


def is_on_disk(group: Group, node: Node, event: str) -> bool:
    """Whether the file of a node has that event by now."""
    return f" {event} " in run(group, "debug", "events", "--limit", "100000", node.data).stdout


def single(group: Group, *flags: str) -> Node:
    """A cluster of one that serves, and has its recorder's file."""
    (node,) = group.listed(1, flags)
    node.start()
    node.until_ready()
    until(lambda: is_on_disk(group, node, "process.start"), "the recorder has its file")
    return node
