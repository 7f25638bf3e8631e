# SPDX-License-Identifier: Apache-2.0
"""A Python wheel that carries the program. Nothing of Python is needed to run it.

pip puts `scripts/` into the environment's bin/ and `data/` beside that folder, so that the program
finds its engine at ../lib/tarn as everywhere.
"""

import base64
import hashlib
import pathlib

from archive import Entry, write_zip
from contents import Contents
from manual import SUMMARY
from release import ROOT, Release

GLIBC = "2_31"


def metadata(release: Release) -> bytes:
    """The file METADATA."""
    return f"""Metadata-Version: 2.1
Name: tarn
Version: {release.version}
Summary: {SUMMARY[0].upper() + SUMMARY[1:]}
License: Apache-2.0
Requires-Python: >=3.7
Provides-Extra: pulsar
Requires-Dist: pulsar-client>=3.13; extra == "pulsar"
Description-Content-Type: text/markdown

{(ROOT / "README.md").read_text()}""".encode()


def info_folder(release: Release) -> str:
    """The folder of the wheel's metadata."""
    return f"tarn-{release.version}.dist-info/"


def _recorded(entry: Entry) -> str:
    content = entry.read()
    digest = base64.urlsafe_b64encode(hashlib.sha256(content).digest()).rstrip(b"=").decode()
    return f"{entry.name},sha256={digest},{len(content)}\n"


def build(contents: Contents, folder: pathlib.Path) -> pathlib.Path:
    """Makes the wheel in `folder`."""
    release = contents.release
    data, info = f"tarn-{release.version}.data/", info_folder(release)
    tag = f"py3-none-manylinux_{GLIBC}_{contents.arch}"
    about = f"Wheel-Version: 1.0\nGenerator: tarn\nRoot-Is-Purelib: false\nTag: {tag}\n"
    packed = [entry._replace(name=data + (entry.name.replace("bin/", "scripts/", 1)
                                          if entry.name.startswith("bin/")
                                          else "data/" + entry.name))
              for entry in sorted(contents.with_bill())]
    packed += [Entry(info + "METADATA", metadata(release)), Entry(info + "WHEEL", about.encode())]
    record = "".join(map(_recorded, packed)) + f"{info}RECORD,,\n"
    packed.append(Entry(info + "RECORD", record.encode()))
    file = folder / f"tarn-{release.version}-{tag}.whl"
    write_zip(file, packed, release.epoch)
    return file
