#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""The Metastore's API beside Hive's own Metastore: loads, commits and filters on partitions.

bench/README.md has the method. Standard output is one JSON object for each line.
"""

import argparse
import json
import os
import statistics
import sys
import time
import uuid
from collections.abc import Callable
from typing import Any

ROOT = os.path.dirname(os.path.dirname(os.path.dirname(os.path.abspath(__file__))))
sys.path += [os.path.join(ROOT, each)
             for each in ("test/hive", "test/delta", "test/support", "test/cluster", "demo")]

import door  # noqa: E402
import java  # noqa: E402
import runner  # noqa: E402
from both import rows  # noqa: E402
import files  # noqa: E402

SHOPS = 1000
FILTERS = {"first key": ('day = "d1007" and shop < 100', 100),
           "second key": ('shop = 7 and day < "d1100"', 100)}


def report(case: str, metric: str, value: float, unit: str) -> float:
    print(json.dumps({"bench": "hive", "case": case, "metric": metric, "value": round(value, 3),
                      "unit": unit}), file=sys.__stdout__, flush=True)
    return value


def median_ms(seconds: float, once: Callable[[], float]) -> float:
    """The first two thirds of the time warm the server. `once` returns its own time."""
    def during(span: float) -> list[float]:
        end, times = time.monotonic() + span, [once()]
        while time.monotonic() < end:
            times.append(once())
        return times
    during(seconds * 2 / 3)
    return statistics.median(during(seconds / 3)) * 1000


def timed(call: Callable[[], object]) -> float:
    before = time.perf_counter()
    call()
    return time.perf_counter() - before


class Committer:
    """Makes the four calls of Iceberg's clients. Writing the metadata file is not timed."""

    def __init__(self, port: int) -> None:
        table = door.catalog(port).create_table("ns.t", rows().schema)
        table.append(rows(1))
        self.hive, self.location = door.client(port), table.metadata_location
        with open(files.path(self.location), encoding="utf-8") as file:
            self.metadata = json.load(file)

    def __call__(self) -> float:
        before = self.location
        self.location = f"{os.path.dirname(before)}/00002-{uuid.uuid4()}.metadata.json"
        self.metadata["properties"]["last"] = self.location
        self.metadata["metadata-log"] = [*self.metadata["metadata-log"][-99:], {
            "metadata-file": before, "timestamp-ms": self.metadata["last-updated-ms"]}]
        with open(files.path(self.location), "w", encoding="utf-8") as file:
            json.dump(self.metadata, file)

        def commit() -> None:
            lock = door.lock(self.hive, "t")
            entry = door.get(self.hive, "t")
            assert entry.parameters["metadata_location"] == before
            entry.parameters.update(metadata_location=self.location,
                                    previous_metadata_location=before)
            self.hive.alter_table_with_environment_context(
                "ns", "t", entry, door.t.EnvironmentContext({"DO_NOT_UPDATE_STATS": "true"}))
            self.hive.unlock(door.t.UnlockRequest(lock.lockid))
        return timed(commit)


def add(hive: Any, values: list[tuple[int, int]]) -> None:
    hive.add_partitions([door.partition("p", f"d{1000 + day}", str(shop)) for day, shop in values])


def fill_by_api(server: Any, hive: Any, days: int) -> None:
    for day in range(days):
        add(hive, [(day, shop) for shop in range(SHOPS)])


def fill_by_sql(server: Any, hive: Any, days: int) -> None:
    """Hive's API would take an hour. The partitions that no filter selects get no storage."""
    add(hive, [(7, shop) for shop in range(100)] + [(day, 7) for day in range(100) if day != 7])
    digits = "(VALUES 0, 1, 2, 3, 4, 5, 6, 7, 8, 9)"
    cells = ("FROM N d, N s, TBLS WHERE TBL_NAME = 'p' AND d.n >= {0} AND d.n < {0} + 10 AND "
             "NOT (d.n = 7 AND s.n < 100) AND NOT (s.n = 7 AND d.n < 100)")
    number, day, shop = ("10000000 + d.n * 1000 + s.n", "'d' || TRIM(CHAR(1000 + d.n))",
                         "TRIM(CHAR(s.n))")
    java.run_sql(server, [
        "CREATE TABLE N (n INT PRIMARY KEY)",
        f"INSERT INTO N SELECT a * 100 + b * 10 + c "
        f"FROM {digits} x(a), {digits} y(b), {digits} z(c)",
        *(f"INSERT INTO {insert} {cells.format(first)}" for first in range(0, days, 10)
          for insert in (
            "PARTITIONS (PART_ID, CREATE_TIME, LAST_ACCESS_TIME, PART_NAME, TBL_ID) "
            f"SELECT {number}, 0, 0, 'day=' || {day} || '/shop=' || {shop}, TBL_ID",
            f"PARTITION_KEY_VALS SELECT {number}, {day}, 0",
            f"PARTITION_KEY_VALS SELECT {number}, {shop}, 1")),
        *(f"CALL SYSCS_UTIL.SYSCS_UPDATE_STATISTICS('APP', '{each}', NULL)"
          for each in ("PARTITIONS", "PARTITION_KEY_VALS"))])


def measure_one(name: str, server: Any, fill: Callable[[Any, Any, int], None], days: int,
                seconds: float) -> dict[str, float]:
    hive = door.client(server.hive_port)
    hive.create_database(door.t.Database("ns", locationUri=f"file:{server.root}/ns"))
    commit = Committer(server.hive_port)
    found = {"get_table": median_ms(seconds, lambda: timed(lambda: door.get(hive, "t"))),
             "commit": median_ms(seconds, commit)}
    print(f"{name}: making {days * SHOPS:,} partitions", file=sys.stderr)
    # Outside the warehouse tarn makes no folder for each partition.
    hive.create_table(door.table("p", "day string, shop int", f"file:{runner.scratch('tarn-p-')}",
                                 EXTERNAL="TRUE", DO_NOT_UPDATE_STATS="true"))
    fill(server, hive, days)
    for case, (text, count) in FILTERS.items():
        def once(text: str = text, count: int = count) -> float:
            before = time.perf_counter()
            assert len(hive.get_partitions_by_filter("ns", "p", text, -1)) == count
            return time.perf_counter() - before
        found[f"filter on the {case}"] = median_ms(seconds / 3, once)
    return {what: report(name, what, value, "ms") for what, value in found.items()}


def measure(days: int, seconds: float) -> None:
    with java.metastore(["-Xmx8g"]) as server:
        theirs = measure_one("Hive 4.0.0", server, fill_by_sql, days, seconds)
    with door.started() as lake:
        ours = measure_one("tarn", lake, fill_by_api, days, seconds / 4)
    ratios = {what: theirs[what] / ours[what] for what in ours}
    report("Hive over tarn", "get_table_ratio", ratios.pop("get_table"), "ratio")
    report("Hive over tarn", "commit_ratio", ratios.pop("commit"), "ratio")
    report("Hive over tarn", "partitions_ratio", min(ratios.values()), "ratio")


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--days", type=int, default=1000, choices=range(100, 1001, 100),
                        help="each has 1,000 partitions")
    parser.add_argument("--seconds", type=float, default=45, help="for each kind of call")
    parser.add_argument("--json", action="store_true", help="it prints JSON in any case")
    options = parser.parse_args()
    result = runner.attempt("hive", lambda: measure(options.days, options.seconds))
    print(result.text, file=sys.stderr)
    return int(result.verdict != "ok")


if __name__ == "__main__":
    sys.exit(main())
