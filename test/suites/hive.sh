#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# The Metastore's API and Hudi, with real clients: see test/hive/README.md.
set -eu
root=$(CDPATH='' cd -- "$(dirname -- "$0")/../.." && pwd)
# Presto and Trino open ports on all interfaces.
if [ -n "${TARN_ALL:-}" ] && [ -z "${TARN_OWN_NETWORK:-}" ] && unshare -rn true 2>/dev/null; then
    TARN_OWN_NETWORK=1 exec unshare -rn sh -c 'ip link set lo up && exec "$@"' sh "$0" "$@"
fi
exec "${PYTHON:-$root/.venv/bin/python}" "$root/test/hive/main.py" "$@"
