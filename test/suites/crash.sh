#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
#
# kill -9, power cuts, full disks and limits of a whole server: see docs/concepts/durability.md.
# `./dev test --all` makes twice as many rounds, and `--long` ten times the rounds and cuts of that.

set -eu
rounds=100
[ -z "${TARN_ALL:-}" ] || rounds=200
exec test/crash/run --rounds "$rounds${TARN_LONG:+0}" --cuts "20${TARN_LONG:+0}"
