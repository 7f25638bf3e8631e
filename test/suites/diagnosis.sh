#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# The recorder, bundles, and the analysis of ten injected faults. Arguments: parts of the names of
# tests. TARN_DIAGNOSIS_TIMES=FILE appends a JSON line for each fault: the time to its name.
set -eu
root=$(CDPATH='' cd -- "$(dirname -- "$0")/../.." && pwd)
exec "${PYTHON:-$root/.venv/bin/python}" "$root/test/cluster/main.py" \
  --tests "$root/test/diagnosis" --jobs 5 "$@"
