# SPDX-License-Identifier: Apache-2.0
"""Finds Helm and the programs of Kubernetes, and runs them apart from the user's own clusters."""

import os
import pathlib
import subprocess

from harness import ROOT, Skip

CHART = pathlib.Path(ROOT, "deploy/helm/tarn")
PATIENCE_S = 300


def program(name: str) -> str:
    """Its path. The test is skipped without it."""
    path = pathlib.Path(os.environ.get("TARN_KUBERNETES") or f"{ROOT}/build/kubernetes/bin", name)
    if not path.exists():
        raise Skip(f"there is no {name}: run ./dev setup kubernetes, or set TARN_KUBERNETES")
    return str(path)


def environment(folder: pathlib.Path) -> dict[str, str]:
    """The only cluster that it names is that of the test's folder."""
    return {"PATH": os.environ["PATH"], "HOME": str(folder), "KUBECONFIG": f"{folder}/kubeconfig"}


def run(folder: pathlib.Path, name: str, *words: str,
        given: str = "") -> subprocess.CompletedProcess[str]:
    """Runs helm or kubectl to its end."""
    return subprocess.run([program(name), *words], env=environment(folder), input=given,
                          capture_output=True, text=True, timeout=PATIENCE_S, check=False)
