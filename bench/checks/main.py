#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""What share of a compaction's instructions goes into its checks.

bench/README.md has the method. Standard output is one JSON object for each line.
"""

import argparse
import json
import pathlib
import random
import re
import subprocess
import sys
from typing import Any

import pyarrow as pa

ROOT = pathlib.Path(__file__).resolve().parents[2]
sys.path += [str(ROOT / "test" / each) for each in ("support", "compact")]

from compactions import Compactions  # noqa: E402

TOOLS = ROOT / "build/valgrind/bin"
WAYS = {"copy": {"min-row-group-size-bytes": 0}, "join": {},
        "decode": {"rewrite-all": True, "min-row-group-size-bytes": 1 << 40}}
CHECKS = re.compile(r"^\s*([\d,]+) .*:(?:compact_check_(?:init|inputs|output)|census_compare) \[",
                    re.MULTILINE)


def rows(count: int) -> Any:
    """Twenty columns of numbers and texts."""
    dice = random.Random(count)
    return pa.table({f"c{at}": [dice.getrandbits(40) if at % 2 else f"word{dice.randrange(500)}"
                                for _ in range(count)] for at in range(20)})


def share(lake: Any, table: str, options: dict[str, Any]) -> float:
    """Of all instructions of a worker that does this one task."""
    counts = pathlib.Path(lake.world.folder, table)
    task = lake.submit(table, **options)
    with subprocess.Popen([TOOLS / "valgrind", "--tool=callgrind", f"--callgrind-out-file={counts}",
                           "--vgdb=no", lake.world.binary, "worker"],
                          env=lake.variables(), stderr=subprocess.DEVNULL) as worker:
        try:
            assert lake.wait(task, 1800)["added-data-files"] == 1
        finally:
            worker.terminate()
    text = subprocess.run([TOOLS / "callgrind_annotate", "--inclusive=yes", "--threshold=100",
                           "--auto=no", counts], capture_output=True, text=True, check=True).stdout
    (total,) = re.findall(r"([\d,]+) .*PROGRAM TOTALS", text)
    checks = [int(each.replace(",", "")) for each in CHECKS.findall(text)]
    assert checks, "the program has no symbols"
    return sum(checks) / int(total.replace(",", ""))


def main() -> None:
    """Each way of a compaction, for tiny and for small files."""
    argparse.ArgumentParser(description=__doc__.split("\n", 1)[0]).parse_args()
    with Compactions("--maintenance", "off", is_production=False) as lake:
        for files, count in (100, 100), (10, 20000):
            data = rows(count)
            for way, options in WAYS.items():
                table = lake.catalog.create_table(("ns", f"{way}{files}"), data.schema)
                with table.transaction() as change:
                    for _ in range(files):
                        change.append(data)
                print(json.dumps({
                    "bench": "checks", "case": f"{way}, {files} files of {count} rows",
                    "metric": "check_ratio", "unit": "ratio",
                    "value": round(share(lake, f"{way}{files}", options), 4)}), flush=True)


if __name__ == "__main__":
    main()
