# SPDX-License-Identifier: Apache-2.0
"""The compatibility kit against three nodes, each request at the next one.

What one node has answered, the others must know: the kit's client sees one catalog.
"""

import importlib.util
import os
import subprocess
import sys

ROOT = os.path.dirname(os.path.dirname(os.path.dirname(os.path.dirname(os.path.abspath(__file__)))))


def load(name, *path):
    """A module of another suite, whose folder has names that would hide others."""
    spec = importlib.util.spec_from_file_location(name, os.path.join(ROOT, "test", *path))
    module = importlib.util.module_from_spec(spec)
    sys.modules[name] = module
    spec.loader.exec_module(module)
    return module


def start(cluster, group):
    """A cluster whose warehouse is where the kit's tests ask for their tables."""
    nodes = group.listed(3, ["--warehouse", "rck=file:///tmp", "--verify-metadata-files"])
    for node in nodes:
        node.drop("--warehouse")  # the harness's own lies below /tmp, too
        node.start()
    group.whole(seconds=120)
    subprocess.run([os.environ["TARN"], "warehouse", "update", "rck", "--history-seconds", "0",
                    "--uri", nodes[0].uri], check=True, stdout=subprocess.DEVNULL)
    return nodes


def main():
    """Runs the kit; a node that ended or disagrees with the others is a failure."""
    cluster = load("cluster_harness", "cluster", "harness.py")
    report = cluster.runner.Report()
    with cluster.fresh_group() as group:
        proxy = load("proxy", "openapi", "proxy.py").Proxy(
            *(node.uri for node in start(cluster, group)))
        report.follow("three nodes", [os.path.join(ROOT, "test", "clients", "rck", "run"),
                                      "--uri", proxy.uri, "--title", "three nodes"])
        print(f"# {len(proxy.exchanges)} requests, each at the next node")
        report.run("three nodes: all have the same state", group.same_state)
    return report.end()


if __name__ == "__main__":
    sys.exit(main())
