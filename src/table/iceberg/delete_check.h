/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * delete_check.h - finds a data file whose deleted rows a snapshot would bring back.
 * *out_file is the path of such a file, in the arena, or is empty. Both functions fail as the
 * reader and the manifests do.
 *
 * Spec: https://iceberg.apache.org/spec/#deletion-vectors, #scan-planning
 */
#include "table/iceberg/snapshot_write.h"

/* The snapshot drops the file's deletion vector, or replaces it with a vector of fewer rows. */
status delete_check_vectors(struct lake_reader *reader, const struct json *parent,
                            const struct json *snapshot, struct arena *arena, struct diag *diag,
                            struct str *out_file);
/* The snapshot adds deletes in another partition spec than the file has, where readers do not look.
 * Reads all data manifests if they have several specs. UNSUPPORTED: in that case, a new
 * file of position deletes does not name one data file. */
status delete_check_specs(struct lake_reader *reader, const struct json *parent,
                          const struct json *snapshot, struct arena *arena, struct diag *diag,
                          struct str *out_file);
