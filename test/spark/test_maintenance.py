# SPDX-License-Identifier: Apache-2.0
"""Spark's keys cannot delete, so its maintenance can be undone."""

import files
import runner
from both import ids, shared
from lake import refused
from session import Spark
from undoing import stray, undone

# Without prefix_listing, Spark lists through Hadoop, which has no keys.
REMOVE_ORPHANS = "CALL ice.system.remove_orphan_files(table => 'ns.t', prefix_listing => true)"


def fresh(name):
    """A warehouse of its own, since a restore sets all of it back."""
    if not shared().world.is_production:
        raise runner.Skip("a local folder needs no keys")
    lake = shared().new_warehouse(name)
    lake.catalog.create_namespace("ns")
    return lake, Spark(lake)


def test_iceberg():
    lake, spark = fresh("kept")
    spark.session.conf.set("spark.sql.catalog.ice.rest-catalog-purge", "false")
    # With this age, an expiry without arguments finds what it would find after five days.
    spark.sql("CREATE TABLE ice.ns.t USING iceberg TBLPROPERTIES ("
              "'history.expire.max-snapshot-age-ms' = 1) AS FROM range(3)")
    spark.sql("ALTER TABLE ice.ns.t ADD COLUMN name STRING")
    spark.sql("INSERT INTO ice.ns.t VALUES (3, 'x')")
    orphan = stray(lake, "t")
    with undone(lake, "t"):
        spark.sql("DELETE FROM ice.ns.t")
        assert spark.rows("CALL ice.system.expire_snapshots('ns.t')") == [[0] * 6]
        assert spark.rows(REMOVE_ORPHANS) == [[files.url(orphan)]]
        spark.sql("DROP TABLE ice.ns.t PURGE")
        assert not lake.catalog.table_exists("ns.t")
    assert ids(spark.sql("FROM ice.ns.t")) == [0, 1, 2, 3]


def test_delta():
    lake, spark = fresh("deltas")
    spark.session.conf.set("spark.databricks.delta.retentionDurationCheck.enabled", "false")
    spark.sql("CREATE TABLE deltas.ns.t USING delta TBLPROPERTIES (delta.checkpointInterval = 2) "
              "AS FROM range(3)")
    spark.sql("ALTER TABLE deltas.ns.t ADD COLUMN name STRING")
    with undone(lake, "t"):
        spark.sql("INSERT OVERWRITE deltas.ns.t VALUES (9, 'x')")
        with refused("DATA_CLEANUP is blocked by the catalog"):
            spark.sql("VACUUM deltas.ns.t RETAIN 0 HOURS")
        spark.sql("DROP TABLE deltas.ns.t")
    assert ids(spark.sql("FROM deltas.ns.t")) == [0, 1, 2]


def test_external_delta():
    """Spark commits by path, and tarn follows the log."""
    lake, spark = fresh("external")
    spark.session.conf.set("spark.databricks.delta.retentionDurationCheck.enabled", "false")
    spark.sql(f"CREATE TABLE external.ns.t (id BIGINT) USING delta LOCATION '{lake.root}/t'")
    spark.sql("INSERT INTO external.ns.t FROM range(3)")
    (file,) = files.matching(f"{lake.root}/t/*.parquet")
    spark.sql("INSERT OVERWRITE external.ns.t VALUES (9)")
    spark.session.conf.set("spark.sql.sources.parallelPartitionDiscovery.parallelism", "1")
    spark.session.conf.set("spark.databricks.delta.vacuum.logging.enabled", "true")
    spark.sql("VACUUM external.ns.t RETAIN 0 HOURS")
    log = b"".join(map(files.read, files.matching(f"{lake.root}/t/_delta_log/*.json")))
    assert b'"numFilesToDelete":"1"' in log and b'"numDeletedFiles":"0"' in log, log
    assert files.exists(file)
    spark.sql("RESTORE external.ns.t VERSION AS OF 1")
    assert ids(spark.sql("FROM external.ns.t")) == [0, 1, 2]


def test_its_own_keys_delete_only_if_the_warehouse_allows_it():
    lake, spark = fresh("open")
    for key, value in {**lake.world.store.iceberg_properties(),
                       "client.region": "us-east-1", "s3.path-style-access": "true",
                       "header.X-Iceberg-Access-Delegation": "none"}.items():
        spark.session.conf.set(f"spark.sql.catalog.ice.{key}", value)
    lake.create("t", {})
    orphan = stray(lake, "t")
    for setting in "off", "on":
        lake.admin.tarn("warehouse", "update", "open", "--engines-delete", setting)
        spark.sql(REMOVE_ORPHANS)
        assert files.exists(orphan) == (setting == "off")
