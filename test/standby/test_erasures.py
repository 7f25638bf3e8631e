# SPDX-License-Identifier: Apache-2.0
"""Erased rows leave a standby too, and no failback brings them back."""

import pyarrow as pa
from both import ON
from regions import fresh, link_to
from waiting import until

MARKER = "zz-4711@mark.er"
ERASE = ("erase", "ns", "--where", f"name = '{MARKER}'", "--yes")


def plant(region, name, properties):
    table = region.create(name, properties)
    for id_, value in (1, "a"), (2, MARKER), (3, "c"):
        table.append(pa.table({"id": [id_, id_ + 10], "name": [value, "other"]}))


def test_the_standby_keeps_the_deadline():
    source, standby = fresh()
    for name, properties in ("t", {}), ("delta", ON), ("dropped", {}):
        plant(source, name, properties)
    source.admin.tarn("point", "create", "month-end")
    standby.follow(source)
    standby.must_equal(source)
    source.catalog.drop_table("ns.dropped")
    standby.must_equal(source)
    assert len(standby.holders(MARKER)) >= 6

    id_ = source.admin.json(*ERASE, "--now")["id"]
    until(lambda: [(each["id"], each["state"]) for each in standby.admin.json("erase", "status")]
          == [(id_, "complete")] and len(standby.admin.json("erase", "status", id_)["tables"]) == 3,
          "the standby has finished")
    assert source.holders(MARKER) == [] and standby.holders(MARKER) == []
    standby.must_equal(source)
    assert standby.ids("t") == [1, 3, 11, 12, 13]


def test_a_failback_does_not_bring_the_rows_back():
    source, standby = fresh()
    plant(source, "t", {})
    link = link_to(source)
    standby.follow(source, link=link)
    standby.must_equal(source)
    link.cut()
    source.admin.tarn(*ERASE)
    standby.replica("promote", "--force", "--yes")
    source.follow(standby, "--overwrite", "--yes")
    source.until_problem("Run the same `tarn erase` on the source first")
    standby.admin.tarn(*ERASE, "--now")
    standby.table("t").append(pa.table({"id": [4], "name": ["d"]}))
    until(lambda: source.shown()["state"] == "following" and
          source.ids("t") == [1, 3, 4, 11, 12, 13], "the old source follows")
    until(lambda: source.holders(MARKER) == [], "the old source has lost the rows")
