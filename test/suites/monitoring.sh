#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# Each alert on its fault, and each panel of the dashboards, with real nodes and a real Prometheus.
# Arguments: parts of the names of tests.
set -eu
root=$(CDPATH='' cd -- "$(dirname -- "$0")/../.." && pwd)
exec "${PYTHON:-$root/.venv/bin/python}" "$root/test/cluster/main.py" \
  --tests "$root/test/monitoring" --jobs 6 "$@"
