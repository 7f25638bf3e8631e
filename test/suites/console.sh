#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# The console, in Chromium with axe and over plain HTTP. Arguments: parts of the names of tests.
set -eu
root=$(CDPATH='' cd -- "$(dirname -- "$0")/../.." && pwd)
exec "${PYTHON:-$root/.venv/bin/python}" "$root/test/cluster/main.py" \
  --tests "$root/test/console" --jobs 3 "$@"
