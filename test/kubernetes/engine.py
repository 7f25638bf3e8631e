# SPDX-License-Identifier: Apache-2.0
"""PyIceberg counts the rows and files of shop.orders. With `fill` it makes the table first."""

import os
import sys

import pyarrow as pa
from pyiceberg.catalog import load_catalog

catalog = load_catalog("tarn", type="rest", uri="https://localhost:8181", warehouse="lake",
                       token=os.environ["TOKEN"], ssl={"cabundle": os.environ["CA"]})
if sys.argv[1] == "fill":
    catalog.create_namespace("shop")
    made = catalog.create_table("shop.orders", schema=pa.schema({"id": pa.int64()}))
    for number in range(6):
        made.append(pa.table({"id": [number]}))
scan = catalog.load_table("shop.orders").scan()
print(f"{len(scan.to_arrow())} rows in {len(list(scan.plan_files()))} files")
