# SPDX-License-Identifier: Apache-2.0
"""Runs the cases of cases.py; with arguments, those whose names have one of them.

Several cases run at once, because most of them wait for a token to expire.
"""

import contextlib
import functools
import logging
import signal
import sys
import tempfile
import textwrap
import warnings
from collections.abc import Callable, Iterator
from pathlib import Path

import apiserver
import cases
from providers import Keycloak, OidcProvider, Provider
from guarded import Guarded, nodes
import runner  # guarded.py has put its folder on the path

CASES_AT_ONCE = 5


@contextlib.contextmanager
def fresh_world() -> Iterator[Guarded]:
    """The fixture of a case. A failure shows the node's last words."""
    at_end = contextlib.ExitStack()
    guarded = Guarded(Path(runner.scratch("tarn-identity-")), at_end)
    try:
        with at_end:
            yield guarded
    except Exception as failure:
        failure.add_note(nodes.tail(guarded.node.log))
        raise
    assert guarded.node.process.returncode == 0, "the node did not stop cleanly"


def run_cases(report: runner.Report, functions: list[Callable[..., None]], missing: str = "",
              kind: type[Provider] | None = None) -> None:
    """Those that are chosen, with a provider of this kind. `missing`: why they cannot run."""
    named = runner.chosen({(f"{kind.name}." if kind else "") + case.__name__: case
                           for case in functions}, sys.argv[1:])
    if missing or not named:
        for name in named:
            report.skip(name, missing)
    elif kind is None:
        report.run_all(named, fresh_world, CASES_AT_ONCE)
    else:
        with tempfile.TemporaryDirectory(prefix="tarn-identity-") as folder:
            run_with(report, named, kind(Path(folder)))


def run_with(report: runner.Report, named: dict[str, runner.Test], provider: Provider) -> None:
    """Starts the provider for these cases."""
    try:
        provider.start()
        if not report.run_all({name: functools.partial(case, provider=provider)
                               for name, case in named.items()}, fresh_world, CASES_AT_ONCE):
            log = textwrap.indent(nodes.tail(provider.log, 60), "    ")
            print(f"# the log of {provider.name}:\n{log}")
    except RuntimeError as error:
        report.check(provider.name, False, str(error))
    finally:
        provider.stop()


def main() -> int:
    """The exit status is 0 only when nothing failed and something ran."""
    warnings.simplefilter("ignore")
    logging.getLogger("pyiceberg").setLevel(logging.ERROR)
    signal.signal(signal.SIGTERM, signal.default_int_handler)  # so the children are stopped
    report = runner.Report()
    run_cases(report, cases.WITH_EACH_PROVIDER, kind=OidcProvider)
    run_cases(report, cases.ALONE)
    run_cases(report, cases.WITH_KUBERNETES,
              "" if apiserver.FOLDER else "TARN_KUBERNETES is not set")
    run_cases(report, cases.WITH_EACH_PROVIDER + cases.WITH_KEYCLOAK,
              "" if Keycloak.is_installed() else "Keycloak is not installed", Keycloak)
    return report.end()


if __name__ == "__main__":
    sys.exit(main())
