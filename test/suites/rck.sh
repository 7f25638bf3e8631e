#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# The Java client with its own tests, against one node and against three, where Java and Maven are
# there (./dev setup bench).
set -eu
# shellcheck source=test/support/suite.sh
. "$(dirname "$0")/../support/suite.sh"
part "one node" "$root/test/clients/rck/run"
if command -v java >/dev/null && command -v mvn >/dev/null; then
    part "three nodes" "$PYTHON" "$root/test/clients/rck/cluster.py"
else
    skip "three nodes" "needs Java 17 and Maven"
fi
report
