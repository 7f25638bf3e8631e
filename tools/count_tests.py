#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Reports the cases in a meson test log (meson-logs/testlog.json) as a suite does.

A program that printed TAP (cmocka does when CMOCKA_MESSAGE_OUTPUT=TAP) counts by its cases; any
other counts as one.  A program that failed in another way than by a case (a crash, a sanitizer's
report at exit, a timeout, fewer cases than it planned) is one more failure.
"""

import json
import pathlib
import re
import sys
from typing import Any

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1] / "test" / "support"))

from runner import Report, Result  # noqa: E402

CASE = re.compile(r"^(not )?ok\b(?: +\d+)?(?: *-)? *(.*)$", re.MULTILINE)
PLAN = re.compile(r"^1\.\.(\d+)", re.MULTILINE)
SKIPPED = re.compile(r"#\s*skip", re.IGNORECASE)


def results_of(entry: dict[str, Any]) -> list[Result]:
    """The results of one line of the log."""
    # Meson puts the suite before the name, in a form that depends on its version.
    program = re.split(r" / |:", entry["name"])[-1]
    output = entry.get("stdout") or ""
    said = [line for line in (output + (entry.get("stderr") or "")).splitlines()
            if not line.startswith("ok ")]
    details = "\n".join(said[-60:])
    results = []
    for found in CASE.finditer(output):
        bad, case = found.groups()
        if SKIPPED.search(case):  # cmocka says "not ok" of these too
            results.append(Result("skip", f"{program}.{SKIPPED.sub('', case).strip()}",
                                  "the case has called skip()"))
        elif bad:  # its own lines, and with the first failure what the program said besides
            own = CASE.split(output[found.end():])[0].strip()
            is_first = all(each.verdict != "not ok" for each in results)
            results.append(Result("not ok", f"{program}.{case}", details if is_first else own))
        else:
            results.append(Result("ok", f"{program}.{case}"))
    planned = sum(int(number) for number in PLAN.findall(output))
    if planned != len(results):
        return [*results, Result("not ok", program,
                                 f"planned {planned} cases, ran {len(results)}\n{details}")]
    if entry["result"] == "SKIP":
        return results or [Result("skip", program, details.removeprefix("skipped: "))]
    if entry["result"] in ("OK", "EXPECTEDFAIL"):
        return results or [Result("ok", program)]
    if all(each.verdict != "not ok" for each in results):
        results.append(Result("not ok", program, f"{entry['result']}, exit status "
                                                 f"{entry.get('returncode')}\n{details}"))
    return results


def main() -> int:
    if len(sys.argv) != 2:
        raise SystemExit(__doc__)
    log, report = pathlib.Path(sys.argv[1]), Report()
    if not log.exists():
        report.check("meson test", False, f"no test ran: there is no {log}")
        return report.end()
    for line in log.read_text().splitlines():
        for result in results_of(json.loads(line)):
            report.add(result)
    return report.end()


if __name__ == "__main__":
    sys.exit(main())
