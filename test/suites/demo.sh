#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# The demo from start to end on ports of its own; each of its steps counts as one test.
set -eu
# shellcheck source=test/support/suite.sh
. "$(dirname "$0")/../support/suite.sh"
part "the demo" "$PYTHON" "$root/demo/demo.py" --json --stream --binary "$TARN" \
  --data "$folder/data" --listen 127.0.0.1:0 --admin 127.0.0.1:0 "$@"
! grep -qsE 'Sanitizer|runtime error' "$folder/data.log" || fail "no sanitizer speaks"
[ "$failed" = 0 ] || tail -n 30 "$folder/data.log" | sed 's/^/    /'
report
