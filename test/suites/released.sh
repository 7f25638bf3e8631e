#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# What released versions left opens whole, and their interfaces work: see test/released/README.md.
set -eu
root=$(CDPATH='' cd -- "$(dirname -- "$0")/../.." && pwd)
exec "${PYTHON:-$root/.venv/bin/python}" "$root/test/released/main.py" "$@"
