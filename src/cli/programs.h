/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * programs.h - the programs for Spark and Trino that come with tarn.
 */
#include "worker/run/worker.h"

/* Adds the programs of the engine "spark" or "trino" to a worker that has none yet. USAGE,
 * NOT_FOUND. */
status programs_add(const char *engine, struct arena *arena, struct diag *diag,
                    struct worker_options *options);
/* Copies this program and those for engines below `folder`, as a package lays them out. The image
 * has no other tool that could bring them into a container of the user's. */
status programs_copy(const char *folder, struct arena *arena, struct diag *diag);

#define PROGRAMS_POLARS "rewrite-with-polars.py"
/* The path of one of these programs, in the arena. NOT_FOUND. */
status programs_find(const char *name, struct arena *arena, struct diag *diag, const char **out);
