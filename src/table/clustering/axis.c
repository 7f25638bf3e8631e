/* SPDX-License-Identifier: Apache-2.0 */
/*
 * axis.c - the distribution of a key, from the bounds of files.
 *
 * The distinct bounds are points. They and the gaps between them are the cells: point i is cell 2i,
 * and the gap after it is cell 2i + 1. A file adds its bytes to its one point, or to its gaps by
 * their widths. Widths differ by many orders of magnitude, so densities are only ever added up, in
 * a tree of ranges. A running sum would lose them when it subtracts.
 */
#include "table/clustering/axis.h"

#include <stdlib.h>

enum { TEXT_DIGITS = 6, TEXT_PREFIX_MAX = 40, TEXT_CUT_BYTES = 16 };
static const double width_min = (double)1e-150L;
static const double number_max = (double)1e150L;

struct maker {
    struct lake_type type;
    struct lake_value *points;
    size_t count;
    double *densities; /* node i has the children 2i and 2i + 1, and gap g is node count + g */
    double *starts;    /* of each cell, and the end of the last one */
};

static double fraction_of(struct str text, size_t from)
{
    double fraction = 0;
    for (size_t i = from + TEXT_DIGITS; i > from; i--)
        fraction = (fraction + (i <= text.size ? (unsigned char)text.data[i - 1] : 0)) / 256;
    return fraction;
}

static size_t common_prefix(struct str a, struct str b)
{
    size_t size = 0;
    while (size < a.size && size < b.size && a.data[size] == b.data[size])
        size++;
    return size;
}

static double text_width(struct str lower, struct str upper)
{
    size_t prefix = common_prefix(lower, upper);
    double width = fraction_of(upper, prefix) - fraction_of(lower, prefix);
    for (size_t i = 0; i < u64_min(prefix, TEXT_PREFIX_MAX); i++)
        width /= 256;
    return width;
}

static double finite_of(double number)
{
    if (number > number_max)
        return number_max;
    return number < -number_max ? -number_max : number;
}

static double width_of(const struct maker *maker, size_t first, size_t last)
{
    const struct lake_value *lower = &maker->points[first];
    const struct lake_value *upper = &maker->points[last];
    double width = 0;
    switch (lake_class_of(maker->type.kind)) {
    case LAKE_CLASS_I64: width = (double)((uint64_t)upper->i64 - (uint64_t)lower->i64); break;
    case LAKE_CLASS_F64: width = finite_of(upper->f64) - finite_of(lower->f64); break;
    case LAKE_CLASS_DECIMAL: {
        lake_u128 difference = (lake_u128)upper->decimal - (lake_u128)lower->decimal;
        width = (double)(uint64_t)(difference >> 64) * (double)UINT64_MAX +
                (double)(uint64_t)difference;
        break;
    }
    case LAKE_CLASS_BYTES: width = text_width(lower->bytes, upper->bytes); break;
    case LAKE_CLASS_NONE: break;
    }
    return width > width_min ? width : width_min;
}

static bool has_bounds(struct lake_type type, const struct scan_range *range)
{
    return range->has_lower && range->has_upper && !lake_value_is_nan(type, &range->lower) &&
           !lake_value_is_nan(type, &range->upper) &&
           lake_value_compare(type, &range->lower, &range->upper) <= 0;
}

/* Writers cut long texts, and raise the last character of the upper bound. If all values agree up
 * to there, then bounds cannot tell them apart, and no sort would help. */
static const struct lake_value *upper_of(struct lake_type type, const struct scan_range *range)
{
    if (lake_class_of(type.kind) != LAKE_CLASS_BYTES)
        return &range->upper;
    struct str lower = range->lower.bytes;
    struct str upper = range->upper.bytes;
    bool is_cut =
        lower.size >= TEXT_CUT_BYTES && lower.size == upper.size &&
        common_prefix(lower, upper) == lower.size - 1 &&
        (unsigned char)upper.data[lower.size - 1] == (unsigned char)lower.data[lower.size - 1] + 1;
    return is_cut ? &range->lower : &range->upper;
}

static size_t point_of(const struct maker *maker, const struct lake_value *value)
{
    size_t low = 0;
    for (size_t high = maker->count - 1; low < high;) {
        size_t middle = low + (high - low) / 2;
        if (lake_value_compare(maker->type, &maker->points[middle], value) < 0)
            low = middle + 1;
        else
            high = middle;
    }
    return low;
}

/* Until add_up, `starts` has each cell's bytes at the place after the cell. */
static void add_file(struct maker *maker, const struct clustering_bounds *file)
{
    size_t first = point_of(maker, &file->range->lower);
    size_t last = point_of(maker, upper_of(maker->type, file->range));
    double bytes = (double)u64_max(file->bytes, 1);
    if (first == last) {
        maker->starts[2 * first + 1] += bytes;
        return;
    }
    double density = bytes / width_of(maker, first, last);
    for (first += maker->count, last += maker->count; first < last; first /= 2, last /= 2) {
        if (first % 2 == 1)
            maker->densities[first++] += density;
        if (last % 2 == 1)
            maker->densities[--last] += density;
    }
}

static void add_up(struct maker *maker)
{
    size_t cells = 2 * maker->count - 1;
    for (size_t node = 2; node < 2 * maker->count; node++)
        maker->densities[node] += maker->densities[node / 2];
    for (size_t gap = 0; gap + 1 < maker->count; gap++)
        maker->starts[2 * gap + 2] =
            maker->densities[maker->count + gap] * width_of(maker, gap, gap + 1);
    for (size_t cell = 1; cell <= cells; cell++)
        maker->starts[cell] += maker->starts[cell - 1];
    double total = maker->starts[cells];
    for (size_t cell = 1; cell <= cells && total > 0; cell++)
        maker->starts[cell] /= total;
}

static struct clustering_span span_of(const struct maker *maker, const struct scan_range *range)
{
    if (!range->may_value) /* Nulls are sorted first, and no lookup meets them. */
        return (struct clustering_span){0, 0, true};
    if (!has_bounds(maker->type, range))
        return (struct clustering_span){0, 1, false};
    size_t first = point_of(maker, &range->lower);
    size_t last = point_of(maker, upper_of(maker->type, range));
    return (struct clustering_span){maker->starts[2 * first], maker->starts[2 * last + 1],
                                    first == last};
}

status clustering_axis_make(struct lake_type type, const struct clustering_bounds *files,
                            size_t count, struct arena *arena, struct diag *diag,
                            struct clustering_axis *out)
{
    struct maker maker = {.type = type};
    struct clustering_axis axis = {.value_count = 0};
    TRY(ALLOCATE(arena, maker.points, 2 * count + 1, diag));
    for (size_t i = 0; i < count; i++) {
        if (!has_bounds(type, files[i].range))
            continue;
        maker.points[maker.count++] = files[i].range->lower;
        maker.points[maker.count++] = *upper_of(type, files[i].range);
    }
    maker.count = scan_values_sort(type, maker.points, maker.count);
    TRY(ALLOCATE(arena, maker.densities, 2 * maker.count + 1, diag));
    TRY(ALLOCATE(arena, maker.starts, 2 * maker.count + 1, diag));
    TRY(ALLOCATE(arena, axis.spans, count + 1, diag));
    TRY(ALLOCATE(arena, axis.values, maker.count + 1, diag));
    for (size_t i = 0; i < count; i++)
        if (has_bounds(type, files[i].range))
            add_file(&maker, &files[i]);
    if (maker.count > 0)
        add_up(&maker);
    for (size_t i = 0; i < count; i++)
        axis.spans[i] = span_of(&maker, files[i].range);
    for (size_t i = 0; i < maker.count; i++)
        if (maker.starts[2 * i + 1] > maker.starts[2 * i])
            axis.values[axis.value_count++] =
                (struct clustering_span){maker.starts[2 * i], maker.starts[2 * i + 1], true};
    *out = axis;
    return OK;
}

struct clustering_span clustering_axis_at(const struct clustering_axis *axis, double place)
{
    size_t low = 0;
    for (size_t high = axis->value_count; low < high;) {
        size_t middle = low + (high - low) / 2;
        if (axis->values[middle].high <= place)
            low = middle + 1;
        else
            high = middle;
    }
    bool is_inside = low < axis->value_count && axis->values[low].low <= place;
    return is_inside ? axis->values[low] : (struct clustering_span){place, place, false};
}
