#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# Parquet files that tarn writes from JSON rows, read by PyArrow and DuckDB.
set -eu
root=$(CDPATH='' cd -- "$(dirname -- "$0")/../.." && pwd)
build=$(dirname "${TARN:-$root/build/tarn}")
exec "${PYTHON:-$root/.venv/bin/python}" "$root/test/parquet/test_rows.py" \
    "$build/test/parquet/write-rows" "$build/test/parquet/splice-files"
