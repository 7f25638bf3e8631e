/* SPDX-License-Identifier: Apache-2.0 */
/*
 * search.c - a beam search over up to four keys, by simulation.
 *
 * A range is taken to cover a third of the rows, and an open one to begin at any row. But if the
 * present layout already skips files for a shape, the reported bytes tell how wide its ranges are.
 */
#include "table/clustering/search.h"

#include "base/prng.h"
#include "table/clustering/curve.h"

#include <math.h>
#include <stdlib.h>

enum { RANK_MAX = UINT16_MAX, DRAWS = 1024, DRAWS_MIN = 32, BEAM = 4, TRIED_MAX = 1024 };
enum { KEY_COST_PERCENT = 3 }; /* A further key must save more than the noise of the sample. */

struct interval {
    uint16_t low, high;
};
/* A term with values. A part is read if it meets one of the intervals of each term. */
struct drawn_term {
    size_t column, count;
    struct interval intervals[CLUSTERING_VALUES_MAX];
};
struct draw {
    size_t count;
    struct drawn_term terms[CLUSTERING_TERMS_MAX];
};
/* The bounds of some parts of the sample: those of column c begin at c * parts->count. */
struct layout {
    const struct clustering_parts *parts;
    struct interval *bounds;
};
struct candidate {
    struct clustering_keys keys;
    double cost, score;
};
struct search {
    const struct clustering_sample *sample;
    struct clustering_query *queries;
    size_t count, draws_each;
    struct draw *draws;
    uint16_t *ascending[CLUSTERING_COLUMNS_MAX]; /* the ranks without nulls */
    size_t valued[CLUSTERING_COLUMNS_MAX];
    struct clustering_placed *order, *spare;
    struct interval *bounds;
    struct candidate *tried;
    size_t tried_count;
};

/* --- ranks --- */

struct ranking {
    struct lake_type type;
    const struct lake_value *const *values;
};

static int by_value(const void *left, const void *right, void *context)
{
    const struct ranking *ranking = context;
    return lake_value_compare(ranking->type, ranking->values[*(const uint32_t *)left],
                              ranking->values[*(const uint32_t *)right]);
}

status clustering_rank(struct lake_type type, const struct lake_value *const *values, size_t count,
                       struct arena *arena, struct diag *diag, uint16_t **out)
{
    struct ranking ranking = {type, values};
    uint32_t *rows = NULL;
    size_t valued = 0;
    ASSERT(count <= CLUSTERING_SAMPLE_ROWS);
    TRY(ALLOCATE(arena, rows, count + 1, diag));
    TRY(ALLOCATE(arena, *out, count + 1, diag));
    for (size_t i = 0; i < count; i++)
        if (values[i] != NULL && !lake_value_is_nan(type, values[i]))
            rows[valued++] = (uint32_t)i;
    qsort_r(rows, valued, sizeof(*rows), by_value, &ranking);
    for (size_t from = 0; from < valued;) {
        size_t to = from + 1;
        while (to < valued && by_value(&rows[from], &rows[to], &ranking) == 0)
            to++;
        size_t twice_the_middle = 2 * (count - valued) + from + to;
        for (; from < to; from++)
            (*out)[rows[from]] = (uint16_t)(twice_the_middle * (RANK_MAX + 1) / (2 * count));
    }
    return OK;
}

static int by_rank(const void *left, const void *right)
{
    return *(const uint16_t *)left - *(const uint16_t *)right;
}

/* The column count if the sample lacks it. */
static size_t column_of(const struct clustering_sample *sample, int32_t id)
{
    size_t at = 0;
    while (at < sample->column_count && sample->columns[at].id != id)
        at++;
    return at;
}

/* --- values for the filters --- */

static struct interval range_of(const struct search *search, size_t column, unsigned test,
                                double width, uint16_t rank, struct prng *prng)
{
    const uint16_t *ascending = search->ascending[column];
    size_t valued = search->valued[column];
    size_t rows = u64_min((size_t)(width * (double)valued), valued - 1);
    if (test == CLUSTERING_BELOW)
        return (struct interval){1, width > 0 ? ascending[rows] : rank};
    if (test == CLUSTERING_ABOVE)
        return (struct interval){width > 0 ? ascending[valued - 1 - rows] : rank, RANK_MAX};
    rows = width > 0 ? rows : valued / 3;
    /* The range lies around the row, and inside the values. */
    size_t first = (size_t)rank * valued / (RANK_MAX + 1);
    first = u64_min(first - u64_min(first, prng_below(prng, rows + 1)), valued - 1 - rows);
    return (struct interval){ascending[first], ascending[first + rows]};
}

/* One row gives the values of all terms, because columns such as country and city go together. */
static void draw_values(const struct search *search, const struct clustering_query *query,
                        size_t row, struct prng *prng, struct draw *out)
{
    const struct clustering_sample *sample = search->sample;
    out->count = 0;
    for (size_t i = 0; i < query->shape.count; i++) {
        const struct clustering_term *term = &query->shape.terms[i];
        size_t column = column_of(sample, term->field_id);
        if (column == sample->column_count || search->valued[column] == 0)
            continue;
        struct drawn_term *drawn = &out->terms[out->count++];
        *drawn = (struct drawn_term){column, u64_max(term->values, 1)};
        for (size_t k = 0; k < drawn->count; k++) {
            uint16_t rank = k == 0 ? sample->columns[column].ranks[row] : 0;
            if (rank == 0)
                rank = search->ascending[column][prng_below(prng, search->valued[column])];
            drawn->intervals[k] =
                term->test == CLUSTERING_EQUAL
                    ? (struct interval){rank, rank}
                    : range_of(search, column, term->test, query->widths[i], rank, prng);
        }
    }
}

static void draw_query(const struct search *search, size_t index)
{
    size_t rows = search->sample->rows;
    struct prng prng;
    prng_init(&prng, index + 1);
    for (size_t i = 0; i < search->draws_each; i++)
        draw_values(search, &search->queries[index],
                    (i * rows + prng_below(&prng, rows)) / search->draws_each, &prng,
                    &search->draws[index * search->draws_each + i]);
}

/* --- what the filters read --- */

/* `order` is NULL for the rows as they are. */
static struct layout layout_of(const struct search *search, const struct clustering_parts *parts,
                               const struct clustering_placed *order)
{
    const struct clustering_sample *sample = search->sample;
    struct interval *bounds = search->bounds;
    for (const struct clustering_column *column = sample->columns;
         column < sample->columns + sample->column_count; column++) {
        bool is_blind = order == NULL && column->has_no_bounds;
        for (size_t part = 0, row = 0; part < parts->count; part++) {
            uint16_t below = RANK_MAX; /* the lowest rank less 1, so that a null is the highest */
            uint16_t high = 0;
            for (; row < parts->items[part].end; row++) {
                uint16_t rank = column->ranks[order == NULL ? row : order[row].index];
                below = (uint16_t)u64_min(below, (uint16_t)(rank - 1));
                high = (uint16_t)u64_max(high, rank);
            }
            *bounds++ = is_blind ? (struct interval){1, RANK_MAX}
                                 : (struct interval){(uint16_t)(below + 1), high};
        }
    }
    return (struct layout){parts, search->bounds};
}

static bool meets(const struct layout *layout, size_t part, const struct draw *draw)
{
    for (const struct drawn_term *term = draw->terms; term < draw->terms + draw->count; term++) {
        struct interval bounds = layout->bounds[term->column * layout->parts->count + part];
        bool is_met = false;
        for (size_t i = 0; i < term->count; i++)
            is_met |=
                term->intervals[i].low <= bounds.high && term->intervals[i].high >= bounds.low;
        if (!is_met)
            return false;
    }
    return true;
}

static double share_read(const struct search *search, const struct layout *layout, size_t query)
{
    double share = 0;
    for (size_t i = 0; i < search->draws_each; i++)
        for (size_t part = 0; part < layout->parts->count; part++)
            if (meets(layout, part, &search->draws[query * search->draws_each + i]))
                share += layout->parts->items[part].weight;
    return share / (double)search->draws_each;
}

static bool prunes_partitions(const struct search *search, size_t query)
{
    const struct draw *draw = &search->draws[query * search->draws_each];
    bool prunes = false;
    for (size_t i = 0; i < draw->count; i++)
        prunes |= search->sample->columns[draw->terms[i].column].is_partitioned;
    return prunes;
}

/* Corrects the simulated shares of a query for the partitions that the sample lacks. */
static double scale_of(const struct search *search, size_t index)
{
    const struct clustering_query *query = &search->queries[index];
    return query->reported > 0 && query->reported < query->planned_before &&
                   prunes_partitions(search, index)
               ? query->reported / query->planned_before
               : 1;
}

static double cost_of(const struct search *search, const struct layout *layout)
{
    double cost = 0;
    for (size_t i = 0; i < search->count; i++)
        cost += search->queries[i].weight * scale_of(search, i) * share_read(search, layout, i);
    return cost;
}

/* Takes the width that explains the reports best, if it explains them much better. */
static void fit_widths(const struct search *search, const struct layout *files, size_t index)
{
    static const unsigned thousandths[] = {1, 3, 10, 20, 40, 80, 150, 250, 500, 700, 850, 980};
    struct clustering_query *query = &search->queries[index];
    double error = fabs(share_read(search, files, index) - query->reported);
    double best = 0;
    if (!(query->reported > 0) || error < query->reported / 10 || prunes_partitions(search, index))
        return;
    error /= 2;
    /* The last round draws the best width again. */
    for (size_t i = 0; i <= COUNTOF(thousandths); i++) {
        double width = i < COUNTOF(thousandths) ? (double)thousandths[i] / 1000 : best;
        for (size_t term = 0; term < query->shape.count; term++)
            query->widths[term] = width;
        draw_query(search, index);
        double left = fabs(share_read(search, files, index) - query->reported);
        best = left < error ? width : best;
        error = left < error ? left : error;
    }
}

/* --- candidates --- */

static void sort_rows(const struct search *search, const struct clustering_keys *keys)
{
    const struct clustering_sample *sample = search->sample;
    const uint16_t *columns[CLUSTERING_KEYS_MAX] = {NULL};
    for (size_t i = 0; i < keys->count; i++)
        columns[i] = sample->columns[column_of(sample, keys->ids[i])].ranks;
    for (size_t row = 0; row < sample->rows; row++) {
        uint32_t ranks[CLUSTERING_KEYS_MAX] = {0};
        for (size_t i = 0; i < keys->count; i++)
            ranks[i] = columns[i][row];
        search->order[row] =
            (struct clustering_placed){clustering_position(keys, ranks, NULL), (uint32_t)row};
    }
    for (size_t i = 0, first = 0; i < sample->partitions.count;
         first = sample->partitions.items[i++].end)
        clustering_sort(search->order + first, search->spare,
                        sample->partitions.items[i].end - first);
}

static double try_keys(struct search *search, const struct clustering_keys *keys)
{
    for (size_t i = 0; i < search->tried_count; i++)
        if (clustering_keys_hash(&search->tried[i].keys) == clustering_keys_hash(keys))
            return search->tried[i].cost;
    sort_rows(search, keys);
    const struct layout layout = layout_of(search, &search->sample->new_row_groups, search->order);
    double cost = cost_of(search, &layout);
    ASSERT(search->tried_count < TRIED_MAX);
    search->tried[search->tried_count++] =
        (struct candidate){*keys, cost, cost * (double)(100 + KEY_COST_PERCENT * keys->count)};
    return cost;
}

/* The order of a curve's keys hardly matters, so each set of them is tried once. */
static void try_with(struct search *search, struct clustering_keys keys, int32_t id)
{
    for (size_t i = 0; i < keys.count; i++)
        if (keys.ids[i] == id)
            return;
    keys.ids[keys.count++] = id;
    if (!keys.is_curve)
        (void)try_keys(search, &keys);
    for (size_t i = 1; i < keys.count; i++)
        for (size_t k = i; k > 0 && keys.ids[k - 1] > keys.ids[k]; k--) {
            int32_t higher = keys.ids[k - 1];
            keys.ids[k - 1] = keys.ids[k];
            keys.ids[k] = higher;
        }
    keys.is_curve = keys.count > 1;
    (void)try_keys(search, &keys);
}

static int by_score(const void *left, const void *right)
{
    const struct candidate *a = left;
    const struct candidate *b = right;
    if (a->score < b->score || a->score > b->score)
        return a->score < b->score ? -1 : 1;
    return clustering_keys_hash(&a->keys) < clustering_keys_hash(&b->keys) ? -1 : 1;
}

static void extend(struct search *search, struct clustering_keys keys)
{
    for (size_t i = 0; i < search->sample->column_count; i++)
        if (search->sample->columns[i].may_be_key)
            try_with(search, keys, search->sample->columns[i].id);
}

/* Leaves the best candidate first. */
static void try_all(struct search *search)
{
    extend(search, (struct clustering_keys){.count = 0});
    for (size_t size = 1; size <= CLUSTERING_KEYS_MAX; size++) {
        size_t count = search->tried_count;
        qsort(search->tried, count, sizeof(*search->tried), by_score);
        for (size_t i = 0, taken = 0; i < count && taken < BEAM && size < CLUSTERING_KEYS_MAX; i++)
            if (search->tried[i].keys.count == size) {
                extend(search, search->tried[i].keys);
                taken++;
            }
    }
}

/* --- the search --- */

static status open_search(struct search *search, struct arena *arena, struct diag *diag)
{
    const struct clustering_sample *sample = search->sample;
    size_t parts = u64_max(u64_max(sample->files.count, sample->row_groups.count),
                           u64_max(sample->new_files.count, sample->new_row_groups.count));
    search->draws_each = u64_max(DRAWS / search->count, DRAWS_MIN);
    TRY(ALLOCATE(arena, search->draws, search->count * search->draws_each, diag));
    TRY(ALLOCATE(arena, search->order, sample->rows, diag));
    TRY(ALLOCATE(arena, search->spare, sample->rows, diag));
    TRY(ALLOCATE(arena, search->bounds, parts * sample->column_count + 1, diag));
    TRY(ALLOCATE(arena, search->tried, TRIED_MAX, diag));
    for (size_t i = 0; i < sample->column_count; i++) {
        TRY(ALLOCATE(arena, search->ascending[i], sample->rows, diag));
        for (size_t row = 0; row < sample->rows; row++)
            if (sample->columns[i].ranks[row] != 0)
                search->ascending[i][search->valued[i]++] = sample->columns[i].ranks[row];
        qsort(search->ascending[i], search->valued[i], sizeof(uint16_t), by_rank);
    }
    return OK;
}

/* Returns what the workload reads with the files as they are. */
static double look_at_present(struct search *search)
{
    struct layout layout = layout_of(search, &search->sample->files, NULL);
    for (size_t i = 0; i < search->count; i++) {
        draw_query(search, i);
        fit_widths(search, &layout, i);
        search->queries[i].planned_before = share_read(search, &layout, i);
    }
    layout = layout_of(search, &search->sample->row_groups, NULL);
    for (size_t i = 0; i < search->count; i++)
        search->queries[i].before = scale_of(search, i) * share_read(search, &layout, i);
    return cost_of(search, &layout);
}

static void foresee(struct search *search, const struct clustering_keys *keys)
{
    const struct clustering_sample *sample = search->sample;
    const struct clustering_placed *order = keys->count > 0 ? search->order : NULL;
    sort_rows(search, keys);
    struct layout layout =
        layout_of(search, order != NULL ? &sample->new_row_groups : &sample->row_groups, order);
    for (size_t i = 0; i < search->count; i++)
        search->queries[i].after = scale_of(search, i) * share_read(search, &layout, i);
    layout = layout_of(search, order != NULL ? &sample->new_files : &sample->files, order);
    for (size_t i = 0; i < search->count; i++) {
        double scale = scale_of(search, i);
        search->queries[i].planned_after = scale * share_read(search, &layout, i);
        search->queries[i].planned_before *= scale;
    }
}

status clustering_search(const struct clustering_sample *sample, struct clustering_query *queries,
                         size_t count, struct arena *arena, struct diag *diag,
                         struct clustering_keys *keys)
{
    struct search search = {sample, queries, count};
    ASSERT(count > 0 && sample->rows > 0);
    for (size_t i = 0; i < keys->count; i++)
        ASSERT(column_of(sample, keys->ids[i]) < sample->column_count);
    TRY(open_search(&search, arena, diag));
    double cost = look_at_present(&search);
    /* The present keys may not have been applied to all files yet. */
    double kept = keys->count > 0 ? try_keys(&search, keys) : cost;
    try_all(&search);
    if (search.tried_count > 0 &&
        search.tried->cost * 100 < (kept < cost ? kept : cost) * CLUSTERING_CLEAR_GAIN_PERCENT)
        *keys = search.tried->keys;
    foresee(&search, keys);
    return OK;
}
