# SPDX-License-Identifier: Apache-2.0
"""tarn as a child process, for the tests, the demo and the benchmarks.

A process that dies by itself, or in whose log a sanitizer speaks, fails the test that made it.
"""

import contextlib
import http.client
import json
import os
import random
import re
import resource
import signal
import socket
import subprocess
import time
import urllib.parse
from collections.abc import Callable, Iterable
from typing import Any

import runner
from waiting import until

TARN = os.path.abspath(os.environ.get("TARN") or os.environ.get("TARN_BINARY")
                       or runner.ROOT / "build" / "tarn")
# For an environment that is made from nothing.
SANITIZERS = {name: value for name, value in os.environ.items() if re.match(r"\w+SAN_", name)}
SANITIZER_SPEAKS = re.compile(rb"Sanitizer|runtime error")
START_TIMEOUT_S = 60.0  # a busy machine may take long
STOP_TIMEOUT_S = 120.0
LAST_STOP_S = 20.0 if SANITIZERS else 2.0  # only a sanitizer learns much from the last stop
# For clusters whose tests are not about elections. A busy disk or processor can stall a node for
# longer than the default timeout, and a commit that is under way then gets an unknown outcome.
# Heartbeats at the default rate are also much of the CPU time of an idle cluster.
STEADY_LEADER = ("--election-timeout", "2s", "--heartbeat", "200ms")
PORTS, PORTS_A_BLOCK = range(10000, 32768), 32
CLAIMS: list[socket.socket] = []  # one for each block of ports that is this process's
UNUSED_PORTS: list[int] = []
Path = str | os.PathLike[str]


class NodeError(AssertionError):
    """The process did not start or did not stop."""


def claim_ports() -> range:
    """A block that no other process of the tests gives out while this one lives.

    A probe is not enough: a port is free until its node starts, and again while that is down. The
    claim is a name for a socket, which belongs to the network namespace just as the ports do.
    """
    for first in random.SystemRandom().sample(PORTS[::PORTS_A_BLOCK], len(PORTS) // PORTS_A_BLOCK):
        claim = socket.socket(socket.AF_UNIX)
        try:
            claim.bind(f"\0tarn-test-ports-{first}")
        except OSError:
            claim.close()
            continue
        CLAIMS.append(claim)
        return range(first, min(first + PORTS_A_BLOCK, PORTS.stop))
    raise NodeError(f"other processes of the tests have claimed all ports in {PORTS}")


def free_ports(count: int) -> list[int]:
    """Ports that nobody listens on now, and that no running test has been given.

    They lie below those of outgoing connections, which could take one while its node is down.
    """
    ports: list[int] = []
    while len(ports) < count:
        if not UNUSED_PORTS:
            UNUSED_PORTS.extend(claim_ports())
            continue
        port = UNUSED_PORTS.pop()
        with socket.socket() as probe, contextlib.suppress(OSError):
            probe.bind(("127.0.0.1", port))
            ports.append(port)
    return ports


def settled(address: str) -> tuple[str, int]:
    """Host and port. Port 0 becomes one that the node has again when it is restarted."""
    host, port = address.rsplit(":", 1)
    return host, int(port) or free_ports(1)[0]


def http_status(port: int, path: str, timeout_s: float = START_TIMEOUT_S) -> int | None:
    """The status of GET `path` on 127.0.0.1:`port`, or None when nobody answers."""
    connection = http.client.HTTPConnection("127.0.0.1", port, timeout=timeout_s)
    try:
        connection.request("GET", path)
        response = connection.getresponse()
        response.read()
        return response.status
    except (OSError, http.client.HTTPException):
        return None
    finally:
        connection.close()


def tail(path: Path, lines: int = 20) -> str:
    """The last lines of a text file, for an error message."""
    try:
        with open(path, encoding="utf-8", errors="replace") as text:
            return "".join(text.readlines()[-lines:])
    except OSError:
        return ""


def pause_all(children: Iterable["subprocess.Popen[Any]"]) -> None:
    """Sends SIGSTOP to all children, and returns when each one has stopped or ended.

    The kernel hands the signal to one thread, and the others work on until that thread gets a
    processor. On a busy machine, that is long enough for a follower to acknowledge a commit.
    """
    def has_stopped(child: "subprocess.Popen[Any]") -> bool:
        child.send_signal(signal.SIGSTOP)  # again, in case another thread has just resumed it
        with contextlib.suppress(ChildProcessError):
            return child.poll() is not None or os.waitid(
                os.P_PID, child.pid, os.WSTOPPED | os.WNOHANG | os.WNOWAIT) is not None
        return True

    children = list(children)
    until(lambda: all([has_stopped(each) for each in children]), "the processes stop", pause=0.001)


class Process:
    """A program with a log. The object outlives its processes, and may be changed between two."""

    process: "subprocess.Popen[bytes]" = None  # type: ignore[assignment]  # until the first start
    may_end: tuple[int, ...] = ()  # statuses with which it may end unasked
    # Most tests of purges do not want to wait a day. None: the default of tarn.
    default_undrop: str | None = "0s"
    poll_s = 0.005  # between two looks at a process that is starting
    own_session = False  # True: the terminal's interrupt does not reach it

    def __init__(self, command: Iterable[Path], log: Path, name: str = "") -> None:
        self.command = [os.fspath(word) for word in command]
        self.extra: list[str] = []  # words behind the command
        self.log = os.fspath(log)
        self.name = name or os.path.basename(self.log).removesuffix(".log")
        self.environment: dict[str, str] | None = None  # None: that of this program
        self.directory: Path | None = None
        self.limits: list[tuple[int, int]] = []  # (resource.RLIMIT_…, value)
        self._expected = {*self.may_end}
        self._judged, self._read_bytes, self._harm = True, 0, ""
        runner.watch(self.complaint)

    def change(self, flag: str, value: str) -> None:
        """Gives a flag of the command another value."""
        self.command[self.command.index(flag) + 1] = value

    def drop(self, flag: str) -> None:
        """Forgets a flag and its value."""
        at = self.command.index(flag)
        del self.command[at:at + 2]

    def launch(self) -> None:
        """Starts the process and returns at once."""
        def limit() -> None:
            for what, value in self.limits:
                resource.setrlimit(what, (value, value))

        self._judge()
        environment = dict(os.environ if self.environment is None else self.environment)
        if self.default_undrop is not None and "serve" in self.command:
            environment.setdefault("TARN_DEFAULT_UNDROP", self.default_undrop)
        with open(self.log, "ab") as log:
            self.process = subprocess.Popen(
                self.command + self.extra, stdin=subprocess.DEVNULL, stdout=log, stderr=log,
                env=environment, cwd=self.directory, start_new_session=self.own_session,
                preexec_fn=limit if self.limits else None)
        self._expected, self._judged = {*self.may_end}, False

    def wait_until(self, condition: Callable[[], object],
                   timeout_s: float = START_TIMEOUT_S) -> None:
        """Until a process that is starting meets the condition."""
        end = time.monotonic() + timeout_s
        while not condition():
            if not self.is_up():
                raise NodeError(f"{self.name} ended with status {self.until_ended()}:\n"
                                + tail(self.log))
            if time.monotonic() > end:
                self.kill()
                raise NodeError(f"{self.name} did not start within {timeout_s:.0f} s:\n"
                                + tail(self.log))
            time.sleep(self.poll_s)

    def is_up(self) -> bool:
        """Whether there is a process."""
        return self.process is not None and self.process.poll() is None

    def signal(self, number: int) -> None:
        """Sends a signal, if there is a process."""
        if self.is_up():
            self._expected |= {-number, 0} if number == signal.SIGTERM else {-number}
            self.process.send_signal(number)

    def may_die_of(self, number: int) -> None:
        """The present process may end by this signal from now on."""
        self._expected.add(-number)

    def terminate(self) -> None:
        """SIGTERM, without waiting. A process gets only one, since a second ends tarn at once."""
        if -signal.SIGTERM not in self._expected:
            self.signal(signal.SIGTERM)

    def pause(self) -> None:
        """SIGSTOP; returns when all threads have stopped."""
        if self.is_up():
            pause_all([self.process])

    def resume(self) -> None:
        """SIGCONT."""
        self.signal(signal.SIGCONT)

    def kill(self) -> None:
        """kill -9: no chance to flush anything."""
        if self.is_up():
            self.signal(signal.SIGKILL)
            self.process.wait()
        self._judge()

    def stop(self, timeout_s: float = STOP_TIMEOUT_S) -> int | None:
        """SIGTERM; the exit status, or None if it was never started."""
        if not stop_all([self], timeout_s):
            raise NodeError(f"{self.name} did not stop within {timeout_s:.0f} s of SIGTERM:\n"
                            + tail(self.log))
        return None if self.process is None else self.process.returncode

    def until_ended(self, timeout_s: float = START_TIMEOUT_S) -> int:
        """The status with which it ends. The caller judges that, unless it is a signal's."""
        status = self.process.wait(timeout_s)
        self._expected.add(max(status, 0))
        return status

    def said(self) -> str:
        """The whole log."""
        with contextlib.suppress(FileNotFoundError), \
                open(self.log, encoding="utf-8", errors="replace") as file:
            return file.read()
        return ""

    def events(self, name: str) -> list[Any]:
        """The lines of one event in a log of JSON."""
        return [json.loads(line) for line in self.said().splitlines() if f'"{name}"' in line]

    def rss_bytes(self) -> int:
        """Resident memory now."""
        with open(f"/proc/{self.process.pid}/statm", encoding="ascii") as statm:
            return int(statm.read().split()[1]) * resource.getpagesize()

    def cpu_seconds(self) -> float:
        """Processor time used so far."""
        with open(f"/proc/{self.process.pid}/stat", encoding="ascii", errors="replace") as stat:
            ticks = stat.read().rsplit(")", 1)[1].split()[11:13]
        return sum(map(int, ticks)) / os.sysconf("SC_CLK_TCK")

    def _judge(self) -> None:
        """Notes harm at once, for the log may be gone when the test ends."""
        if self._judged:
            return
        self._judged = not self.is_up()
        if self._judged and self.process.returncode not in self._expected:
            self._harm += (f"{self.name} died with status {self.process.returncode}:\n"
                           + tail(self.log))
        with contextlib.suppress(OSError), open(self.log, "rb") as file:
            file.seek(self._read_bytes)
            fresh = file.read()
            self._read_bytes += fresh.rfind(b"\n") + 1
            if found := SANITIZER_SPEAKS.search(fresh):
                start = fresh.rfind(b"\n", 0, found.start()) + 1
                self._harm += (f"a sanitizer spoke in {self.log}:\n"
                               f"{fresh[start:start + 6000].decode(errors='replace')}\n")

    def complaint(self) -> str:
        """What went wrong since the last question."""
        self._judge()
        harm, self._harm = self._harm, ""
        return harm


def stop_all(processes: Iterable[Process], timeout_s: float = LAST_STOP_S) -> bool:
    """SIGTERM to all, so that a sanitizer looks for leaks, and kill -9 to those that take longer.

    Returns whether none had to be killed."""
    processes, end, in_time = list(processes), time.monotonic() + timeout_s, True
    for each in processes:
        each.resume()
        each.terminate()
    for each in processes:
        try:
            if each.is_up():
                each.process.wait(max(end - time.monotonic(), 0))
        except subprocess.TimeoutExpired:
            in_time = False
        finally:
            each.kill()
    return in_time


class Node(Process):
    """`tarn serve` over one data folder."""

    own_session = True  # the demo leaves its node running
    scheme = "http"

    def __init__(self, binary: Path, data: Path, listen: str = "127.0.0.1:0",
                 admin: str = "127.0.0.1:0", log: Path | None = None,
                 arguments: Iterable[str] = ()) -> None:
        self.binary, self.data = os.path.abspath(binary), os.path.abspath(data)
        (host, self.port), (admin_host, self.admin_port) = settled(listen), settled(admin)
        super().__init__([self.binary, "serve", "--data", self.data, "--listen",
                          f"{host}:{self.port}", "--admin", f"{admin_host}:{self.admin_port}",
                          "--address-file", self.data + ".address"],
                         log or self.data + ".log", os.path.basename(self.data))
        self.extra = list(arguments)

    @property
    def uri(self) -> str:
        """The root of the REST catalog."""
        return f"{self.scheme}://127.0.0.1:{self.port}"

    @property
    def admin_uri(self) -> str:
        """The root of the health and metrics service."""
        return f"{self.scheme}://127.0.0.1:{self.admin_port}"

    def start(self, timeout_s: float = START_TIMEOUT_S) -> float:
        """Starts the node; the seconds until is_started()."""
        if not os.access(self.binary, os.X_OK):
            raise NodeError(f"there is no program at {self.binary}; build it with ./dev build")
        begin = time.monotonic()
        self.launch()
        self.wait_until(self.is_started, timeout_s)
        return time.monotonic() - begin

    def is_started(self) -> bool:
        """It answers a request to the catalog, if only by asking for a token."""
        return self.listens() and http_status(self.port, "/v1/config") in (200, 401) and \
            self.is_ready()

    def listens(self) -> bool:
        """Whether this very process has written its addresses; takes the ports from them."""
        path = self.command[self.command.index("--address-file") + 1]
        try:
            with open(path, encoding="utf-8") as text:
                addresses = json.load(text)
        except (OSError, ValueError):  # not there yet, or half written
            return False
        if addresses["pid"] != self.process.pid:
            return False
        self.port, self.admin_port = (urllib.parse.urlsplit(addresses[each]).port or 0
                                      for each in ("api", "admin"))
        return True

    def is_ready(self) -> bool:
        """What /readyz says, as a balancer would ask."""
        return http_status(self.admin_port, "/readyz", 2) == 200


def contents_below(folder: str | os.PathLike[str], size_max: int = 1 << 40) -> dict[str, bytes]:
    """The files below a folder. A running node may delete some meanwhile, such as old markers."""
    found = {}
    for top, _, names in os.walk(folder):
        for path in (os.path.join(top, name) for name in names):
            with contextlib.suppress(FileNotFoundError):
                if os.path.isfile(path) and os.path.getsize(path) < size_max:
                    with open(path, "rb") as file:
                        found[path] = file.read()
    return found
