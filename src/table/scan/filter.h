/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * filter.h - evaluates a bound filter on manifests, partitions and files.
 *
 * The answer is "no" only when no row can match. A residual is the part of the filter that still
 * has to be checked for the rows of one partition. It lacks the conditions that the partition value
 * alone decides.
 */
#include "table/iceberg/manifest.h"
#include "table/scan/project.h"

/* A partition spec, with its fields in their order. */
struct scan_part {
    int32_t field_id;
    int32_t source_id;
    struct str name;
    struct lake_transform transform;
    bool known;              /* the source is a column whose type is known */
    struct lake_type source; /* if known */
    struct lake_type type;   /* of the partition's values, if known */
};
enum { SCAN_PARTS_MAX = 200 };
struct scan_spec {
    int32_t id;
    bool is_partitioned; /* some field is not void: version 1 drops a field by making it void */
    size_t part_count;
    struct scan_part *parts;
    struct avro_datum *fields;       /* room for SCAN_PARTS_MAX: the current partition */
    struct scan_spec_filter *filter; /* created at first use */
};
struct scan_schemas {
    const struct schema *const *items;
    size_t count;
};
/*
 * `json` is the spec from the table's metadata. A column has the type that it has in the first
 * schema with this column. *out_missing: some column is in no schema. The result lives in the
 * arena. ILLEGAL_ARGUMENT, UNSUPPORTED, NOMEM.
 */
status scan_spec_read(const struct json *json, const struct scan_schemas *schemas,
                      struct arena *arena, struct diag *diag, struct scan_spec *out,
                      bool *out_missing);

struct scan_specs {
    struct scan_spec *items;
    size_t count;
};
struct table;
/* All specs of a table, in the arena. */
status scan_specs_of(const struct table *table, struct arena *arena, struct diag *diag,
                     struct scan_specs *out);
/* INVALID: the table has no spec with this id. */
status scan_specs_find(const struct scan_specs *specs, int32_t id, struct diag *diag,
                       struct scan_spec **out);

/* The partition of one file, in the order of the spec's fields. */
struct scan_slot {
    bool is_null;
    bool known; /* the value has the field's type */
    struct lake_value value;
    struct avro_datum datum; /* the value as it was read */
};
/* Reads the partition from an entry's record, by field-id. `slots` has room for all parts.
 * INVALID. */
status scan_tuple_read(const struct scan_spec *spec, const struct avro_value *partition,
                       struct diag *diag, struct scan_slot *slots);
void scan_slot_set(const struct scan_part *part, const struct avro_datum *datum,
                   struct scan_slot *slot);
/* Writes the values as a JSON array. */
void scan_tuple_write(const struct scan_spec *spec, const struct scan_slot *slots, struct buf *out);
/* Writes a key that is equal exactly when spec and values are equal. */
void scan_tuple_key(const struct scan_spec *spec, const struct scan_slot *slots, struct buf *out);

/* A file's metrics for one column. */
struct scan_metric {
    int32_t id;
    bool has_values, has_nulls, has_nans, has_lower, has_upper;
    int64_t values, nulls, nans;
    struct str lower, upper;
};

struct scan_filter {
    struct arena *arena; /* for the projections */
    const struct scan_expr *expr;
    struct scan_predicate **predicates;
    size_t predicate_count;
    struct scan_metric *metrics; /* of the columns in the filter, by id */
    size_t metric_count;
};
/* Makes a filter from a binder and the expression that it parsed. NOMEM. */
status scan_filter_make(const struct scan_binder *binder, const struct scan_expr *expr,
                        struct scan_filter *out);
/* *out: whether a manifest with these partition summaries may list a matching file. */
status scan_filter_manifest(const struct scan_filter *filter, struct scan_spec *spec,
                            const struct avro_value *summaries, struct diag *diag, bool *out);
/* The ranges of a manifest's partition fields; `out` has room for all parts. Returns how many of
 * the first fields have a summary. Values are borrowed from `summaries`. */
size_t scan_manifest_ranges(const struct scan_spec *spec, const struct avro_value *summaries,
                            struct scan_range *out);
/* Whether a manifest with these ranges may list a file of the partition. */
bool scan_ranges_may_have(const struct scan_spec *spec, const struct scan_range *ranges,
                          size_t count, const struct scan_slot *slots);
/* Whether some value may lie in both ranges. */
bool scan_range_meets(struct lake_type type, const struct scan_range *a,
                      const struct scan_range *b);
/* Whether two manifests of one spec may list files of the same partition. */
bool scan_ranges_meet(const struct scan_spec *spec, const struct scan_range *a,
                      const struct scan_range *b, size_t count);
/* The residual of the filter in a partition. NULL: `scratch` is exhausted. scan_expr_false: no
 * file of the partition matches. */
const struct scan_expr *scan_filter_residual(const struct scan_filter *filter,
                                             struct scan_spec *spec, const struct scan_slot *slots,
                                             struct arena *scratch);
/* Whether a file with these column metrics may have a row that matches the residual. */
bool scan_filter_file(struct scan_filter *filter, const struct scan_expr *residual,
                      const struct manifest_entry *entry);

/* Reads `count` metrics, sorted by id, from the entry's maps. */
void scan_metrics_read(const struct manifest_entry *entry, struct scan_metric *metrics,
                       size_t count);
/* The range of a column's values according to its metrics. `type` is the column's type. */
void scan_metric_range(const struct scan_metric *metric, struct lake_type type,
                       struct scan_range *out);
