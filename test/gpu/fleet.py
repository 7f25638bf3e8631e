# SPDX-License-Identifier: Apache-2.0
"""Topologies, the scheduler's rules with a clock that is set, and a simulated fleet."""

import dataclasses
import heapq
import itertools
import json
import os
import pathlib
import random
import subprocess
from typing import Any

from node import TARN

Topology = dict[str, Any]
POINTS = {"SYS": 10, "NODE": 20, "PHB": 30, "PXB": 40, "PIX": 50}
SIZES = [1] * 10 + [2] * 6 + [4] * 3 + [8]  # of the simulated tasks


def topology(count: int, linked: int, links: int = 2) -> Topology:
    """Two NUMA nodes. Each run of `linked` GPUs has links between all of them."""
    numbers = range(count)
    return {"gpus": [{"id": str(a)} for a in numbers],
            "links": [[links * (a != b and a // linked == b // linked) for b in numbers]
                      for a in numbers],
            "paths": [["X" if a == b else "NODE" if 2 * a // count == 2 * b // count else "SYS"
                       for b in numbers] for a in numbers]}


def public(name: str) -> Topology:
    """NAME.json of TARN_TOPOLOGIES. That is what a program other than tarn has read."""
    found = json.loads(pathlib.Path(os.environ["TARN_TOPOLOGIES"], f"{name}.json").read_text())
    if isinstance(found, dict):
        return {"gpus": [{}] * len(found["path"]), "links": found["nvlinks"],
                "paths": found["path"]}
    order = sorted(range(len(found)), key=lambda at: int(found[at]["name"][4:]))
    return {"gpus": [{"cpus": found[a]["cpus"], "numa": found[a]["numa"]} for a in order],
            "links": [[round(found[a]["link-mb"][b] / 25000) for b in order] for a in order],
            "paths": [[found[a]["path"][b] for b in order] for a in order]}


class Rules:
    """A running gpu-drive."""

    def __init__(self) -> None:
        self.process = subprocess.Popen([pathlib.Path(TARN).parent / "test/gpu/gpu-drive"],
                                        stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True)
        self.sessions: dict[str, int] = {}

    def ask(self, *words: object) -> Any:
        assert self.process.stdin and self.process.stdout
        print(*words, file=self.process.stdin, flush=True)
        return json.loads(self.process.stdout.readline())

    def choose(self, machine: Topology, free: list[int], size: int) -> tuple[list[int], int]:
        """The set, and the nanoseconds that it took."""
        chosen, took = self.ask("choose", sum(1 << gpu for gpu in free), size, json.dumps(machine))
        return [gpu for gpu in range(64) if chosen >> gpu & 1], took

    def register(self, name: str, machine: Topology, tells_links: bool = True,
                 lease_ms: int = 10**9) -> None:
        members = {"capacity": {"gpu": len(machine["gpus"])}, "lease-ms": lease_ms}
        self.sessions[name] = self.ask("register", name, json.dumps(
            members | ({"topology": machine} if tells_links else {}))[1:-1])

    def submit(self, gpus: int, **more: object) -> int:
        return int(self.ask("submit", json.dumps({"kind": "x", "need": {"gpu": gpus}, **more})))

    def claim(self, name: str) -> Any:
        return self.ask("claim", name, self.sessions[name])

    def close(self) -> None:
        self.ask("check")
        self.process.communicate()
        assert self.process.returncode == 0


@dataclasses.dataclass
class Outcome:
    linked_share: float  # of the tasks with several GPUs: each pair has a direct link
    waits_s: dict[int, float]  # the mean for each size


def simulate(machines: list[Topology], seed: int, tasks: int, first_fit: bool) -> Outcome:
    """Tasks of 10 to 110 s come at random, and fill 60 % of the GPUs. For first-fit the workers
    tell no links, and a task gets the lowest free GPUs of the first worker with room."""
    dice, rules = random.Random(seed), Rules()
    free = {f"w{at:02}": set(range(len(each["gpus"]))) for at, each in enumerate(machines)}
    links = {name: each["links"] for name, each in zip(free, machines)}
    for name, each in zip(free, machines):
        rules.register(name, each, not first_fit)
    gap_ms = 60_000 * sum(SIZES) / len(SIZES) / (0.6 * sum(map(len, free.values())))
    times = itertools.accumulate(1 + int(dice.expovariate(1 / gap_ms)) for _ in range(tasks))
    events: list[tuple[int, int, Any]] = [
        (at, 0, (dice.choice(SIZES), dice.randrange(10_000, 110_000))) for at in times]
    waiting, linked, now = {}, [], 0
    waits: dict[int, list[float]] = {size: [] for size in SIZES}
    while events:
        at, ended, what = heapq.heappop(events)
        rules.ask("time", at - now)
        now = at
        if ended:
            rules.ask("complete", ended)
            free[what[0]] |= set(what[1])
        else:
            waiting[rules.submit(what[0])] = (now, *what)
        while given := next(filter(None, map(rules.claim, free if waiting else ())), None):
            since, size, lasts = waiting.pop(given["id"])
            name = given["worker"]
            gpus = sorted(free[name])[:size] if first_fit else given["gpus"]
            assert len(gpus) == size and set(gpus) <= free[name], "a GPU was given twice"
            free[name] -= set(gpus)
            waits[size].append((now - since) / 1000)
            if size > 1:
                linked.append(all(links[name][a][b] for a, b in itertools.combinations(gpus, 2)))
            heapq.heappush(events, (now + lasts, given["id"], (name, gpus)))
    assert not waiting, "a task never ran"
    rules.close()
    return Outcome(sum(linked) / len(linked),
                   {size: sum(each) / max(len(each), 1) for size, each in waits.items()})
