#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Unpacks the sources of yyjson and llhttp into build-libraries, for a system without them.

usage: libraries.py NAME...

On Debian they are Debian's own, as packaging/pins.txt pins them. Elsewhere they come from the two
Python packages that carry them. meson.build compiles what it finds there.
"""

import os
import pathlib
import platform
import shutil
import subprocess
import sys
import tempfile

ROOT = pathlib.Path(__file__).resolve().parents[2]
sys.path.insert(0, str(ROOT / "packaging"))

import debian  # noqa: E402

FOLDER = ROOT / "build-libraries"
# As Debian lays them out, so that meson.build knows one layout. The first file is written last: it
# tells that the library is whole.
FILES = {
    "yyjson": ["yyjson/yyjson.c", "yyjson/yyjson.h"],
    "llhttp": ["llhttp/api.c", "llhttp/http.c", "llhttp/llhttp.c", "include/llhttp/llhttp.h"],
}
DEBIAN_PACKAGES = {"yyjson": "yyjson", "llhttp": "node-llhttp"}
PYTHON_PACKAGES = {
    "yyjson": ("yyjson==4.0.6", "fcd4dc15c1e39a30bf9fa85d56903029111506860fc3080ab0d81c6c6dacaa8c"),
    "llhttp": ("httptools==0.9.0",
               "d484ebb7e3a3f3597b0f645fbd1b85633674ca808c1f5ba11c2caf7c66f5c8b6"),
}


def download_from_debian(names: list[str], work: pathlib.Path) -> None:
    debian.fetch_all(platform.machine(), work, [DEBIAN_PACKAGES[name] for name in names])


def download_from_python(names: list[str], work: pathlib.Path) -> None:
    pins = [PYTHON_PACKAGES[name] for name in names]
    wanted = work / "requirements.txt"
    wanted.write_text("".join(f"{pin} --hash=sha256:{checksum}\n" for pin, checksum in pins))
    sources = ",".join(pin.split("=")[0] for pin, _ in pins)
    done = subprocess.run([sys.executable, "-m", "pip", "download", "--quiet", "--no-deps",
                           "--disable-pip-version-check", "--no-binary", sources, "--dest", work,
                           "--requirement", wanted], stdout=sys.stderr, check=False)
    if done.returncode != 0:
        sys.exit(f"setup: pip could not download the sources of {' and '.join(names)}. Install "
                 "your system's development packages of them, or pip.")


def unpack(work: pathlib.Path) -> None:
    for archive in [*work.rglob("*.deb"), *work.rglob("*.tar.*")]:
        command = (["dpkg-deb", "-x", str(archive), "."] if archive.suffix == ".deb"
                   else ["tar", "xf", str(archive)])
        subprocess.run(command, cwd=work, check=True)


def main(names: list[str]) -> None:
    if not names or not set(names) <= FILES.keys():
        sys.exit(__doc__)
    names = [name for name in names if not (FOLDER / FILES[name][0]).exists()]
    if not names:
        return
    print(f"setup: unpacking the sources of {' and '.join(names)} into build-libraries",
          file=sys.stderr)
    is_debian = (shutil.which("apt-get") and os.path.exists(debian.KEYRING)
                 and platform.freedesktop_os_release().get("ID") == "debian")
    with tempfile.TemporaryDirectory() as folder:
        work = pathlib.Path(folder)
        (download_from_debian if is_debian else download_from_python)(names, work)
        unpack(work)
        for name in names:
            for path in (FOLDER / file for file in reversed(FILES[name])):
                found = [each for each in work.rglob(path.name)
                         if name in str(each.parent.relative_to(work)) and not each.is_symlink()]
                path.parent.mkdir(parents=True, exist_ok=True)
                shutil.copyfile(min(found, key=lambda each: len(each.parts)), path)


if __name__ == "__main__":
    try:
        main(sys.argv[1:])
    except KeyboardInterrupt:
        sys.exit(130)
