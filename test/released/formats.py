# SPDX-License-Identifier: Apache-2.0
"""Programs with different stored formats never share a release's number.

The sources name the stored forms: the keys in kv/keys.h, the format numbers of files and rows, and
the cluster's versions. Each release keeps that list. A program whose list is another one needs a
new number and a new cluster version.
"""

import re

from folders import HERE, ROOT
from runner import Failure

RECORD = "formats.txt"
GATED = 3  # the first cluster version with a release of its own
Number = tuple[int, ...]


def source(name: str) -> str:
    """A file of the project."""
    return (ROOT / name).read_text(encoding="utf-8")


def release_number() -> str:
    """As Meson has it."""
    return re.findall(r"^  version: '([\d.]+)'", source("meson.build"), re.M)[0]


def ordered(text: str) -> Number:
    """A release's number, for comparing."""
    return tuple(map(int, text.split(".")))


def versions() -> list[tuple[int, str, int]]:
    """Number, release and wire version of each cluster version."""
    return [(int(number), release, int(wire)) for number, release, wire in re.findall(
        r'^CLUSTER_VERSION\(\w+, (\d+), "([\d.]+)", (\d+),',
        source("src/state/kv/cluster_version.def"), re.M)]


def stored_forms() -> list[str]:
    """One line for each, without the words that explain it."""
    keys = source("src/state/kv/keys.h")
    found = {f"cluster version {number}" for number, _, _ in versions()}
    found |= {f"key {name} {letter}" for name, letter in re.findall(r"(\w+) = '(.)'", keys)}
    found |= {f"key {letters}" for letters in re.findall(r"^ \*   (E \w)\b", keys, re.M)}
    for path in (ROOT / "src").rglob("*.[ch]"):
        text = path.read_text(encoding="utf-8")
        found |= {f"fact {name}" for name in re.findall(r'key_cluster\(STR\("(.+?)"\)\)', text)}
        found |= {f"format {name} {number}"
                  for name, number in re.findall(r"\b([A-Z_]+_FORMAT) = (\d+)", text)}
    return sorted(found)


def wrong_numbers(number: str, table: list[tuple[int, str, int]], wire_max: int) -> list[str]:
    """What is wrong with the table of cluster versions."""
    wrong = [f"cluster version {new[0]} needs a later release and wire version than {old[0]}"
             for old, new in zip(table, table[1:])
             if new[0] >= GATED and (ordered(new[1]) <= ordered(old[1]) or new[2] <= old[2])]
    if ordered(table[-1][1]) > ordered(number) or table[-1][2] > wire_max:
        wrong.append(f"meson.build or wire.h is behind cluster version {table[-1][0]}")
    return wrong


def wrong_forms(number: str, forms: set[str], kept: dict[str, set[str]]) -> list[str]:
    """What is wrong with a program of this number and these forms, beside the kept releases."""
    wrong = []
    for release, then in kept.items():
        changed = sorted(forms ^ then)
        has_gate = any(line.startswith("cluster version") for line in changed)
        if changed and (ordered(number) <= ordered(release) or not has_gate):
            wrong.append(f"the stored forms differ from those of {release}: {changed}. Add a row "
                         "to src/state/kv/cluster_version.def, and raise the number in meson.build")
    return wrong


def check() -> str:
    """The program of today beside every release that has a list."""
    number, forms = release_number(), set(stored_forms())
    kept = {path.parent.name: set(path.read_text(encoding="utf-8").splitlines())
            for path in HERE.glob(f"*/{RECORD}")}
    wire_max = int(re.findall(r"WIRE_VERSION_MAX = (\d+)", source("src/replica/node/wire.h"))[0])
    wrong = wrong_numbers(number, versions(), wire_max) + wrong_forms(number, forms, kept)
    if versions()[-1][1] not in kept:
        wrong.append(f"release {versions()[-1][1]} has no folders: run test/released/make")
    if f"appVersion: {number}\n" not in source("deploy/helm/tarn/Chart.yaml"):
        wrong.append(f"the Helm chart is not that of {number}")
    if wrong:
        raise Failure("\n".join(wrong))
    return f"{len(forms)} stored forms"
