/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * delete_check.h - finds a data file whose deleted rows a snapshot would bring back, because the
 * snapshot drops the file's deletion vector or replaces it with a smaller one.
 *
 * Spec: https://iceberg.apache.org/spec/#deletion-vectors
 */
#include "table/iceberg/snapshot_write.h"

/* *out_file is the path of such a file, in the arena, or is empty. Only manifests are read, so a
 * vector with as many rows as before always passes. Fails as the reader and the manifests do. */
status delete_check_vectors(struct lake_reader *reader, const struct json *parent,
                            const struct json *snapshot, struct arena *arena, struct diag *diag,
                            struct str *out_file);
