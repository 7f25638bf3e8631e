#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
#
# The test programs in C, of the build that TARN belongs to. Arguments: those of `meson test`.
set -eu
root=$(CDPATH='' cd -- "$(dirname -- "$0")/../.." && pwd)
build=$(dirname "${TARN:-$root/build/tarn}")
export PATH="$PATH:$root/build/prometheus/usr/bin"
# Two rows of the table may run their parts of one build at the same time.
log=testlog-$(printf '%s' "$*" | cksum | cut -d ' ' -f 1)
rm -f "$build/meson-logs/$log.json"
# With cmocka's TAP output each case is counted. The limits of time in the build files are those of
# a machine that does nothing else.
CMOCKA_MESSAGE_OUTPUT=TAP meson test -C "$build" --no-rebuild --quiet --timeout-multiplier 8 \
    --logbase "$log" "$@" >/dev/null || true
exec python3 "$root/tools/count_tests.py" "$build/meson-logs/$log.json"
