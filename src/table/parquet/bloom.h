/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * bloom.h - adds the Bloom filters that a table asks for to a finished file. DuckDB writes them
 * only for columns with a dictionary, which a key column rarely has.
 *
 * Format: https://github.com/apache/parquet-format/blob/master/BloomFilter.md
 */
#include "table/parquet/cells.h"
#include "table/schema/schema.h"

/* Whether a column may have a filter. Iceberg's Java library hashes a decimal in the least width
 * for its precision. In a filter of wider values, such as DuckDB's, it would find nothing, and skip
 * rows that match. */
bool bloom_suits(const struct parquet_column *column);
/*
 * Returns the bytes that replace those from `file->footer_offset` on. *out is empty if no chunk
 * gets a filter. `properties` are the table's, with write.parquet.bloom-filter-*. A chunk stays as
 * it is if it has a filter, if cells.h does not know its compression, or if it stores decimals in
 * more bytes than they need. INVALID, TOO_LARGE, NOMEM, and the failures of the source.
 */
status bloom_add(struct arena *arena, const struct parquet_file *file,
                 struct parquet_source *source, const struct schema *schema,
                 const struct json *properties, struct diag *diag, struct str *out);
