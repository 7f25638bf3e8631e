# SPDX-License-Identifier: Apache-2.0
"""The short walk: every kind of object is accepted, the chart installs, and its pods roll."""

import os

import yaml
from control_plane import Kubernetes, kubernetes
from harness import Group, expect
from load import Client, under_load
from programs import CHART
from installed import Release

OF_OPERATORS: tuple[str, ...] = ("cert-manager.io/", "keda.sh/", "monitoring.coreos.com/")


def check_objects(kube: Kubernetes) -> None:
    """The API server refuses unknown fields, and warns of pods that are not restricted."""
    objects, unknown = [], OF_OPERATORS
    if definitions := os.environ.get("TARN_CRDS"):
        kube.run("kubectl", "create", "-f", definitions)
        kube.run("kubectl", "wait", "--for=condition=Established", "crd", "--all", "--timeout=5m")
        unknown = ()
    for values in sorted(CHART.glob("ci/*.yaml")):
        text = kube.run("helm", "template", values.stem, str(CHART), "-f", str(values))
        objects += [each for each in yaml.load_all(text, yaml.CSafeLoader)
                    if each and not each["apiVersion"].startswith(unknown)]
    kube.run("kubectl", "create", "--dry-run=server", "--validate=strict", "--warnings-as-errors",
             "-f", "-", given=yaml.dump_all(objects, Dumper=yaml.CSafeDumper))


def test_install_and_roll(group: Group) -> None:
    """The pauses are shorter than the defaults, which test_walk.py has."""
    with kubernetes(group, dns_cache_s=1) as kube:
        release = Release(kube, image={"repository": "tarn", "tag": "old"}, minReadySeconds=0,
                          drain={"preStopSeconds": 4, "waitSeconds": 2})
        release.install()
        before = tuple(release.pods())
        expect(len({pod.spec["nodeName"] for pod in before}) == 3, "two nodes share a machine")
        stranger = Client(release)
        stranger.token = "none"
        kube.until(lambda: stranger.ask("GET", "/v1/lake/namespaces")[0] == 401, "a refusal")
        secrets = [release.secret(name) for name in ("api-tls", "peer-tls", "secrets-key")]
        with under_load(release, "rolling update"):
            release.helm("upgrade", image={"repository": "tarn", "tag": "new"})
            check_objects(kube)
            release.until_whole(without=before)
        release.expect_clean_ends()
        expect(secrets == [release.secret(name) for name in ("api-tls", "peer-tls", "secrets-key")],
               "the upgrade has changed a Secret")
        for pod in release.pods():
            expect('"sev":"ERROR"' not in pod.log() and "unknown" not in pod.log(), pod.log())
