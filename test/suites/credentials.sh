#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# Vended credentials and remote signing with PyIceberg over S3: see test/credentials/README.md.
set -eu
root=$(CDPATH='' cd -- "$(dirname -- "$0")/../.." && pwd)
exec "${PYTHON:-$root/.venv/bin/python}" "$root/test/credentials/main.py" "$@"
