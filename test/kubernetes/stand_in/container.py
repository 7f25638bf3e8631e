# SPDX-License-Identifier: Apache-2.0
"""Runs one container: `container.py PLAN`, where PLAN is a JSON file of the kubelet.

The program is process 1 of its own namespace, in the network of its pod, below its own root. This
process writes the program's id into the plan's folder, and ends with its exit code.
"""

import ctypes
import json
import os
import signal
import socket
import sys
from typing import Any

NEW_MOUNTS, NEW_HOST_NAME, NEW_PIDS, NEW_NETWORK = 0x20000, 0x4000000, 0x20000000, 0x40000000
READ_ONLY, REMOUNT, BIND, RECURSIVE, PRIVATE = 1, 32, 4096, 16384, 1 << 18
DETACH = 2
SET_PARENT_DEATH_SIGNAL, SET_NO_NEW_PRIVILEGES = 1, 38
LIBC = ctypes.CDLL(None, use_errno=True)


def call(name: str, *arguments: Any) -> None:
    """A function of the C library that must succeed."""
    words = [each.encode() if isinstance(each, str) else each for each in arguments]
    if getattr(LIBC, name)(*words) != 0:
        raise OSError(ctypes.get_errno(), f"{name}{arguments}")


def bind(source: str, target: str, is_read_only: bool) -> None:
    """Mounts a file or a folder."""
    os.makedirs(target if os.path.isdir(source) else os.path.dirname(target), exist_ok=True)
    if not os.path.exists(target):
        os.mknod(target)
    call("mount", source, target, None, BIND, None)
    if is_read_only:
        call("mount", None, target, None, BIND | REMOUNT | READ_ONLY, None)


def enter_root(plan: dict[str, Any]) -> None:
    """The mounts are in a namespace of this process."""
    call("unshare", NEW_MOUNTS)
    call("mount", None, "/", None, RECURSIVE | PRIVATE, None)
    layer = f"{plan['folder']}/layer"
    os.makedirs(layer, exist_ok=True)
    call("mount", "tmpfs", layer, "tmpfs", 0, None)
    root, upper, work = (f"{layer}/{each}" for each in ("root", "upper", "work"))
    for each in (root, upper, work):
        os.mkdir(each)
    call("mount", "overlay", root, "overlay", 0,
         f"lowerdir={plan['image']},upperdir={upper},workdir={work}")
    os.mkdir(f"{root}/proc")
    call("mount", "proc", f"{root}/proc", "proc", 0, None)
    for device in ("/dev/null", "/dev/zero", "/dev/random", "/dev/urandom"):
        bind(device, root + device, False)
    for target, source, is_read_only in sorted(plan["mounts"]):
        bind(source, root + target, is_read_only)
    if plan["is_read_only"]:
        call("mount", None, root, None, BIND | REMOUNT | READ_ONLY, None)
    # The machine's other mounts must go: a copy here would keep their file systems in use.
    os.chdir(root)
    call("pivot_root", ".", ".")
    call("umount2", ".", DETACH)
    os.chdir("/")


def main() -> None:
    """See the top of the file."""
    with open(sys.argv[1], encoding="utf-8") as file:
        plan = json.load(file)
    os.umask(0o022)
    call("prctl", SET_PARENT_DEATH_SIGNAL, signal.SIGKILL)
    for name, kind in (("net", NEW_NETWORK), ("uts", NEW_HOST_NAME)):
        call("setns", os.open(f"/proc/{plan['sandbox']}/ns/{name}", os.O_RDONLY), kind)
    socket.sethostname(plan["host_name"])
    call("unshare", NEW_PIDS)
    if child := os.fork():
        with open(f"{plan['folder']}/pid", "w", encoding="ascii") as file:
            file.write(f"{child}\n")
        code = os.waitstatus_to_exitcode(os.waitpid(child, 0)[1])
        sys.exit(code if code >= 0 else 128 - code)
    enter_root(plan)
    os.setpriority(os.PRIO_PROCESS, 0, plan["niceness"])
    os.setgroups(plan["groups"])
    os.setgid(plan["groups"][0])
    os.setuid(plan["user"])
    call("prctl", SET_NO_NEW_PRIVILEGES, 1, 0, 0, 0)
    call("prctl", SET_PARENT_DEATH_SIGNAL, signal.SIGKILL)
    signal.signal(signal.SIGPIPE, signal.SIG_DFL)
    os.execvpe(plan["command"][0], plan["command"], plan["environment"])


if __name__ == "__main__":
    main()
