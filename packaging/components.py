#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Writes what is in the program and was written by others.

usage: components.py ARCH FOLDER     writes FOLDER/components.json and FOLDER/licenses/

packaging/program tells what they contain. It calls this program when the libraries are there.
"""

import dataclasses
import json
import pathlib
import re
import shutil
import sys
import urllib.parse

HERE = pathlib.Path(__file__).resolve().parent
COMMON_LICENCES = pathlib.Path("/usr/share/common-licenses")


# DuckDB's library comes as a file, with other parts in it.
DUCKDB_LICENCE = ("MIT AND Apache-2.0 AND BSD-2-Clause AND BSD-3-Clause AND BSL-1.0 AND ICU AND "
                  "PostgreSQL AND Zlib")
LIBRDKAFKA_LICENCE = "BSD-2-Clause AND BSD-3-Clause AND MIT AND Apache-2.0 AND ISC AND Zlib"
DUCKDB_PLATFORMS = {"x86_64": "x64", "aarch64": "arm64"}


@dataclasses.dataclass
class Component:
    """A part, the package of pins.txt that it comes from, and its licence."""

    name: str
    package: str
    licence: str
    text: str


# The texts lie below build-package/ARCH.
COMPONENTS = [
    Component("curl", "curl", "curl", "source/curl/COPYING"),
    Component("isa-l", "libisal", "BSD-3-Clause", "source/libisal/LICENSE"),
    Component("libuv", "libuv1-dev", "MIT", "sysroot/usr/share/doc/libuv1-dev/copyright"),
    Component("libyaml", "libyaml-dev", "MIT", "sysroot/usr/share/doc/libyaml-dev/copyright"),
    Component("llhttp", "node-llhttp", "MIT", "sysroot/usr/share/doc/node-llhttp/copyright"),
    Component("lmdb", "liblmdb-dev", "OLDAP-2.8", "sysroot/usr/share/doc/liblmdb-dev/copyright"),
    Component("lz4", "liblz4-dev", "BSD-2-Clause", "sysroot/usr/share/doc/liblz4-dev/copyright"),
    Component("nghttp2", "libnghttp2-dev", "MIT",
              "sysroot/usr/share/doc/libnghttp2-dev/copyright"),
    Component("openssl", "libssl-dev", "Apache-2.0", "sysroot/usr/share/doc/libssl-dev/copyright"),
    Component("xxhash", "libxxhash-dev", "BSD-2-Clause",
              "sysroot/usr/share/doc/libxxhash-dev/copyright"),
    Component("yyjson", "yyjson", "MIT", "source/yyjson/LICENSE"),
    Component("zlib", "zlib1g-dev", "Zlib", "sysroot/usr/share/doc/zlib1g-dev/copyright"),
    Component("zstd", "libzstd-dev", "BSD-3-Clause",
              "sysroot/usr/share/doc/libzstd-dev/copyright"),
]


def package_url(package: str, release: str, version: str, kind: str) -> str:
    arch = "source" if kind == "tarball" else kind
    return (f"pkg:deb/debian/{package}@{urllib.parse.quote(version, safe='')}"
            f"?arch={arch}&distro={release}")


def licence_text(path: pathlib.Path) -> str:
    """The text, with those behind it that Debian's copyright files only name."""
    text = path.read_text()
    named = sorted(set(re.findall(r"/usr/share/common-licenses/([\w.+-]*\w)", text)))
    return "\n".join([text, *((COMMON_LICENCES / name).read_text() for name in named)])


def duckdb_entry(arch: str, folder: pathlib.Path, version: str) -> dict[str, str]:
    file = "licenses/duckdb.txt"
    shutil.copy(HERE / "LICENSE.duckdb", folder / file)
    package = f"node-bindings-linux-{DUCKDB_PLATFORMS[arch]}"
    return {"name": "duckdb", "version": version, "licence": DUCKDB_LICENCE,
            "source": f"pkg:npm/%40duckdb/{package}@{version}", "licence_file": file}


def librdkafka_entry(folder: pathlib.Path) -> dict[str, str]:
    file = "licenses/librdkafka.txt"
    unpacked = HERE.parent / "build-libraries" / "librdkafka"
    shutil.copy(unpacked / "LICENSES.txt", folder / file)
    version, package = (unpacked / "version").read_text().split()
    return {"name": "librdkafka", "version": version, "licence": LIBRDKAFKA_LICENCE,
            "source": f"pkg:npm/{package.replace('@', '%40', 1)}", "licence_file": file}


def main(arguments: list[str]) -> None:
    if len(arguments) != 2:
        sys.exit(__doc__)
    build = HERE.parent / "build-package" / arguments[0]
    folder = pathlib.Path(arguments[1])
    (folder / "licenses").mkdir(parents=True, exist_ok=True)
    packages = {}
    for line in (build / "packages" / "packages.txt").read_text().splitlines():
        name, release, version, kind = line.split()
        packages[name] = (release, version, kind)
    listed = []
    for component in COMPONENTS:
        release, version, kind = packages[component.package]
        file = f"licenses/{component.name}.txt"
        (folder / file).write_text(licence_text(build / component.text))
        listed.append({"name": component.name, "version": version, "licence": component.licence,
                       "source": package_url(component.package, release, version, kind),
                       "licence_file": file})
    version = (build / "duckdb" / "duckdb.version").read_text().strip()
    listed.append(duckdb_entry(arguments[0], folder, version))
    listed.append(librdkafka_entry(folder))
    listed.sort(key=lambda entry: entry["name"])
    (folder / "components.json").write_text(json.dumps(listed, indent=2) + "\n")


if __name__ == "__main__":
    main(sys.argv[1:])
