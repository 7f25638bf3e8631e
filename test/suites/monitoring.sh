#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# Each alert on its fault, and each panel of the dashboards, with real nodes and a real Prometheus.
# Arguments: parts of the names of tests.
set -eu
root=$(CDPATH='' cd -- "$(dirname -- "$0")/../.." && pwd)
# In memory where there is room (about 1 GiB is used), so that only the slow disk is slow.
free_kib=$(df -Pk /dev/shm 2>/dev/null | awk 'NR == 2 { print $4 }')
if [ "${free_kib:-0}" -gt 6000000 ] && ! grep -q ' /dev/shm .*noexec' /proc/mounts; then
    TMPDIR=$(mktemp -d /dev/shm/tarn-monitoring.XXXXXX)
    export TMPDIR
    # Of failed tests, the logs stay.
    trap 'find "$TMPDIR" -xdev \( -type d -empty -o ! -type d ! -name "*.log" \) -delete' EXIT
fi
"${PYTHON:-$root/.venv/bin/python}" "$root/test/cluster/main.py" \
  --tests "$root/test/monitoring" --jobs 6 "$@"
