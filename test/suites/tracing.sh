#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# Traces from real nodes and workers to a collector: see test/tracing/README.md. Arguments: parts of
# the names of tests.
set -eu
root=$(CDPATH='' cd -- "$(dirname -- "$0")/../.." && pwd)
exec "${PYTHON:-$root/.venv/bin/python}" "$root/test/cluster/main.py" \
  --tests "$root/test/tracing" --jobs 4 "$@"
