# SPDX-License-Identifier: Apache-2.0
"""Runs the commands of one page in one shell, in namespaces and a folder of its own.

The network has only a loopback, so the default ports are free and nothing leaves the machine.
The shell is the first process of its namespace, so everything that it starts ends with it.
"""

import fcntl
import os
import re
import shlex
import socket
import struct
import subprocess
import sys
import tempfile
from collections.abc import Iterator
from pathlib import Path

from outputs import first_missing, first_unshown
from pages import PageError, blocks, commands

HERE = Path(__file__).resolve().parent
ROOT = HERE.parents[1]
UNSHARE = ["unshare", *(["--map-root-user"] if os.geteuid() else []), "--net", "--pid",
           "--mount-proc", "--kill-child"]
PATIENCE_S = 400.0
BLOCK_BEGINS = "== the block at line "
SIOCSIFFLAGS, IFF_UP = 0x8914, 1


def why_not() -> str:
    """Why this machine gives no namespaces; empty if it does."""
    tried = subprocess.run([*UNSHARE, "true"], capture_output=True, text=True, check=False)
    return "" if tried.returncode == 0 else tried.stderr.strip() or "unshare fails"


def _script(page: str, text: str) -> Iterator[str]:
    for path in (HERE / "steps.sh", *sorted((HERE / "given").glob("*.sh"))):
        yield f". {shlex.quote(str(path))}\n"
    for block in blocks(page, text):
        if block.runs:
            yield f"printf '\\n{BLOCK_BEGINS}{block.line}\\n'\n"
        if block.file:
            yield f"printf %s {shlex.quote(block.text)} >{shlex.quote(block.file)}\n"
        steps = list(commands(page, block)) if block.runs else []
        for step in steps:
            line, command = step
            yield f"docs_at {line} {shlex.quote(command.splitlines()[0])}\n"
            if step is steps[-1] and block.endless:
                yield f"docs_endless {shlex.quote(command)}\n"
            elif step is steps[-1] and block.status:
                yield f"docs_refused {block.status} {shlex.quote(command)}\n"
            else:
                yield f"{command}docs_ended $?\n"
    yield "docs_finish\n"


def _furnish(folder: Path, tarn: str) -> dict[str, str]:
    """Makes the folder look like a clone after the build, and returns the shell's environment."""
    (folder / "clone" / "build").mkdir(parents=True)
    (folder / "clone" / "build" / "tarn").symlink_to(Path(tarn).resolve())
    (folder / "clone" / ".venv").symlink_to(sys.prefix)
    for name in ("contrib", "demo", "deploy"):
        (folder / "clone" / name).symlink_to(ROOT / name)
    # Without this, curl ends with 0 whatever the server has answered.
    (folder / ".curlrc").write_text("fail\nshow-error\n")
    path = [folder / "clone" / "build", HERE / "bin", Path(sys.executable).parent,
            os.environ["PATH"]]
    kept = {name: value for name, value in os.environ.items()
            if name in ("JAVA_HOME", "LD_LIBRARY_PATH", "TARN_DUCKDB", "TARN_KAFKA_JARS")}
    return {**kept, "PATH": ":".join(map(str, path)), "HOME": str(folder), "TMPDIR": str(folder),
            "LANG": "C.UTF-8", "DOCS_ROOT": str(ROOT),
            "TZ": "UTC", "AWS_EC2_METADATA_DISABLED": "true",
            "TARN_ELECTION_TIMEOUT": "2s"}  # as STEADY_LEADER in support/node.py


def check_outputs(page: str, text: str, printed: str) -> None:
    """Raises PageError for the first line of output that the page shows, but nothing printed,
    and for a row of a query that the page does not show."""
    parts = re.split(rf"(?m)^{BLOCK_BEGINS}(\d+)$", printed)
    by_line = dict(zip(map(int, parts[1::2]), parts[2::2]))
    for block in blocks(page, text):
        if not block.output_of:
            continue
        actual = by_line[block.output_of.line]
        if (index := first_missing(block.text, actual, block.numbers_vary)) is not None:
            raise PageError(page, block.line + index,
                            f"this line was not printed. The output was:{actual[:6000]}")
        # A row that should be gone would otherwise count as a line that the page leaves out.
        command, _, rows = actual.rpartition("\n$ ")[2].partition("\n")
        if re.search(r"^docs_sql |\btable preview ", command) and (
                row := first_unshown(block.text, rows, block.numbers_vary)):
            raise PageError(page, block.line, f"the query also printed: {row}")


def run(page: str, text: str, tarn: str, patience_s: float = PATIENCE_S) -> str:
    """Returns what the commands have printed, or raises PageError for the first that fails."""
    with tempfile.TemporaryDirectory(prefix="tarn-docs.") as name:
        folder = Path(name)
        (folder / "script").write_text("".join(_script(page, text)))
        with open(folder / "output", "wb") as output:
            try:
                status = subprocess.run(
                    [*UNSHARE, sys.executable, __file__, str(folder / "script")],
                    cwd=folder / "clone", env=_furnish(folder, tarn), stdin=subprocess.DEVNULL,
                    stdout=output, stderr=output, timeout=patience_s, check=False).returncode
                what = f"ended with {status}"
            except subprocess.TimeoutExpired:
                what = f"had not ended after {patience_s:.0f} s"
        printed = (folder / "output").read_text(errors="replace")
        if (folder / "finished").exists():
            return printed
        at = int((folder / "line").read_text()) if (folder / "line").exists() else 1
        last = [line[:300] for line in printed.splitlines()[-25:]]
        raise PageError(page, at, "\n".join([what, *last]))


if __name__ == "__main__":
    with socket.socket() as control:
        fcntl.ioctl(control, SIOCSIFFLAGS, struct.pack("16sH22x", b"lo", IFF_UP))
    os.execvp("bash", ["bash", sys.argv[1]])
