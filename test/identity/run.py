# SPDX-License-Identifier: Apache-2.0
"""Runs the cases of cases.py; with arguments, those whose names have one of them.

Several cases run at once, because most of them wait for a token to expire. The last line is
`N passed, N failed`.
"""

import concurrent.futures
import contextlib
import functools
import logging
import signal
import sys
import tempfile
import textwrap
import time
import traceback
import warnings
from collections.abc import Callable
from pathlib import Path

import apiserver
import cases
from providers import Keycloak, OidcProvider, Provider
from world import World, nodes

CASES_AT_ONCE = 5
Case = Callable[[World], None]


def run_case(name: str, case: Case) -> bool:
    """Prints the verdict, and returns whether the case has passed."""
    began, failure = time.monotonic(), ""
    with tempfile.TemporaryDirectory(prefix="tarn-identity-") as folder:
        at_end = contextlib.ExitStack()
        world = World(Path(folder), at_end)
        try:
            with at_end:
                case(world)
            assert world.node.process.returncode == 0, "the node did not stop cleanly"
        except Exception:
            failure = textwrap.indent(traceback.format_exc() + nodes.tail(world.node.log), "    ")
    verdict = "not ok" if failure else "ok"
    print(f"{verdict} {name} ({time.monotonic() - began:.2f} s)\n{failure}", end="", flush=True)
    return not failure


def chosen(named: dict[str, Case]) -> dict[str, Case]:
    """The cases that the arguments ask for."""
    parts = sys.argv[1:] or [""]
    return {name: case for name, case in named.items() if any(part in name for part in parts)}


def run_cases(named: dict[str, Case]) -> list[bool]:
    """The verdicts."""
    with concurrent.futures.ThreadPoolExecutor(CASES_AT_ONCE) as pool:
        return list(pool.map(run_case, named.keys(), named.values()))


def run_with(kind: type[Provider], functions: list[Callable[..., None]]) -> list[bool]:
    """Starts a provider for these cases, if any of them is chosen."""
    with tempfile.TemporaryDirectory(prefix="tarn-identity-") as folder:
        provider = kind(Path(folder))
        named = chosen({f"{kind.name}::{case.__name__}": functools.partial(case, provider=provider)
                        for case in functions})
        try:
            if named:
                provider.start()
            verdicts = run_cases(named)
            if not all(verdicts):
                log = textwrap.indent(nodes.tail(provider.log, 60), "    ")
                print(f"# the log of {kind.name}:\n{log}")
            return verdicts
        except RuntimeError as error:
            print(f"not ok {kind.name}: {error}")
            return [False]
        finally:
            provider.stop()


def main() -> int:
    """The exit status is 0 only when nothing failed and something ran."""
    warnings.simplefilter("ignore")
    logging.getLogger("pyiceberg").setLevel(logging.ERROR)
    signal.signal(signal.SIGTERM, signal.default_int_handler)  # so the children are stopped
    verdicts = run_with(OidcProvider, cases.WITH_EACH_PROVIDER)
    verdicts += run_cases(chosen({case.__name__: case for case in cases.ALONE}))
    if apiserver.FOLDER:
        verdicts += run_cases(chosen({case.__name__: case for case in cases.WITH_KUBERNETES}))
    else:
        print("# Kubernetes' case is skipped; TARN_KUBERNETES names kube-apiserver's folder")
    if Keycloak.is_installed():
        verdicts += run_with(Keycloak, cases.WITH_EACH_PROVIDER + cases.WITH_KEYCLOAK)
    else:
        print("# Keycloak's cases are skipped; ./dev setup keycloak installs it")
    print(f"{sum(verdicts)} passed, {verdicts.count(False)} failed")
    return 0 if verdicts and all(verdicts) else 1


if __name__ == "__main__":
    sys.exit(main())
