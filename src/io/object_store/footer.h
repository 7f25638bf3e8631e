/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * footer.h - reads the footer of a Parquet file in a store.
 */
#include "io/object_store/object.h"
#include "table/parquet/parquet.h"

/* INVALID, UNSUPPORTED, NOMEM, and the failures of the store. */
status object_read_footer(struct object_store *store, struct str location, uint64_t size_bytes,
                          struct arena *arena, struct diag *diag, struct parquet_file *out);
