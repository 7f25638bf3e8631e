#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Finds the files that an expiry, a purge or a removal of orphans may delete, with Spark.

It does tasks of the kind `find-unneeded-files`: docs/reference/unneeded-files.md has the protocol.
It deletes nothing. Iceberg's own procedures would know neither tarn's grace times nor other tables.

A reported file may be deleted at once. So all is read before the first name is sent, and any doubt
fails the task: tarn then does the work itself.
"""

from __future__ import annotations

import contextlib
import itertools
import json
import os
import sys
import tempfile
import time
import zipfile
from typing import Any, Iterator

sys.dont_write_bytecode = True  # a package that is removed must leave no files

import tarn_catalog  # noqa: E402
import tarn_task  # noqa: E402
from tarn_spark import Java, Spark, failures, watched  # noqa: E402
from tarn_task import Json, Stop  # noqa: E402

Frame = Any  # a DataFrame with the columns location, number and time: see TarnFiles.java
READER = os.path.join(os.path.dirname(os.path.realpath(__file__)), "TarnFiles.java")
BATCH_FILES, BATCH_BYTES = 1000, 256 << 10
PAUSE_S, ERROR_CHARACTERS = 0.2, 500


class Catalog:
    """The routes of the task. Each request may be repeated."""

    def __init__(self, task: Json) -> None:
        self.task, self.fence = task["id"], task["fence"]

    def post(self, route: str, body: Json) -> Any:
        """The answer."""
        return tarn_catalog.manage(f"/tasks/{self.task}/{route}", {"fence": self.fence, **body})

    @contextlib.contextmanager
    def told_why(self) -> Iterator[None]:
        """Ends the task with the reason of a lasting failure. The leader shows only the beginning
        of an error, and the worker's would begin with Spark's log."""
        try:
            yield
        except Stop as why:
            if why.code == 1:
                self.post("fail", {"error": str(why)[:ERROR_CHARACTERS],
                                   "error-class": "permanent"})
            raise

    def sources(self) -> list[Json]:
        """All of them."""
        found: list[Json] = []
        at = 0
        while at is not None:
            page = self.post("sources", {"from": at})
            found += page["sources"]
            at = page["next"]
        if any(each["type"] not in ("manifest", "manifest-list") for each in found):
            raise Stop("this program does not know the form of a source")
        return found

    def report(self, files: Iterator[Json], total: int) -> int:
        """The leader takes names as fast as it deletes their files. Returns their number."""
        sent = 0
        while batch := take(files):
            while self.post("unneeded", {"from": sent, "files": batch})["received"] == sent:
                time.sleep(PAUSE_S)
            sent += len(batch)
            tarn_task.progress("reporting", sent, total, "files")
        return sent


def take(files: Iterator[Json]) -> list[Json]:
    """As many as one request holds."""
    batch, size = [], 0
    for file in itertools.islice(files, BATCH_FILES):
        batch.append(file)
        size += len(json.dumps(file))
        if size >= BATCH_BYTES:
            break
    return batch


class Search:
    """Sets of files, which the executors read and compare."""

    def __init__(self, spark: Spark, wanted: Json, sources: list[Json], folder: str) -> None:
        self.spark, self.wanted, self.sources = spark, wanted, sources
        self.session, self.jvm = spark.session(), spark.root._jvm
        self.strings = self.jvm.org.apache.spark.sql.Encoders.STRING()
        # A join must not bring all files to the driver: Spark cannot estimate their number.
        self.session.conf.set("spark.sql.autoBroadcastJoinThreshold", "-1")
        self.io, self.reader = self.storage(), self.compiled(folder)

    def storage(self) -> Java:
        """With the keys of the table. For a dropped one, with those of Spark's own settings."""
        iceberg = self.jvm.org.apache.iceberg
        if "table" in self.wanted:
            return iceberg.SerializableTable.copyOf(self.spark.table(self.session)).io()
        root = f"spark.sql.catalog.{self.spark.catalog}."
        settings = {key.removeprefix(root): value for key, value
                    in self.spark.root.sparkContext.getConf().getAll() if key.startswith(root)}
        return iceberg.CatalogUtil.loadFileIO(
            settings.get("io-impl", "org.apache.iceberg.io.ResolvingFileIO"), settings,
            self.spark.root._jsc.hadoopConfiguration())

    def compiled(self, folder: str) -> Java:
        """The class TarnFiles, made by the compiler that is part of Spark, and sent to the
        executors. Python there could not use Iceberg's access to the storage."""
        compiler = self.jvm.org.codehaus.janino.SimpleCompiler()
        compiler.setParentClassLoader(
            self.jvm.org.apache.spark.util.Utils.getContextOrSparkClassLoader())
        compiler.cook(tarn_task.read(READER))
        with zipfile.ZipFile(f"{folder}/tarn-files.jar", "w") as jar:
            jar.writestr("TarnFiles.class", bytes(compiler.getBytecodes().get("TarnFiles")))
        self.spark.root._jsc.addJar(f"{folder}/tarn-files.jar")
        return compiler.getClassLoader().loadClass("TarnFiles")

    def frame(self, lines: Java) -> Frame:
        """Cuts lines into their columns."""
        from pyspark.sql import DataFrame  # pylint: disable=import-outside-toplevel
        return DataFrame(lines.toDF(), self.session).selectExpr(
            "split(value, ' ', 3) AS f").selectExpr(
                "f[2] AS location", "bigint(f[0]) AS number", "bigint(f[1]) AS time")

    def given(self, sources: list[Json]) -> Frame:
        """Their locations in tarn's spelling."""
        return self.read("name", self.frame(self.session._jsparkSession.createDataset(
            [f"{each.get('total-data-files', 0)} {each.get('total-delete-files', 0)} "
             f"{each['location']}" for each in sources], self.strings)))

    def read(self, what: str, files: Frame) -> Frame:
        """What these files name."""
        arguments = self.jvm.java.util.ArrayList()
        for each in self.io, self.wanted["root"], what:
            arguments.add(each)
        reader = self.reader.getConstructors()[0].newInstance(arguments.toArray())
        # Few names stand for much work, so Spark would put them into one task.
        lines = files.repartition(int(self.session.conf.get("spark.sql.shuffle.partitions")),
                                  "location").selectExpr("concat_ws(' ', number, time, location)")
        return self.frame(getattr(lines._jdf, "as")(self.strings).flatMap(reader, self.strings))

    def named(self, is_needed: bool) -> tuple[Frame, Frame]:
        """The lists among the sources, and the manifests that the sources are or list."""
        lists, manifests = (
            self.given([each for each in self.sources
                        if each["needed"] == is_needed and each["type"] == kind])
            for kind in ("manifest-list", "manifest"))
        all_of = self.read("list", lists).union(self.read("present", manifests))
        return lists, all_of.groupBy("location").min("number").selectExpr(
            "location", "`min(number)` AS number", "0 AS time")

    def count(self, phase: str, files: Frame) -> int:
        """Has the executors do the work."""
        (count,) = watched([files.count], 1, lambda: tarn_task.progress(
            phase, *self.spark.tasks(None), "tasks of Spark"))
        return int(count)

    def needed(self, lists: Frame, manifests: Frame) -> Frame:
        """Counted at once, since Spark leaves out the side of a join that it does not need."""
        files = lists.union(manifests).union(self.read("live", manifests)).select(
            "location").distinct().persist()
        self.count("reading needed manifests", files)
        return files

    def leaving(self) -> Frame:
        """The manifests or the data files that only the leaving snapshots have."""
        lists, manifests = self.named(True)
        self.count("reading manifest lists", manifests.persist())
        leaving = self.named(False)[1].join(manifests, "location", "left_anti")
        if self.wanted["find"] == "manifests":
            return leaving
        files = self.read("all", leaving).distinct().persist()
        if self.count("reading leaving manifests", files) == 0:
            return files
        return files.join(self.needed(lists, manifests), "location", "left_anti")

    def orphans(self, result: Json) -> Frame:
        """The files of the folder that are not needed."""
        from pyspark.sql import functions  # pylint: disable=import-outside-toplevel
        folder = self.wanted["folder"]
        needed = self.needed(*self.named(True))
        listed = self.read("folder", self.given([{"location": folder}])).persist()
        result["listed-files"] = self.count("listing", listed)
        inside = needed.where(needed.location.startswith(f"{folder}/"))
        if missing := self.count("comparing", inside.join(listed, "location", "left_anti")):
            raise Stop(f"{missing} needed files are missing from the listing of the folder")
        # Hadoop keeps the checksum of NAME in .NAME.crc.
        return listed.join(needed, "location", "left_anti").withColumn(
            "subject", functions.regexp_replace("location", r"/\.([^/]+)\.crc$", "/$1")).join(
                needed.withColumnRenamed("location", "subject"), "subject", "left_anti")


def find(task: Json) -> Json:
    """The result of the task."""
    wanted, catalog = task["input"], Catalog(task)
    if wanted.get("find") not in ("orphans", "data-files", "manifests"):
        raise Stop(f"this program cannot find {wanted.get('find')!r}")
    sources = catalog.sources()  # first: it shows that the leader, and no client, made the task
    with catalog.told_why(), failures(), tempfile.TemporaryDirectory() as folder:
        spark = Spark(wanted)
        result: Json = {"engine": f"spark {spark.root.version}"}
        search = Search(spark, wanted, sources, folder)
        is_listed = wanted["find"] == "orphans"
        files = (search.orphans(result) if is_listed else search.leaving()).persist()
        total = search.count("comparing", files)
        result["files"] = catalog.report((
            {"location": row.location, "bytes": row.number, "modified-ms": row.time} if is_listed
            else {"location": row.location} for row in files.toLocalIterator()), total)
        spark.root.stop()
    return result


if __name__ == "__main__":
    sys.exit(tarn_task.run(find))
