# SPDX-License-Identifier: Apache-2.0
"""One plane's flights are spread over every file, until tarn clusters the table."""

from typing import Any

import pyarrow.compute as pc

import restoring

TABLE, FILTER = "trips", "tailnum = 'N725MQ'"


def _query(table: Any) -> tuple[int, int]:
    """The rows of the answer, and the bytes of the files that PyIceberg cannot skip."""
    scan = table.refresh().scan(FILTER)
    return scan.to_arrow().num_rows, sum(each.file.file_size_in_bytes for each in scan.plan_files())


def make_cheaper(demo: Any, binary: str, namespace: str) -> None:
    flights, name = demo.raw["flights"], f"{namespace}.{TABLE}"
    with demo.report.step("Ask for clustering keys, and make a query cheaper") as step:
        table = demo.catalog.create_table((namespace, TABLE), flights.schema)
        with table.transaction() as change:
            for month in range(1, 13):
                change.append(flights.filter(pc.field("month") == month))
            # The data set is small, so its files must be small too.
            change.set_properties({"write.target-file-size-bytes": str(256 << 10)})
        rows, before = _query(table)
        advice = restoring.tarn(binary, demo, "table", "advise", name, "--where", FILTER)
        keys, = (each["layout"]["advice"]["cluster-by"] for each in advice if "layout" in each)
        restoring.tarn(binary, demo, "table", "cluster", name, "--by", keys, "--now")
        same, after = _query(table)
        step.check("the same answer", same == rows, same)
        step.check("the query reads less", after < before / 5, after)
        step.note(f"clustered by {keys}, the query for {FILTER} reads {after / 1024:.0f} KiB "
                  f"instead of {before / 1024:.0f} KiB")
