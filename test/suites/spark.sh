#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# Spark with Iceberg, Delta and the Metastore: see test/spark/README.md.
set -eu
root=$(CDPATH='' cd -- "$(dirname -- "$0")/../.." && pwd)
exec "${PYTHON:-$root/.venv/bin/python}" "$root/test/spark/main.py" "$@"
