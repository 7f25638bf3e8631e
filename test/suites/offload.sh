#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# Work that the leader gives to workers: see test/offload/README.md.
set -eu
root=$(CDPATH='' cd -- "$(dirname -- "$0")/../.." && pwd)
exec "${PYTHON:-$root/.venv/bin/python}" "$root/test/offload/main.py" "$@"
