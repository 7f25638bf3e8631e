#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
#
# Instructions and system calls against the recorded ones: see test/counts/README.md.
set -eu
root=$(CDPATH='' cd -- "$(dirname -- "$0")/../.." && pwd)
exec "${PYTHON:-$root/.venv/bin/python}" "$root/test/counts/main.py" "$@"
