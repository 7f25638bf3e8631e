# SPDX-License-Identifier: Apache-2.0
"""Followed tables that tarn cannot bring up to date."""

import datetime

import files
import pyarrow as pa
from both import actions, ids, rows, shared, start, write_at, write_log
from lake import refused

WHY = "not in microseconds"


def timed(*numbers):
    return rows(*numbers).append_column("at", pa.array([0] * len(numbers),
                                                       pa.timestamp("us", "UTC")))


def fall_behind(lake, name):
    """A writer replaces the row 1 by the row 2, in a file that Iceberg's readers would misread.
    Returns the table's folder, and the warehouse at a moment before."""
    folder = lake.by_path(name, timed(1))
    lake.register(name)
    before = datetime.datetime.now(datetime.UTC).isoformat().replace("+00:00", "Z")
    old, = (each["add"]["path"] for each in actions(folder, 0) if "add" in each)
    write_log(f"{folder}/_delta_log/{1:020}.json", {"remove": {"path": old, "dataChange": True}},
              lake.add_action(name, timed(2), coerce_timestamps="ms"))
    lake.until_behind(name, WHY)
    return folder, lake.changed(warehouse=f"lake@{before}")


def test_no_reader_gets_the_replaced_rows():
    lake = shared()
    _, before = fall_behind(lake, "stuck")
    for read in (lambda: lake.as_iceberg("stuck"),
                 lambda: lake.call("POST", "/v1/lake/namespaces/ns/tables/stuck/plan", {}),
                 lambda: lake.tarn("table", "preview", "ns.stuck"),
                 lambda: lake.admin.tarn("table", "copy", "ns.stuck", "ns.stuck_copy")):
        with refused(WHY):
            read()
    with refused("Only tarn sets"):
        lake.commit("stuck", {"action": "remove-properties", "removals": ["behind-its-writers"]})
    assert ids(before.as_iceberg("stuck")) == [1]
    assert ids(lake.as_delta("stuck")) == [2]
    assert WHY in lake.tarn("table", "get", "ns.stuck")
    lake.catalog.drop_table("ns.stuck")


def test_it_stays_refused_over_a_restart_and_recovers():
    with start() as lake:
        folder, _ = fall_behind(lake, "mended")
        lake.world.stop()
        lake.world.start()
        for _ in lake.world.nodes:  # each request goes to the next node
            assert WHY in lake.load("mended").text
        write_at(folder, timed(3), mode="overwrite")
        lake.until_caught_up("mended")
        assert ids(lake.agree("mended")) == [3]


def test_it_recovers_without_a_new_commit():
    lake = shared()
    folder, _ = fall_behind(lake, "withdrawn")
    files.remove(f"{folder}/_delta_log/{1:020}.json")
    lake.until_caught_up("withdrawn")
    assert ids(lake.agree("withdrawn")) == [1]
