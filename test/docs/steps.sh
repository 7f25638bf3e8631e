# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash
# What shell.py puts around the commands of a page. The shell ends at the first one that fails.
set -o pipefail
trap 'docs_ended $?' ERR
declare -A docs_started # the line of each command in the background, by its process

# LINE TEXT: the next command.
docs_at() {
    docs_line=$1
    echo "$1" >"$HOME/line"
    printf '$ %s\n' "$2"
}

# STATUS: a command has ended. 141 is SIGPIPE, which `head` causes.
docs_ended() {
    if [ "$1" != 0 ] && [ "$1" != 141 ]; then exit "$1"; fi
    if [ -n "$!" ]; then : "${docs_started[$!]:=$docs_line}"; fi
}

# ENGINE: runs the SQL of standard input.
docs_sql() {
    python "$DOCS_ROOT/test/docs/sql_session.py" ask "$1"
}

# STATUS COMMAND: it must end with that status.
docs_refused() {
    local status=0
    eval "$2" || status=$?
    if [ "$status" != "$1" ]; then
        echo "the page says that it ends with $1"
        exit "$status"
    fi
}

# COMMAND: it must still run after two seconds, and is then stopped.
docs_endless() {
    eval "exec $1" &
    sleep 2
    if ! kill $! 2>/dev/null; then
        echo "the page says that it needs Ctrl-C"
        wait $!
        exit
    fi
    wait $! || :
    docs_started[$!]=stopped
}

# A command in the background must still run, or have ended well, or by the page's kill.
docs_finish() {
    local process status
    for process in "${!docs_started[@]}"; do
        if [ "${docs_started[$process]}" = stopped ] || kill -0 "$process" 2>/dev/null; then
            continue
        fi
        status=0
        wait "$process" || status=$?
        case $status in
        0 | 137 | 143) ;;
        *) docs_at "${docs_started[$process]}" "(in the background)" && exit "$status" ;;
        esac
    done
    : >"$HOME/finished"
}
