/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * foreign_table.h - metadata files of tables that the catalog does not have: a table that was
 * dropped and kept its files, or one of another catalog. If a new table was made in the same place
 * since, all these files look like its orphans.
 */
#include "io/object_store/object.h"
#include "io/removal/name_set.h"
#include "state/catalog/catalog.h"

/* Whether the metadata file at `entry` is of a table whose uuid is not in `own`, and that can still
 * be read: the manifest list of its current snapshot exists. */
status foreign_table_is_readable(struct object_store *store,
                                 const struct catalog_warehouse *warehouse,
                                 const struct object_entry *entry, const struct name_set *own,
                                 struct arena *arena, struct diag *diag, bool *out);
