/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * serve.h - the life of a node, for the commands that run one.
 */
#include "cli/settings.h"

struct serve_as_etcd {
    struct str ignored; /* the flags that have no effect */
};

/* Returns the exit code. With `as_etcd`, which may be NULL, it logs the line that etcd's tools
 * wait for. */
int serve_run(struct cli *cli, struct settings *settings, const struct serve_as_etcd *as_etcd);
