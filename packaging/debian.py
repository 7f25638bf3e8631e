#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Downloads the packages of pins.txt with apt, from the mirror that this machine's apt uses.

usage: debian.py ARCH FOLDER     FOLDER/PACKAGE/ gets each package; FOLDER/packages.txt tells their
                                 versions
       debian.py --pin           writes pins.txt and image/pins.txt anew, with the newest versions
                                 of the mirror

apt runs with folders of its own below build-package/. The machine's package lists, its settings of
releases and its installed packages have no part in it and are not changed. apt checks every file
against Debian's signature, and this program checks it against pins.txt.

A mirror only keeps a release's newest packages. If a pinned version is gone, the newest one of the
same Debian release takes its place, and a message says so.

Environment: TARN_DEBIAN_MIRROR is the mirror to use, for a system whose apt has none, or one that
no longer has the releases of pins.txt.
"""

import dataclasses
import hashlib
import os
import pathlib
import re
import shutil
import subprocess
import sys

HERE = pathlib.Path(__file__).resolve().parent
PINS = HERE / "pins.txt"
IMAGE_PINS = HERE / "image" / "pins.txt"
LISTS = HERE.parent / "build-package" / "apt"
KEYRING = "/usr/share/keyrings/debian-archive-keyring.gpg"
DEBIAN_NAMES = {"x86_64": "amd64", "aarch64": "arm64"}
# These are the same for every processor. Of a tarball, Debian's own changes are left out.
SHARED_KINDS = ("all", "source", "tarball")


@dataclasses.dataclass
class Package:
    """A package of pins.txt, with one checksum for each kind of file."""

    name: str
    release: str
    version: str
    checksums: dict[str, str]


def read_pins(pins: pathlib.Path = PINS) -> list[Package]:
    packages: list[Package] = []
    for line in pins.read_text().splitlines():
        words = line.split()
        if not words or words[0] == "#":
            continue
        if line.startswith(" "):
            packages[-1].checksums[words[0]] = words[1]
        else:
            packages.append(Package(words[0], words[1], words[2], {}))
    return packages


def write_pins(packages: list[Package], pins: pathlib.Path) -> None:
    comment = [line for line in pins.read_text().splitlines() if line.startswith("#")]
    lines = []
    for package in packages:
        lines.append(f"{package.name} {package.release} {package.version}")
        lines += [f"  {kind} {checksum}" for kind, checksum in package.checksums.items()]
    pins.write_text("\n".join(comment + lines) + "\n")


def find_mirrors() -> tuple[str, str | None]:
    """The addresses of Debian's archive and of its security archive, as apt is configured."""
    named = os.environ.get("TARN_DEBIAN_MIRROR")
    if named:
        return named, None
    listed = subprocess.run(
        ["apt-get", "indextargets", "--no-release-info", "--format", "$(REPO_URI) $(RELEASE)",
         "Created-By: Packages", "Component: main"],
        check=True, capture_output=True, text=True).stdout
    main = re.search(r"^(\S+) (?:bullseye|bookworm|trixie|forky)$", listed, re.MULTILINE)
    security = re.search(r"^(\S+) (?:bullseye|bookworm|trixie|forky)-security$", listed,
                         re.MULTILINE)
    if main is None:
        sys.exit("debian.py: apt has no mirror of Debian here, so the libraries cannot be "
                 "downloaded; name a mirror in TARN_DEBIAN_MIRROR")
    return main[1], security[1] if security else None


def source_entry(kind: str, mirror: str, releases: list[str]) -> str:
    return (f"Types: {kind}\nURIs: {mirror}\nSuites: {' '.join(releases)}\nComponents: main\n"
            f"Signed-By: {KEYRING}\n")


class Apt:
    """apt with a configuration and package lists of its own, for one processor."""

    def __init__(self, processor: str, packages: list[Package]) -> None:
        self.processor = processor
        self.folder = LISTS / processor
        for name in ("lists/partial", "cache/archives/partial", "sources"):
            (self.folder / name).mkdir(parents=True, exist_ok=True)
        (self.folder / "status").touch()
        self.write_sources(packages)
        # As options, for these win over the machine's own configuration of apt.
        settings = {
            "APT::Architecture": processor, "APT::Architectures": processor,
            "APT::Sandbox::User": "root", "APT::Update::Post-Invoke-Success": "",
            "Dir::Etc::sourcelist": "/dev/null", "Dir::Etc::sourceparts": self.folder / "sources",
            "Dir::Etc::preferences": "/dev/null", "Dir::Etc::preferencesparts": "/dev/null",
            "Dir::State": self.folder, "Dir::State::status": self.folder / "status",
            "Dir::Cache": self.folder / "cache", "Dir::Cache::pkgcache": "pkgcache.bin",
            "Dir::Cache::srcpkgcache": "srcpkgcache.bin", "Acquire::Languages": "none",
            "Acquire::IndexTargets::deb::DEP-11::DefaultEnabled": "false",
        }
        self.options = [f"--option={key}={value}" for key, value in settings.items()]
        self.run("apt-get", "update", "-qq", check=True)

    def write_sources(self, packages: list[Package]) -> None:
        main, security = find_mirrors()
        entries = []
        for kind in ("deb", "deb-src"):
            releases = sorted({package.release for package in packages if kind == (
                "deb-src" if package.checksums.keys() & {"source", "tarball"} else "deb")})
            if not releases:
                continue
            entries.append(source_entry(kind, main, releases))
            # The security archive of a release that Debian no longer supports may be gone.
            supported = [f"{release}-security" for release in releases if release != "bullseye"]
            if security:
                entries.append(source_entry(kind, security, supported))
        (self.folder / "sources" / "debian.sources").write_text("\n".join(entries))

    def run(self, program: str, *arguments: str, folder: pathlib.Path | None = None,
            check: bool = False) -> subprocess.CompletedProcess[str]:
        done = subprocess.run([program, *self.options, *arguments], cwd=folder,
                              env=os.environ | {"LC_ALL": "C"}, capture_output=True, text=True)
        if check and done.returncode != 0:
            sys.exit(f"debian.py: {program} {' '.join(arguments)} failed:\n{done.stderr}")
        return done

    def versions(self, package: Package) -> list[str]:
        """The versions that the mirror lists for the package's release, the newest first."""
        wanted = "Sources" if package.checksums.keys() & {"source", "tarball"} else "Packages"
        found: list[str] = []
        for line in self.run("apt-cache", "madison", package.name, check=True).stdout.splitlines():
            name, version, origin = (word.strip() for word in line.split("|"))
            release = origin.split()[1].split("/")[0].removesuffix("-security")
            if (name, release) == (package.name, package.release) and origin.endswith(wanted):
                found.append(version)
        return found

    def download(self, package: Package, version: str, kind: str,
                 folder: pathlib.Path) -> pathlib.Path | None:
        """The file that the checksum is of, or None if the mirror does not have the version."""
        shutil.rmtree(folder, ignore_errors=True)
        folder.mkdir(parents=True)
        wanted = f"{package.name}={version}"
        if kind in ("source", "tarball"):
            only = ["--tar-only"] if kind == "tarball" else []
            done = self.run("apt-get", "source", "-qq", "--download-only", "--only-source", *only,
                            wanted, folder=folder)
        else:
            done = self.run("apt-get", "download", "-qq", wanted, folder=folder)
        if done.returncode != 0:
            return None
        pattern = {"source": "*.dsc", "tarball": "*.orig.tar.*"}.get(kind, "*.deb")
        return next(folder.glob(pattern))


def checksum_of(path: pathlib.Path) -> str:
    return hashlib.sha256(path.read_bytes()).hexdigest()


def newest(apt: Apt, package: Package, kind: str,
           folder: pathlib.Path) -> tuple[str, pathlib.Path]:
    for version in apt.versions(package):
        path = apt.download(package, version, kind, folder)
        if path is not None:
            return version, path
    sys.exit(f"debian.py: the mirror has no {package.name} of Debian's release {package.release}; "
             "name another mirror in TARN_DEBIAN_MIRROR")


def fetch(apt: Apt, package: Package, kind: str, folder: pathlib.Path) -> str:
    """Downloads the package into the folder and returns its version."""
    path = apt.download(package, package.version, kind, folder)
    if path is None:
        version, path = newest(apt, package, kind, folder)
        print(f"debian.py: {package.name} {package.version} is no longer on the mirror; "
              f"{version} takes its place (packaging/debian.py --pin notes it)", file=sys.stderr)
        return version
    if checksum_of(path) != package.checksums[kind]:
        sys.exit(f"debian.py: {path.name} has not the checksum of pins.txt; nothing was built "
                 "with it")
    return package.version


def fetch_all(arch: str, folder: pathlib.Path, only: list[str] | None = None) -> None:
    processor = DEBIAN_NAMES[arch]
    packages = [package for package in read_pins() if only is None or package.name in only]
    apt = Apt(processor, packages)
    lines = []
    for package in packages:
        kind = next(kind for kind in package.checksums if kind in (processor, *SHARED_KINDS))
        version = fetch(apt, package, kind, folder / package.name)
        lines.append(f"{package.name} {package.release} {version} {kind}\n")
    (folder / "packages.txt").write_text("".join(lines))


def pin_newest(pins: pathlib.Path) -> None:
    packages = read_pins(pins)
    folder = LISTS / "pin"
    apts = {name: Apt(name, packages) for name in DEBIAN_NAMES.values()}
    for package in packages:
        for kind in package.checksums:
            package.version, path = newest(apts.get(kind, apts["amd64"]), package, kind, folder)
            package.checksums[kind] = checksum_of(path)
    shutil.rmtree(folder)
    write_pins(packages, pins)


def main(arguments: list[str]) -> None:
    if arguments == ["--pin"]:
        pin_newest(PINS)
        pin_newest(IMAGE_PINS)
    elif len(arguments) == 2 and arguments[0] in DEBIAN_NAMES:
        fetch_all(arguments[0], pathlib.Path(arguments[1]).resolve())
    else:
        sys.exit(__doc__)


if __name__ == "__main__":
    main(sys.argv[1:])
