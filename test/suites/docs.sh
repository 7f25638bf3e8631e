#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# The commands of README.md and docs/ as they stand: see test/docs/README.md. Arguments: parts of
# the names of pages.
set -eu
root=$(CDPATH='' cd -- "$(dirname -- "$0")/../.." && pwd)
exec "${PYTHON:-$root/.venv/bin/python}" "$root/test/docs/test_pages.py" "$@"
