#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
#
# The model of consensus and recovery (model/README.md): searched by Spin; then runs of the
# simulator are taken through it, TARN_MODEL_RUNS (default 150) fixed ones and as many drawn from
# the commit; then runs of builds with known bugs, which it has to reject.

set -eu
# shellcheck source=test/support/suite.sh
. "$(dirname "$0")/../support/suite.sh"
cd "$root"
build=$(dirname "$TARN")
runs=${TARN_MODEL_RUNS:-150}
commit=$(git rev-parse HEAD 2>/dev/null || echo unknown)
command -v spin >/dev/null 2>&1 || exec model/check

part "the searches" model/check
drawn=$(printf '%s' "$commit" | cksum | cut -d ' ' -f 1)
for seed in 1 "$drawn"; do
  # Every seed is a run of its own; a violated check ends the simulator.
  one "the simulator from seed $seed" \
    "$build/sim/tarn-sim" --core --quiet --runs "$runs" --events "$folder/$seed" --seed "$seed"
  part "the traces from seed $seed" model/trace "$folder/$seed"
done
part "the known bugs" python3 tools/sim_zoo.py "$build" --model --seconds 180 \
  --bug 2 --bug 17 --bug 34 --bug 107 --bug 111
report
