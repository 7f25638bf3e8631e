# SPDX-License-Identifier: Apache-2.0
"""Images: a root folder, and what the project's Containerfile says about it."""

import json
import pathlib
import re
import shutil
import subprocess
import sys

from harness import ROOT

sys.path.append(f"{ROOT}/packaging")
import as_image  # noqa: E402


class Image:
    """`source` is an unpacked image of `./dev package`, or a program. A program gets a root folder
    like that of the image: itself, its libraries, and no shell and no /tmp."""

    def __init__(self, source: str, folder: pathlib.Path) -> None:
        is_packaged = pathlib.Path(source).is_dir()
        recipe = pathlib.Path(source, "Containerfile") if is_packaged else as_image.CONTAINERFILE
        lines = dict(re.findall(r"^([A-Z]+) (.*)$", recipe.read_text(), re.M))
        self.entrypoint, self.command = json.loads(lines["ENTRYPOINT"]), json.loads(lines["CMD"])
        self.environment = {"PATH": "/usr/local/bin:/usr/bin:/bin",
                            **dict(each.split("=", 1) for each in lines["ENV"].split())}
        self.user, self.group = map(int, lines["USER"].split(":"))
        self.root = pathlib.Path(source, "root").resolve() if is_packaged else folder
        if not is_packaged:
            self.fill(source)

    def fill(self, binary: str) -> None:
        """The data engine's library is there if it was built."""
        files = {"/usr/bin/tarn": binary}
        if (engine := pathlib.Path(ROOT, "build/lib/libduckdb.so")).exists():
            files["/usr/lib/tarn/libduckdb.so"] = str(engine)
        needed = subprocess.run(["ldd", *files.values()], stdout=subprocess.PIPE, text=True,
                                check=True).stdout
        files |= {path: path for path in re.findall(r"(/\S+) \(0x", needed)}
        for inside, outside in files.items():
            (self.root / inside[1:]).parent.mkdir(parents=True, exist_ok=True)
            shutil.copy(outside, self.root / inside[1:])
        (self.root / "etc").mkdir(exist_ok=True)
        for path, text in as_image.FILES.items():
            (self.root / path).write_text(text)
        subprocess.run(["chmod", "-R", "a+rX", self.root], check=True)
