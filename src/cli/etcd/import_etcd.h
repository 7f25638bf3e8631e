/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * import_etcd.h - tarn import --from-etcd.
 */
#include "cli/cli.h"

/* Returns the exit code. */
int import_etcd(struct cli *cli);
