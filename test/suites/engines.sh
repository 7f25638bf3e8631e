#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# Engines on S3 with credentials for one table, and two at once: see test/engines/README.md.
set -eu
root=$(CDPATH='' cd -- "$(dirname -- "$0")/../.." && pwd)
export TARN="${TARN:-$root/build/tarn}"
exec "${PYTHON:-$root/.venv/bin/python}" "$root/test/engines/main.py" "$@"
