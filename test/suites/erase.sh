#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# Erasures, and the readers of tables: see test/erase/README.md.
set -eu
root=$(CDPATH='' cd -- "$(dirname -- "$0")/../.." && pwd)
exec "${PYTHON:-$root/.venv/bin/python}" "$root/test/erase/main.py" "$@"
