# SPDX-License-Identifier: Apache-2.0
"""Connections among nodes with certificates on both sides."""

import os
import shutil

from harness import expect, make_namespace, namespaces
from waiting import until


def certify(group, node, ca):
    out = os.path.join(group.folder, f"cert-{ca}-{node.name}")
    if not os.path.exists(out):
        group.tarn("cert", "node", "--ca", os.path.join(group.folder, ca), "--name", node.name,
                   "--host", "127.0.0.1", "--out", out)
    return ["--peer-cert", os.path.join(out, f"{node.name}.crt"),
            "--peer-key", os.path.join(out, f"{node.name}.key"),
            "--peer-ca", os.path.join(out, "ca.crt")]


def test_three_with_mutual_tls(group):
    for ca in ("ca", "other"):
        group.tarn("cert", "ca", "--out", os.path.join(group.folder, ca))
    nodes = group.listed(3)
    for each in nodes:
        each.extra = certify(group, each, "ca")
        each.start()
    leader = group.whole()
    make_namespace(nodes[0])
    expect(all(namespaces(each) == ["demo"] for each in nodes), "all show it")
    expect(all('"tls":true' in each.said() for each in nodes), "they speak TLS")
    stranger = next(each for each in nodes if each is not leader)
    stranger.stop()
    stranger.extra = certify(group, stranger, "other")
    stranger.start()
    until(lambda: [line for each in nodes for line in each.events("peer.refused")],
          "a certificate of another authority is refused")
    until(lambda: not leader.member(stranger.name)["connected"], "it is out")
    # Without any certificate as well.
    stranger.stop()
    stranger.extra = []
    stranger.start()
    rest = [each for each in nodes if each is not stranger]
    until(lambda: group.leader(rest).member(stranger.name).get("silent-ms", 0) > 2500,
          "still out")
    stranger.stop()
    stranger.extra = certify(group, stranger, "ca")
    stranger.start()
    group.whole()
    make_namespace(stranger, "again")


def test_off_loopback_needs_tls(group):
    node = group.node("n1")
    node.command[node.command.index("--peer-listen") + 1] = f"0.0.0.0:{node.peer}"
    node.start()
    expect(node.until_ended() == 1 and "--peer-address" in node.said(), node.said())
    node.extra = ["--peer-address", f"10.0.0.1:{node.peer}"]
    node.start()
    expect(node.until_ended() == 1 and "without TLS" in node.said(), node.said())


def put_files(group, node, ca, bundle):
    """The certificate of that authority, and whom to trust, where the node looks for them."""
    out = os.path.join(group.folder, f"cert-{ca}-{node.name}")
    certify(group, node, ca)
    place = os.path.join(group.folder, f"in-use-{node.name}")
    os.makedirs(place, exist_ok=True)
    trusted = b""
    for each in bundle:
        with open(os.path.join(group.folder, each, "ca.crt"), "rb") as file:
            trusted += file.read()
    with open(os.path.join(place, "ca.new"), "wb") as file:
        file.write(trusted)
    for name, source in (("node.crt", f"{node.name}.crt"), ("node.key", f"{node.name}.key")):
        shutil.copyfile(os.path.join(out, source), os.path.join(place, name + ".new"))
        os.replace(os.path.join(place, name + ".new"), os.path.join(place, name))
    os.replace(os.path.join(place, "ca.new"), os.path.join(place, "ca.crt"))
    os.chmod(os.path.join(place, "node.key"), 0o600)
    return ["--peer-cert", os.path.join(place, "node.crt"),
            "--peer-key", os.path.join(place, "node.key"),
            "--peer-ca", os.path.join(place, "ca.crt")]


def test_an_authority_is_replaced_without_restarts(group):
    for ca in ("old", "new"):
        group.tarn("cert", "ca", "--out", os.path.join(group.folder, ca))
    nodes = group.listed(3)
    for each in nodes:
        each.extra = put_files(group, each, "old", ["old"])
        each.start()
    group.whole()
    # As docs/operations/tls.md says: first everybody trusts both, then come the new certificates.
    for ca, bundle in (("old", ["old", "new"]), ("new", ["old", "new"]), ("new", ["new"])):
        for each in nodes:
            put_files(group, each, ca, bundle)
    make_namespace(nodes[0])
    stays, moves = nodes[0], nodes[1:]
    for each in moves:  # new connections, in both directions, to one that was never restarted
        each.stop()
        each.start()
        group.whole()
    stranger = moves[0]
    stranger.stop()
    stranger.extra = certify(group, stranger, "old")
    stranger.start()
    until(lambda: stays.events("peer.refused"), "the old authority is nobody's any more")
    stranger.stop()
    stranger.extra = put_files(group, stranger, "new", ["new"])
    stranger.start()
    group.whole()
    expect(namespaces(stays) == ["demo"] and stays.process.poll() is None, "it went on")
