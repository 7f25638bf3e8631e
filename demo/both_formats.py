# SPDX-License-Identifier: Apache-2.0
"""One table that Iceberg's and Delta's clients write, and both read."""

from typing import Any

import deltalake
import pyarrow as pa

import answers

TABLE = "gates"


def _gates(airport: str, *numbers: int) -> pa.Table:
    return pa.table({"airport": [airport] * len(numbers), "gate": numbers})


def write(report: Any, catalog: Any, uri: str, warehouse: str, namespace: str) -> None:
    """One step of the demo."""
    def as_delta() -> deltalake.DeltaTable:
        return deltalake.DeltaTable(f"uc://{warehouse}.{namespace}.{TABLE}", storage_options={
            "unity_workspace_url": uri, "unity_allow_http_url": "true",
            "unity_access_token": "none"})

    with report.step("Write one table as Iceberg and as Delta") as step:
        table = catalog.create_table((namespace, TABLE), _gates("JFK", 1).schema, properties={
            "delta-log.enabled": "true", "delta-log.writers": "catalog"})
        table.append(_gates("JFK", 1, 2, 3))
        deltalake.write_deltalake(as_delta(), _gates("LGA", 4, 5), mode="append")
        table.refresh().delete("gate = 4")
        expected = pa.concat_tables([_gates("JFK", 1, 2, 3), _gates("LGA", 5)])
        query = deltalake.QueryBuilder().register("t", as_delta()).execute("SELECT * FROM t")
        for reader, rows in (("PyIceberg", table.scan().to_arrow()),
                             ("deltalake", pa.table(query.read_all()))):
            difference = answers.difference(rows.cast(expected.schema), expected, ["gate"])
            step.check(f"{reader} has the rows of both writers", difference is None, difference)
        step.note("PyIceberg deleted a row that deltalake had written; both read the same files")
