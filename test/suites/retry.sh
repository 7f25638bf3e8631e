#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
#
# A compaction that came by itself is tried again: after its worker is killed, and after its files
# were out of reach.

set -u
# shellcheck source=test/support/suite_node.sh
. "$(dirname "$0")/../support/suite_node.sh"

check "doctor finds the data engine" 0 "DuckDB v" sh -c "'$TARN' doctor --data '$folder/data' \
    --listen 127.0.0.1:0 --admin 127.0.0.1:0 | grep 'PASS.*data engine'"

# make_small_files NAME: a table with files in the folder of that name.
make_small_files() {
    mkdir "$folder/lake/$1"
    "$PYTHON" - "$folder/lake/$1" "shop.$1" <<'PYTHON'
import os
import sys

import pyarrow as pa
import pyarrow.parquet as pq
from pyiceberg.catalog import load_catalog

catalog = load_catalog("tarn", type="rest", uri=os.environ["TARN_URI"], warehouse="lake")
rows = pa.table({"id": [1, 2, 3]})
catalog.create_namespace_if_not_exists("shop")
files = [f"{sys.argv[1]}/{number}.parquet" for number in range(120)]
for file in files:
    pq.write_table(rows, file)
catalog.create_table(sys.argv[2], rows.schema).add_files([f"file://{file}" for file in files])
PYTHON
}
start_worker() {
    "$TARN" worker --name w --scratch "$folder/scratch" >>"$folder/worker.log" 2>&1 &
    worker=$!
}
mkdir "$folder/lake"
start_node "$folder/data" --worker off --warehouse "lake=$folder/lake"
check "a table with many small files" 0 "" make_small_files small
# Nobody writes this pipe, so the worker stays in its task until it is killed.
mv "$folder/lake/small/0.parquet" "$folder/kept"
mkfifo "$folder/lake/small/0.parquet"
start_worker
check "its compaction begins by itself" 0 "" timeout 60 \
    sh -c "until '$TARN' job tasks | grep 'compact.* running '; do sleep 0.1; done"
kill -KILL "$worker"
wait "$worker" 2>/dev/null
mv "$folder/kept" "$folder/lake/small/0.parquet"
start_worker
check "the next worker finishes it" 0 "" timeout 60 "$TARN" job watch 1
check "after one lost worker" 0 '"lost": 1' "$TARN" job task 1
check "with all files" 0 '"rewritten-data-files": 120' "$TARN" job task 1
kill -TERM "$worker"
wait "$worker"

check "another table" 0 "" make_small_files mounted
mv "$folder/lake/mounted" "$folder/away"
start_worker
check "without its files the compaction fails" 0 "" timeout 60 \
    sh -c "until '$TARN' job tasks | grep 'could not reach'; do sleep 0.1; done"
mv "$folder/away" "$folder/lake/mounted"
task=$("$TARN" job tasks | awk '/could not reach/ { print $1 }')
check "and is done when they are back" 0 '"rewritten-data-files": 120' \
    timeout 120 "$TARN" job watch "${task:-0}"
kill -TERM "$worker"
wait "$worker"

check "snapshots expire" 0 "" "$TARN" table expire shop.small --older-than 0s --below-window --yes
check "undrop does not call them a table" 0 " snapshots " "$TARN" undrop ls

report
