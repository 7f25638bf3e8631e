#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# Object stores: a folder and real S3 servers, by themselves and below a catalog with PyIceberg.
set -eu
root=$(CDPATH='' cd -- "$(dirname -- "$0")/../.." && pwd)
exec "${PYTHON:-$root/.venv/bin/python}" "$root/test/stores/run.py" "$@"
