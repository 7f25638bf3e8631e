# SPDX-License-Identifier: Apache-2.0
"""One Spark with the clients of both formats."""

import functools
import glob
import os
import re
import sys

import runner

ENGINES = os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "..", ".cache", "engines")
QUICK = {
    "spark.driver.extraJavaOptions": "-XX:TieredStopAtLevel=1 -XX:+UseSerialGC "
                                     "-XX:ReservedCodeCacheSize=256m",
    "spark.driver.memory": "1500m", "spark.driver.bindAddress": "127.0.0.1",
    "spark.driver.host": "127.0.0.1", "spark.ui.enabled": "false",
    "spark.ui.showConsoleProgress": "false", "spark.log.level": "OFF",
    "spark.sql.codegen.wholeStage": "false", "spark.sql.shuffle.partitions": "1",
    "spark.sql.session.timeZone": "UTC", "spark.databricks.delta.snapshotPartitions": "1",
    "spark.sql.catalog.spark_catalog": "org.apache.spark.sql.delta.catalog.DeltaCatalog",
    "spark.sql.extensions": "io.delta.sql.DeltaSparkSessionExtension,"
                            "org.apache.iceberg.spark.extensions.IcebergSparkSessionExtensions",
}


@functools.cache
def _started():
    sys.path.append(f"{ENGINES}/spark/python")
    os.environ.update(SPARK_HOME=f"{ENGINES}/spark/python/pyspark", SPARK_LOCAL_IP="127.0.0.1")
    from pyspark.sql import SparkSession
    folder = runner.scratch("tarn-spark-")
    jars = [*glob.glob(f"{ENGINES}/spark/jars/iceberg-spark-*.jar"),
            *glob.glob(f"{ENGINES}/spark_delta/*")]
    return SparkSession.builder.master("local[1]").config(map={
        **QUICK, "spark.driver.extraClassPath": ":".join(jars), "spark.local.dir": folder,
        "spark.sql.warehouse.dir": folder}).getOrCreate()


def require():
    if not runner.ALL or not os.path.isdir(f"{ENGINES}/spark_delta"):
        raise runner.Skip("Spark runs with --all, after `./dev setup engines`")


class Spark:
    """A session with what `tarn connect` prints: Delta's tables are lake.ns.NAME, and Iceberg's
    are ice.ns.NAME."""

    def __init__(self, lake):
        require()
        self.session = runner.of_suite(_started).newSession()
        for engine, catalog in (("spark-delta", "lake"), ("spark", "ice")):
            for key, value in re.findall(r"^  --conf spark\.sql\.catalog\.lake(\S*?)=(\S+)",
                                         lake.tarn("connect", engine), re.M):
                self.session.conf.set(f"spark.sql.catalog.{catalog}{key}", value)
        self.session.conf.set("spark.sql.catalog.ice.cache-enabled", "false")

    def sql(self, text):
        return self.session.sql(text).toArrow()
