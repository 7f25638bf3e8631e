#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# No file is deleted that somebody needs: see test/deletion/README.md.
set -eu
root=$(CDPATH='' cd -- "$(dirname -- "$0")/../.." && pwd)
exec "${PYTHON:-$root/.venv/bin/python}" "$root/test/deletion/main.py" "$@"
