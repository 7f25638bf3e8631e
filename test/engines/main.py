# SPDX-License-Identifier: Apache-2.0
"""Engines at work on one lake: each file of scenarios/ is an engine.

Usage: main.py PROGRAM [ENGINE...].  Starts two S3 servers and a node, then runs each scenario as a
process of its own, so that one that hangs or crashes takes nothing with it. Prints `ok` or `not ok`
for each step, `skip` for what is not installed, and the count last. README.md says how to add one.
"""

import contextlib
import importlib.util
import os
import re
import signal
import subprocess
import sys
import tempfile
import time
import traceback

HERE = os.path.dirname(os.path.abspath(__file__))
sys.path.insert(0, os.path.join(os.path.dirname(HERE), "access"))

from lake import Lake, Skip  # noqa: E402
import node as nodes  # noqa: E402
from world import ROLE, World, moto, moto_program, versitygw  # noqa: E402

ENGINE_S = 900
LOGINS = "logins"  # no scenario: logins.py starts a node of its own, with access control


# --- one engine, in its own process ---

def scenario_file(name):
    """Where the scenario of an engine is."""
    return os.path.join(HERE, "scenarios", f"{name}.py")


def load(name):
    """The engine's module. Its name is another one than the file's, which may be a package's."""
    spec = importlib.util.spec_from_file_location(f"scenario_{name}", scenario_file(name))
    module = importlib.util.module_from_spec(spec)
    spec.loader.exec_module(module)
    return module


def step(name, function):
    """Runs one step and prints what became of it; whether it passed, or None."""
    begin = time.monotonic()
    try:
        function()
    except Skip as why:
        print(f"skip {name}: {why}", flush=True)
        return None
    except Exception:  # pylint: disable=broad-exception-caught
        lines = [line for line in traceback.format_exc().splitlines()
                 if not line.lstrip().startswith("at ")]  # Java's frames, hundreds of them
        print(f"not ok {name}", *lines[:60], sep="\n", flush=True)
        return False
    print(f"ok {name} ({time.monotonic() - begin:.1f} s)", flush=True)
    return True


def run_scenario(name, *place):
    """Runs the steps of one engine in the order in which they are written."""
    engine_class = load(name).Engine
    why = engine_class.missing()
    if why:
        print(f"skip {name}: {why}\n0 passed, 0 failed")
        return 0
    engine = engine_class(Lake(*place))
    print(f"# {name} {engine.version}", flush=True)
    steps = [each for each in vars(engine_class) if each.startswith("step_")]
    try:
        results = [step(f"{name}: {each[5:].replace('_', ' ')}", getattr(engine, each))
                   for each in steps]
    finally:
        engine.close()
    print(f"{results.count(True)} passed, {results.count(False)} failed")
    return 1 if False in results else 0


# --- all of them ---

def run_engine(name, uri, store, folder):
    """(passed, failed) of one engine."""
    own = os.path.join(folder, name)
    os.mkdir(own)
    command = [sys.executable, os.path.abspath(__file__), "--scenario", name, uri, store, own]
    if name == LOGINS:
        command = [sys.executable, os.path.join(HERE, "logins.py")]
    log = os.path.join(own, "scenario.out")
    with open(log, "wb") as out, open(os.path.join(own, "scenario.err"), "wb") as errors:
        process = subprocess.Popen(command, stdout=out, stderr=errors, start_new_session=True)
        try:
            code = process.wait(ENGINE_S)
        except subprocess.TimeoutExpired:
            code = f"none after {ENGINE_S} s"
        finally:  # also when this process is told to end
            if name == LOGINS:  # its node and its providers are outside the process group
                process.terminate()
                with contextlib.suppress(subprocess.TimeoutExpired):
                    process.wait(60)
            with contextlib.suppress(ProcessLookupError):
                os.killpg(process.pid, signal.SIGKILL)
            process.wait()
    with open(log, encoding="utf-8", errors="replace") as text:
        said = text.read()
    count = re.search(r"^(\d+) passed, (\d+) failed\n\Z", said, re.M)
    print(said[:count.start()] if count else said, end="", flush=True)
    if count is None:
        print(f"not ok {name}: ended without a count, exit code {code}")
        print(nodes.tail(os.path.join(own, "scenario.err"), 30))
        return said.count("\nok "), 1
    return int(count[1]), int(count[2])


def engines(wanted):
    """The names of the scenarios, all or those asked for."""
    known = sorted(each[:-3] for each in os.listdir(os.path.join(HERE, "scenarios"))
                   if each.endswith(".py")) + [LOGINS]
    for each in wanted:
        if each not in known:
            sys.exit(f"there is no engine '{each}' (there are: {' '.join(known)})")
    return wanted or known


def main():
    """Starts the lake and runs every engine on it."""
    names = engines(sys.argv[2:])
    os.environ["TARN_BINARY"] = os.path.abspath(sys.argv[1])
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(143))
    program = moto_program()
    if program is None:
        print("skip: there is no moto_server here\n0 passed, 0 failed")
        return 0
    passed = failed = 0
    with tempfile.TemporaryDirectory(prefix="tarn-engines-") as folder, \
            moto(program, folder) as store, versitygw(folder) as strict:
        node = nodes.Node(os.path.abspath(sys.argv[1]), os.path.join(folder, "node"),
                          arguments=["--warehouse", f"local={folder}/local"])
        node.start()
        try:
            World(node.uri, store).warehouse(
                Lake.vended, credentials="sts", **{"role-arn": ROLE, "sts-endpoint": store})
            World(node.uri, strict or store).warehouse(Lake.signed, **{"remote-signing": True})
            for name in names:
                counts = run_engine(name, node.uri, store, folder)
                passed, failed = passed + counts[0], failed + counts[1]
            if node.process.poll() is not None:
                print(f"not ok the node ended by itself\n{nodes.tail(node.log)}")
                failed += 1
        finally:
            if node.process.poll() is None:
                node.stop()
    print(f"{passed} passed, {failed} failed")
    return 1 if failed else 0


if __name__ == "__main__":
    sys.exit(run_scenario(*sys.argv[2:]) if sys.argv[1] == "--scenario" else main())
