# SPDX-License-Identifier: Apache-2.0
"""What one case works with: a folder, a node, and the commands of a user."""

import contextlib
import json
import os
import shlex
import subprocess
import sys
from pathlib import Path
from typing import Any

import requests

sys.path.append(str(Path(__file__).resolve().parents[1] / "support"))
from node import SANITIZERS, Node, stop_all  # noqa: E402

TIMEOUT_S = 60


class Terminal:
    """Commands run in `folder`. `at_end` stops what the case has started."""

    def __init__(self, binary: Path, folder: Path, at_end: contextlib.ExitStack) -> None:
        self.binary, self.folder, self.at_end = binary, folder, at_end
        self.profiles = folder / "config" / "tarn" / "profiles.json"
        self.environment = {"PATH": os.environ["PATH"], "XDG_CONFIG_HOME": str(folder / "config")}
        self.environment.update(SANITIZERS)
        self.uri = self.admin_uri = self.token = self.errors = ""

    def start(self, line: str, log: str) -> "subprocess.Popen[bytes]":
        """Starts tarn. Its output goes to the files LOG.out and LOG.err."""
        with (open(self.folder / f"{log}.out", "w") as out,
              open(self.folder / f"{log}.err", "w") as err):
            process = subprocess.Popen([self.binary, *shlex.split(line)], cwd=self.folder,
                                       env=self.environment, stdin=subprocess.DEVNULL,
                                       stdout=out, stderr=err)
        self.at_end.callback(process.wait)
        self.at_end.callback(process.kill)
        return process

    def read(self, name: str) -> str:
        """The text of a file in the folder."""
        return (self.folder / name).read_text()

    def write(self, name: str, text: str) -> None:
        """Replaces a file in the folder at once."""
        (self.folder / "new").write_text(text)
        (self.folder / "new").rename(self.folder / name)

    def serve(self, flags: str = "", data: str = "data") -> None:
        """Starts a node, and names it in TARN_URI."""
        node = Node(self.binary, self.folder / data, log=self.folder / f"{data}.err", arguments=[
            "--threads", "1", "--worker", "off", "--maintenance", "off",
            "--audit.readers-every", "1d", *shlex.split(flags)])
        node.directory, node.environment = self.folder, dict(self.environment)
        node.own_session = False
        self.at_end.callback(stop_all, [node])
        node.launch()
        node.wait_until(node.listens)
        addresses = json.loads(self.read(f"{data}.address"))
        self.uri, self.admin_uri = addresses["api"], addresses["admin"]
        self.environment["TARN_URI"] = self.uri

    def serve_shop(self, flags: str = "") -> None:
        """Starts a node with access control on, and with the table shop.orders."""
        self.serve(flags)
        self.token = self.tarn("auth init --data data").strip()
        self.tarn("ns create shop")
        self.create_table("shop", "orders")

    def post(self, path: str, body: Any) -> None:
        """A request of the administrator, which must succeed."""
        answer = requests.post(self.uri + path, json=body, timeout=TIMEOUT_S,
                               headers={"Authorization": f"Bearer {self.token}"})
        assert answer.ok, answer.text

    def create_table(self, namespace: str, name: str) -> None:
        """In the default warehouse."""
        field = {"id": 1, "name": "id", "type": "long", "required": False}
        self.post(f"/v1/lake/namespaces/{namespace}/tables",
                  {"name": name, "schema": {"type": "struct", "fields": [field]}})

    def tarn(self, line: str, says: str = "", code: int = 0, **variables: str) -> str:
        """Runs a command that must end with `code` and print `says`. Returns standard output."""
        done = subprocess.run([self.binary, *shlex.split(line)], cwd=self.folder, text=True,
                              env=self.environment | variables, stdin=subprocess.DEVNULL,
                              capture_output=True, timeout=TIMEOUT_S)
        self.errors = done.stderr
        assert done.returncode == code and says in done.stdout + done.stderr, (
            f"tarn {line}: wanted {code} and {says!r}, got {done.returncode}:\n"
            f"{done.stdout}{done.stderr}")
        return done.stdout

    def json(self, line: str) -> Any:
        """The answer of a command with -o json."""
        return json.loads(self.tarn(f"{line} -o json"))

    def token_of(self, user: str) -> str:
        """Makes a token."""
        return self.tarn(f"token create {user}").strip()
