/* SPDX-License-Identifier: Apache-2.0 */
/*
 * workload.c - the row of workload.h. All its numbers are varints:
 *
 *   day version first_ms filtered keys loads commits conflicts count
 *   and for each reader: id count, and for each shape: its terms, scans weight measured planned
 *
 * Readers are apart: a user who may read a table can send any number of reports. Each reader has
 *     its own shapes, so none can push out those of another, or outweigh them.
 */
#include "state/catalog/maintenance/workload.h"

#include "state/catalog/maintenance/maintenance_rules_internal.h"
#include "state/catalog/rows.h"
#include "state/kv/cluster_version.h"

#include <stdlib.h>

enum {
    DAY_MS = 86400000,
    FADING_DAYS = 30,
    FORGOTTEN_DAYS = 365,
    MEASURED_MAX = 64,    /* Older measures fade, because compactions change what is planned. */
    READER_SCANS_MIN = 10 /* Readers with fewer scans count as one together. */
};
static const uint64_t count_max = UINT64_C(1) << 60;

static void add(uint64_t *to, uint64_t more)
{
    *to = u64_min(u64_min(*to, count_max) + u64_min(more, count_max), count_max);
}

static uint64_t share_of(uint64_t part, uint64_t whole)
{
    return part >= whole ? WORKLOAD_ONE : (uint64_t)((double)part / (double)whole * WORKLOAD_ONE);
}

/* --- one scan --- */

status workload_scan_of(struct catalog_context *context, uint32_t warehouse, uint64_t table,
                        const struct json *body, struct workload_shape *out)
{
    const struct json *metrics = json_get(body, "metrics");
    const struct json *columns = json_get(body, metrics != NULL ? "projected-field-ids" : "select");
    const struct json *json = NULL;
    struct catalog_scan_table rows;
    struct snapshot_totals totals;
    struct schema *schema = NULL;
    bool is_known = false;
    uint64_t bytes = 0;
    *out = (struct workload_shape){.scans = 0};
    TRY(cluster_version_reached(context->view, CLUSTER_VERSION_0_5_1, context->diag, &is_known));
    /* Engines answer count(*) from the manifests, but report all files. */
    if (!is_known || (json_is(columns, JSON_ARRAY) && json_size(columns) == 0))
        return OK;
    TRY(catalog_scan_open(context->view, context->arena, warehouse, table, context->diag, &rows));
    TRY(catalog_scan_schema(&rows, rows.current_schema_id, context->diag, &json));
    TRY(schema_parse(context->arena, json, context->diag, &schema));
    out->shape = clustering_shape_of(json_get(body, "filter"), schema);
    out->scans = WORKLOAD_ONE;
    out->weight = json_size(columns) == 0 || json_has_text(columns, STR("*"))
                      ? WORKLOAD_ONE
                      : share_of(json_size(columns), schema_field_count(schema));
    if (!json_as_u64(json_get(json_get(metrics, "total-file-size-in-bytes"), "value"), &bytes))
        return OK;
    TRY(catalog_scan_totals(&rows, json_i64_or(body, "snapshot-id", -1), context->diag, &totals));
    if (totals.bytes > 0) {
        out->measured = WORKLOAD_ONE;
        out->planned = u64_max(share_of(bytes, (uint64_t)totals.bytes), 1);
    }
    return OK;
}

/* A new shape takes the counts of the one that it replaces. Otherwise new shapes would only ever
 * replace each other. */
void workload_count(struct workload_reader *reader, const struct workload_shape *more)
{
    const uint64_t measured_max = (uint64_t)MEASURED_MAX * WORKLOAD_ONE;
    struct workload_shape *lightest = reader->shapes;
    struct workload_shape *at = reader->shapes;
    for (; at < reader->shapes + reader->count && !clustering_shape_equal(&at->shape, &more->shape);
         at++)
        lightest = at->weight < lightest->weight ? at : lightest;
    if (at == reader->shapes + WORKLOAD_SHAPES_MAX) {
        at = lightest;
        *at = (struct workload_shape){more->shape, at->scans, at->weight};
    } else if (at == reader->shapes + reader->count) {
        reader->shapes[reader->count++] = (struct workload_shape){more->shape};
    }
    add(&at->scans, more->scans);
    add(&at->weight, more->weight);
    add(&at->measured, more->measured);
    add(&at->planned, u64_min(more->planned, more->measured));
    if (at->measured > measured_max) {
        at->planned = (uint64_t)((double)at->planned / (double)at->measured * (double)measured_max);
        at->measured = measured_max;
    }
}

/* --- the row --- */

void workload_reader_encode(const struct workload_reader *reader, struct buf *out)
{
    buf_varint(out, reader->id);
    buf_varint(out, reader->count);
    for (const struct workload_shape *at = reader->shapes; at < reader->shapes + reader->count;
         at++) {
        clustering_shape_encode(&at->shape, out);
        buf_varint(out, at->scans);
        buf_varint(out, at->weight);
        buf_varint(out, at->measured);
        buf_varint(out, at->planned);
    }
}

void workload_reader_decode(struct cursor *in, struct workload_reader *out)
{
    out->id = cursor_varint(in);
    out->count = 0;
    for (uint64_t left = cursor_varint(in); left > 0 && !in->failed; left--) {
        struct workload_shape shape = {clustering_shape_decode(in)};
        shape.scans = cursor_varint(in);
        shape.weight = cursor_varint(in);
        shape.measured = cursor_varint(in);
        shape.planned = cursor_varint(in);
        workload_count(out, &shape);
    }
}

static void fade(struct workload *workload, uint64_t today)
{
    double kept = today > workload->day + FORGOTTEN_DAYS ? 0 : 1;
    for (uint64_t day = workload->day; day < today && kept > 0; day++)
        kept -= kept / FADING_DAYS;
    workload->day = u64_max(workload->day, today);
    workload->loads = (uint64_t)((double)workload->loads * kept);
    workload->commits = (uint64_t)((double)workload->commits * kept);
    workload->conflicts = (uint64_t)((double)workload->conflicts * kept);
    for (size_t i = 0; i < workload->count; i++)
        for (size_t k = 0; k < workload->readers[i].count; k++) {
            struct workload_shape *shape = &workload->readers[i].shapes[k];
            shape->scans = (uint64_t)((double)shape->scans * kept);
            shape->weight = (uint64_t)((double)shape->weight * kept);
        }
}

#define WORKLOAD_NUMBERS(of)                                                                       \
    {&(of)->day,  &(of)->version, &(of)->first_ms, &(of)->filtered,                                \
     &(of)->keys, &(of)->loads,   &(of)->commits,  &(of)->conflicts}

status workload_get(struct catalog_context *context, uint32_t warehouse, uint64_t table,
                    struct workload **out)
{
    struct key key = key_part(warehouse, KEY_TABLE, table, PART_WORKLOAD);
    struct str row;
    bool found = false;
    TRY(kv_get(context->view, key_str(&key), context->diag, &row, &found));
    *out = NULL;
    if (!found)
        return OK;
    TRY(ALLOCATE(context->arena, *out, 1, context->diag));
    uint64_t *numbers[] = WORKLOAD_NUMBERS(*out);
    struct cursor in = cursor_of(row);
    for (size_t i = 0; i < COUNTOF(numbers); i++)
        add(numbers[i], cursor_varint(&in));
    uint64_t count = cursor_varint(&in);
    for (; (*out)->count < u64_min(count, WORKLOAD_READERS_MAX + 1); (*out)->count++)
        workload_reader_decode(&in, &(*out)->readers[(*out)->count]);
    if (in.failed)
        return FAIL(context->diag, CORRUPT, "the row of a table's queries is damaged");
    fade(*out, (uint64_t)catalog_now_ms(context) / DAY_MS);
    return OK;
}

static status put(struct catalog_context *context, uint32_t warehouse, uint64_t table,
                  const struct workload *workload)
{
    struct key key = key_part(warehouse, KEY_TABLE, table, PART_WORKLOAD);
    const uint64_t *numbers[] = WORKLOAD_NUMBERS(workload);
    struct buf row = rows__buf(context);
    ASSERT(workload->count <= WORKLOAD_READERS_MAX + 1);
    for (size_t i = 0; i < COUNTOF(numbers); i++)
        buf_varint(&row, *numbers[i]);
    buf_varint(&row, workload->count);
    for (size_t i = 0; i < workload->count; i++)
        workload_reader_encode(&workload->readers[i], &row);
    return rows__put(context, &key, &row);
}

/* --- counting --- */

struct reader_sum {
    double scans, filtered, weight;
};

static struct reader_sum sum_of(const struct workload_reader *reader)
{
    struct reader_sum sum = {0, 0, 0};
    for (const struct workload_shape *at = reader->shapes; at < reader->shapes + reader->count;
         at++) {
        sum.scans += (double)at->scans / WORKLOAD_ONE;
        sum.filtered += at->shape.count > 0 ? (double)at->scans / WORKLOAD_ONE : 0;
        sum.weight += (double)at->weight / WORKLOAD_ONE;
    }
    return sum;
}

static void merge(struct workload_reader *into, const struct workload_reader *from)
{
    for (size_t i = 0; i < from->count; i++)
        workload_count(into, &from->shapes[i]);
}

/* The first reader stands for all who have no place of their own. */
static void add_reader(struct workload *workload, const struct workload_reader *news)
{
    size_t at = 0;
    workload->count = u64_max(workload->count, 1);
    while (at < workload->count && workload->readers[at].id != news->id)
        at++;
    if (at == workload->count)
        workload->readers[workload->count++] = (struct workload_reader){news->id};
    merge(&workload->readers[at], news);
    add(&workload->filtered, (uint64_t)sum_of(news).filtered);
    if (workload->count <= WORKLOAD_READERS_MAX + 1)
        return;
    size_t lightest = 1;
    for (size_t i = 2; i < workload->count; i++)
        if (sum_of(&workload->readers[i]).scans < sum_of(&workload->readers[lightest]).scans)
            lightest = i;
    merge(&workload->readers[0], &workload->readers[lightest]);
    workload->readers[lightest] = workload->readers[--workload->count];
}

static void forget_measures(struct workload *workload)
{
    for (size_t i = 0; i < workload->count; i++)
        for (size_t k = 0; k < workload->readers[i].count; k++)
            workload->readers[i].shapes[k].measured = workload->readers[i].shapes[k].planned = 0;
}

status workload_add(struct catalog_context *context, uint32_t warehouse, uint64_t table,
                    const struct workload_news *news)
{
    struct maintenance_needs needs = {.warehouse = warehouse, .table = table};
    struct workload *workload = NULL;
    struct table_header header;
    bool is_known = false;
    context->view = kv_batch_reader(context->batch);
    TRY(cluster_version_reached(context->view, CLUSTER_VERSION_0_5_1, context->diag, &is_known));
    TRY(workload_get(context, warehouse, table, &workload));
    if (!is_known || (workload == NULL && news->reader == NULL && news->conflicts == 0))
        return OK;
    TRY(table__header_get(context->view, context->arena, warehouse, table, context->diag, &header));
    TRY(maintenance__read_marks(context, &needs));
    if (workload == NULL) {
        TRY(ALLOCATE(context->arena, workload, 1, context->diag));
        workload->first_ms = (uint64_t)catalog_now_ms(context);
        workload->day = workload->first_ms / DAY_MS;
        workload->version = header.version;
    }
    add(&workload->commits, header.version - u64_min(header.version, workload->version));
    workload->version = header.version;
    add(&workload->loads, news->loads);
    add(&workload->conflicts, news->conflicts);
    if (workload->keys != needs.marks.cluster_keys)
        forget_measures(workload);
    workload->keys = needs.marks.cluster_keys;
    if (news->reader != NULL)
        add_reader(workload, news->reader);
    if (needs.marks.is_reshaping != 0)
        forget_measures(workload);
    return put(context, warehouse, table, workload);
}

/* --- sums --- */

/* Readers with few scans count as the first one, or one stray query could change the rules. */
static size_t voice_of(const struct workload *workload, size_t reader)
{
    return sum_of(&workload->readers[reader]).scans >= READER_SCANS_MIN ? reader : 0;
}

static void sum_voices(const struct workload *workload, struct reader_sum *out)
{
    for (size_t i = 0; i < workload->count; i++) {
        struct reader_sum sum = sum_of(&workload->readers[i]);
        struct reader_sum *voice = &out[voice_of(workload, i)];
        voice->scans += sum.scans;
        voice->filtered += sum.filtered;
        voice->weight += sum.weight;
    }
}

bool workload_is_shared(const struct workload *workload, int32_t field_id)
{
    struct reader_sum voices[COUNTOF(workload->readers)] = {{0, 0, 0}};
    bool uses[COUNTOF(workload->readers)] = {false};
    size_t filtering = 0;
    size_t using = 0;
    sum_voices(workload, voices);
    for (size_t i = 0; i < workload->count; i++)
        for (size_t k = 0; k < workload->readers[i].count; k++) {
            const struct workload_shape *at = &workload->readers[i].shapes[k];
            for (size_t term = 0; term < at->shape.count && at->scans >= WORKLOAD_ONE / 2; term++)
                uses[voice_of(workload, i)] |= at->shape.terms[term].field_id == field_id;
        }
    for (size_t i = 0; i < workload->count; i++) {
        filtering += voices[i].filtered >= READER_SCANS_MIN;
        using += voices[i].filtered >= READER_SCANS_MIN &&uses[i];
    }
    return using >= 2 || (using == 1 && filtering == 1);
}

/* 0: there is only one reader. */
static double second_weight(const struct reader_sum *voices, size_t count)
{
    double first = 0;
    double second = 0;
    for (size_t i = 0; i < count; i++) {
        double weight = voices[i].scans >= READER_SCANS_MIN ? voices[i].weight : 0;
        second = weight > second ? weight : second;
        second = weight > first ? first : second;
        first = weight > first ? weight : first;
    }
    return second;
}

struct tally {
    struct workload_total total;
    double measured_weight;
};

static void add_shape(struct tally *tallies, size_t *count, const struct workload_shape *shape,
                      double fairness)
{
    struct tally *at = tallies;
    double weight = (double)shape->weight / WORKLOAD_ONE;
    while (at < tallies + *count && !clustering_shape_equal(&at->total.shape, &shape->shape))
        at++;
    *count += at == tallies + *count;
    at->total.shape = shape->shape;
    at->total.scans += (double)shape->scans / WORKLOAD_ONE;
    at->total.weight += weight;
    at->total.measured += (double)shape->measured / WORKLOAD_ONE;
    at->total.fair_weight += weight * fairness;
    if (shape->measured > 0 && weight > 0) {
        at->measured_weight += weight * fairness;
        at->total.reported +=
            ((double)shape->planned / (double)shape->measured - at->total.reported) * weight *
            fairness / at->measured_weight;
    }
}

static int by_fair_weight(const void *left, const void *right)
{
    const struct workload_total *a = &((const struct tally *)left)->total;
    const struct workload_total *b = &((const struct tally *)right)->total;
    if (a->fair_weight < b->fair_weight || a->fair_weight > b->fair_weight)
        return a->fair_weight > b->fair_weight ? -1 : 1;
    return memcmp(&a->shape, &b->shape, sizeof(a->shape));
}

status workload_sum_of(const struct workload *workload, struct arena *arena, struct diag *diag,
                       struct workload_sum *out)
{
    enum { LOADS_OF_A_COMMIT = 3, LOADS_OF_A_SCAN = 2 };
    struct reader_sum voices[COUNTOF(workload->readers)] = {{0, 0, 0}};
    struct tally *tallies = NULL;
    size_t count = 0;
    memset(out, 0, sizeof(*out));
    if (workload == NULL)
        return OK;
    TRY(ALLOCATE(arena, tallies, workload->count * WORKLOAD_SHAPES_MAX + 1, diag));
    sum_voices(workload, voices);
    double most = second_weight(voices, workload->count);
    for (size_t i = 0; i < workload->count; i++) {
        double weight = voices[voice_of(workload, i)].weight;
        for (size_t k = 0; k < workload->readers[i].count; k++)
            add_shape(tallies, &count, &workload->readers[i].shapes[k],
                      most > 0 && weight > most ? most / weight : 1);
        out->scans += voices[i].scans;
        out->filtered += voices[i].filtered;
    }
    qsort(tallies, count, sizeof(*tallies), by_fair_weight);
    for (; out->count < u64_min(count, WORKLOAD_TOTALS_MAX); out->count++)
        out->totals[out->count] = tallies[out->count].total;
    out->has_unseen_readers =
        (double)workload->loads >
        (double)workload->commits * LOADS_OF_A_COMMIT + out->scans * (LOADS_OF_A_SCAN + 1);
    return OK;
}
