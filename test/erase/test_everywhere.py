# SPDX-License-Identifier: Apache-2.0
"""All writers together, in a cluster with a standby."""

import json

import deltalake
import runner
from both import SHARED
from broker import Broker
from planted import MARKER, PERSON, by_name, erase, ids_of, people, sql, until_complete
from regions import fresh
from session import Spark
from waiting import until


def plant_by_pipeline(source):
    broker = Broker(runner.scratch("tarn-kafka-"))
    broker.start()
    try:
        topic = broker.create_topic(source.warehouse)
        source.create("by_pipeline", {}, people(1).schema)
        source.manage("POST", "pipelines", {
            "name": "feed", "brokers": broker.address, "topics": [topic], "namespace": ["ns"],
            "table": "by_pipeline", "freshness-ms": 1000})
        broker.produce(topic, [f'{{"id": "broken", "email": "{MARKER}"}}',
                               *map(json.dumps, people(*range(30), PERSON).to_pylist())])
        until(lambda: PERSON in ids_of(source, "by_pipeline"), "the pipeline has committed")
        source.manage("POST", "pipelines/feed/pause")
    finally:
        broker.kill()


def test_no_object_of_either_bucket_has_the_marker():
    source, standby = fresh()
    spark = Spark(source)
    rows = f"SELECT id, 'u' || id AS email FROM range(30) UNION ALL SELECT {PERSON}, '{MARKER}'"
    spark.sql(f"CREATE TABLE ice.ns.by_spark USING iceberg TBLPROPERTIES ('write.update.mode' = "
              f"'merge-on-read') AS {rows}")
    spark.sql(f"UPDATE ice.ns.by_spark SET id = id WHERE id IN (1, {PERSON})")
    spark.sql("ALTER TABLE ice.ns.by_spark CREATE BRANCH audit")
    source.sql("CREATE TABLE lake.ns.by_duckdb (id BIGINT, email VARCHAR)")
    source.sql(f"INSERT INTO lake.ns.by_duckdb {rows.replace('range(30)', 'range(30) r(id)')}")
    source.sql(f"DELETE FROM lake.ns.by_duckdb WHERE id = {PERSON}")
    source.create("by_deltalake", SHARED, people(1).schema)
    deltalake.write_deltalake(source.delta("by_deltalake"), people(*range(30), PERSON),
                              mode="append")
    plant_by_pipeline(source)
    source.create("other", {}, people(1).schema).append(people(1, 2))
    source.admin.tarn("table", "analyze", "ns.by_spark")
    standby.follow(source)
    standby.catch_up()
    source.admin.tarn("point", "create", "month-end")
    standby.must_equal(source)
    names = ("by_spark", "by_duckdb", "by_deltalake", "by_pipeline")
    for name in (*names, "feed_rejected"):
        for region in source, standby:
            assert any(f"/{name}-" in key for key in region.holders(MARKER))

    report = erase(source, "ns", "--now")
    assert source.holders(MARKER) == []
    standby.catch_up()
    assert by_name(until_complete(standby, report)).keys() == {*names, "feed_rejected"}
    assert standby.holders(MARKER) == []
    for region in source, standby:
        for name in names:
            assert sql(region, f"SELECT count(*), sum(id) FROM lake.ns.{name}") == [(30, 435)]
        assert ids_of(region.at("month-end"), "other") == [1, 2]
        assert sorted(region.as_delta("by_deltalake")["id"].to_pylist()) == list(range(30))
    assert spark.rows("SELECT count(*) FROM ice.ns.by_spark.branch_audit") == [[30]]
    assert MARKER not in json.dumps(source.manage("GET", "pipelines/feed"))
