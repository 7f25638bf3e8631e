#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
#
# The lines and the count of runner.py, for suites in shell; sourced. A script outside test/suites
# sets $suite_root first. Makes $folder, which goes at the end.

root=$(CDPATH='' cd -- "${suite_root:-$(dirname -- "$0")/../..}" && pwd)
export TARN="${TARN:-$root/build/tarn}" PYTHON="${PYTHON:-$root/.venv/bin/python}"
folder=$(mktemp -d)
passed=0
failed=0
skipped=0
trap 'rm -rf "$folder"' EXIT

# pass NAME
pass() {
    passed=$((passed + 1))
    printf 'ok %s\n' "$1"
}

# fail NAME [DETAILS]
fail() {
    failed=$((failed + 1))
    printf 'not ok %s\n' "$1"
    [ -z "${2:-}" ] || printf '%s\n' "$2" | sed 's/^/    /'
}

# skip NAME REASON
skip() {
    skipped=$((skipped + 1))
    printf 'skip %s # %s\n' "$1" "$2"
}

# one NAME COMMAND...: a program that is one test, judged by its exit status.
one() {
    one_name=$1 one_code=0
    shift
    "$@" >"$folder/one" 2>&1 </dev/null || one_code=$?
    if [ "$one_code" = 0 ]; then pass "$one_name"; else fail "$one_name" "status $one_code"; fi
    sed 's/^/    /' "$folder/one"
}

# part NAME COMMAND...: a program that prints results of its own. If it prints none, or ends badly
# without a `not ok`, that is a failure NAME.
part() {
    { python3 "$root/test/support/runner.py" "$@" || echo "not ok $1"; } | tee "$folder/part"
    passed=$((passed + $(grep -c '^ok ' "$folder/part" || :)))
    failed=$((failed + $(grep -c '^not ok ' "$folder/part" || :)))
    skipped=$((skipped + $(grep -c '^skip ' "$folder/part" || :)))
}

# For last checks: suite_node.sh replaces it.
before_report() { :; }

# The suite's last line, and its exit status.
report() {
    before_report
    echo "$passed passed, $failed failed, $skipped skipped"
    [ "$failed" = 0 ] && [ "$passed" != 0 ]
}
