# SPDX-License-Identifier: Apache-2.0
"""Clients that read or keep a table in another way than Iceberg's specification says."""

import files
from both import ids, rows
from lake import refused
from past import fresh


def remove_orphans(lake, name):
    return lake.admin.tarn("table", "orphans", f"ns.{name}", "--older-than", "1ms", "--grace", "0s",
                           "--max-share", "100", "--yes")


def test_a_search_for_orphans_leaves_other_formats_alone():
    lake = fresh()
    for name, properties, file, why in (
            ("declared", {"table_type": "lance"}, "0.bin", "table_type=lance"),
            ("undeclared", {}, "0.lance", "Lance table")):
        lake.create(name, properties)
        path = files.write(f"{lake.folder(name)}/data/{file}", "rows")
        with refused(why):
            remove_orphans(lake, name)
        assert files.exists(path)
    lake.create("imported", {"table_type": "ICEBERG"})
    path = files.write(f"{lake.folder('imported')}/data/0.bin", "rows")
    remove_orphans(lake, "imported")
    assert not files.exists(path)


def test_a_point_knows_the_java_client_by_any_of_its_headers():
    lake = fresh()
    lake.create("t", {})
    lake.point("report")
    path = f"/v1/{lake.warehouse}/namespaces/ns/tables/t"
    for headers in ({"User-Agent": "Apache-HttpClient/5.5"},
                    {"User-Agent": "nightly/1.0", "X-Client-Version": "Apache Iceberg 1.12.0"},
                    {"X-Client-Version": "nightly", "X-Client-Git-Commit-Short": "0a1b2c3"}):
        answer = lake.send("DELETE", path, headers=headers)
        assert answer.status_code == 403 and "report" in answer.text, answer.text
    assert lake.send("DELETE", path).status_code == 204


def test_duckdb_reads_main_at_a_point_whose_log_has_expired():
    lake = fresh("--history-seconds", "1")
    table = lake.create("t", {})
    table.append(rows(1))
    table.manage_snapshots().create_branch(table.current_snapshot().snapshot_id, "etl").commit()
    table.append(rows(99), branch="etl")
    lake.point("report")
    table.append(rows(2))
    table.append(rows(3))
    lake.pass_window()
    assert lake.json("table", "expire", "ns.t", "--older-than", "0s")["removed-snapshots"] == 1
    assert ids(lake.at("report").sql("SELECT * FROM lake.ns.t")) == [1]
