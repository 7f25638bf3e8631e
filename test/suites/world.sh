#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# The production setup itself: see test/world/README.md.
set -eu
root=$(CDPATH='' cd -- "$(dirname -- "$0")/../.." && pwd)
exec "${PYTHON:-$root/.venv/bin/python}" "$root/test/world/main.py" "$@"
