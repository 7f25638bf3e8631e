#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# Pipelines from a real Kafka broker into tables: see test/streams/README.md. Arguments: parts of
# the names of tests.
set -eu
root=$(CDPATH='' cd -- "$(dirname -- "$0")/../.." && pwd)
# Under AddressSanitizer two clusters keep a core busy, and more only make each test slower.
jobs=4
[ "${TARN_SANITIZER:-}" != address ] || jobs=2
exec "${PYTHON:-$root/.venv/bin/python}" "$root/test/cluster/main.py" \
  --tests "$root/test/streams" --jobs "$jobs" "$@"
