#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# The real programs of earlier commits beside today's: see test/upgrade/README.md. Arguments: parts
# of the names of tests.
set -eu
root=$(CDPATH='' cd -- "$(dirname -- "$0")/../.." && pwd)
"$root/test/upgrade/build" 462cdd7 c0ddf19 73f625fd 7953f5de
exec "${PYTHON:-$root/.venv/bin/python}" "$root/test/cluster/main.py" \
  --tests "$root/test/upgrade" --jobs 2 "$@"
