# SPDX-License-Identifier: Apache-2.0
"""What every package holds: the program, the data engine, the programs for Spark and Trino, man
pages, completions, documentation, licences and a list of the parts, as they lie below /usr or
another prefix.
"""

import json
import pathlib
import platform
import subprocess
from typing import NamedTuple

import manual
from archive import Entry, below, gz
from release import ROOT, Release

DOC = "share/doc/tarn/"
PROGRAMS = "share/tarn/programs/"  # where `tarn worker --engine` looks
COMPLETIONS = {"bash": "share/bash-completion/completions/tarn",
               "zsh": "share/zsh/site-functions/_tarn",
               "fish": "share/fish/vendor_completions.d/tarn.fish"}


def _runnable(program: pathlib.Path, arch: str) -> pathlib.Path:
    """A tarn that runs on this machine; what it says of itself is the same on each."""
    tarn = program / "bin/tarn" if arch == platform.machine() else ROOT / "build/tarn"
    if not tarn.exists():
        raise SystemExit(f"packaging: there is no {tarn}, which prints the manual and the "
                         "completions; run ./dev build")
    return tarn


class Part(NamedTuple):
    """A part that others wrote, as components.json has it."""

    name: str
    version: str
    licence: str  # an SPDX expression
    source: str  # a package URL


class Contents(NamedTuple):
    """What a package is made from."""

    arch: str
    release: Release
    files: list[Entry]  # below the prefix
    parts: list[Part]

    def with_bill(self, *others: Part) -> list[Entry]:
        """The files, and the list of the parts in CycloneDX's form; `others` came in besides."""
        parts = [*self.parts, *others]
        tarn = {"type": "application", "bom-ref": "tarn", "name": "tarn",
                "version": self.release.version, "licenses": [{"license": {"id": "Apache-2.0"}}]}
        bill = {
            "$schema": "http://cyclonedx.org/schema/bom-1.5.schema.json",
            "bomFormat": "CycloneDX",
            "specVersion": "1.5",
            "version": 1,
            "metadata": {"timestamp": self.release.time("%Y-%m-%dT%H:%M:%SZ"),
                         "component": tarn},
            "components": [{"type": "library", "bom-ref": part.source, "name": part.name,
                            "version": part.version, "purl": part.source,
                            "licenses": [{"expression": part.licence}]} for part in parts],
            "dependencies": [{"ref": "tarn", "dependsOn": [part.source for part in parts]}],
        }
        text = json.dumps(bill, indent=2) + "\n"
        return [*self.files, Entry(DOC + "tarn.cdx.json", text.encode())]


def collect(program: pathlib.Path, arch: str, release: Release) -> Contents:
    """`program` is the folder that packaging/program made."""
    tarn = _runnable(program, arch)

    def says(*arguments: str) -> str:
        return subprocess.run([tarn, *arguments], stdout=subprocess.PIPE, text=True,
                              check=True).stdout

    pages = manual.pages(says("help", "--markdown"), release.version, release.time("%Y-%m-%d"))
    files = [
        Entry("bin/tarn", program / "bin/tarn", executable=True),
        Entry("lib/tarn/libduckdb.so", program / "lib/tarn/libduckdb.so"),
        *(Entry(PROGRAMS + file.name, file, executable="-with-" in file.name)
          for file in (ROOT / "contrib").iterdir() if file.suffix in (".py", ".java")),
        Entry(DOC + "LICENSE", ROOT / "LICENSE"),
        Entry(DOC + "CHANGELOG.md", ROOT / "CHANGELOG.md"),
        *below(program / "licenses", DOC + "licenses/"),
        *below(ROOT / "docs", DOC + "docs/"),
        *(Entry(f"share/man/man1/{name}.gz", gz(text.encode())) for name, text in pages.items()),
        *(Entry(name, says("completion", shell).encode()) for shell, name in COMPLETIONS.items()),
    ]
    parts = [Part(part["name"], part["version"], part["licence"], part["source"])
             for part in json.loads((program / "components.json").read_text())]
    return Contents(arch, release, files, parts)
