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

/* Reads a whole metadata file, also a compressed one. INVALID: it is none. */
status metadata_file_read(struct object_store *store, struct str location, struct arena *arena,
                          struct diag *diag, const struct json **out);
/* The uuid of its table, in the arena. Empty: it has none, is no metadata file, or is gone. */
status metadata_file_uuid(struct object_store *store, const struct object_entry *entry,
                          struct arena *arena, struct diag *diag, struct str *out);
/* The manifest list of its current snapshot; empty: it has none. */
struct str metadata_current_list(const struct json *metadata);
/* Whether the table of a metadata file can still be read: the manifest list of its current snapshot
 * exists. */
status foreign_table_is_readable(struct object_store *store,
                                 const struct catalog_warehouse *warehouse, struct str location,
                                 struct arena *arena, struct diag *diag, bool *out);
/* Whether a file belongs to the log of a Delta or Hudi table in a subfolder. `path` is its path
 * within a table's folder, without a slash at the beginning. */
bool foreign_table_has_log_at(struct str path);
