#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# tarn import, tarn export and the change feed, with real catalogs: see test/import/README.md.
set -eu
root=$(CDPATH='' cd -- "$(dirname -- "$0")/../.." && pwd)
exec "${PYTHON:-$root/.venv/bin/python}" "$root/test/import/main.py" "$@"
