# SPDX-License-Identifier: Apache-2.0
"""The partitions that each format gives to the files of the other."""

import datetime
import json
import re

import files
import pyarrow as pa
from both import SHARED, ids, shared, write_log
from checksum import lines
from lake import refused
from pyiceberg.io.pyarrow import _dataframe_to_data_files
from pyiceberg.transforms import BucketTransform, DayTransform


def sales(*hours, shop="a name that is longer than a bound"):
    start = datetime.datetime(2024, 1, 1, tzinfo=datetime.UTC)
    return pa.table({"id": hours, "at": [start + datetime.timedelta(hours=each) for each in hours],
                     "shop": pa.array([shop] * len(hours), pa.string())})


def overwrite_partitions(table, data):
    """As Spark's dynamic INSERT OVERWRITE does it."""
    new, = _dataframe_to_data_files(table.metadata, data, table.io)
    with table.transaction() as change, \
            change.update_snapshot({"replace-partitions": "true"}).overwrite() as overwrite:
        for task in table.scan().plan_files():
            if task.file.partition == new.partition:
                overwrite.delete_data_file(task.file)
        overwrite.append_data_file(new)


def test_an_overwrite_replaces_the_rows_of_delta_clients():
    lake = shared()
    with lake.create("daily", SHARED, sales(0).schema).update_spec() as spec:
        spec.add_field("at", DayTransform()).add_field("shop", BucketTransform(4))
    for data in (sales(1, 2), sales(3, shop=None), sales(25, 49)):
        lake.append("daily", data)
    assert sorted(task.file.spec_id for task in lake.table("daily").scan().plan_files()) == [
        0, 1, 1]
    overwrite_partitions(lake.table("daily"), sales(4))
    with refused("output-spec-id=1"):
        overwrite_partitions(lake.table("daily"), sales(26))
    lake.compact("daily", **{"rewrite-all": True, "output-spec-id": 1})
    overwrite_partitions(lake.table("daily"), sales(26))
    assert ids(lake.agree("daily")) == [3, 4, 26, 49]


def test_sparks_int96_times_get_their_day():
    lake = shared()
    table = lake.create("int96", SHARED, sales(0).schema)
    table.update_spec().add_field("at", DayTransform()).commit()
    action = lake.add_action("int96", sales(1, 23), use_deprecated_int96_timestamps=True)
    action["add"]["stats"] = json.dumps({
        "numRecords": 2, "nullCount": {"at": 0}, "minValues": {"at": "2024-01-01T01:00:00.000Z"},
        "maxValues": {"at": "2024-01-02T01:00:00.000+02:00"}})
    lake.call("POST", lake.route("int96"), lake.stage("int96", action))
    overwrite_partitions(table.refresh(), sales(2))
    assert ids(lake.as_delta("int96")) == [2]


def without_zones(folder):
    """As Spark wrote partition values before Delta 3.3."""
    file = f"{folder}/_delta_log/{0:020}.json"
    text, count = re.subn(rb'("at":"2024-01-01).(\d\d:00:00)[^"]*', rb"\1 \2", files.read(file))
    assert count
    files.write(file, text)


def test_a_compaction_keeps_the_spelling_of_values():
    lake = shared()
    data = pa.concat_tables([sales(1, shop=""), sales(2, shop=None)])
    without_zones(lake.by_path("as_is", data, partition_by=["at", "shop"]))
    lake.adopt("as_is", "--time-zone", "UTC")
    assert lines(lake.as_iceberg("as_is")) == lines(data)
    lake.rewrite("as_is")
    added, removed = ({frozenset(each["partitionValues"].items())
                       for each in lake.newest("as_is", kind)} for kind in ("add", "remove"))
    assert added == removed and len(added) == 2
    assert lines(lake.as_delta("as_is")) == lines(lake.sql("FROM lake.ns.as_is")) == lines(data)


def test_times_with_and_without_a_zone_are_merged_only_in_utc():
    lake = shared()
    for name, zone in ("zones", "Europe/London"), ("one_zone", "UTC"):
        without_zones(lake.by_path(name, sales(1), partition_by=["at"]))
        lake.adopt(name, "--time-zone", zone).append(sales(1))
    with refused("with and without a zone"):
        lake.rewrite("zones")
    with refused("would keep their old times"):
        lake.set("zones", {"partition-time-zone": "UTC"})
    assert lake.rewrite("one_zone")["added-data-files"] == 1


def hours(lake, name):
    return sorted(each.hour for each in lake.as_iceberg(name)["at"].to_pylist())


def test_partition_times_need_a_zone():
    lake = shared()
    without_zones(lake.by_path("local", sales(12), partition_by=["at"]))
    for flags, words in (([], "names no time zone"), (["--time-zone", "Mars"], "no time zone"),
                         (["-p", "gc.enabled=true"], "Set gc.enabled afterwards")):
        with refused(words):
            lake.register("local", *flags)
    lake.register("local", "--time-zone", "Asia/Tokyo")
    assert hours(lake, "local") == [3]
    lake.tarn("table", "adopt", "ns.local", "--time-zone", "Europe/Berlin")
    assert hours(lake, "local") == [11]
    lake.rewrite("local")
    assert hours(lake, "local") == [11]
    assert [each["partitionValues"] for each in lake.newest("local", "add")] == [
        {"at": "2024-01-01 12:00:00"}]


def test_a_followed_table_waits_for_its_zone():
    lake = shared()
    folder = lake.by_path("later", sales(1).slice(0, 0), partition_by=["at"])
    lake.register("later")
    action = lake.add_action("later", sales(12).drop_columns("at"))
    action["add"]["partitionValues"] = {"at": "2024-01-01 12:00:00"}
    write_log(f"{folder}/_delta_log/{1:020}.json", action)
    lake.until_behind("later", "names no time zone")
    for choice, hour in ({"delta-log.times-in-utc": "true"}, 12), (
            {"partition-time-zone": "America/New_York"}, 17):
        lake.set("later", choice)
        lake.until_caught_up("later")
        assert hours(lake, "later") == [hour]
