/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * follow.h - a Delta table that others write by path, as an Iceberg table. Only files in the
 * table's folder for Iceberg's metadata are written.
 */
#include "table/delta/state.h"
#include "table/foreign/format.h"

enum { DELTA_HISTORY_MAX = 10000 }; /* versions that an import takes */

/* An import takes the history whose files still exist. */
extern const struct format_ops delta_format;

/* Whether the log has another commit at the `known` version than the one that tarn has read. */
status delta_follow_is_replaced(struct foreign_store *store, const struct delta_state *known,
                                struct arena *arena, struct diag *diag, bool *out);
