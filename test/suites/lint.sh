#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
#
# usage: test/suites/lint.sh [--deep]            every check; --deep: clang-tidy on all of src/ too
#        test/suites/lint.sh --format [FILE...]  formats the C sources
#
# `./dev lint` and `./dev fmt` install what it needs.
# shellcheck disable=SC2317,SC2329 # the checks are called by name
set -eu

# shellcheck source=test/support/suite.sh
. "$(dirname "$0")/../support/suite.sh"
cd "$root"
# Debian 12 and 13 both have this version. Others format some lines in other ways.
format=clang-format-19

# Every file git knows or would add; in a copy without git, all but what the build made.
project_files() {
    { git ls-files -co --exclude-standard 2>/dev/null || find ./* .ci -type f \
        ! -path './build/*' ! -path './build-*/*' | sed 's|^\./||'; } |
        while read -r file; do
            [ ! -f "$file" ] || printf '%s\n' "$file"
        done
}

c_sources() { project_files | grep '\.[ch]$'; }

shell_scripts() {
    project_files | sed 's|^|./|' | xargs -r awk '
        FNR == 1 && /^#!\/(bin\/|usr\/bin\/env )sh/ { print FILENAME }
        { nextfile }'
}

if [ "${1:-}" = --format ]; then
    shift
    for file in "$@"; do
        case $file in *.[ch]) ;; *)
            echo "fmt formats C sources; $file is none" >&2
            exit 2
            ;;
        esac
    done
    # shellcheck disable=SC2046 # a list of words
    [ $# -gt 0 ] || set -- $(c_sources)
    python3 tools/wrap_comments.py "$@"
    $format -i "$@"
    exit 0
fi

check_format() { c_sources | xargs -r $format --dry-run --Werror --ferror-limit=3; }
check_shell() { shell_scripts | xargs -r shellcheck --external-sources; }

# The folders' programs have modules of the same names, so each folder is checked by itself.
# Tests need no types; of test/ only the runner and its library are checked.
check_types() {
    wrong=0
    for package in tools tools/reference tools/setup tools/site contrib bench bench/append \
        bench/cloud bench/cluster bench/compact bench/gc bench/plan bench/ingest \
        bench/revocation bench/tracing bench/undo bench/layout bench/ducklake demo \
        deploy/monitoring packaging test test/support; do
        strict=
        case $package in
        tools | contrib) strict=--check-untyped-defs ;;
        bench/cloud | bench/layout | bench/ducklake | deploy/* | packaging | test* | tools/*)
            strict=--disallow-untyped-defs
            ;;
        esac
        # shellcheck disable=SC2086 # one option or none
        .cache/lint/bin/mypy --ignore-missing-imports --follow-imports=silent --no-error-summary \
            --cache-dir .cache/mypy $strict "$package"/*.py || wrong=1
    done
    return $wrong
}

check_deep() {
    c_sources | grep '^src/.*\.c$' | xargs -r -P "$(nproc)" -n 4 clang-tidy --quiet -p build
}

for test in test/tools/*_test.py; do
    one "$test" python3 "$test"
done
one layers python3 tools/check_layers.py
one style python3 tools/tidy.py
one openapi python3 tools/openapi.py --check
one format check_format
one shell check_shell
one python .cache/lint/bin/ruff check --quiet --output-format concise .
one types check_types
# shellcheck disable=SC2086 # test/run.py names one target or none
one compile tools/build strict ${TARN_TARGETS:-}
one reference python3 tools/reference/main.py --check
one symbols python3 tools/check_symbols.py build
one circles python3 tools/check_circles.py build
one "clang-tidy on the new files" python3 tools/check_new_c.py build
[ "${1:-}" != --deep ] || one clang-tidy check_deep
report
