/* SPDX-License-Identifier: Apache-2.0 */
/*
 * groups.c - finds groups, and predicts their gain by sorting random points from their bounds.
 *
 * Alike with alike: a group has files of a similar reach that are neighbours in the order of the
 *     keys. A narrow file among wide ones would be rewritten without becoming narrower.
 * Marks only rise: a marked file counts with at most `slack` times its promised reach, and each
 *     rewrite needs a greater gain than `slack`. So rewriting ends even if all predictions fail.
 */
#include "table/clustering/groups.h"

#include "base/prng.h"

#include <inttypes.h>
#include <stdio.h>

enum {
    POINTS = 32,       /* at least, for each predicted file */
    POINTS_MIN = 1024, /* in all; with fewer, chance would decide between two files */
    OUTPUTS_MAX = 256,
    BAND_WIDTH = 4, /* The reaches in a group differ by at most this factor. */
    SPLIT_ABOVE = 24,
    MARK_BYTES = 32,
    SPREAD_MAX = 1 << 30
};
static const double gain_least = (double)9 / 5;
static const double gain_patient = 6;
static const double slack = (double)13 / 10;

struct box {
    struct clustering_span of[CLUSTERING_KEYS_MAX];
};

struct chooser {
    const struct clustering_rules *rules;
    struct clustering_file *files;
    size_t count;
    struct arena *arena;
    struct diag *diag;
    struct clustering_axis axes[CLUSTERING_KEYS_MAX];
    double bytes; /* of all files */
    struct box *points;
    struct clustering_placed *placed, *spare; /* for the points */
    size_t group_count;
    bool has_new_keys; /* Most bytes have no mark. */
};

/* Some of the files, and what sorting them would give. */
struct trial {
    const struct clustering_placed *files;
    size_t count;
    uint64_t bytes, rows, unsorted_bytes;
    double reach, new_reach; /* on average */
    struct box box;
    uint8_t stretches[CLUSTERING_KEYS_MAX];
};

static double larger(double a, double b)
{
    return a > b ? a : b;
}

static double width_of(const struct clustering_span *span)
{
    return span->high - span->low;
}

/* --- reach --- */

/* A key with one value cannot be divided further, so the other keys decide. On a curve, a thin
 * slice is no better than its long side, because a filter may be on that key. */
static double reach_of(const struct chooser *chooser, const struct box *box, double bytes)
{
    const struct clustering_keys *keys = &chooser->rules->keys;
    double reach = 1;
    double widths = 0;
    double widest = 0;
    size_t ranges = 0;
    for (size_t i = 0; i < keys->count && (keys->is_curve || ranges == 0); i++) {
        reach *= box->of[i].is_one_value ? width_of(&box->of[i]) : 1;
        widths += box->of[i].is_one_value ? 0 : width_of(&box->of[i]);
        widest = larger(widest, box->of[i].is_one_value ? 0 : width_of(&box->of[i]));
        ranges += !box->of[i].is_one_value;
    }
    /* Slices along one key are as good as a curve on average, but new keys must serve each one. */
    for (size_t i = 0; i < ranges; i++)
        reach *= chooser->has_new_keys ? widest : widths / (double)ranges;
    return larger(reach, larger(bytes, 1) / chooser->bytes);
}

static struct box box_of(const struct chooser *chooser, size_t file)
{
    struct box box = {{{0, 0, false}}};
    for (size_t i = 0; i < chooser->rules->keys.count; i++)
        box.of[i] = chooser->axes[i].spans[file];
    return box;
}

static void widen(struct box *box, const struct box *by)
{
    for (size_t i = 0; i < CLUSTERING_KEYS_MAX; i++) {
        struct clustering_span *span = &box->of[i];
        const struct clustering_span *other = &by->of[i];
        span->is_one_value &=
            other->is_one_value && other->low <= span->low && other->low >= span->low;
        span->low = -larger(-span->low, -other->low);
        span->high = larger(span->high, other->high);
    }
}

/* The position of a box's centre, if the keys' ranks run from one end of `frame` to the other. */
static uint64_t position_of(const struct chooser *chooser, const struct box *box,
                            const struct box *frame, const uint8_t *stretches)
{
    const uint32_t last = (1U << CLUSTERING_RANK_BITS) - 1;
    uint32_t ranks[CLUSTERING_KEYS_MAX] = {0};
    for (size_t i = 0; i < chooser->rules->keys.count; i++) {
        double offset = (box->of[i].low + box->of[i].high) / 2 - frame->of[i].low;
        double width = width_of(&frame->of[i]);
        if (offset > 0 && width > 0)
            ranks[i] = offset >= width ? last : (uint32_t)(offset / width * last);
    }
    return clustering_position(&chooser->rules->keys, ranks, stretches);
}

/* --- a prediction --- */

/* The engine ranks each key within the group alone. A key on which the group is already narrow
 * should be cut less often than the others. */
static void choose_stretches(const struct chooser *chooser, struct trial *trial)
{
    size_t count = chooser->rules->keys.is_curve ? chooser->rules->keys.count : 0;
    double widest = 0;
    uint8_t least = CLUSTERING_STRETCH_MAX;
    for (size_t i = 0; i < count; i++)
        widest = larger(widest, trial->box.of[i].is_one_value ? 0 : width_of(&trial->box.of[i]));
    for (size_t i = 0; i < count; i++) {
        double width = width_of(&trial->box.of[i]) * 3 / 2;
        unsigned halvings = 0;
        while (halvings < CLUSTERING_STRETCH_MAX && width * (1U << halvings) < widest)
            halvings++;
        trial->stretches[i] = (uint8_t)(CLUSTERING_STRETCH_MAX - halvings);
        least = (uint8_t)u64_min(least, trial->stretches[i]);
    }
    for (size_t i = 0; i < count; i++)
        trial->stretches[i] = (uint8_t)(trial->stretches[i] - least);
}

static void draw_points(const struct chooser *chooser, const struct trial *trial, size_t count)
{
    struct prng prng;
    size_t at = 0;
    uint64_t passed = 0;
    prng_init(&prng, 1);
    for (size_t i = 0; i < count; i++) {
        double byte = (double)trial->bytes * (double)(2 * i + 1) / (double)(2 * count);
        while (at + 1 < trial->count &&
               (double)(passed + chooser->files[trial->files[at].index].bytes) < byte)
            passed += chooser->files[trial->files[at++].index].bytes;
        struct box *point = &chooser->points[i];
        *point = box_of(chooser, trial->files[at].index);
        for (size_t key = 0; key < chooser->rules->keys.count; key++) {
            struct clustering_span *span = &point->of[key];
            double share = (double)prng_below(&prng, UINT32_MAX) / UINT32_MAX;
            if (!span->is_one_value)
                *span = clustering_axis_at(&chooser->axes[key], span->low + width_of(span) * share);
        }
        chooser->placed[i] = (struct clustering_placed){
            position_of(chooser, point, &trial->box, trial->stretches), (uint32_t)i};
    }
}

static void predict(const struct chooser *chooser, struct trial *trial, size_t outputs)
{
    ASSERT(outputs > 0 && outputs <= OUTPUTS_MAX);
    size_t each = u64_max(POINTS, POINTS_MIN / outputs);
    choose_stretches(chooser, trial);
    draw_points(chooser, trial, outputs * each);
    clustering_sort(chooser->placed, chooser->spare, outputs * each);
    trial->new_reach = 0;
    for (size_t first = 0; first < outputs * each; first += each) {
        struct box box = chooser->points[chooser->placed[first].index];
        for (size_t i = first + 1; i < first + each; i++)
            widen(&box, &chooser->points[chooser->placed[i].index]);
        /* So few points lie a little inside the bounds that all rows would have. */
        for (size_t key = 0; key < chooser->rules->keys.count; key++)
            if (!box.of[key].is_one_value)
                box.of[key].high += width_of(&box.of[key]) * 2 / (double)(each - 1);
        trial->new_reach +=
            reach_of(chooser, &box, (double)trial->bytes / (double)outputs) / (double)outputs;
    }
}

static struct trial trial_of(const struct chooser *chooser, const struct clustering_placed *files,
                             size_t count)
{
    struct trial trial = {.files = files, .count = count, .box = box_of(chooser, files->index)};
    for (size_t i = 0; i < count; i++) {
        const struct clustering_file *file = &chooser->files[files[i].index];
        const struct box box = box_of(chooser, files[i].index);
        widen(&trial.box, &box);
        trial.bytes += file->bytes;
        trial.rows += file->rows;
        trial.unsorted_bytes += file->spread <= 1 ? file->bytes : 0;
        trial.reach += file->reach * (double)file->bytes;
    }
    trial.reach /= (double)u64_max(trial.bytes, 1);
    return trial;
}

/* --- groups --- */

static double gain_needed(const struct clustering_rules *rules, const struct trial *trial)
{
    if (!rules->is_patient || (rules->is_thorough && trial->unsorted_bytes >= trial->bytes / 2))
        return gain_least;
    /* A worker with little room could never reach the usual gain. */
    double reachable = (double)rules->group_bytes_max / (double)rules->target_bytes / 2;
    return larger(gain_least, reachable < gain_patient ? reachable : gain_patient);
}

static status take_if_worth_it(struct chooser *chooser, struct trial *trial, bool *out_is_taken)
{
    const struct clustering_rules *rules = chooser->rules;
    struct clustering_group *group = NULL;
    uint64_t outputs = u64_min((trial->bytes + rules->target_bytes / 2) / rules->target_bytes,
                               u64_min(trial->rows / rules->output_rows_min, OUTPUTS_MAX));
    *out_is_taken = false;
    if (outputs < 2 || trial->bytes > rules->group_bytes_max ||
        trial->count > CLUSTERING_GROUP_FILES_MAX)
        return OK;
    predict(chooser, trial, outputs);
    if (trial->reach < trial->new_reach * gain_needed(rules, trial))
        return OK;
    TRY(ALLOCATE(chooser->arena, group, 1, chooser->diag));
    group->number = chooser->group_count++;
    group->spread = (uint64_t)(1 / larger(trial->new_reach, (double)1 / SPREAD_MAX)) + 1;
    memcpy(group->stretches, trial->stretches, sizeof(group->stretches));
    for (size_t i = 0; i < trial->count; i++)
        chooser->files[trial->files[i].index].group = group;
    *out_is_taken = true;
    return OK;
}

/* Late data may pile up in one place among many files that do not overlap. */
static status try_neighbours(struct chooser *chooser, const struct clustering_placed *files,
                             size_t count)
{
    struct trial trial = trial_of(chooser, files, count);
    bool is_taken = false;
    TRY(take_if_worth_it(chooser, &trial, &is_taken));
    if (is_taken || count <= SPLIT_ABOVE)
        return OK;
    TRY(try_neighbours(chooser, files, count / 2));
    return try_neighbours(chooser, files + count / 2, count - count / 2);
}

static status try_band(struct chooser *chooser, const struct clustering_placed *files, size_t count)
{
    for (size_t from = 0; from < count;) {
        size_t to = from + 1;
        uint64_t bytes = chooser->files[files[from].index].bytes;
        while (to < count && to - from < CLUSTERING_GROUP_FILES_MAX &&
               bytes + chooser->files[files[to].index].bytes <= chooser->rules->group_bytes_max)
            bytes += chooser->files[files[to++].index].bytes;
        TRY(try_neighbours(chooser, files + from, to - from));
        from = to;
    }
    return OK;
}

/* Bands overlap, so that no border between two of them separates files that are alike. */
static status try_bands(struct chooser *chooser, const struct clustering_placed *ordered,
                        struct clustering_placed *band)
{
    for (uint64_t spread = 1; spread <= SPREAD_MAX; spread *= 2) {
        size_t count = 0;
        for (size_t i = 0; i < chooser->count; i++) {
            const struct clustering_file *file = &chooser->files[ordered[i].index];
            double scaled = file->reach * (double)spread;
            if (file->group == NULL && (scaled <= 1 || spread == 1) && scaled * BAND_WIDTH > 1)
                band[count++] = ordered[i];
        }
        TRY(try_band(chooser, band, count));
    }
    return OK;
}

/* Makes the axes, and returns the files in the order of their centres. */
static status open_chooser(struct chooser *chooser, struct clustering_placed **out)
{
    const struct clustering_rules *rules = chooser->rules;
    const struct box whole = {{{0, 1, false}, {0, 1, false}, {0, 1, false}, {0, 1, false}}};
    struct clustering_bounds *bounds = NULL;
    ASSERT(rules->keys.count > 0 && chooser->count > 0 && chooser->count <= UINT32_MAX);
    TRY(ALLOCATE(chooser->arena, bounds, chooser->count, chooser->diag));
    TRY(ALLOCATE(chooser->arena, *out, 2 * chooser->count, chooser->diag));
    for (size_t key = 0; key < rules->keys.count; key++) {
        for (size_t i = 0; i < chooser->count; i++)
            bounds[i] =
                (struct clustering_bounds){&chooser->files[i].ranges[key], chooser->files[i].bytes};
        TRY(clustering_axis_make(rules->types[key], bounds, chooser->count, chooser->arena,
                                 chooser->diag, &chooser->axes[key]));
    }
    double unmarked = 0;
    for (size_t i = 0; i < chooser->count; i++) {
        chooser->bytes += (double)u64_max(chooser->files[i].bytes, 1);
        unmarked += chooser->files[i].spread == 0 ? (double)chooser->files[i].bytes : 0;
    }
    chooser->has_new_keys = rules->is_thorough && unmarked * 2 > chooser->bytes;
    for (size_t i = 0; i < chooser->count; i++) {
        struct clustering_file *file = &chooser->files[i];
        const struct box box = box_of(chooser, i);
        file->group = NULL;
        file->reach = reach_of(chooser, &box, (double)file->bytes);
        if (file->reach * (double)file->spread > slack)
            file->reach = slack / (double)file->spread;
        (*out)[i] =
            (struct clustering_placed){position_of(chooser, &box, &whole, NULL), (uint32_t)i};
    }
    clustering_sort(*out, *out + chooser->count, chooser->count);
    return OK;
}

static status make_room(struct chooser *chooser, uint64_t outputs)
{
    size_t points = u64_max(u64_min(outputs, OUTPUTS_MAX) * POINTS, POINTS_MIN);
    TRY(ALLOCATE(chooser->arena, chooser->points, points, chooser->diag));
    TRY(ALLOCATE(chooser->arena, chooser->placed, points, chooser->diag));
    return ALLOCATE(chooser->arena, chooser->spare, points, chooser->diag);
}

status clustering_choose(const struct clustering_rules *rules, struct clustering_file *files,
                         size_t count, struct arena *arena, struct diag *diag)
{
    struct chooser chooser = {rules, files, count, arena, diag};
    struct clustering_placed *ordered = NULL;
    bool is_taken = false;
    ASSERT(rules->target_bytes > 0 && rules->output_rows_min > 0);
    TRY(open_chooser(&chooser, &ordered));
    struct trial all = trial_of(&chooser, ordered, count);
    TRY(make_room(&chooser, all.bytes / rules->target_bytes + 1));
    /* One sort of everything gives the best layout, and costs at most twice the needed work. */
    if (rules->is_thorough && all.unsorted_bytes >= all.bytes / 2)
        TRY(take_if_worth_it(&chooser, &all, &is_taken));
    return is_taken ? OK : try_bands(&chooser, ordered, ordered + count);
}

status clustering_gains(const struct clustering_rules *rules, struct clustering_file *parts,
                        size_t count, uint64_t outputs, struct arena *arena, struct diag *diag,
                        bool *out)
{
    struct chooser chooser = {rules, parts, count, arena, diag};
    struct clustering_placed *ordered = NULL;
    TRY(open_chooser(&chooser, &ordered));
    TRY(make_room(&chooser, outputs));
    struct trial all = trial_of(&chooser, ordered, count);
    predict(&chooser, &all, u64_min(outputs, OUTPUTS_MAX));
    *out = all.reach >= all.new_reach * gain_least;
    return OK;
}

/* --- marks --- */

#define MARK_START "by-%08" PRIx32 "-"

struct str clustering_mark(const struct clustering_keys *keys, uint64_t spread, struct arena *arena)
{
    return arena_printf(arena, MARK_START "%" PRIu64, clustering_keys_hash(keys), spread);
}

uint64_t clustering_spread_of(const struct clustering_keys *keys, struct str path)
{
    char start[MARK_BYTES];
    size_t size = (size_t)snprintf(start, sizeof(start), MARK_START, clustering_keys_hash(keys));
    const char *found = memmem(path.data, path.size, start, size);
    uint64_t spread = 0;
    if (found == NULL)
        return 0;
    for (const char *at = found + size;
         at < path.data + path.size && *at >= '0' && *at <= '9' && spread <= SPREAD_MAX; at++)
        spread = spread * 10 + (uint64_t)(*at - '0');
    return spread;
}
