# SPDX-License-Identifier: Apache-2.0
"""The process under test: start, kill at a bad moment, start again."""

import contextlib
import os

from node import Node, tail
from wire import Untrue, Wire


class Server(Node):
    """A node on a disk that may be full or gone, so it need not become ready."""

    own_session = False
    may_end = (1,)  # when its disk is gone; see expect_alive()

    def __init__(self, binary, data, log, arguments=()):
        super().__init__(binary, data, log=log, arguments=arguments)
        self.command += ["--log-format", "json"]
        self.change("--address-file", log + ".address")
        for flag in ("--listen", "--admin"):  # another episode may take a port during a restart
            self.change(flag, "127.0.0.1:0")

    def is_started(self):
        return self.listens()

    def expect_alive(self):
        """The server must not have ended by itself."""
        if not self.is_up():
            raise Untrue(f"the server ended by itself with status {self.until_ended()}\n"
                         + tail(self.log))

    def drain(self):
        """SIGTERM; it must end with status 0."""
        if code := self.stop(60):
            raise Untrue(f"the server stopped with status {code}\n{tail(self.log)}")

    def wire(self):
        """A new connection to the catalog."""
        return Wire(self.port, self.look)

    def admin(self, path):
        """An answer of the admin port."""
        answer = Wire(self.admin_port).send("GET", path)
        if answer is None:
            raise Untrue(f"the admin port does not answer {path}")
        return answer

    def look(self):
        """What each thread waits for, what is pending, and the last words: for a failure's text."""
        lines = []
        tasks = f"/proc/{self.process.pid}/task"
        for task in sorted(os.listdir(tasks)) if os.path.isdir(tasks) else []:
            said = [task]
            for name in ("comm", "wchan", "syscall"):
                with contextlib.suppress(OSError), \
                        open(os.path.join(tasks, task, name), encoding="ascii") as text:
                    said.append(text.read().strip())
            lines.append("      thread " + " ".join(said))
        with contextlib.suppress(Untrue):
            lines += ["      " + line for line in
                      self.admin("/metrics").body.decode().splitlines()
                      if line.startswith(("tarn_publish", "tarn_http", "tarn_pool"))]
        return "\n".join(lines) + "\n" + tail(self.log)

    def metric(self, name):
        """The value of a metric without labels."""
        for line in self.admin("/metrics").body.decode().splitlines():
            if line.startswith(name + " "):
                return float(line.split()[1])
        raise Untrue(f"there is no metric {name}")

    def another_boot(self):
        """Makes the state file look as another boot of the machine left it: the mark beside it
        names a boot that is not this one, as after every power cut."""
        mark = os.path.join(self.data, "state", "mark")
        try:
            with open(mark, encoding="utf-8") as text:
                lines = text.read().split("\n")
        except FileNotFoundError:
            return
        lines = ["boot 00000000-0000-4000-8000-000000000000" if line.startswith("boot ") else line
                 for line in lines]
        with open(mark, "w", encoding="utf-8") as text:
            text.write("\n".join(lines))
