# SPDX-License-Identifier: Apache-2.0
"""Prints the tests of JUnit's reports as a suite does: results.py TITLE FOLDER."""

import pathlib
import sys
from xml.etree import ElementTree

sys.path.append(str(pathlib.Path(__file__).resolve().parents[2] / "support"))

import runner  # noqa: E402


def main() -> int:
    """An assumption that does not hold for a REST server, or for its settings, is a skip."""
    title, folder = sys.argv[1:]
    report = runner.Report()
    for path in sorted(pathlib.Path(folder).glob("*.xml")):
        for case in ElementTree.parse(path).iter("testcase"):
            name = f"{title}: {case.get('classname', '').split('.')[-1]}.{case.get('name')}"
            wrong = [*case.iter("failure"), *case.iter("error")]
            if (skipped := case.find("skipped")) is not None:
                report.skip(name, (skipped.text or "disabled").split("\tat ")[0])
            else:
                report.check(name, not wrong, "".join((each.text or "")[:2000] for each in wrong))
    return report.end()


if __name__ == "__main__":
    sys.exit(main())
