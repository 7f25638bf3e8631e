/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * census.h - what the statistics of some data files say about each column of a table, and whether a
 * rewrite has kept that.
 */
#include "table/iceberg/data_file.h"
#include "table/scan/filter.h"

/* Texts and bytes are compared by their beginning, since writers cut bounds at 64 bytes or more. */
enum { CENSUS_BYTES = 40, CENSUS_UNKNOWN = -1 };

struct census_bound {
    struct lake_value value; /* without the pointer of `bytes` */
    char bytes[CENSUS_BYTES];
};
struct census_column {
    int64_t values; /* that are not null, or CENSUS_UNKNOWN */
    bool has_bounds;
    bool is_open; /* some values may lie outside the bounds */
    struct census_bound lower, upper;
};
struct census {
    const struct schema *schema;
    struct census_column *columns; /* in the order of schema_field_at */
    int64_t rows;
    /* Its bounds are values that the files have. Those in manifests may be cut short or widened. */
    bool is_exact;
};

/* An empty census in the arena. NOMEM. */
status census_init(struct census *census, const struct schema *schema, bool is_exact,
                   struct arena *arena, struct diag *diag);
void census_clear(struct census *census);
/* Adds some values of a field. A bound that is NULL is unknown. */
void census_add(struct census *census, const struct schema_field *field, int64_t values,
                const struct lake_value *lower, const struct lake_value *upper);
/* Adds a file by its entry in a manifest. */
void census_add_entry(struct census *census, const struct data_file *file);
/* Both have the same schema. */
void census_merge(struct census *into, const struct census *more);

/* DISPUTED: some rows do not belong to the partition that has these values. */
status census_check_partition(const struct census *census, const struct scan_spec *spec,
                              const struct avro_datum *values, struct diag *diag);
/* DISPUTED: `outputs` are not `inputs` without `deleted` of their rows. */
status census_compare(const struct census *inputs, const struct census *outputs, int64_t deleted,
                      struct diag *diag);
