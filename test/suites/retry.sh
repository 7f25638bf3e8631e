#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
#
# A compaction that came by itself is finished by the next worker when its worker is killed.

set -u
# shellcheck source=test/support/suite_node.sh
. "$(dirname "$0")/../support/suite_node.sh"

check "doctor finds the data engine" 0 "DuckDB v" sh -c "'$TARN' doctor --data '$folder/data' \
    --listen 127.0.0.1:0 --admin 127.0.0.1:0 | grep 'PASS.*data engine'"

# The first file is a pipe that nobody writes, so the worker stays in its task until it is killed.
make_small_files() {
    "$PYTHON" - "$folder/small" <<'PYTHON'
import os
import sys

import pyarrow as pa
import pyarrow.parquet as pq
from pyiceberg.catalog import load_catalog

catalog = load_catalog("tarn", type="rest", uri=os.environ["TARN_URI"], warehouse="lake")
rows = pa.table({"id": [1, 2, 3]})
catalog.create_namespace("shop")
files = [f"{sys.argv[1]}/{number}.parquet" for number in range(120)]
for file in files:
    pq.write_table(rows, file)
catalog.create_table("shop.small", rows.schema).add_files([f"file://{file}" for file in files])
os.rename(files[0], f"{files[0]}.kept")
os.mkfifo(files[0])
PYTHON
}
start_worker() {
    "$TARN" worker --name w --scratch "$folder/scratch" >>"$folder/worker.log" 2>&1 &
    worker=$!
}
mkdir "$folder/small"
start_node "$folder/data" --worker off --warehouse "lake=$folder/small"
check "a table with many small files" 0 "" make_small_files
start_worker
check "its compaction begins by itself" 0 "" timeout 60 \
    sh -c "until '$TARN' job tasks | grep 'compact.* running '; do sleep 0.1; done"
kill -KILL "$worker"
wait "$worker" 2>/dev/null
mv "$folder/small/0.parquet.kept" "$folder/small/0.parquet"
start_worker
check "the next worker finishes it" 0 "" timeout 60 "$TARN" job watch 1
check "after one lost worker" 0 '"lost": 1' "$TARN" job task 1
check "with all files" 0 '"rewritten-data-files": 120' "$TARN" job task 1
kill -TERM "$worker"
wait "$worker"

report
