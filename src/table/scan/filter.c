/* SPDX-License-Identifier: Apache-2.0 */
/*
 * filter.c - evaluates a filter on partition summaries, partition values and column metrics.
 *
 * I1  For each spec, every predicate is projected once to each partition field of its column.
 * I2  "No" needs a proof. Missing, unknown or unreadable data means "maybe".
 */
#include "table/scan/filter.h"

#include <stdlib.h>

/* A predicate on one field of a spec. */
struct projection {
    size_t part;
    bool has_inclusive, has_strict;
    struct scan_test inclusive, strict;
};
struct projections {
    size_t count;
    struct projection *items;
};
/* The projections of each predicate, by its index. */
struct scan_spec_filter {
    struct projections *predicates;
};

/* --- partition tuples --- */

void scan_slot_set(const struct scan_part *part, const struct avro_datum *datum,
                   struct scan_slot *slot)
{
    slot->datum = *datum;
    slot->is_null = datum->kind == AVRO_DATUM_NULL;
    slot->known =
        part->known && (slot->is_null || lake_value_from_datum(part->type, datum, &slot->value));
}

status scan_tuple_read(const struct scan_spec *spec, const struct avro_value *partition,
                       struct diag *diag, struct scan_slot *slots)
{
    struct avro_datum *fields = spec->fields;
    struct avro_flat flat;
    size_t count = 0;
    ASSERT(spec->part_count <= SCAN_PARTS_MAX);
    if (spec->part_count == 0)
        return OK;
    for (size_t i = 0; i < spec->part_count; i++)
        slots[i] = (struct scan_slot){.is_null = true};
    avro_flat_open(&flat, partition);
    if (!avro_flat_next(&flat, fields, SCAN_PARTS_MAX, &count) && flat.at.failed)
        return FAIL(diag, INVALID, "a manifest has a partition that is not a record of values");
    for (size_t i = 0; i < spec->part_count; i++) {
        size_t at = 0;
        while (at < count && fields[at].id != spec->parts[i].field_id)
            at++;
        if (at < count)
            scan_slot_set(&spec->parts[i], &fields[at], &slots[i]);
    }
    return OK;
}

void scan_tuple_write(const struct scan_spec *spec, const struct scan_slot *slots, struct buf *out)
{
    buf_byte(out, '[');
    for (size_t i = 0; i < spec->part_count; i++) {
        if (i > 0)
            buf_byte(out, ',');
        if (slots[i].is_null)
            buf_str(out, STR("null"));
        else if (slots[i].known)
            lake_value_write(spec->parts[i].type, &slots[i].value, out);
        else
            lake_datum_write(&slots[i].datum, out);
    }
    buf_byte(out, ']');
}

void scan_tuple_key(const struct scan_spec *spec, const struct scan_slot *slots, struct buf *out)
{
    buf_u32le(out, (uint32_t)spec->id);
    for (size_t i = 0; i < spec->part_count; i++) {
        buf_byte(out, slots[i].is_null ? 'n' : slots[i].known ? 'v' : 'd');
        if (slots[i].is_null)
            continue;
        if (slots[i].known)
            lake_value_key(spec->parts[i].type, &slots[i].value, out);
        else
            lake_datum_write(&slots[i].datum, out);
    }
}

/* --- projections --- */

static void project(const struct scan_filter *filter, const struct scan_part *part,
                    const struct scan_predicate *predicate, struct projections *list)
{
    struct projection made = {.part = 0};
    if (!part->known || part->source_id != predicate->field->id)
        return;
    made.has_inclusive =
        scan_project_inclusive(filter->arena, &part->transform, predicate, &made.inclusive);
    made.has_strict = scan_project_strict(filter->arena, &part->transform, predicate, &made.strict);
    if (made.has_inclusive || made.has_strict)
        list->items[list->count++] = made;
}

/* Returns NULL when the arena is exhausted. */
static struct scan_spec_filter *spec_filter(const struct scan_filter *filter,
                                            struct scan_spec *spec)
{
    if (spec->filter != NULL)
        return spec->filter;
    struct scan_spec_filter *made = ARENA_NEW(filter->arena, struct scan_spec_filter);
    if (made == NULL)
        return NULL;
    made->predicates = ARENA_ARRAY(filter->arena, struct projections, filter->predicate_count + 1);
    for (size_t i = 0; i < filter->predicate_count && made->predicates != NULL; i++) {
        struct projections *list = &made->predicates[i];
        list->items = ARENA_ARRAY(filter->arena, struct projection, spec->part_count + 1);
        if (list->items == NULL)
            return NULL;
        for (size_t part = 0; part < spec->part_count; part++) {
            size_t before = list->count;
            project(filter, &spec->parts[part], filter->predicates[i], list);
            if (list->count > before)
                list->items[before].part = part;
        }
    }
    spec->filter = made->predicates == NULL ? NULL : made;
    return spec->filter;
}

/* --- manifests --- */

struct summaries {
    const struct scan_range *ranges;
    const struct scan_spec_filter *filter;
    const struct scan_spec *spec;
    size_t count;
};

static bool manifest_may(const struct summaries *summaries, const struct scan_expr *expr)
{
    switch (expr->kind) {
    case SCAN_TRUE: return true;
    case SCAN_FALSE: return false;
    case SCAN_AND:
        return manifest_may(summaries, expr->left) && manifest_may(summaries, expr->right);
    case SCAN_OR:
        return manifest_may(summaries, expr->left) || manifest_may(summaries, expr->right);
    case SCAN_PREDICATE: break;
    }
    const struct projections *list = &summaries->filter->predicates[expr->predicate->index];
    for (size_t i = 0; i < list->count; i++) {
        const struct projection *projection = &list->items[i];
        if (projection->has_inclusive && projection->part < summaries->count &&
            !scan_test_range(&projection->inclusive, &summaries->ranges[projection->part]))
            return false;
    }
    return true;
}

/* A summary without bounds means that all values are null, or NaN where NaN is possible. */
static void summary_range(const struct manifest_summary *summary, struct lake_type type,
                          struct scan_range *out)
{
    bool floats = lake_class_of(type.kind) == LAKE_CLASS_F64;
    bool no_bounds = !summary->has_lower && !summary->has_upper;
    bool may_nan = floats && (!summary->has_contains_nan || summary->contains_nan);
    *out = (struct scan_range){.may_null = summary->contains_null,
                               .may_value = !no_bounds || may_nan || !summary->contains_null,
                               .may_nan = may_nan};
    scan_range_bounds(type, summary->lower, summary->has_lower, summary->upper, summary->has_upper,
                      out);
}

size_t scan_manifest_ranges(const struct scan_spec *spec, const struct avro_value *summaries,
                            struct scan_range *out)
{
    struct manifest_summary summary;
    struct avro_flat flat;
    size_t count = 0;
    avro_flat_open(&flat, summaries);
    for (; count < spec->part_count && manifest_summary_next(&flat, &summary); count++) {
        if (spec->parts[count].known)
            summary_range(&summary, spec->parts[count].type, &out[count]);
    }
    return count;
}

bool scan_ranges_may_have(const struct scan_spec *spec, const struct scan_range *ranges,
                          size_t count, const struct scan_slot *slots)
{
    ASSERT(count <= spec->part_count);
    for (size_t i = 0; i < count; i++) {
        const struct scan_slot *slot = &slots[i];
        const struct scan_test equal = {SCAN_EQ, spec->parts[i].type, &slot->value, 1};
        if (!spec->parts[i].known || !slot->known)
            continue;
        if (slot->is_null ? !ranges[i].may_null
                          : !lake_value_is_nan(equal.type, &slot->value) &&
                                !scan_test_range(&equal, &ranges[i]))
            return false;
    }
    return true;
}

static bool is_below(struct lake_type type, const struct scan_range *a, const struct scan_range *b)
{
    return a->has_upper && b->has_lower && lake_value_compare(type, &a->upper, &b->lower) < 0;
}

bool scan_range_meets(struct lake_type type, const struct scan_range *a, const struct scan_range *b)
{
    if (a->may_null && b->may_null)
        return true;
    if (!a->may_value || !b->may_value)
        return false;
    return (a->may_nan && b->may_nan) || (!is_below(type, a, b) && !is_below(type, b, a));
}

bool scan_ranges_meet(const struct scan_spec *spec, const struct scan_range *a,
                      const struct scan_range *b, size_t count)
{
    ASSERT(count <= spec->part_count);
    for (size_t i = 0; i < count; i++)
        if (spec->parts[i].known && !scan_range_meets(spec->parts[i].type, &a[i], &b[i]))
            return false;
    return true;
}

status scan_filter_manifest(const struct scan_filter *filter, struct scan_spec *spec,
                            const struct avro_value *summaries, struct diag *diag, bool *out)
{
    struct scan_spec_filter *made = spec_filter(filter, spec);
    struct scan_range *ranges = ARENA_ARRAY(filter->arena, struct scan_range, spec->part_count + 1);
    if (made == NULL || ranges == NULL)
        return NO_MEMORY(diag);
    size_t count = scan_manifest_ranges(spec, summaries, ranges);
    struct summaries known = {.ranges = ranges, .filter = made, .spec = spec, .count = count};
    *out = manifest_may(&known, filter->expr);
    return OK;
}

/* --- residuals --- */

struct reducer {
    const struct scan_spec_filter *filter;
    const struct scan_spec *spec;
    const struct scan_slot *slots;
    struct arena *scratch;
};

static const struct scan_expr *reduce_predicate(const struct reducer *reducer,
                                                const struct scan_expr *expr)
{
    const struct projections *list = &reducer->filter->predicates[expr->predicate->index];
    for (size_t i = 0; i < list->count; i++) {
        const struct projection *projection = &list->items[i];
        ASSERT(projection->part < reducer->spec->part_count);
        const struct scan_slot *slot = &reducer->slots[projection->part];
        if (!slot->known)
            continue;
        const struct lake_value *value = slot->is_null ? NULL : &slot->value;
        bool vague = value != NULL && expr->predicate->test.op > SCAN_NOT_NAN &&
                     lake_value_is_nan(reducer->spec->parts[projection->part].type, value);
        if (projection->has_inclusive && !scan_test_value(&projection->inclusive, value))
            return &scan_expr_false;
        if (projection->has_strict && !vague && scan_test_value(&projection->strict, value))
            return &scan_expr_true;
    }
    return expr;
}

static const struct scan_expr *reduce(const struct reducer *reducer, const struct scan_expr *expr)
{
    if (expr->kind == SCAN_TRUE || expr->kind == SCAN_FALSE)
        return expr;
    if (expr->kind == SCAN_PREDICATE)
        return reduce_predicate(reducer, expr);
    const struct scan_expr *left = reduce(reducer, expr->left);
    const struct scan_expr *right = left == NULL ? NULL : reduce(reducer, expr->right);
    if (right == NULL)
        return NULL;
    if (left == expr->left && right == expr->right)
        return expr;
    return scan_expr_join(reducer->scratch, expr->kind, left, right);
}

const struct scan_expr *scan_filter_residual(const struct scan_filter *filter,
                                             struct scan_spec *spec, const struct scan_slot *slots,
                                             struct arena *scratch)
{
    struct reducer reducer = {
        .filter = spec_filter(filter, spec), .spec = spec, .slots = slots, .scratch = scratch};
    return reducer.filter == NULL ? NULL : reduce(&reducer, filter->expr);
}

/* --- column metrics --- */

static int compare_metrics(const void *a, const void *b)
{
    int32_t left = ((const struct scan_metric *)a)->id;
    int32_t right = ((const struct scan_metric *)b)->id;
    return (left > right) - (left < right);
}

static struct scan_metric *find_metric(struct scan_metric *metrics, size_t count, int64_t id)
{
    size_t low = 0;
    while (low < count) {
        size_t middle = low + (count - low) / 2;
        if (metrics[middle].id == id)
            return &metrics[middle];
        if (metrics[middle].id < id)
            low = middle + 1;
        else
            count = middle;
    }
    return NULL;
}

enum metric_map { MAP_VALUES, MAP_NULLS, MAP_NANS, MAP_LOWER, MAP_UPPER };

static void take_metric(struct scan_metric *metric, enum metric_map map,
                        const struct avro_datum *datum)
{
    bool is_number = datum->kind == AVRO_DATUM_I64 && datum->i64 >= 0;
    bool is_bytes = datum->kind == AVRO_DATUM_BYTES;
    switch (map) {
    case MAP_VALUES:
        metric->has_values = is_number;
        metric->values = datum->i64;
        return;
    case MAP_NULLS:
        metric->has_nulls = is_number;
        metric->nulls = datum->i64;
        return;
    case MAP_NANS:
        metric->has_nans = is_number;
        metric->nans = datum->i64;
        return;
    case MAP_LOWER:
        metric->has_lower = is_bytes;
        metric->lower = datum->bytes;
        return;
    case MAP_UPPER:
        metric->has_upper = is_bytes;
        metric->upper = datum->bytes;
        return;
    }
}

static void read_map(const struct avro_value *value, enum metric_map map,
                     struct scan_metric *metrics, size_t count)
{
    struct avro_flat flat;
    struct avro_datum pair[2];
    size_t width = 0;
    avro_flat_open(&flat, value);
    while (avro_flat_next(&flat, pair, COUNTOF(pair), &width)) {
        struct scan_metric *metric = width == 2 ? find_metric(metrics, count, pair[0].i64) : NULL;
        if (metric != NULL)
            take_metric(metric, map, &pair[1]);
    }
}

void scan_metrics_read(const struct manifest_entry *entry, struct scan_metric *metrics,
                       size_t count)
{
    for (size_t i = 0; i < count; i++) {
        ASSERT(i == 0 || metrics[i - 1].id <= metrics[i].id); /* for find_metric */
        metrics[i] = (struct scan_metric){.id = metrics[i].id};
    }
    read_map(&entry->value_counts, MAP_VALUES, metrics, count);
    read_map(&entry->null_counts, MAP_NULLS, metrics, count);
    read_map(&entry->nan_counts, MAP_NANS, metrics, count);
    read_map(&entry->lower_bounds, MAP_LOWER, metrics, count);
    read_map(&entry->upper_bounds, MAP_UPPER, metrics, count);
}

void scan_metric_range(const struct scan_metric *metric, struct lake_type type,
                       struct scan_range *out)
{
    bool floats = lake_class_of(type.kind) == LAKE_CLASS_F64;
    *out = (struct scan_range){.may_null = !metric->has_nulls || metric->nulls > 0,
                               .may_value = !metric->has_values || !metric->has_nulls ||
                                            metric->values > metric->nulls,
                               .may_nan = floats && (!metric->has_nans || metric->nans > 0),
                               .only_nan = floats && metric->has_nans && metric->has_values &&
                                           metric->nans > 0 && metric->nans == metric->values};
    scan_range_bounds(type, metric->lower, metric->has_lower, metric->upper, metric->has_upper,
                      out);
}

static bool file_may(const struct scan_filter *filter, const struct scan_expr *expr)
{
    struct scan_range range;
    switch (expr->kind) {
    case SCAN_TRUE: return true;
    case SCAN_FALSE: return false;
    case SCAN_AND: return file_may(filter, expr->left) && file_may(filter, expr->right);
    case SCAN_OR: return file_may(filter, expr->left) || file_may(filter, expr->right);
    case SCAN_PREDICATE: break;
    }
    const struct scan_predicate *predicate = expr->predicate;
    /* For a list or map, the metrics count its elements, not its rows. */
    if (predicate->term.kind != LAKE_IDENTITY || !predicate->field->is_primitive)
        return true;
    const struct scan_metric *metric =
        find_metric(filter->metrics, filter->metric_count, predicate->field->id);
    if (metric == NULL)
        return true;
    scan_metric_range(metric, predicate->source, &range);
    return scan_test_range(&predicate->test, &range);
}

bool scan_filter_file(struct scan_filter *filter, const struct scan_expr *residual,
                      const struct manifest_entry *entry)
{
    if (residual->kind == SCAN_FALSE)
        return false;
    if (filter->expr->kind != SCAN_TRUE && entry->record_count == 0)
        return false;
    if (residual->kind == SCAN_TRUE)
        return true;
    scan_metrics_read(entry, filter->metrics, filter->metric_count);
    return file_may(filter, residual);
}

status scan_filter_make(const struct scan_binder *binder, const struct scan_expr *expr,
                        struct scan_filter *out)
{
    size_t count = binder->predicate_count;
    struct scan_metric *metrics = ARENA_ARRAY(binder->arena, struct scan_metric, count + 1);
    size_t kept = 0;
    if (metrics == NULL)
        return NO_MEMORY(binder->diag);
    for (size_t i = 0; i < count; i++)
        metrics[i].id = binder->predicates[i]->field->id;
    if (count > 1)
        qsort(metrics, count, sizeof(*metrics), compare_metrics);
    for (size_t i = 0; i < count; i++)
        if (kept == 0 || metrics[kept - 1].id != metrics[i].id)
            metrics[kept++] = metrics[i];
    *out = (struct scan_filter){.arena = binder->arena,
                                .expr = expr,
                                .predicates = binder->predicates,
                                .predicate_count = count,
                                .metrics = metrics,
                                .metric_count = kept};
    return OK;
}
