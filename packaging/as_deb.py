# SPDX-License-Identifier: Apache-2.0
"""A package for Debian 11 and newer, and for systems made from it.

Its scripts, settings and service are in deb/.
"""

import hashlib
import pathlib

from archive import Entry, ar, tar_gz
from contents import Contents
from manual import SUMMARY

HERE = pathlib.Path(__file__).resolve().parent / "deb"
ARCHITECTURES = {"x86_64": "amd64", "aarch64": "arm64"}
SETTINGS = "etc/tarn/tarn.yaml"

CONTROL = """Package: tarn
Version: {version}
Architecture: {architecture}
Maintainer: The tarn developers
Installed-Size: {size_kib}
Depends: libc6 (>= 2.31), libgcc-s1, libstdc++6 (>= 5), passwd, tzdata
Recommends: ca-certificates
Suggests: python3 (>= 3.9), libsasl2-modules-gssapi-mit, libhwloc15
Section: database
Priority: optional
Description: {summary}
 tarn keeps the list of your tables and the current snapshot of each. Engines
 use it over the Iceberg REST protocol. This package runs it as a service.
"""

COPYRIGHT = """Format: https://www.debian.org/doc/packaging-manuals/copyright-format/1.0/
Upstream-Name: tarn
Comment: The program contains other projects' libraries. tarn.cdx.json lists them
 with their licences, whose texts are in the folder licenses.

Files: *
Copyright: The tarn developers
License: Apache-2.0
 The text is in /usr/share/common-licenses/Apache-2.0.
"""


def _installed(entries: list[Entry]) -> list[Entry]:
    """Where Debian wants each file."""
    files = [entry._replace(
        name="usr/" + entry.name.replace("site-functions", "vendor-completions"))
        for entry in entries]
    return files + [
        Entry("usr/share/doc/tarn/copyright", COPYRIGHT.encode()),
        Entry("usr/lib/systemd/system/tarn.service", HERE / "tarn.service"),
        Entry(SETTINGS, HERE / "tarn.yaml"),
    ]


def build(contents: Contents, folder: pathlib.Path) -> pathlib.Path:
    """Makes the package in `folder`."""
    release, architecture = contents.release, ARCHITECTURES[contents.arch]
    files = _installed(contents.with_bill())
    size_kib = sum(-(-len(entry.read()) // 1024) for entry in files)
    sums = "".join(f"{hashlib.md5(entry.read()).hexdigest()}  {entry.name}\n"
                   for entry in sorted(files) if entry.name != SETTINGS)
    control = CONTROL.format(version=release.version, architecture=architecture, size_kib=size_kib,
                             summary=SUMMARY)
    about = [Entry("control", control.encode()), Entry("md5sums", sums.encode()),
             Entry("conffiles", f"/{SETTINGS}\n".encode()),
             *(Entry(name, HERE / name, executable=True)
               for name in ("postinst", "prerm", "postrm"))]
    file = folder / f"tarn_{release.version}_{architecture}.deb"
    file.write_bytes(ar([("debian-binary", b"2.0\n"),
                         ("control.tar.gz", tar_gz(about, release.epoch, "./")),
                         ("data.tar.gz", tar_gz(files, release.epoch, "./"))], release.epoch))
    return file
