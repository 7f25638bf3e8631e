#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# Tables in both formats, with the real clients of each: see test/delta/README.md.
set -eu
root=$(CDPATH='' cd -- "$(dirname -- "$0")/../.." && pwd)
exec "${PYTHON:-$root/.venv/bin/python}" "$root/test/delta/main.py" "$@"
