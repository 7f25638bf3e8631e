# SPDX-License-Identifier: Apache-2.0
"""Properties such as gc.enabled=false outlive the operations that do not name them."""

from both import SHARED, rows, shared
from test_followed import imported

NO_GC = {"gc.enabled": "false"}


def gc_after_adoption(lake, name):
    lake.tarn("table", "adopt", f"ns.{name}")
    return {key: value for key, value in lake.table(name).properties.items() if "gc." in key}


def test_adoption_removes_only_what_tarn_has_set():
    lake = shared()
    for name, properties in (("guarded", NO_GC), ("unguarded", {})):
        lake.create(name, SHARED | properties).append(rows(1))
        lake.tarn("table", "release", f"ns.{name}")
        assert lake.table(name).properties["gc.enabled"] == "false"
        assert gc_after_adoption(lake, name) == properties
    for name, properties in (("guarded_later", NO_GC), ("only_imported", {})):
        imported(lake, name, rows(1))
        lake.set(name, properties)
        assert gc_after_adoption(lake, name) == properties
    lake.tarn("table", "properties", "remove", "ns.guarded", "gc.enabled")
    assert "gc.enabled" not in lake.table("guarded").properties


def test_an_older_metadata_file_does_not_weaken_a_table():
    lake = shared()
    age, count = "history.expire.max-snapshot-age-ms", "history.expire.min-snapshots-to-keep"
    old = lake.create("set_back", {"gc.enabled": "true", "data-expire.enabled": "true",
                                   age: "1000", count: "50"}).metadata_location
    stronger = NO_GC | {"maintenance.enabled": "false", "data-expire.enabled": "false",
                        age: str(365 * 86400000)}
    lake.set("set_back", stronger | {count: "2", "comment": "new"})
    lake.tarn("table", "register", "ns.set_back", old, "--overwrite")
    now = lake.table("set_back").properties
    assert now.items() >= (stronger | {count: "50"}).items() and "comment" not in now, now
