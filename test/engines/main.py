# SPDX-License-Identifier: Apache-2.0
"""Engines at work on one lake: each file of scenarios/ is an engine.

Usage: main.py [ENGINE...].  Starts two S3 servers and a node, then runs each scenario as a
process of its own, so that one that hangs or crashes takes nothing with it.
README.md says how to add one.
"""

import contextlib
import importlib.util
import json
import os
import signal
import subprocess
import sys
import textwrap
import urllib.request

HERE = os.path.dirname(os.path.abspath(__file__))
sys.path.append(os.path.join(os.path.dirname(HERE), "support"))

from stage import Stage  # noqa: E402
import minio  # noqa: E402
import node as nodes  # noqa: E402
import runner  # noqa: E402
from s3_servers import Warehouses, versitygw  # noqa: E402
from waiting import until  # noqa: E402

ENGINE_S = 900
LOGINS = "logins"  # no scenario: logins.py starts a node of its own, with access control
# The suite spark installs Spark in CI, where these would take more than 20 minutes.
LONG = {"spark": "spark", "spark_cluster": "spark_cluster", "spark_removals": "spark_removals",
        LOGINS: "logins of the engines"}
WITH_OWN_NODE = (LOGINS, "spark_removals")  # a node or a provider is outside the process group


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


def run_scenario(name, *place):
    """Runs the steps of one engine in the order in which they are written."""
    engine_class, report = load(name).Engine, runner.Report()
    if why := engine_class.missing():
        report.skip(name, why)
        return report.end()
    with contextlib.closing(engine_class(Stage(*place))) as engine:
        print(f"# {name} {engine.version}", flush=True)
        report.run_all({f"{name}: {each[5:].replace('_', ' ')}": getattr(engine, each)
                        for each in vars(engine_class)
                        if each.startswith("step_") and os.environ.get("TARN_STEP", "") in each})
    return report.end()


# --- all of them ---

def run_engine(report, name, uri, store, folder):
    """One engine in a process of its own."""
    if name in LONG and not runner.ALL and name not in sys.argv[1:]:
        report.skip(LONG[name], "it takes long, and runs with --all or by its name")
        return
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
            if name in WITH_OWN_NODE:
                process.terminate()
                with contextlib.suppress(subprocess.TimeoutExpired):
                    process.wait(60)
            with contextlib.suppress(ProcessLookupError):
                os.killpg(process.pid, signal.SIGKILL)
            process.wait()
    with open(log, encoding="utf-8", errors="replace") as text:
        failed = report.counts["not ok"]
        report.relay(name, text, lambda: code)
    if report.counts["not ok"] > failed:
        print(textwrap.indent(nodes.tail(os.path.join(own, "scenario.err"), 30), "    "))


def check_totals(uri):
    """Removals stop at a summary that counts more files than its list has. No engine writes one."""
    def ask(query, body=None):
        with urllib.request.urlopen(f"{uri}/management/v1/tasks{query}",
                                    body and json.dumps(body).encode(), 30) as reply:
            return json.load(reply)

    first = ask("", {"kind": "remove-orphans", "queue": "catalog", "attempts-max": 1,
                     "input": {"warehouse": Stage.vended, "dry-run": True}})["id"]

    def searches():
        found, token = [], ""
        while token is not None:
            page = ask(f"?pageToken={token}")
            found, token = found + page["tasks"], page.get("next-page-token")
        return [each for each in found if each["id"] >= first and each["kind"] == "remove-orphans"]
    until(lambda: all(each["state"] in ("done", "parked") for each in searches()), seconds=240)
    stopped = [each["error"] for each in searches() if "summary says" in each.get("error", "")]
    assert not stopped, stopped
    return f"{sum(each['state'] == 'done' for each in searches()[1:])} tables"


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
    names, report = engines(sys.argv[1:]), runner.Report()
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(143))
    minio.server().client.create_bucket(Bucket="lake")
    store = minio.server().uri
    folder = runner.scratch("tarn-engines-")
    with versitygw(folder) as strict:
        if strict is None:
            raise runner.Failure("there is no versitygw; ./dev setup versitygw installs it")
        node = nodes.Node(nodes.TARN, os.path.join(folder, "node"),
                          arguments=["--warehouse", f"local={folder}/local"])
        node.start()
        try:
            Warehouses(node.uri, store).warehouse(Stage.vended, **minio.profile(store))
            Warehouses(node.uri, strict).warehouse(Stage.signed, **{"remote-signing": True})
            Stage(node.uri, store, folder).end_window(Stage.vended)
            for name in names:
                run_engine(report, name, node.uri, store, folder)
            report.run("the totals of all summaries", lambda: check_totals(node.uri))
        finally:
            node.stop()
    return report.end()


if __name__ == "__main__":
    sys.exit(run_scenario(*sys.argv[2:]) if sys.argv[1:2] == ["--scenario"] else main())
