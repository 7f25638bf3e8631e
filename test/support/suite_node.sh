#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
#
# For the suites that run commands against a node of their own; sourced, with the binary in TARN.
# Makes $folder, which goes at the end together with the node.

# shellcheck source=test/support/suite.sh
. "${suite_root:-$(dirname "$0")/../..}/test/support/suite.sh"
node=
unset TARN_URI TARN_ADMIN_URI TARN_DATA TARN_CONFIG TARN_WAREHOUSE TARN_WAREHOUSES
unset TARN_TOKEN TARN_PROFILE
export XDG_CONFIG_HOME="$folder/config"

finish() {
    [ -z "$node" ] || kill "$node" 2>/dev/null || :
    wait
    rm -rf "$folder"
}
trap finish EXIT

# check NAME EXIT-CODE TEXT COMMAND...: runs it and wants that exit code and that text in what
# it says.
check() {
    what=$1 wanted=$2 text=$3
    shift 3
    code=0
    "$@" >"$folder/said" 2>&1 </dev/null || code=$?
    if [ "$code" = "$wanted" ] && { [ -z "$text" ] || grep -qF -- "$text" "$folder/said"; }; then
        pass "$what"
        return
    fi
    fail "$what" "exit code $code, wanted $wanted and '$text'
$(head -n 20 "$folder/said")"
}

# start_node DATA OPTION...: waits until it listens, and says where in TARN_URI.
start_node() {
    data=$1
    shift
    rm -f "$folder/address"
    "$TARN" serve --data "$data" "$@" --listen 127.0.0.1:0 --admin 127.0.0.1:0 \
        --address-file "$folder/address" >"$folder/log" 2>&1 &
    node=$!
    tries=0
    while [ ! -s "$folder/address" ] && [ $tries -lt 600 ]; do
        sleep 0.1
        tries=$((tries + 1))
    done
    TARN_URI=$(sed 's/.*"api":"\([^"]*\)".*/\1/' "$folder/address")
    export TARN_URI
}

stop_node() {
    kill -TERM "$node" 2>/dev/null || :
    code=0
    wait "$node" || code=$?
    node=
    if [ "$code" -gt 128 ] || grep -qE 'Sanitizer|runtime error' "$folder/log"; then
        { echo "a node ended with status $code:" && tail -n 40 "$folder/log"; } >>"$folder/died"
    fi
    return $code
}

before_report() {
    [ -z "$node" ] || stop_node || echo "the last node ended with status $code" >>"$folder/died"
    [ ! -s "$folder/died" ] || fail "no node dies" "$(cat "$folder/died")"
}
