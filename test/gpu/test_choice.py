# SPDX-License-Identifier: Apache-2.0
"""The scheduler's choice of GPUs and of workers."""

import contextlib
import functools
import itertools
import json
import os
import pathlib
import random

import fleet
import runner
from fleet import POINTS, Rules, topology
from machines import site


def judge(machine, free, size):
    """By trying all sets, and all divisions of the rest."""
    @functools.cache
    def score(gpus):
        return sum(100 * machine["links"][a][b] + POINTS[machine["paths"][a][b]]
                   for a, b in itertools.combinations(gpus, 2))

    def worth(left, gpus):
        return score(gpus) + later(tuple(gpu for gpu in left if gpu not in gpus))

    @functools.cache
    def later(left):
        return max((worth(left, gpus) for gpus in itertools.combinations(left, size)), default=0)

    if size == 1:
        return sorted(free, key=lambda gpu: -score(tuple(g for g in free if g != gpu)))[:1]
    return list(max(itertools.combinations(free, size), default=(),
                    key=lambda gpus: (worth(tuple(free), gpus), score(gpus))))


def check_choices(rules, machine, dice, rounds):
    count = len(machine["gpus"])
    for round_ in range(rounds):
        most = count if runner.ALL else min(count, 11)
        free = sorted(dice.sample(range(count), dice.randint(1, most) if round_ else most))
        for size in range(1, count + 1):
            assert rules.choose(machine, free, size)[0] == judge(machine, free, size), (free, size)


def test_random_machines():
    dice = random.Random(1)
    with contextlib.closing(Rules()) as rules:
        for count in (2, 3, 5, 8, 8, 10, 16):
            machine = topology(count, 1)
            for a, b in itertools.combinations(range(count), 2):
                machine["links"][a][b] = machine["links"][b][a] = dice.choice([0, 0, 1, 2])
                machine["paths"][a][b] = machine["paths"][b][a] = dice.choice(list(POINTS))
            check_choices(rules, machine, dice, 8)
        assert rules.choose(topology(64, 8), list(range(3, 64)), 8)[0] == list(range(8, 16))


def test_public_machines():
    """A worker reads each file as another program has, and chooses as the judge does."""
    if "TARN_TOPOLOGIES" not in os.environ:
        raise runner.Skip("TARN_TOPOLOGIES names no folder: see README.md")
    folder, dice = pathlib.Path(os.environ["TARN_TOPOLOGIES"]), random.Random(2)
    with site() as lake, contextlib.closing(Rules()) as rules:
        for file in sorted(folder.glob("*.xml")):
            read, wanted = lake.worker("--topology", file)[1]["topology"], fleet.public(file.stem)
            assert (read["links"], read["paths"]) == (wanted["links"], wanted["paths"]), file
            assert [{"cpus": gpu["cpus"], "numa": gpu["numa"]}
                    for gpu in read["gpus"]] == wanted["gpus"], file
            assert len({gpu["id"] for gpu in read["gpus"]}) == len(read["gpus"]), read
            check_choices(rules, read, dice, 20)
        assert len(lake.world.workers) == 6
        check_choices(rules, fleet.public("dgx1-volta"), dice, 20)
        for answer in json.loads((folder / "dgx1-volta.json").read_text())["answers"][:4]:
            assert rules.choose(fleet.public("dgx1-volta"), answer["free"], answer["size"])[0] \
                == answer["chosen"], "the device plugin chooses otherwise"


def test_the_better_worker_wins():
    with contextlib.closing(Rules()) as rules:
        rules.register("plain", topology(4, 1))
        rules.register("linked", topology(4, 2))
        rules.submit(2)
        assert rules.claim("plain") is None
        assert rules.claim("linked")["gpus"] == [0, 1]
        rules.submit(1)
        assert rules.claim("plain") is None, "a small task fills the fuller worker"
        rules.ask("time", 2000)
        assert rules.claim("plain")["gpus"] == [0], "a worker that does not ask holds nothing up"


def test_one_worker_keeps_its_gpus_for_a_large_task():
    with contextlib.closing(Rules()) as rules:
        held = {}
        for name in "ab":
            rules.register(name, topology(4, 4))
            for _ in range(4):
                held.setdefault(name, []).append(rules.submit(1))
                rules.claim(name)
        large, small = rules.submit(4), [rules.submit(1) for _ in range(9)]
        rules.submit(8)  # no worker could ever take it
        rules.ask("time", 2000)
        for task in *held["b"][:3], held["a"][0]:
            rules.ask("complete", task)
        assert rules.claim("b") is None
        assert rules.claim("a")["id"] == small[0]
        urgent = rules.submit(1, band="system")
        assert rules.claim("b")["id"] == urgent
        for task in urgent, held["b"][3]:
            rules.ask("complete", task)
        assert rules.claim("b")["id"] == large
        rules.ask("complete", large)
        rules.submit(1)
        assert rules.claim("b")["id"] == small[1]


def test_a_lost_worker_frees_its_gpus():
    with contextlib.closing(Rules()) as rules:
        rules.register("w", topology(4, 2), lease_ms=10_000)
        first = rules.submit(4)
        rules.claim("w")
        rules.ask("time", 10_000)
        rules.ask("time", 200)
        rules.register("w", topology(8, 4))
        again = rules.claim("w")
        assert (again["id"], again["gpus"], again["gpu-ms"]) == (first, [0, 1, 2, 3], 40_000)
        rules.submit(4)
        assert rules.claim("w")["gpus"] == [4, 5, 6, 7]


def test_a_fleet_beside_first_fit():
    machines = [topology(8, 1), topology(8, 4), topology(4, 2), topology(8, 8)] * 2
    own, plain = (fleet.simulate(machines, 1, 300, first_fit) for first_fit in (False, True))
    assert own.linked_share > plain.linked_share + 0.2, (own, plain)
