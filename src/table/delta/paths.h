/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * paths.h - the names of a Delta table's files.
 *
 * Delta's paths are URIs, mostly relative to the table. Decoding a path gives its key
 * (table/foreign/keys.h). Results are in the arena or borrowed; data == NULL: no memory.
 */
#include "table/foreign/keys.h"

#define DELTA_LOG "_delta_log"
#define DELTA_STAGED "_staged_commits"
/* Delta's VACUUM and Iceberg's removal of orphans pass over folders that begin with '_'. */
#define DELTA_VECTORS "_vectors"

struct str delta_key_of_path(struct str table, struct str path, struct arena *arena);
/* Whether the path has only characters that no writer encodes. */
bool delta_path_is_plain(struct str path);
/* Whether the path begins with "./", or encodes a character that deltalake does not encode. */
bool delta_path_is_overspelled(struct str path);
/* As a JSON string, and encoded as deltalake would do it (to_iceberg/spelling.h). */
void delta_write_path(struct buf *out, struct str key);

/* A file in the log's folder: the version's twenty digits, then `ending`. */
struct str delta_log_file(struct str table, int64_t version, const char *ending,
                          struct arena *arena);
struct str delta_staged_file(struct str table, struct str name, struct arena *arena);
/* Takes the twenty digits from the beginning of a name. False: it has none. */
bool delta_take_version(struct str *name, int64_t *out);
/* Whether the name is <version>.<uuid>.json. */
bool delta_is_staged_name(struct str name, int64_t version);

/* For the names of files below a table's folder. Deeper down there may be another table, and random
 * prefixes make one level. */
bool delta_is_vector_file(struct str name);
bool delta_is_change_file(struct str name); /* of the change data feed */
/* Whether only the Delta log needs it. */
bool delta_is_own_file(struct str name);
/* Whether it is a data file as Delta's writers name and place them. */
bool delta_is_data_file(struct str name);
