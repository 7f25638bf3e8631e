# SPDX-License-Identifier: Apache-2.0
"""The root folder of a container image, and the Containerfile that makes the image from it.

The program needs the C library, and the data engine also that of C++. They come with the
certificates and the time zones from Debian, in the versions of image/pins.txt.
"""

import pathlib
import subprocess
import tempfile
from typing import NamedTuple

import debian
from archive import Entry, tar_gz
from as_deb import ARCHITECTURES
from components import licence_text, package_url
from contents import Contents, Part

CONTAINERFILE = pathlib.Path(__file__).resolve().parent / "image" / "Containerfile"
USER = 65532
COPYRIGHT = "usr/share/doc/*/copyright"
SOURCES = """The C and C++ libraries, certificates and time zones of this image come from Debian.
Their sources are at https://snapshot.debian.org/package/NAME/VERSION/

"""


class Taken(NamedTuple):
    """A Debian package, its licence, and which of its files are needed."""

    licence: str
    files: tuple[str, ...]


TAKEN = {
    "libc6": Taken("LGPL-2.1-or-later", (
        "lib64/ld-*.so.*", "lib/ld-*.so.*",
        *(f"lib/*/lib{name}.so.*" for name in ("c", "dl", "m", "nss_dns", "nss_files", "pthread",
                                               "resolv", "rt")))),
    "gcc-12-base": Taken("GPL-3.0-or-later WITH GCC-exception-3.1", ()),  # their copyright file
    "libgcc-s1": Taken("GPL-3.0-or-later WITH GCC-exception-3.1", ("**/libgcc_s.so.1",)),
    "libstdc++6": Taken("GPL-3.0-or-later WITH GCC-exception-3.1", ("**/libstdc++.so.6",)),
    "tzdata": Taken("LicenseRef-public-domain", ("usr/share/zoneinfo/[A-Z]*",
                                                 "usr/share/zoneinfo/[A-Z]*/**/*")),
    "ca-certificates": Taken("MPL-2.0", ()),
}
FILES = {
    "etc/passwd": f"root:x:0:0:root:/:/\ntarn:x:{USER}:{USER}:tarn:/var/lib/tarn:/\n",
    "etc/group": f"root:x:0:\ntarn:x:{USER}:\n",
    "etc/nsswitch.conf": "hosts: files dns\n",
}


def _from_debian(architecture: str, scratch: pathlib.Path) -> tuple[list[Entry], list[Part]]:
    """Files of Debian's packages, and the packages."""
    packages = debian.read_pins(debian.IMAGE_PINS)
    apt = debian.Apt(architecture, packages)
    entries, parts, sources = [], [], set()
    for package in packages:
        name, taken = package.name, TAKEN[package.name]
        kind = next(kind for kind in package.checksums if kind in (architecture, "all"))
        version = debian.fetch(apt, package, kind, scratch / "packages" / name)
        file = next((scratch / "packages" / name).glob("*.deb"))
        root = scratch / name
        subprocess.run(["dpkg-deb", "--extract", file, root], check=True)
        sources.add(subprocess.run(
            ["dpkg-deb", "--show", "--showformat", "${source:Package} ${source:Version}\n", file],
            stdout=subprocess.PIPE, text=True, check=True).stdout)
        parts.append(Part(name, version, taken.licence,
                          package_url(name, package.release, version, kind)))
        # Links become the files that they mean: absolute ones would lead out of the folder.
        for path in {path for pattern in (COPYRIGHT, *taken.files)
                     for path in root.glob(pattern)}:
            target = path
            while target.is_symlink():
                link = target.readlink()
                base = root if link.is_absolute() else target.parent
                target = base / str(link).lstrip("/")
            if target.is_file():
                # The image has no folder of common licences, which copyright files refer to.
                content = (licence_text(target).encode() if path.match(COPYRIGHT) else target)
                entries.append(Entry(path.relative_to(root).as_posix(), content,
                                     executable=path.name.startswith("ld-")))
    certificates = sorted((scratch / "ca-certificates").glob("usr/share/ca-certificates/**/*.crt"))
    entries.append(Entry("etc/ssl/certs/ca-certificates.crt",
                         b"".join(file.read_bytes() for file in certificates)))
    entries.append(Entry("usr/share/doc/SOURCES", (SOURCES + "".join(sorted(sources))).encode()))
    return entries, parts


def build(contents: Contents, folder: pathlib.Path) -> pathlib.Path:
    """Makes an archive with root/, data/ and the Containerfile."""
    name = f"tarn-{contents.release.version}-image-{contents.arch}"
    file = folder / f"{name}.tar.gz"
    with tempfile.TemporaryDirectory() as scratch:
        root, parts = _from_debian(ARCHITECTURES[contents.arch], pathlib.Path(scratch))
        root += [entry._replace(name="usr/" + entry.name) for entry in contents.with_bill(*parts)
                 if entry.name.startswith(("bin/", "lib/", "share/doc/", "share/tarn/"))]
        root += [Entry(path, text.encode()) for path, text in FILES.items()]
        file.write_bytes(tar_gz([
            Entry("Containerfile", CONTAINERFILE), Entry("data", None),
            Entry("root/var/lib", None),
            *(entry._replace(name="root/" + entry.name) for entry in root)],
            contents.release.epoch, f"{name}/"))
    return file
