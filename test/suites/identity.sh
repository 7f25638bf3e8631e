#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# Clients that log in at real identity providers: see test/identity/README.md.
set -eu
root=$(CDPATH='' cd -- "$(dirname -- "$0")/../.." && pwd)
exec "${PYTHON:-$root/.venv/bin/python}" "$root/test/identity/run.py" "$@"
