#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# Tables compacted by workers hold the same rows before and after: see test/compact/README.md.
set -eu
root=$(CDPATH='' cd -- "$(dirname -- "$0")/../.." && pwd)
exec "${PYTHON:-$root/.venv/bin/python}" "$root/test/compact/main.py" "$@"
