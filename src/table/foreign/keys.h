/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * keys.h - one name for each file of a table.
 *
 * Iceberg's locations are absolute, and writers spell their beginnings differently. A file's `key`
 * is the same for all spellings: its path, which is relative if the file lies in the table's
 * folder.
 *
 * Results are in the arena or borrowed; data == NULL: no memory.
 */
#include "table/foreign/store.h"

/* Iceberg's metadata lies here, because the other formats skip folders that begin with '_'. */
#define FOREIGN_ICEBERG_FOLDER "_iceberg"

struct str foreign_key_of_location(struct str table, struct str location, struct arena *arena);
bool foreign_key_is_inside(struct str key);
static inline struct hash128 foreign_key_id(struct str key)
{
    return hash128(key, 0);
}
struct str foreign_location_of_key(struct str table, struct str key, struct arena *arena);
/* The size of "s3" in "s3://..."; 0: there is no scheme. */
size_t foreign_scheme_size(struct str path);
