/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * manifest_spec.h - a partition spec with the types of its values. All manifests of the spec share
 * it.
 */
#include "table/iceberg/table.h"
#include "table/iceberg/value.h"

struct manifest_part {
    int32_t id;
    struct str name;
    struct lake_type type;
};
struct manifest_spec {
    int32_t id;
    struct manifest_part *parts;
    size_t part_count;
    /* JSON for the header of a manifest. */
    struct str schema;
    struct str fields;
};
/*
 * Reads one partition spec of a table, which the result borrows.
 * Columns are searched in the current schema, then in the others. INVALID; UNSUPPORTED: no schema
 * has the column, or its type cannot partition; NOMEM.
 */
status manifest_spec_make(struct arena *arena, const struct table *table, int32_t spec_id,
                          struct diag *diag, struct manifest_spec **out);

/* For manifest_entries.c and partition_stats.c. */
/* Writes the schema fields of a record with the spec's values, all of them optional. */
void manifest__write_parts(const struct manifest_spec *spec, struct buf *out);
/* Writes one of these values. False: the value does not fit the type. */
bool manifest__put_value(struct buf *buf, struct lake_type type, const struct lake_value *value);
void manifest__write_schema(const struct manifest_spec *spec, int32_t format_version,
                            struct buf *out);
/* The size in bytes of the fixed type for decimals of this precision. */
size_t manifest__decimal_size(uint32_t precision);
