#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# Spliced Parquet files, read by PyArrow and DuckDB.
set -eu
root=$(CDPATH='' cd -- "$(dirname -- "$0")/../.." && pwd)
build=$(dirname "${TARN:-$root/build/tarn}")
exec "${PYTHON:-$root/.venv/bin/python}" "$root/test/parquet/test_splice.py" \
    "$build/test/parquet/splice-files"
