# SPDX-License-Identifier: Apache-2.0
"""One Spark with the clients of Iceberg, Delta and the Metastore."""

import functools
import glob
import os
import pathlib
import re
import subprocess
import sys

import jvm
import minio
import runner

ENGINES = runner.ROOT / ".cache/engines"
# There is little data, so what counts is how soon Java is awake.
QUICK = {
    "spark.driver.extraJavaOptions": " ".join([*jvm.QUICK, "-Xms1g"]),
    "spark.driver.memory": "1500m", "spark.driver.bindAddress": "127.0.0.1",
    "spark.driver.host": "127.0.0.1", "spark.ui.enabled": "false",
    "spark.ui.showConsoleProgress": "false", "spark.log.level": "OFF",
    "spark.sql.codegen.wholeStage": "false", "spark.sql.shuffle.partitions": "1",
    "spark.sql.adaptive.enabled": "false", "spark.databricks.delta.snapshotPartitions": "1"}
FORMATS = {
    "spark.sql.session.timeZone": "UTC",
    "spark.sql.catalog.spark_catalog": "org.apache.spark.sql.delta.catalog.DeltaCatalog",
    "spark.sql.extensions": "io.delta.sql.DeltaSparkSessionExtension,"
                            "org.apache.iceberg.spark.extensions.IcebergSparkSessionExtensions"}
METASTORE = {
    "spark.sql.catalogImplementation": "hive",
    "spark.sql.catalog.hms": "org.apache.iceberg.spark.SparkCatalog",
    "spark.sql.catalog.hms.type": "hive", "spark.sql.catalog.hms.cache-enabled": "false"}


def _hadoop_on_s3(lake):
    """The address alone. Only a session of the Metastore's API gets keys of its own."""
    printed = dict(re.findall(r"--conf (spark\.hadoop\S*?)=(\S+)",
                              lake.tarn("connect", "spark-delta")))
    assert printed["spark.hadoop.fs.s3a.endpoint"] == minio.server().uri
    return printed | {"spark.hadoop.fs.s3a.retry.limit": "1",
                      "spark.hadoop.fs.s3a.aws.credentials.provider":
                          "org.apache.hadoop.fs.s3a.SimpleAWSCredentialsProvider"}


def _stand_in(others, folder):
    subprocess.run(["javac", "-proc:none", "-d", f"{folder}/connector", "-cp",
                    ":".join([f"{ENGINES}/spark/python/pyspark/jars/*", *others]),
                    pathlib.Path(__file__).with_name("UCSingleCatalog.java")], check=True)
    return f"{folder}/connector"


def jars(folder):
    """The class path of Iceberg, Delta, S3 and Unity Catalog's connector."""
    found = [each for name in ("spark/jars", "spark_s3a", "spark_delta")
             for each in glob.glob(f"{ENGINES}/{name}/*")]
    return [os.environ.get("TARN_UNITY_CONNECTOR") or _stand_in(found, folder), *found]


@functools.cache
def _started(lake):
    """A Java process has one Metastore, so all sessions have that of the first lake."""
    if not (ENGINES / "spark_delta").is_dir():
        raise runner.Failure("there is no Spark; ./dev setup spark installs it")
    sys.path.append(f"{ENGINES}/spark/python")
    folder = runner.scratch("tarn-spark-")
    os.environ.update(SPARK_HOME=f"{ENGINES}/spark/python/pyspark", SPARK_LOCAL_IP="127.0.0.1",
                      SPARK_CONF_DIR=folder)
    from pyspark.sql import SparkSession
    settings = {**QUICK, **FORMATS, "spark.driver.extraClassPath": ":".join(jars(folder)),
                "spark.local.dir": folder, "spark.hadoop.hadoop.tmp.dir": folder,
                "spark.hadoop.hive.exec.scratchdir": folder, "spark.sql.warehouse.dir": lake.root}
    if lake.world.is_production:
        settings |= _hadoop_on_s3(lake)
    if lake.hive_port:
        pathlib.Path(folder, "hive-site.xml").write_text(re.sub(
            r"thrift://[\w.:]*", f"thrift://127.0.0.1:{lake.hive_port}",
            lake.tarn("connect", "hive")))
        settings |= METASTORE
    return SparkSession.builder.master("local[1]").config(map=settings).getOrCreate()


class Spark:
    """A session with what `tarn connect` prints. A table is

    lake.ns.NAME   as Delta, by Unity Catalog's API; in another warehouse, its name comes first
    ice.ns.NAME    as Iceberg, by the REST API at `uri`
    hms.ns.NAME    as Iceberg, by the Metastore's API
    ns.NAME        any other kind of table, by the Metastore's API
    """

    def __init__(self, lake, uri=None):
        self.session = runner.of_suite(lambda: _started(lake)).newSession()
        for engine, printed, catalog in (("spark-delta", lake.warehouse, lake.warehouse),
                                         ("spark", "lake", "ice")):
            for key, value in re.findall(rf"^  --conf spark\.sql\.catalog\.{printed}(\S*?)=(\S+)",
                                         lake.tarn("connect", engine), re.M):
                value = {".uri": uri or lake.uri, ".token": lake.token or value}.get(key, value)
                self.session.conf.set(f"spark.sql.catalog.{catalog}{key}", value)
        self.session.conf.set("spark.sql.catalog.ice.cache-enabled", "false")

    def with_own_keys(self):
        """The Metastore's API gives out no keys."""
        self.session.conf.set("fs.s3a.access.key", minio.KEY)
        self.session.conf.set("fs.s3a.secret.key", minio.SECRET)
        self.session._jvm.org.apache.hadoop.fs.FileSystem.closeAll()  # those that have no keys
        return self

    def sql(self, text):
        """An Arrow table."""
        return self.session.sql(text).toArrow()

    def rows(self, text):
        """Sorted lists."""
        return sorted(map(list, self.session.sql(text).collect()))
