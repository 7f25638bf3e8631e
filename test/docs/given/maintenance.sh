# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash
# What the pages on maintenance, deletion, repairs and costs take as given.

# [ROWS]: the table shop.sales, with a partition of ROWS rows for each of three days in March 2026.
given_daily_sales() {
    python - "${1:-1000}" <<'PYTHON'
import datetime
import random
import sys
import pyarrow as pa
from pyiceberg.catalog import load_catalog

rows, chance = int(sys.argv[1]), random.Random(1)
catalog = load_catalog("tarn", type="rest", uri="http://127.0.0.1:8181")
catalog.create_namespace_if_not_exists("shop")
schema = pa.schema({"id": pa.int64(), "day": pa.date32(), "amount": pa.int64()})
table = catalog.create_table("shop.sales", schema=schema)
with table.update_spec() as update:
    update.add_identity("day")
for day in range(3):
    table.append(pa.table({"id": range(day * rows + 1, (day + 1) * rows + 1),
                           "day": [datetime.date(2026, 3, day + 1)] * rows,
                           "amount": [chance.randint(1, 999) for _ in range(rows)]}, schema=schema))
PYTHON
}

# A node whose warehouse is in MinIO, with a shop.sales whose files are large enough to move.
given_sales_on_s3() {
    given_s3 && given_node --warehouse lake=s3://my-bucket/lake || return
    # PyIceberg ignores AWS_ENDPOINT_URL, and would ask AWS for the bucket's region.
    PYICEBERG_CATALOG__TARN__S3__ENDPOINT=$AWS_ENDPOINT_URL AWS_EC2_METADATA_DISABLED=true \
        PYICEBERG_CATALOG__TARN__S3__REGION=$AWS_REGION given_daily_sales 200000
}

# Two tables of two teams. shop.clicks was overwritten twice, and a tag holds its first version.
# Its retention is so short that its history can expire at once, as there is no history window.
# Automatic maintenance is off, or it would expire that history while a page looks at it.
given_two_teams() {
    given_node && tarn warehouse update lake --history-seconds 0 >/dev/null || return
    given_daily_sales 200000 && python - <<'PYTHON'
import random
import pyarrow as pa
from pyiceberg.catalog import load_catalog

catalog = load_catalog("tarn", type="rest", uri="http://127.0.0.1:8181")
catalog.load_table("shop.sales").transaction().set_properties(owner="finance").commit_transaction()
clicks = pa.table({"session": [random.getrandbits(63) for _ in range(500000)]})
table = catalog.create_table("shop.clicks", schema=clicks.schema, properties={
    "owner": "web", "history.expire.max-snapshot-age-ms": "1", "maintenance.enabled": "false"})
table.append(clicks)
table.manage_snapshots().create_tag(table.current_snapshot().snapshot_id, "launch").commit()
table.overwrite(clicks[:400000])
table.overwrite(clicks[:300000])
PYTHON
}

# shop.users has the column username. Its six files have no field ids, and call it userName.
given_capitals() {
    given_node && python - <<'PYTHON'
import os
import pyarrow as pa
import pyarrow.parquet as pq
from pyiceberg.catalog import load_catalog

catalog = load_catalog("tarn", type="rest", uri="http://127.0.0.1:8181")
catalog.create_namespace("shop")
table = catalog.create_table("shop.users", pa.schema([("username", pa.string())]),
                             properties={"maintenance.enabled": "false"})
folder = table.location().removeprefix("file://") + "/data"
os.makedirs(folder)
paths = [f"{folder}/{number}.parquet" for number in range(6)]
for path in paths:
    pq.write_table(pa.table({"username": ["ada"]}), path)
table.add_files([f"file://{path}" for path in paths])
for path in paths:  # PyIceberg adds only files with the table's spelling
    pq.write_table(pa.table({"userName": ["ada"]}), path)
PYTHON
}

# The events of 90 days in their order, beside the table shop.orders.
given_events() {
    given_shop && python - <<'PYTHON'
import numpy as np
import pyarrow as pa
from pyiceberg.catalog import load_catalog

dice, count = np.random.default_rng(1), 3000000
rows = pa.table({
    "day": np.datetime64("2026-01-01") + np.arange(count) * 90 // count,
    "customer": dice.integers(0, 100000, count), "amount": dice.integers(0, 100000, count),
    "kind": pa.array(["view", "click", "sale"]).take(dice.integers(0, 3, count))})
catalog = load_catalog("tarn", type="rest", uri="http://127.0.0.1:8181")
catalog.create_table("shop.events", rows.schema).append(rows)
PYTHON
}

# TABLE: a file that a failed writer left in the table's folder five days ago.
given_orphan() {
    local folder
    folder=$(echo tarn-data/warehouse/lake/shop/"$1"-*)/data
    head -c 2000000 /dev/zero >"$folder/00000-0-failed.parquet"
    touch -d '5 days ago' "$folder/00000-0-failed.parquet"
}

# A node that was restored from a backup. The lost node made one more commit to shop.orders.
given_restored_shop() {
    given_node --warehouse "lake=$PWD/lake" || return
    local lost=$!
    given_orders && tarn backup --out ./backups >/dev/null &&
        printf 'id,country,amount\n4,DK,60\n' >late.csv &&
        tarn table load shop.orders late.csv >/dev/null || return
    kill "$lost" && wait "$lost"
    tarn snapshot restore ./backups/* --data ./tarn-restored >/dev/null &&
        given_node_at ./tarn-restored 8181 --warehouse "lake=$PWD/lake"
}

# The table shop.report, which references one data file of shop.orders.
given_borrower() {
    python - <<'PYTHON'
from pyiceberg.catalog import load_catalog

catalog = load_catalog("tarn", type="rest", uri="http://127.0.0.1:8181")
orders = catalog.load_table("shop.orders")
file = next(iter(orders.scan().plan_files())).file
with catalog.create_table("shop.report", schema=orders.schema()).transaction() as change:
    with change.update_snapshot().fast_append() as append:
        append.append_data_file(file)
PYTHON
}

# A Delta table of 2,000 small files in ./lake/visits, and a node that gives work on it to a worker.
given_delta_of_many_files() {
    given_node --warehouse "lake=$PWD/lake" && tarn ns create shop >/dev/null && python - <<'PYTHON'
import json
from pathlib import Path
import pyarrow as pa
import pyarrow.parquet as pq

table = Path("lake/visits")
(table / "_delta_log").mkdir(parents=True)
field = {"name": "id", "type": "long", "nullable": True, "metadata": {}}
actions = [{"protocol": {"minReaderVersion": 1, "minWriterVersion": 2}},
           {"metaData": {"id": "6f1c5a52-7b1e-4c57-9d0a-3f2b8c1e4d77", "partitionColumns": [],
                         "format": {"provider": "parquet", "options": {}}, "configuration": {},
                         "schemaString": json.dumps({"type": "struct", "fields": [field]})}}]
for number in range(2000):
    file = table / f"part-{number}.parquet"
    pq.write_table(pa.table({"id": [number]}), file)
    actions.append({"add": {"path": file.name, "partitionValues": {}, "dataChange": True,
                            "size": file.stat().st_size, "modificationTime": 0}})
(table / "_delta_log" / f"{0:020}.json").write_text("".join(json.dumps(a) + "\n" for a in actions))
PYTHON
}
