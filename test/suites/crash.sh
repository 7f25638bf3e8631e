#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
#
# kill -9, power cuts, full disks and limits of a whole server: see docs/durability.md.
# `./dev test --long` makes ten times as many rounds and cuts.

set -eu
exec test/crash/run --rounds "200${TARN_LONG:+0}" \
    --cuts "20${TARN_LONG:+0}"
