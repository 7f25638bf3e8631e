#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# Parquet files that tarn writes from JSON rows, read by PyArrow and DuckDB.
set -eu
root=$(CDPATH='' cd -- "$(dirname -- "$0")/../.." && pwd)
exec "${PYTHON:-$root/.venv/bin/python}" "$root/test/parquet/test_rows.py" \
    "$root/build/test/parquet/write-rows" "$root/build/test/parquet/splice-files"
