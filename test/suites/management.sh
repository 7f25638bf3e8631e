#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# The management API through a generated client: see test/management/README.md.
set -eu
root=$(CDPATH='' cd -- "$(dirname -- "$0")/../.." && pwd)
exec "${PYTHON:-$root/.venv/bin/python}" "$root/test/management/main.py" "$@"
