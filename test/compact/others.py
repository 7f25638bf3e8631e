# SPDX-License-Identifier: Apache-2.0
"""Tables with something that tarn cannot read or write: the rest of the work is done, and told."""

import decimal
import os
import time

import files
import pyarrow as pa
import pyarrow.parquet as pq
import tables
from pyiceberg.partitioning import PartitionField, PartitionSpec
from pyiceberg.schema import Schema
from pyiceberg.transforms import IdentityTransform
from pyiceberg.types import LongType, NestedField

ID = Schema(NestedField(1, "id", LongType(), False))
LONG_AGO_MS = 1_600_000_000_000  # an expiry of rows refuses numbers that are no probable times


def numbers(first, count=1):
    """Rows with one column."""
    return pa.table({"id": pa.array(range(first, first + count), pa.int64())})


def damage(location):
    """Only the end of the footer stays."""
    content = files.read(location)
    files.write(location, bytes(len(content) - 8) + content[-8:])


def case_version_1(lake, _options):
    """Tables of format version 1 are tended like others, and stay what they are."""
    table = lake.catalog.create_table(
        ("ns", "first"), ID, properties={"format-version": "1"},
        partition_spec=PartitionSpec(PartitionField(1, 1000, IdentityTransform(), "id")))
    ids = [LONG_AGO_MS + number for number in range(4)]
    for number in ids * 3:
        table.append(numbers(number))
    worker = lake.world.worker()
    first = lake.compact("first", kind="rewrite-manifests")
    done = lake.compact("first", **{"min-input-files": 2})
    assert (first["rewritten-manifests"], done["added-data-files"]) == (12, 4), (first, done)
    for rows in table.refresh().scan().to_arrow(), lake.sql("SELECT id FROM lake.ns.first"):
        assert sorted(rows["id"].to_pylist()) == sorted(ids * 3), done
    table.delete(f"id < {ids[2]}")
    expired = lake.compact("first", kind="expire-rows", **{  # as milliseconds since 1970
        "data-expire.enabled": "true", "data-expire.field": "id",
        "data-expire.retention-time": "1d"})
    worker.terminate()
    assert expired["expired-files"] == 2 and table.refresh().format_version == 1, expired
    lake.upgrade("first", 2)
    table.refresh().append(numbers(7, 2))
    lake.sql("DELETE FROM lake.ns.first WHERE id = 8")
    assert table.refresh().scan().to_arrow()["id"].to_pylist() == [7]


def case_unread_statistics(lake, _options):
    """Sketches that would lack the values of an ORC file are left out, and the result says so; a
    compaction leaves that file as it is."""
    table = lake.catalog.create_table(("ns", "orc"), ID)
    table.append(numbers(0, 100))
    worker = lake.world.worker()
    known = lake.compact("orc", kind="compute-statistics")
    tables.append_orc(table.refresh(), numbers(100, 100))
    done = lake.compact("orc", kind="compute-statistics")
    compacted = lake.compact("orc", **{"rewrite-all": True})
    worker.terminate()
    assert compacted["rewritten-data-files"] == compacted["refused-data-files"] == 1, compacted
    assert "reason" not in known and known["columns"][0]["distinct-values"] == 100, known
    assert done["unread-data-files"] == 1 and not done["columns"], done
    assert "than Parquet" in done["reason"], done
    assert len(table.refresh().metadata.statistics) == 1, "a sketch lacks values"


def case_repeated_types(lake, _options):
    """PyIceberg defines the type of two partition fields twice, and knows no type by its name."""
    price = pa.decimal128(9, 2)
    table = lake.catalog.create_table(("ns", "prices"), pa.schema([("net", price),
                                                                   ("gross", price)]))
    with table.update_spec() as update:
        update.add_identity("net")
        update.add_identity("gross")
    row = {"net": decimal.Decimal("1.10"), "gross": decimal.Decimal("1.25")}
    for _ in range(6):
        table.append(pa.Table.from_pylist([row], schema=table.schema().as_arrow()))
    worker = lake.world.worker()
    done = lake.compact("prices")
    worker.terminate()
    assert done["added-data-files"] == 1, done
    assert table.refresh().scan().to_arrow().to_pylist() == [row] * 6
    assert lake.sql("SELECT * FROM lake.ns.prices").to_pylist() == [row] * 6


def case_idle_deletes(lake, _options):
    """Delete files leave the table with the last data that they apply to, so that engines which
    know none can read it; deletes for nothing need no other reason for a commit."""
    table = lake.catalog.create_table(("ns", "idle"), ID, partition_spec=PartitionSpec(
        PartitionField(1, 1000, IdentityTransform(), "id")))
    for number in 1, 2, 3:
        table.append(numbers(number))
    tables.write_equality_delete(table.refresh(), [2], partition=[2])
    worker = lake.world.worker()
    done = lake.compact("idle")
    assert (done["rewritten-data-files"], done["removed-delete-files"]) == (1, 1), done
    assert sorted(table.refresh().scan().to_arrow()["id"].to_pylist()) == [1, 3]
    tables.write_equality_delete(table, [9], partition=[9])
    done = lake.compact("idle")
    again = lake.compact("idle")
    worker.terminate()
    assert (done["groups"], done["removed-delete-files"], again["commits"]) == (0, 1, 0), done
    assert sorted(table.refresh().scan().to_arrow()["id"].to_pylist()) == [1, 3]


def case_refused_files(lake, _options):
    """One file that cannot be dealt with stays as it is; all others are put together."""
    worker = lake.world.worker()

    def check(name, spoil, why):
        table = lake.catalog.create_table(("ns", name), ID)
        folder = f"{table.location()}/in"
        for number in range(7):
            files.write_parquet(f"{folder}/{number}.parquet", numbers(number * 10, 10))
            table.add_files([f"{folder}/{number}.parquet"])
        wanted = spoil(table, folder)
        done = lake.compact(name)
        assert done["refused-data-files"] == len(done["refused"]) == 1, done
        assert why in done["refused"][0]["why"] and done["refused"][0]["file"] in done["reason"]
        assert done["rewritten-data-files"] >= 6 and done["added-data-files"] == 1, done
        again = lake.compact(name)
        assert again["groups"] == 0, again
        analyzed = lake.compact(name, kind="compute-statistics")
        assert ("reason" in analyzed) != bool(wanted), analyzed
        if wanted:
            found = lake.sql(f"SELECT id FROM lake.ns.{name}")["id"].to_pylist()
            assert sorted(found) == sorted(wanted), done

    def twice(table, folder):
        table.transaction().set_properties(
            {"commit.repeated-files.enabled": "true"}).commit_transaction()
        table.add_files([f"{folder}/3.parquet"], check_duplicate_files=False)
        return [*range(70), *range(30, 40)]

    def damaged(_table, folder):
        damage(f"{folder}/3.parquet")

    check("twice", twice, "more than once")
    check("damaged", damaged, "Parquet")
    check("missing", lambda _, folder: files.remove(f"{folder}/3.parquet"), "3.parquet")
    worker.terminate()


def case_refused_in_turn(lake, _options):
    """Two writers take turns, and the files of one are damaged: those of the other are put
    together."""
    worker = lake.world.worker()
    for bad in 0, 1:
        table = lake.catalog.create_table(("ns", f"turns_{bad}"), ID,
                                          properties={"maintenance.enabled": "false"})
        folder = f"{table.location()}/in"
        for number in range(12):
            files.write_parquet(f"{folder}/{number}.parquet", numbers(number))
            table.add_files([f"{folder}/{number}.parquet"])
        for number in range(bad, 12, 2):
            damage(f"{folder}/{number}.parquet")
        done = lake.compact(f"turns_{bad}")
        assert (done["refused-data-files"], done["rewritten-data-files"]) == (6, 6), done
    worker.terminate()


def case_denied_outputs(lake, _options):
    """When the store takes no new files, the old ones are not to blame: the task fails."""
    table = lake.catalog.create_table(("ns", "denied"), ID)
    for number in range(6):
        table.append(numbers(number))
    os.symlink(lake.world.folder, table.location().removeprefix("file://") + "/out")
    with table.transaction() as change:
        change.set_properties({"write.data.path": f"{table.location()}/out"})
    lake.world.worker()
    for options in {}, {"where": "id = 0", "rewrite-all": True}:  # many files, and one
        task, found = lake.submit("denied", **options), {}
        while "/out/compact-" not in str(found):
            found = lake.call("GET", f"/management/v1/tasks/{task}")
            time.sleep(0.02)
        assert found["state"] != "done", found


def case_plain_paths(lake, _options):
    """Manifests may name a local file without a scheme, or with fewer slashes."""
    table = lake.catalog.create_table(("ns", "plain"), ID)
    folder = table.location().removeprefix("file://") + "/in"
    os.makedirs(folder)
    for number, prefix in enumerate(("", "file:", "file://", "", "file:", "file://")):
        pq.write_table(numbers(number), f"{folder}/{number}.parquet")
        table.add_files([f"{prefix}{folder}/{number}.parquet"])
    worker = lake.world.worker()
    done = lake.compact("plain")
    worker.terminate()
    assert done["rewritten-data-files"] == 6 and done["refused-data-files"] == 0, done
    assert sorted(table.refresh().scan().to_arrow()["id"].to_pylist()) == [*range(6)]
