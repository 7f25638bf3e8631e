#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# PyIceberg and DuckDB on S3 while the store and the catalog fail: see test/faults/README.md.
set -eu
root=$(CDPATH='' cd -- "$(dirname -- "$0")/../.." && pwd)
exec "${PYTHON:-$root/.venv/bin/python}" "$root/test/faults/main.py" "$@"
