#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
#
# The simulators: seeds that once found something, and a fixed set, so that a commit passes or fails
# wherever it is tried: two or three minutes on two cores, half an hour by `./dev test --long`.
# `./dev sim` hunts with fresh seeds for as long as you like. Every run is single-threaded; all
# cores run seeds.
set -eu
# shellcheck source=test/support/suite.sh
. "$(dirname "$0")/../support/suite.sh"
cd "$root"
sim=$(dirname "$TARN")/sim/tarn-sim
commit=$(git rev-parse HEAD 2>/dev/null || echo unknown)
more=${TARN_LONG:+0}
set -- "$sim" --commit "$commit" --seed 1 --seeds sim/seeds.txt --require-rare
one core "$@" --core --runs "30000$more"
one world "$@" --world --runs "4000$more"
report
