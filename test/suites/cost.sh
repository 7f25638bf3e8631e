#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# Meters, prices and advice, against listings of real tables: see test/cost/README.md.
set -eu
root=$(CDPATH='' cd -- "$(dirname -- "$0")/../.." && pwd)
exec "${PYTHON:-$root/.venv/bin/python}" "$root/test/cost/main.py" "$@"
