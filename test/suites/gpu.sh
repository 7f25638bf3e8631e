#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# Layout, placement and rewriters, without a GPU: see test/gpu/README.md.
set -eu
root=$(CDPATH='' cd -- "$(dirname -- "$0")/../.." && pwd)
exec "${PYTHON:-$root/.venv/bin/python}" "$root/test/gpu/main.py" "$@"
