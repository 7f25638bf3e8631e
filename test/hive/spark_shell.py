# SPDX-License-Identifier: Apache-2.0
"""Runs each line's statement in Spark. One program cannot have two versions of Spark."""

import json
import sys

from pyspark.sql import SparkSession

spark = SparkSession.builder.master("local[1]").config(map=json.loads(sys.argv[1])).getOrCreate()
spark.sparkContext.setLogLevel("ERROR")


def run(statement):
    """A pair is a query, and the folder of the Hudi table that gets its rows."""
    if isinstance(statement, str):
        return spark.sql(statement).collect()
    spark.sql(statement[0]).write.format("hudi").mode("append").save(statement[1])
    return []


for line in sys.stdin:
    try:
        answer = run(json.loads(line))
    except Exception as error:
        told = str(error).splitlines()
        answer = "\n".join(each[:400] for each in told if not each.startswith("\t"))
    print("\n=", json.dumps(answer, default=str), flush=True)
spark.stop()
