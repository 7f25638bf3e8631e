#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# Access control, judged by its documentation: see test/grants/README.md.
set -eu
root=$(CDPATH='' cd -- "$(dirname -- "$0")/../.." && pwd)
exec "${PYTHON:-$root/.venv/bin/python}" "$root/test/grants/main.py" "$@"
