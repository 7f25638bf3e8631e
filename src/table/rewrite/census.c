/* SPDX-License-Identifier: Apache-2.0 */
/*
 * census.c - adds up statistics by column, and compares two such sums.
 */
#include "table/rewrite/census.h"

#include "table/parquet/bound.h"

#include <inttypes.h>

enum { CHARACTER_BYTES = 4, NAME_BYTES = 100 };

static struct census_column *column_of(const struct census *census,
                                       const struct schema_field *field)
{
    return &census->columns[field - schema_field_at(census->schema, 0)];
}

static bool is_bytes(struct lake_type type)
{
    return lake_class_of(type.kind) == LAKE_CLASS_BYTES;
}

static struct lake_value value_of(struct lake_type type, const struct census_bound *bound)
{
    struct lake_value value = bound->value;
    if (is_bytes(type))
        value.bytes.data = bound->bytes;
    return value;
}

/* --- sums --- */

status census_init(struct census *census, const struct schema *schema, bool is_exact,
                   struct arena *arena, struct diag *diag)
{
    *census = (struct census){.schema = schema, .is_exact = is_exact};
    return ALLOCATE(arena, census->columns, schema_field_count(schema) + 1, diag);
}

void census_clear(struct census *census)
{
    memset(census->columns, 0, schema_field_count(census->schema) * sizeof(*census->columns));
    census->rows = 0;
}

static int64_t sum(int64_t total, int64_t more)
{
    bool is_known = total >= 0 && more >= 0 && !__builtin_add_overflow(total, more, &total);
    return is_known ? total : CENSUS_UNKNOWN;
}

static void extend(struct lake_type type, struct lake_value value, int sign, bool is_first,
                   struct census_bound *bound)
{
    const struct lake_value known = value_of(type, bound);
    if (is_bytes(type))
        value.bytes.size = u64_min(value.bytes.size, CENSUS_BYTES);
    if (!is_first && sign * lake_value_compare(type, &value, &known) <= 0)
        return;
    bound->value = value;
    if (is_bytes(type) && value.bytes.size > 0)
        memcpy(bound->bytes, value.bytes.data, value.bytes.size);
}

void census_add(struct census *census, const struct schema_field *field, int64_t values,
                const struct lake_value *lower, const struct lake_value *upper)
{
    struct census_column *column = column_of(census, field);
    column->values = sum(column->values, values);
    if (values == 0)
        return;
    struct lake_type type = lake_type_of(field);
    if (lower == NULL || upper == NULL || lake_value_is_nan(type, lower) ||
        lake_value_is_nan(type, upper) ||
        (type.kind == SCHEMA_UUID && bound_uuids_are_disputed(lower->bytes, upper->bytes))) {
        column->is_open = true;
        return;
    }
    extend(type, *lower, -1, !column->has_bounds, &column->lower);
    extend(type, *upper, 1, !column->has_bounds, &column->upper);
    column->has_bounds = true;
}

static const struct lake_value *read_bound(const struct schema_field *field, struct str bytes,
                                           struct lake_value *out)
{
    return bytes.data != NULL && lake_value_from_bound(lake_type_of(field), bytes, out) ? out
                                                                                        : NULL;
}

void census_add_entry(struct census *census, const struct data_file *file)
{
    static const struct data_metric unknown = {.values = CENSUS_UNKNOWN, .nulls = CENSUS_UNKNOWN};
    census->rows = sum(census->rows, file->record_count);
    for (size_t i = 0; i < schema_field_count(census->schema); i++) {
        const struct schema_field *field = schema_field_at(census->schema, i);
        const struct data_metric *metric = data_metric_find(file, field->id);
        struct lake_value lower, upper;
        /* Writers count the values in lists and maps in different ways. */
        if (metric == NULL || !field->is_primitive || !field->parent_is_struct)
            metric = &unknown;
        bool is_counted = metric->nulls >= 0 && metric->values >= metric->nulls;
        census_add(census, field, is_counted ? metric->values - metric->nulls : CENSUS_UNKNOWN,
                   read_bound(field, metric->lower, &lower),
                   read_bound(field, metric->upper, &upper));
    }
}

void census_merge(struct census *into, const struct census *more)
{
    ASSERT(into->schema == more->schema);
    into->rows = sum(into->rows, more->rows);
    for (size_t i = 0; i < schema_field_count(into->schema); i++) {
        struct census_column *column = &into->columns[i];
        const struct census_column *other = &more->columns[i];
        column->values = sum(column->values, other->values);
        column->is_open |= other->is_open;
        if (!other->has_bounds)
            continue;
        struct lake_type type = lake_type_of(schema_field_at(into->schema, i));
        extend(type, value_of(type, &other->lower), -1, !column->has_bounds, &column->lower);
        extend(type, value_of(type, &other->upper), 1, !column->has_bounds, &column->upper);
        column->has_bounds = true;
    }
}

/* --- partitions --- */

/* `sign` is -1 for a lower bound. A text that was cut only shows on which side the values lie. */
static bool is_in_part(const struct census *census, const struct scan_part *part,
                       const struct census_bound *bound, int sign, struct lake_value wanted)
{
    struct lake_value value = value_of(part->source, bound), found;
    bool may_be_cut = is_bytes(part->source) &&
                      (!census->is_exact || value.bytes.size >= CENSUS_BYTES - CHARACTER_BYTES);
    if ((may_be_cut && part->transform.kind == LAKE_BUCKET) ||
        !lake_transform_apply(&part->transform, part->source, &value, &found))
        return true;
    if (may_be_cut && sign > 0)
        wanted.bytes.size = u64_min(wanted.bytes.size, found.bytes.size);
    int order = sign * lake_value_compare(part->type, &found, &wanted);
    return order == 0 || (order > 0 && may_be_cut);
}

static bool fits_part(const struct census *census, const struct scan_part *part,
                      const struct census_column *column, const struct avro_datum *datum)
{
    struct lake_value wanted;
    if (datum->kind == AVRO_DATUM_NULL)
        return column->values <= 0;
    if (column->values >= 0 && column->values != census->rows)
        return false;
    if (!column->has_bounds || !lake_value_from_datum(part->type, datum, &wanted))
        return true;
    return !lake_value_is_nan(part->type, &wanted) &&
           is_in_part(census, part, &column->lower, -1, wanted) &&
           is_in_part(census, part, &column->upper, 1, wanted);
}

status census_check_partition(const struct census *census, const struct scan_spec *spec,
                              const struct avro_datum *values, struct diag *diag)
{
    for (size_t i = 0; i < spec->part_count; i++) {
        const struct scan_part *part = &spec->parts[i];
        const struct schema_field *field = schema_field_by_id(census->schema, part->source_id);
        if (field == NULL || !part->known || part->transform.kind == LAKE_VOID ||
            part->transform.kind == LAKE_OTHER ||
            fits_part(census, part, column_of(census, field), &values[i]))
            continue;
        return FAIL(diag, DISPUTED,
                    "values of the column %.*s do not belong to the file's partition",
                    STR_ARG(str_cut(field->full_name, NAME_BYTES)));
    }
    return OK;
}

/* --- before and after --- */

/* A writer that cuts a lower bound keeps a beginning of it. One that cuts an upper bound also
 * raises its last character. */
static bool may_be_cut_from(struct str cut, struct str whole, int sign)
{
    size_t kept = cut.size - (sign > 0 ? u64_min(cut.size, CHARACTER_BYTES) : 0);
    return cut.size < whole.size + (cut.size >= 2 * (size_t)CHARACTER_BYTES) &&
           str_starts(whole, str_slice(cut, 0, kept));
}

/* `must_equal`: no row was deleted, and both bounds are values. */
static bool is_kept(struct lake_type type, const struct census_bound *before,
                    const struct census_bound *after, int sign, bool must_equal)
{
    const struct lake_value old = value_of(type, before), now = value_of(type, after);
    int order = sign * lake_value_compare(type, &now, &old);
    if (is_bytes(type))
        return order <= 0 || may_be_cut_from(now.bytes, old.bytes, sign);
    return must_equal ? order == 0 : order <= 0;
}

static const char *find_difference(const struct schema_field *field, const struct census_column *in,
                                   const struct census_column *out, int64_t deleted, bool is_exact)
{
    bool must_equal = deleted == 0 && is_exact && !out->is_open;
    if (in->values >= 0 && out->values >= 0 &&
        (out->values > in->values || out->values < in->values - deleted))
        return "another number of nulls";
    if (must_equal && in->has_bounds && !out->has_bounds)
        return "no values";
    if (in->is_open || !out->has_bounds)
        return NULL;
    if (!in->has_bounds)
        return "values instead of nulls";
    if (!is_kept(lake_type_of(field), &in->lower, &out->lower, -1, must_equal))
        return "another smallest value";
    return is_kept(lake_type_of(field), &in->upper, &out->upper, 1, must_equal)
               ? NULL
               : "another largest value";
}

status census_compare(const struct census *inputs, const struct census *outputs, int64_t deleted,
                      struct diag *diag)
{
    ASSERT(inputs->schema == outputs->schema);
    if (deleted < 0 || outputs->rows != inputs->rows - deleted)
        return FAIL(diag, DISPUTED, "the new files would have %" PRId64 " rows instead of %" PRId64,
                    outputs->rows, inputs->rows - i64_max(deleted, 0));
    for (size_t i = 0; i < schema_field_count(inputs->schema); i++) {
        const struct schema_field *field = schema_field_at(inputs->schema, i);
        const char *difference = find_difference(field, &inputs->columns[i], &outputs->columns[i],
                                                 deleted, inputs->is_exact && outputs->is_exact);
        if (difference != NULL)
            return FAIL(diag, DISPUTED, "the column %.*s would have %s in the new files",
                        STR_ARG(str_cut(field->full_name, NAME_BYTES)), difference);
    }
    return OK;
}
