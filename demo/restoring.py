# SPDX-License-Identifier: Apache-2.0
"""A bad job damages several tables. DuckDB reads the lake as it was, and a restore undoes it."""

import json
import subprocess
from typing import Any

from pyiceberg.expressions import EqualTo

import engines


def tarn(binary: str, demo: Any, *words: str) -> Any:
    done = subprocess.run(
        [binary, *words, "--uri", demo.uri, "--warehouse", demo.warehouse, "--json"],
        capture_output=True, text=True, check=False, stdin=subprocess.DEVNULL)
    if done.returncode != 0:
        raise RuntimeError(f"tarn {words[0]} failed: {done.stderr.strip()}")
    return json.loads(done.stdout)


def _damage(demo: Any, namespace: str) -> None:
    demo.table("flights").delete(EqualTo("month", 7))
    demo.table("airlines").append(demo.raw["airlines"])
    with demo.table("planes").update_schema() as update:
        update.delete_column("seats")
    demo.catalog.rename_table((namespace, "airports"), (namespace, "airports_old"))
    demo.catalog.purge_table((namespace, "weather"))


def damage_and_restore(demo: Any, binary: str, namespace: str) -> None:
    """Three steps: the damage, a look at the time before it, and the restore."""
    good = "before-job"
    with demo.report.step("Create a point, and let a bad job damage five tables") as step:
        if any(point["name"] == good for point in tarn(binary, demo, "point", "list")["points"]):
            tarn(binary, demo, "point", "drop", good, "--yes")  # An interrupted demo has left it.
        tarn(binary, demo, "point", "create", good, "--namespace", namespace, "--keep", "10m")
        _damage(demo, namespace)
        changes = tarn(binary, demo, "diff", good)["changes"]
        found = {change.get("name"): change["change"] for change in changes}
        step.check("tarn diff names them", found == {
            "flights": "changed", "airlines": "changed", "planes": "changed",
            "airports_old": "renamed", "weather": "dropped"}, found)
        step.note("rows deleted, rows doubled, a column dropped, a table renamed, a table purged")
    with demo.report.step("Read the lake as it was before the job") as step:
        past = f"{demo.warehouse}@{good}"
        with engines.duckdb_connection(demo.uri, past) as connection:
            for name in demo.expected:
                demo.check_duckdb(step, connection, name)
        step.note(f"DuckDB finds every row in the warehouse {past}")
    with demo.report.step("Restore all five with one command") as step:
        words = ["restore", "--to", good, "--yes"]
        result = tarn(binary, demo, *words)
        step.check("five steps", len(result["steps"]) == 5 and not result["left"], result)
        for name in demo.expected:
            demo.check_pyiceberg(step, name)
        # The points would keep these tables when the demo's next run purges them.
        for point in (good, result["undo-point"]):
            tarn(binary, demo, "point", "drop", point, "--yes")
        step.note(f"tarn {' '.join(words)}")
