# SPDX-License-Identifier: Apache-2.0
"""Workers come to the same results as the leader, which reads next to nothing meanwhile."""

import hms
import files
from both import ids, rows, write_log
from timeline import Table
from waiting import until
from watched import (PART_FILES, add_worker, register, rename, tasks, until_tasks, watched,
                     write_delta, write_hive)


def description(lake, name):
    """All that Iceberg's readers learn about the files, and the summary."""
    table = lake.table(name)
    found = table.inspect.files().to_pylist()
    summary = table.current_snapshot().summary.additional_properties
    return (sorted(found, key=lambda each: each["file_path"]),
            {key: value for key, value in summary.items() if "manifests" not in key})


def test_two_workers_import_what_the_leader_imports():
    with watched(workers=0) as lake:
        count = 4 * PART_FILES + 3
        folder = write_delta(lake, "t", range(count))
        register(lake, "t")
        wanted = description(lake, "t")
        assert len(lake.store.of_nodes(r"GET .*\.parquet")) >= count
        assert not tasks(lake, "import-table")
        lake.tarn("table", "drop", "ns.t", "--yes")
        lake.store.exchanges.clear()
        add_worker(lake)
        add_worker(lake)
        with lake.store.holding(r"GET .*\.parquet", lambda: register(lake, "t")) as running:
            until_tasks(lake, "import-part", "running")
        running.result()
        whole, = until_tasks(lake, "import-table")
        assert whole["result"] == {"files": count}
        assert until_tasks(lake, "import-part")[0]["worker"] != whole["worker"]
        assert f"has read {PART_FILES} files" in lake.tarn("job", "logs", whole["id"])
        assert description(lake, "t") == wanted and not lake.store.of_nodes(r"\.parquet")
        for each in range(1, count, 5):  # The summaries of the parts' manifests prune rightly.
            assert ids(lake.table("t").scan(f"day == 'd{each}'").to_arrow()) == [each]
        assert ids(lake.sql("FROM lake.ns.t")) == list(range(count))
        assert not files.matching(f"{folder}/_iceberg/*.part*")


def test_parts_keep_deletion_vectors():
    with watched(workers=2) as lake:
        lake.sql("CREATE TABLE lake.ns.t (id BIGINT, p BIGINT) PARTITIONED BY (p) "
                 "WITH ('format-version' = '3')")
        lake.sql("INSERT INTO lake.ns.t SELECT range, range // 2 FROM range(50)")
        lake.sql("DELETE FROM lake.ns.t WHERE id % 2 = 1")
        for command in ("adopt", "release"):
            lake.tarn("table", command, "ns.t")
        until(lambda: "must-rebuild" not in lake.table("t").properties["delta-log.state"])
        log = lake.newest_commit("t").rpartition("/")[0]
        files.copy_all(log.rpartition("/")[0], f"{lake.root}/theirs/copy")
        with lake.store.holding(r"GET .*/copy/.*\.parquet", lambda: register(lake, "copy")) as done:
            until_tasks(lake, "import-part", "running")
        done.result()
        assert ids(lake.sql('FROM lake.ns."copy"')) == list(range(0, 50, 2))
        assert lake.table("copy").current_snapshot().summary["total-position-deletes"] == "25"


def test_one_worker_follows_adopts_checkpoints_and_measures():
    with watched() as lake:
        folder = write_delta(lake, "t", range(25))
        register(lake, "t")
        write_delta(lake, "t", range(25, 30), mode="append")
        lake.until_followed("t", 1)
        lake.tarn("table", "adopt", "ns.t")
        assert lake.task("tidy-delta-log", "t")["version"] == 2
        assert files.exists(f"{folder}/_delta_log/{2:020}.checkpoint.parquet")
        for each in range(1001):  # The leader lists the first page itself.
            files.write(f"{lake.root}/stray/{each % 7}/{each}", "12")
        lake.admin.tarn("cost", "measure")
        holders = lake.admin.json("cost", "report")["total"]["holders"]
        assert holders["live"] == sum(map(files.size, lake.data_files("t")))
        assert holders["orphans"] == 2002
        for kind in ("follow-log", "switch-delta-log", "write-checkpoint", "measure-table",
                     "measure-warehouse"):
            until_tasks(lake, kind)
        assert not lake.store.of_nodes(r"(GET|PUT) .*\.parquet")
        assert ids(lake.agree("t")) == list(range(30))
        assert "offload.taken_back" not in lake.world.said()


def test_hive_and_hudi_tables():
    with watched(workers=2, limit=1) as lake:
        for name in ("a", "gone"):
            write_hive(lake, name, 25)
        rename(lake.hive_port, "a", "b")
        hms.client(lake.hive_port).drop_table("ns", "gone", True)
        assert len(files.below(f"{lake.root}/ns")) == 25
        lake.tarn("table", "adopt", "ns.b")
        hudi = Table(f"{lake.root}/theirs/h", 9)
        hudi.commit(**{f"g{each}": rows(each) for each in range(25)})
        lake.tarn("table", "register", "ns.h", files.url(f"{hudi.folder}/.hoodie"))
        lake.tarn("table", "adopt", "ns.h")
        assert [each for each in files.below(hudi.folder) if each.endswith(".restore.inflight")]
        for kind in ("copy-folder", "list-folder", "empty-folder", "follow-log"):
            until_tasks(lake, kind)
        assert not lake.store.of_nodes(r"(GET|PUT) .*\.parquet")
        assert ids(lake.as_iceberg("b")) == ids(lake.as_iceberg("h")) == list(range(25))


def test_a_worker_checks_the_footers_for_column_mapping():
    with watched() as lake:
        write_delta(lake, "t", range(5), configuration={"delta.columnMapping.mode": "name"})
        lake.adopt("t")
        lake.set("t", {"delta.columnMapping.mode": "id"})
        assert lake.delta("t").metadata().configuration["delta.columnMapping.mode"] == "id"
        assert not lake.store.of_nodes(r"GET .*part-.*\.parquet")


def test_the_name_mapping_has_the_columns_of_all_parts():
    with watched(workers=2) as lake:
        adds = []
        folder = lake.by_path("t", rows(0))
        for each in range(1, 61):
            file = files.write_parquet(f"{folder}/{each}.parquet",
                                       rows(each).append_column(f"extra{each}", [[0]]))
            adds.append({"add": {"path": f"{each}.parquet", "size": files.size(file)}})
        write_log(f"{folder}/_delta_log/{1:020}.json", *adds)
        with lake.store.holding(r"GET .*/t/\d+\.parquet", lambda: register(lake, "t")) as running:
            until_tasks(lake, "import-part", "running")
        running.result()
        assert ids(lake.as_iceberg("t")) == list(range(61))


def test_a_history_does_not_read_each_manifest_for_each_version():
    with watched() as lake:
        for each in range(12):
            lake.by_path("t", rows(each), mode="append")
        register(lake, "t")
        reads = [each.path for each in lake.store.exchanges
                 if each.method == "GET" and each.path.endswith("-m0.avro")]
        assert until_tasks(lake, "import-table") and len(reads) <= 2 * len(set(reads))


def test_an_engines_deletions_do_not_hold_up_later_ones():
    """The engine deletes the files of the snapshot that it expires, while tarn still keeps it."""
    for workers in 0, 1:
        with watched(workers=workers, limit=1) as lake:
            lake.set_window(0)
            table, data = lake.create("t", {}), []
            for number in range(3):
                table.overwrite(rows(number, number + 10))
                data += [each.file.file_path for each in table.scan().plan_files()]
            first = table.snapshots()[0]
            table.maintenance.expire_snapshots().by_id(first.snapshot_id).commit()
            files.remove(first.manifest_list)
            lake.tarn("table", "expire", "ns.t", "--older-than", "1ms", "--grace", "1ms", "--yes")
            until(lambda data=data: not files.exists(data[1]), "the second file is deleted", 20)
            assert files.exists(data[2])
            said = lake.world.said()
            assert ("offload.begun" in said) == bool(workers) and "removal.taken_back" not in said
