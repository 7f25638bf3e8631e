# SPDX-License-Identifier: Apache-2.0
"""`tarn backup` on another machine than the node's, as the chart's CronJob runs it."""

import os

from harness import Group, Node, expect, fill, full_answer, make_namespace, namespaces


def distant_node(group: Group, name: str) -> Node:
    """Its data folder is a relative path, which other programs do not find."""
    node = group.node(name, f"{name}=127.0.0.1:1")
    node.command[node.command.index("--data") + 1] = name
    node.command = ["env", f"--chdir={group.folder}", *node.command]
    node.start()
    node.until_ready()
    return node


def test_the_snapshot_comes_through_the_admin_port(group: Group) -> None:
    """It has several chunks. --keep removes only this cluster's backups."""
    node, other = distant_node(group, "n1"), distant_node(group, "other")
    backups = f"{group.folder}/backups"
    group.tarn("backup", "--out", backups, node=other)
    names = os.listdir(backups)
    for turn in range(3):
        fill(node, 25, prefix=f"turn{turn}_")
        for _ in range(2):  # the second one finds its copy
            group.tarn("backup", "--out", backups, "--keep", "2", node=node)
        names.append(max(os.listdir(backups)))
    expect(sorted(os.listdir(backups)) == [names[0], *names[2:]], os.listdir(backups))
    expect(node.events("snapshot.sent"), "the snapshot was read from the folder")
    expect("at least 1" in group.tarn("backup", "--out", backups, "--keep", "0", code=2), "0")

    restored = group.node("restored", "restored=127.0.0.1:1")
    group.tarn("snapshot", "restore", f"{backups}/{names[-1]}", "--data", restored.data)
    restored.start()
    restored.until_ready()
    expect(namespaces(restored) == namespaces(node), "the restored node has other namespaces")


def test_wrong_pieces(group: Group) -> None:
    """Only the files of a snapshot's manifest can be read."""
    node = distant_node(group, "n1")
    make_namespace(node)
    name = os.path.basename(full_answer(node.admin, "POST", "/v1/snapshot")[2]["path"])
    for path, wanted in (("", 400), (name, 400), (f"{name}/0", 400), (f"{name}/0/-1", 400),
                         (f"{name}/8/0", 400), (f"{name}/data.mdb/0", 400), (f"{name}/0/0/", 400),
                         (f"{name}/0/{2 ** 64 - 1}", 400), (f"{'1' * 64}/0/0", 400),
                         (f"{name}/7/0", 404), ("wal/manifest/0", 404),
                         (f"{1:020}-{0:020}/manifest/0", 404)):
        status, _, answer = full_answer(node.admin, "GET", f"/v1/snapshot/{path}")
        expect(status == wanted, f"{path}: {status} {answer}")
    expect(full_answer(node.admin, "POST", f"/v1/snapshot/{name}/0/0")[0] == 405, "a POST")
