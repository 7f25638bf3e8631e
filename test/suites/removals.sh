#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# Workers read large tables for removals: see test/scale/README.md.
set -eu
root=$(CDPATH='' cd -- "$(dirname -- "$0")/../.." && pwd)
exec "${PYTHON:-$root/.venv/bin/python}" "$root/test/scale/removals.py" "$@"
