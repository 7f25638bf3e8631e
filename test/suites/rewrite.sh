#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# Data files rewritten by DuckDB's library, written and read by PyArrow.
set -eu
root=$(CDPATH='' cd -- "$(dirname -- "$0")/../.." && pwd)
exec "${PYTHON:-$root/.venv/bin/python}" "$root/test/rewrite/run.py" "$@"
