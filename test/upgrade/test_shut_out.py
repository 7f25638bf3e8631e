# SPDX-License-Identifier: Apache-2.0
"""Earlier programs beside a cluster, or on a folder, that they do not understand."""

import glob
import hashlib
import json
import os
import pathlib
import random
import shutil
import subprocess
import time

from harness import NEWEST, PATIENCE_S, TARN, expect, fill, make_namespace, namespaces, request
from programs import EARLIER, HOLD, WITH_ACCESS, WITHOUT_ACCESS, run, three
from waiting import until

REFUSAL = f"the data folder has format {NEWEST}; this version reads 1"


def single(group, name="n1"):
    """A node without peers; not started."""
    node = group.node(name)
    node.drop("--node-name")
    node.drop("--peer-listen")
    return node


def stored(node):
    """A hash of each file but those that every start makes before it reads node.json."""
    return {path: hashlib.sha256(path.read_bytes()).digest()
            for path in pathlib.Path(node.data).rglob("*")
            if path.is_file() and not path.name.startswith(("recorder", "lock"))}


def all_refuse(node):
    node.stop()
    before = stored(node)
    for program in EARLIER:
        refusals = node.said().count(REFUSAL)
        run(node, program)
        expect(node.until_ended() == 1 and node.said().count(REFUSAL) > refusals, program)
    expect(stored(node) == before, "an earlier program has changed the folder")


def command(program, *words):
    done = subprocess.run([program, *words], capture_output=True, text=True, timeout=60,
                          check=False, env={}, stdin=subprocess.DEVNULL)
    return done.returncode, done.stdout + done.stderr


def test_folder_and_backup_of_a_single_node(group):
    node, restored = single(group), single(group, "restored")
    for program, flags in ((WITH_ACCESS, ()), (TARN, HOLD), (WITH_ACCESS, ()), (TARN, ())):
        run(node, program, flags)
        node.until_ready()
        make_namespace(node, f"n{len(namespaces(node))}")
    group.tarn("backup", "--out", f"{group.folder}/backup", node=node)
    backup, = glob.glob(f"{group.folder}/backup/0*")
    all_refuse(node)
    for number, program in enumerate(EARLIER):
        code, text = command(program, "snapshot", "restore", backup, "--data",
                             f"{group.folder}/old{number}")
        expect(code != 0 and "written by a newer version of tarn" in text, text)
        code, text = command(program, "backup", "--data", node.data, "--out",
                             f"{group.folder}/copy{number}")
        expect(code != 0, f"{program} copies the state: {text}")
    group.tarn("snapshot", "restore", backup, "--data", restored.data)
    all_refuse(restored)
    for each in (node, restored):
        run(each, TARN)
        each.until_ready()
        expect(namespaces(each) == ["n0", "n1", "n2", "n3"], namespaces(each))
        each.stop()


def is_kept_out(group, node, program, headers=None):
    """The program runs on the node, serves nothing, and the others say so."""
    other = group.nodes[0]
    words = ["--token", headers["Authorization"].split()[1]] if headers else []
    refusals = node.said().count("too old for cluster version")
    run(node, program)
    until(lambda: node.said().count("too old for cluster version") > refusals, "its refusal")
    until(lambda: any(member["too-old"] for member in request(
        other.admin, "GET", "/v1/cluster", None, headers)[1]["members"]), "the others know")
    code, text = group.tarn("cluster", "health", *words, node=other, code=None)
    expect(code == 6 and "UNHEALTHY" in text and f"{node.name}:DOWN(too old)" in text, text)
    expect(not node.is_ready(), f"{program} is ready")


def test_members_do_not_come_back_older(group):
    nodes = group.three(["--snapshot-after", "70MiB"])
    make_namespace(nodes[0])
    all_refuse(nodes[2])
    for program in EARLIER:
        nodes[2].stop()
        shutil.rmtree(nodes[2].data)
        is_kept_out(group, nodes[2], program)
        expect(not os.path.exists(f"{nodes[2].data}/wal"), f"{program} has joined")
    leader = group.leader()
    fill(leader, 150, 999996)  # until the log no longer reaches back to the rise
    until(lambda: len(leader.events("snapshot.taken")) >= 2, "the log is compacted")
    run(nodes[2], TARN)
    group.whole()
    group.same_state()
    expect(nodes[2].events("snapshot.installed"), "the new member got no snapshot")
    group.tarn("cluster", "health", node=nodes[0])
    all_refuse(nodes[2])


def test_no_program_without_grants_beside_access_control(group):
    """The version has not risen, and the earlier program opens its folder."""
    nodes = three(group, WITH_ACCESS)
    token = group.tarn("auth", "init", "--data", nodes[0].data, "-o", "json", node=nodes[0],
                       parse=True)["token"]
    for node in nodes[:2]:
        run(node, TARN, HOLD)
        node.until_ready()
    for has_folder in (True, False):
        nodes[2].stop()
        if not has_folder:
            shutil.rmtree(nodes[2].data)
        is_kept_out(group, nodes[2], WITHOUT_ACCESS, {"Authorization": f"Bearer {token}"})
    run(nodes[2], WITH_ACCESS)
    nodes[2].until_ready()


def test_kills_during_the_rise(group):
    """The earlier program either refuses the folder, or finds nothing of the rise in it."""
    node = single(group)
    run(node, WITH_ACCESS)
    node.until_ready()
    make_namespace(node)
    node.stop()
    kept, seen = f"{group.folder}/kept", set()
    shutil.copytree(node.data, kept)
    identity = pathlib.Path(node.data, "node.json")

    def is_unmarked():
        return json.loads(identity.read_text())["format"] == 1
    for turn in range(12):
        shutil.rmtree(node.data)
        shutil.copytree(kept, node.data)
        node.command[0], node.extra = TARN, []
        node.launch()
        # The first turn ends before the rise, the others in the milliseconds around the mark.
        signs = [pathlib.Path(f"{identity}.new")] if turn % 2 else []
        end = time.monotonic() + PATIENCE_S
        while turn and is_unmarked() and not any(map(os.path.exists, signs)):
            expect(time.monotonic() < end, "the rise does not begin")
        time.sleep(random.choice([0, 0, 0.001, 0.005]) if turn else 0)
        node.kill()
        run(node, WITH_ACCESS)
        until(lambda: not node.is_up() or node.is_ready(), "the earlier program decides")
        seen.add(node.is_up())
        expect(namespaces(node) == ["demo"] if node.is_up() else node.until_ended() == 1, turn)
        run(node, TARN, HOLD)
        node.until_ready()
        wanted = 2 if is_unmarked() else NEWEST
        until(lambda wanted=wanted: node.status()["cluster-version"] == wanted, "the version")
        expect(namespaces(node) == ["demo"], turn)
        node.stop()
    expect(seen == {True, False}, f"the kills were all on one side of the rise: {seen}")
