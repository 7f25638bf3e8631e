# SPDX-License-Identifier: Apache-2.0
"""Spark on Iceberg tables, by the REST API and with keys for one table at a time."""

import concurrent.futures
import gzip
import re
import time

import files
import runner
from both import ids, rows, shared
from checksum import lines
from interposed import Answer, Proxy
from lake import refused
from session import Spark


def agree(lake, spark, name):
    """Spark and DuckDB read the same rows; their ids."""
    found = spark.sql(f"FROM ice.ns.{name}")
    assert lines(lake.sql(f"FROM lake.ns.{name}")) == lines(found)
    return ids(found)


def test_changes_around_compactions():
    lake = shared()
    spark = Spark(lake)
    for version, mode in (2, "copy-on-write"), (2, "merge-on-read"), (3, "merge-on-read"):
        name = f"changed_{version}_{mode[:4]}"
        modes = ", ".join(f"write.{each}.mode = '{mode}'" for each in ("delete", "merge"))
        spark.sql(f"CREATE TABLE ice.ns.{name} USING iceberg PARTITIONED BY (name) TBLPROPERTIES ("
                  f"'format-version' = {version}, {modes}) "
                  "AS SELECT id, concat('n ', id % 2) AS name FROM range(6)")
        spark.sql(f"DELETE FROM ice.ns.{name} WHERE id = 1")
        assert lake.rewrite(name)["added-data-files"] == 2
        spark.sql(f"MERGE INTO ice.ns.{name} t USING (FROM VALUES (2), (9) v(id)) s ON t.id = s.id "
                  "WHEN MATCHED THEN DELETE WHEN NOT MATCHED THEN INSERT (id) VALUES (s.id)")
        assert agree(lake, spark, name) == [0, 3, 4, 5, 9]


def test_duckdb_cannot_lose_the_vectors_of_spark():
    """Spark puts both vectors into one Puffin file, and DuckDB drops that whole file."""
    lake = shared()
    spark = Spark(lake)
    spark.sql("CREATE TABLE ice.ns.puffin (id long) USING iceberg TBLPROPERTIES ("
              "'format-version' = 3, write.delete.mode = 'merge-on-read')")
    for first in (1, 11):
        lake.sql(f"INSERT INTO lake.ns.puffin FROM range({first}, {first + 4})")
    for deleted in (1, 11), (4, 14):
        spark.sql(f"DELETE FROM ice.ns.puffin WHERE id IN {deleted}")
    before = lake.table("puffin").current_snapshot().snapshot_id
    delete = "DELETE FROM lake.ns.puffin WHERE id = 2"
    for statement in (delete, "UPDATE lake.ns.puffin SET id = 0 WHERE id = 2",
                      f"BEGIN; INSERT INTO lake.ns.puffin VALUES (20); {delete}; COMMIT"):
        with refused("deleted rows would come back"):
            lake.sql(statement)
    assert agree(lake, spark, "puffin") == [2, 3, 12, 13]

    lake.set("puffin", {"commit.revive-deleted-rows.enabled": "true"})
    lake.sql(delete)
    assert ids(lake.sql("FROM lake.ns.puffin")) == [3, 11, 12, 13, 14]
    lake.set("puffin", {"commit.revive-deleted-rows.enabled": "false"})
    lake.commit("puffin", {"action": "set-snapshot-ref", "ref-name": "main", "type": "branch",
                           "snapshot-id": before})
    lake.tarn("table", "compact", "ns.puffin", "-p", "rewrite-all=true")
    lake.sql(delete)
    assert agree(lake, spark, "puffin") == [3, 12, 13]


def test_duckdb_cannot_delete_in_the_wrong_spec():
    lake = shared()
    spark = Spark(lake)
    advice = "-p rewrite-all=true -p output-spec-id=1"
    for version in 2, 3:
        name = f"evolved_{version}"
        spark.sql(f"CREATE TABLE ice.ns.{name} USING iceberg PARTITIONED BY (name) TBLPROPERTIES ("
                  f"'format-version' = {version}) AS SELECT id, 'old' AS name FROM range(3)")
        spark.sql(f"ALTER TABLE ice.ns.{name} DROP PARTITION FIELD name")
        delete = f"DELETE FROM lake.ns.{name} WHERE id = 1"
        for command in f"compact ns.{name} {advice}", f"rewrite-manifests ns.{name}":
            with refused(advice):
                lake.sql(delete)
            said = lake.tarn("table", *command.split())
        assert "dropped 1 manifests that list no live file" in said, said
        lake.sql(delete)
        assert agree(lake, spark, name) == ids(lake.as_iceberg(name)) == [0, 2]


def test_a_purge_is_left_to_tarn():
    """Before Iceberg 1.12, Spark deleted the files itself, and the table could not be restored."""
    lake = shared()
    spark = Spark(lake)
    spark.sql("CREATE TABLE ice.ns.purged USING iceberg AS FROM range(3)")
    before = set(files.below(lake.folder("purged")))
    lake.admin.tarn("warehouse", "update", "lake", "--undrop-seconds", 3600)
    spark.sql("DROP TABLE ice.ns.purged PURGE")
    lake.admin.tarn("warehouse", "update", "lake", "--undrop-seconds", 0)
    dropped = lake.admin.tarn("undrop", "list").splitlines()
    (entry,) = (line for line in dropped if "ns.purged" in line)
    lake.admin.tarn("undrop", "restore", entry.split()[0])
    assert set(files.below(lake.folder("purged"))) >= before
    assert agree(lake, spark, "purged") == [0, 1, 2]


def test_keys_are_renewed_before_the_table_exists():
    """A CREATE TABLE AS SELECT may outlive its keys. Here the first keys have ended at once."""
    lake = shared()
    if not lake.world.is_production:
        raise runner.Skip("a local folder needs no keys")
    proxy, renewals = Proxy(lake.uri), []

    def end_the_first_keys(path, answer):
        if "/credentials" in path:
            renewals.append(answer.status)
        elif path.endswith("/tables"):
            if answer.headers.pop("content-encoding", None):
                answer.content = gzip.decompress(answer.content)
            answer.content = re.sub(rb'(-at-ms":")\d+', rb"\g<1>1", answer.content)
            answer.headers["content-length"] = str(len(answer.content))

    proxy.other_answers = end_the_first_keys
    spark = Spark(lake, proxy.uri)
    spark.sql("CREATE TABLE ice.ns.slow USING iceberg AS FROM range(3)")
    assert set(renewals) == {200}, renewals
    assert agree(lake, spark, "slow") == [0, 1, 2]


def test_commits_are_repeated_while_leaders_die():
    """Since Iceberg 1.12, the Java client repeats a commit with its Idempotency-Key after a 5xx."""
    lake = shared()
    world, proxy = lake.world, Proxy(lake.uri)
    if not world.is_production:
        raise runner.Skip("it needs the cluster of the production setup")
    spark, others = Spark(lake, proxy.uri), []

    def dies_after_the_commit(send):
        """Before Spark tries again, the table changes and the snapshot of that commit expires."""
        assert send().status == 200
        world.kill_leader()
        table = lake.table("once")
        snapshot = table.current_snapshot().snapshot_id
        others.append(-1 - len(others))
        table.append(rows(others[-1]))
        lake.commit("once", {"action": "remove-snapshots", "snapshot-ids": [snapshot]})
        return Answer(502)

    def dies_with_the_request(send):
        leader = world.leader()
        leader.pause()
        with concurrent.futures.ThreadPoolExecutor(1) as pool:
            answer = pool.submit(send)
            time.sleep(0.3)  # most likely the request is there by now; any other moment must do
            leader.kill()
            world.start()
            return answer.result()

    insert = "INSERT INTO ice.ns.once"
    create = "CREATE TABLE ice.ns.once USING iceberg AS"
    for number, (statement, fault) in enumerate([
            (create, dies_after_the_commit), (insert, dies_with_the_request),
            (insert, dies_after_the_commit), (insert, dies_with_the_request)]):
        proxy.around_commit, proxy.commits = fault, []
        spark.sql(f"{statement} SELECT {number}L AS id, 'spark' AS name")
        keys = {key for key, _ in proxy.commits}
        assert len(keys) == 1 and None not in keys, proxy.commits
        if fault is dies_after_the_commit:
            assert proxy.commits[-1][1].headers["idempotency-replayed"] == "true"
        assert agree(lake, spark, "once") == sorted([*others, *range(number + 1)])
    assert lake.task("verify-table", "once", "tables")["damaged"] == 0
