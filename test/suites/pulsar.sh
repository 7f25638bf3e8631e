#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# Pipelines from a real Pulsar broker into tables: see test/pulsar/README.md. Arguments: parts of
# the names of tests.
set -eu
root=$(CDPATH='' cd -- "$(dirname -- "$0")/../.." && pwd)
exec "${PYTHON:-$root/.venv/bin/python}" "$root/test/cluster/main.py" \
  --tests "$root/test/pulsar" --jobs 4 "$@"
