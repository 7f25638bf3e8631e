#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
#
# Installs the packages as their users do, uses, upgrades and removes them: see
# test/packages/README.md. TARN_LONG=1 also takes the image, each Debian that tarn supports,
# and for the upgrade the packages of the commit before.

set -eu
# shellcheck source=test/support/suite.sh
. "$(dirname "$0")/../support/suite.sh"
work=$PWD/build/packages
if ! unshare --mount --net true 2>/dev/null; then
    skip packages "this machine permits no namespaces of one's own"
    report
    exit
fi
rm -rf "$work"
mkdir -p "$work"
packaging/program "$(uname -m)" "$work/program" >&2

# package FOLDER ARGUMENTS
package() {
    out=$1
    shift
    "$PYTHON" packaging/package.py --program "$work/program" --out "$work/$out" "$@" >&2
}

releases=bullseye
if [ -z "${TARN_LONG:-}" ]; then
    for name in bookworm trixie "the upgrade from the commit before"; do
        skip "$name" "it runs with --long"
    done
    package now wheel deb
    package before --version 0.1.99 wheel deb
else
    package now wheel deb image
    releases="bullseye bookworm trixie"
    git worktree add --quiet --force --detach "$work/source" HEAD~1
    trap 'git worktree remove --force "$work/source"; rm -rf "$folder"' EXIT
    "$work/source/dev" package --out "$work/before" wheel deb >&2
fi
for release in $releases; do
    test/packages/root "$release" >>"$work/roots"
done

# shellcheck disable=SC2016,SC2046 # $@ is the inner shell's; a list of paths
part packages unshare --mount --net sh -c 'ip link set lo up && exec "$@"' sh \
    "$PYTHON" -B test/packages/main.py "$work" $(cat "$work/roots")
report
