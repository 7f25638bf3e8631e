# SPDX-License-Identifier: Apache-2.0
"""Delta reads a file once, and Iceberg once for each entry. Both must still show the same rows."""

import time

import files
from both import ON, SHARED, actions, ids, rows, shared, start, write_at, write_log
from lake import refused
from pyiceberg.manifest import write_manifest_list

TWICE = "twice, and Delta would read it once"


def commit(lake, name, action):
    lake.call("POST", lake.route(name), lake.stage(name, action))


def as_if_new(action, **changes):
    return {"add": {**action["add"], "modificationTime": int(time.time() * 1000) + 1, **changes}}


def test_an_iceberg_writer_is_refused_in_any_folder():
    lake = shared()
    table = lake.create("twice")
    for number, folder in enumerate(("", "/data")):
        file = files.write_parquet(f"{table.location()}{folder}/a.parquet", rows(number))
        table.add_files([file])
        table.append(rows(2))
        with refused(TWICE):
            table.add_files([file], check_duplicate_files=False)
    assert ids(lake.agree("twice")) == [0, 1, 2, 2]
    table.delete("id = 1")
    table.add_files([file])
    assert ids(lake.agree("twice")) == [0, 1, 2, 2]


def test_a_manifest_that_is_listed_twice_is_refused():
    lake = shared()
    table = lake.create("listed_twice", {**ON, "format-version": "2"})
    table.append(rows(1))
    parent, location = table.current_snapshot(), f"{table.location()}/metadata/twice.avro"
    with write_manifest_list(2, table.io.new_output(location), 7, parent.snapshot_id, 2,
                             "null") as writer:
        writer.add_manifests(list(parent.manifests(table.io)) * 2)
    snapshot = {"snapshot-id": 7, "parent-snapshot-id": parent.snapshot_id, "sequence-number": 2,
                "timestamp-ms": int(time.time() * 1000), "manifest-list": location,
                "summary": {"operation": "append"}}
    with refused(TWICE):
        lake.commit("listed_twice", {"action": "add-snapshot", "snapshot": snapshot},
                    {"action": "set-snapshot-ref", "ref-name": "main", "type": "branch",
                     "snapshot-id": 7})
    assert ids(lake.agree("listed_twice")) == [1]


def test_a_delta_client_adds_no_second_copy_whatever_the_age():
    with start() as lake:
        lake.create("t", SHARED)
        adds = [lake.add_action("t", rows(each)) for each in range(20)]
        for action in (*adds, adds[0], as_if_new(adds[1])):
            commit(lake, "t", action)
        lake.world.kill_leader()
        commit(lake, "t", as_if_new(adds[2]))
        assert ids(lake.agree("t")) == list(range(20))
        with refused("with another size"):
            commit(lake, "t", as_if_new(adds[3], size=adds[3]["add"]["size"] + 1))


def test_an_append_does_not_read_a_manifest_again():
    lake = shared()
    table = lake.create("cached", SHARED)
    table.append(rows(1))
    (manifest,) = table.current_snapshot().manifests(table.io)
    table.append(rows(2))
    content = files.read(manifest.manifest_path)
    files.write(manifest.manifest_path, b"unreadable")
    table.append(rows(3))
    commit(lake, "cached", lake.add_action("cached", rows(4)))
    files.write(manifest.manifest_path, content)
    assert ids(lake.agree("cached")) == [1, 2, 3, 4]


def test_a_followed_table_has_the_file_once_and_notices_a_new_size():
    lake = shared()
    folder = f"{lake.root}/readded"
    write_at(folder, rows(1))
    lake.tarn("table", "register", "ns.readded", f"{folder}/_delta_log")
    add = next(each for each in actions(folder, 0) if "add" in each)
    for version, expected in enumerate(([1], [5, 6, 7]), 1):
        file = f"{folder}/{add['add']['path']}"
        if version == 2:
            files.write_parquet(file, rows(*expected))
        write_log(f"{folder}/_delta_log/{version:020}.json",
                  as_if_new(add, size=files.size(file), stats=None))
        lake.until_followed("readded", version)
        assert ids(lake.as_iceberg("readded")) == expected
        assert lake.table("readded").current_snapshot().summary["total-records"] == str(
            len(expected))
