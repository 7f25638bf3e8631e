#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# The commands of access control, as a user types them: see test/login/README.md.
set -eu
root=$(CDPATH='' cd -- "$(dirname -- "$0")/../.." && pwd)
exec "${PYTHON:-$root/.venv/bin/python}" "$root/test/login/main.py" "$@"
