/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * parsed_stats.h - the struct in which a checkpoint repeats each file's statistics, if the table
 * asks for it.
 */
#include "table/delta/columns.h"

/* Writes the field `stats_parsed` in Spark's JSON, after a comma. It writes nothing unless
 * delta.checkpoint.writeStatsAsStruct is true. */
status delta_write_parsed_stats_field(const struct delta_state *state, struct diag *diag,
                                      struct buf *out);
