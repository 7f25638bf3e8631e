/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * follow.h - a Delta table that others write by path, as an Iceberg table. Only files in the
 * table's folder for Iceberg's metadata are written.
 */
#include "table/delta/state.h"

enum { DELTA_HISTORY_MAX = 10000 }; /* versions that an import takes */

struct delta_imported {
    struct str metadata_location;
    int64_t first_version, version;
};
/* Writes the metadata file of a table to register, with the history whose files still exist.
 * NOT_FOUND: there is no log. ILLEGAL_ARGUMENT: the newest version cannot be shown as Iceberg. */
status delta_import(struct foreign_store *store, struct arena *arena, struct diag *diag,
                    struct delta_imported *out);
/* Makes the commit that brings a followed table one version ahead, or to the newest if the
 * versions between are lost. *out_body is empty if the log has nothing new. */
status delta_follow(struct foreign_store *store, const struct table *table, struct arena *arena,
                    struct diag *diag, struct str *out_body, int64_t *out_version);
/* Whether the log has another commit at the `known` version than the one that tarn has read. */
status delta_follow_is_replaced(struct foreign_store *store, const struct delta_state *known,
                                struct arena *arena, struct diag *diag, bool *out);
