/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * readonly.h - an env that only reads: files are opened for reading, and everything that would
 * change the disk succeeds without an effect.
 *
 * Opening a log or a store writes a little (it cuts a torn tail, it sets a mark). With this env the
 * same code reads a stopped node's folder without changing it. Locks are real.
 */
#include "io/env/env.h"

struct readonly_env {
    struct env env; /* first member */
    struct env *real;
};
void readonly_env_init(struct readonly_env *readonly, struct env *real);
