#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# The manual's site, in Chromium: see test/site/README.md. Arguments: parts of the names of tests.
set -eu
root=$(CDPATH='' cd -- "$(dirname -- "$0")/../.." && pwd)
exec "${PYTHON:-$root/.venv/bin/python}" "$root/test/site/main.py" "$@"
