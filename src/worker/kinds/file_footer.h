/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * file_footer.h - reads the footer of a Parquet file in a store, and compares it with the file's
 * entry in a manifest.
 */
#include "io/object_store/object.h"
#include "table/avro/avro.h"
#include "table/parquet/parquet.h"

enum { FILE_FOOTER_ARENA_BYTES = 256 << 20 };
/* INVALID, UNSUPPORTED, NOMEM, and the failures of the store. */
status file_footer_read(struct object_store *store, struct str location, uint64_t size_bytes,
                        struct arena *arena, struct diag *diag, struct parquet_file *out);

/* What a manifest says about a file's content. */
struct file_claims {
    int64_t rows;
    struct avro_value lower_bounds, upper_bounds;
};
/*
 * CORRUPT, with the reason: the file has another number of rows, or values outside the bounds. Only
 * what all writers agree on is compared, so success does not prove that the file is unchanged.
 * `mapping` is the table's name mapping, for columns without ids; it may be NULL.
 */
status file_footer_compare(const struct parquet_file *file, const struct file_claims *claims,
                           const struct json *mapping, struct diag *diag);
