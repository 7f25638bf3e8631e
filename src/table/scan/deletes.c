/* SPDX-License-Identifier: Apache-2.0 */
/*
 * deletes.c - an index of delete files by path and by partition (see deletes.h).
 *
 * The index is one hash table of chains. For position deletes of one data file and for deletion
 * vectors, the key is the data file's path. For other deletes it is the partition and a letter for
 * the kind. For global equality deletes it is empty. Memory use depends on the number of delete
 * files, not of data files.
 */
#include "table/scan/deletes.h"

#include "base/hash.h"
#include "table/iceberg/data_file.h"

#include <stdlib.h>

enum { FIRST_BUCKETS = 256, KEY_BYTES_MAX = 1 << 20 };

struct chain {
    struct str key;
    uint64_t hash;
    struct scan_delete *first;
    struct chain *next;
};
struct scan_deletes {
    struct arena *arena;
    struct chain **buckets;
    size_t bucket_count;
    size_t chain_count;
    size_t count;
    bool has_paths, has_positions, has_equalities, has_globals;
    struct buf key;
    const struct schema *schema;
};

static status exhausted(struct diag *diag)
{
    return FAIL(diag, NOMEM, "could not read the delete files of a table: memory budget exhausted");
}

status scan_deletes_create(struct arena *arena, struct diag *diag, struct scan_deletes **out)
{
    struct scan_deletes *deletes = ARENA_NEW(arena, struct scan_deletes);
    if (deletes == NULL)
        return exhausted(diag);
    deletes->arena = arena;
    deletes->buckets = ARENA_ARRAY(arena, struct chain *, FIRST_BUCKETS);
    deletes->bucket_count = FIRST_BUCKETS;
    if (deletes->buckets == NULL)
        return exhausted(diag);
    buf_init(&deletes->key, arena, KEY_BYTES_MAX);
    *out = deletes;
    return OK;
}

bool scan_deletes_is_empty(const struct scan_deletes *deletes)
{
    return deletes->count == 0;
}

/* --- keys --- */

static struct str path_key(struct scan_deletes *deletes, struct str path)
{
    buf_clear(&deletes->key);
    buf_byte(&deletes->key, 'f');
    buf_str(&deletes->key, path);
    return buf_view(&deletes->key);
}

static struct str partition_key(struct scan_deletes *deletes, char kind,
                                const struct scan_spec *spec, const struct scan_slot *slots)
{
    buf_clear(&deletes->key);
    buf_byte(&deletes->key, kind);
    scan_tuple_key(spec, slots, &deletes->key);
    return buf_view(&deletes->key);
}

static struct chain *find_chain(const struct scan_deletes *deletes, struct str key)
{
    uint64_t hash = hash128(key, 0).low;
    struct chain *chain = deletes->buckets[hash % deletes->bucket_count];
    while (chain != NULL && (chain->hash != hash || !str_eq(chain->key, key)))
        chain = chain->next;
    return chain;
}

static bool grow(struct scan_deletes *deletes)
{
    size_t count = deletes->bucket_count * 4;
    struct chain **buckets = ARENA_ARRAY(deletes->arena, struct chain *, count);
    if (buckets == NULL)
        return false;
    for (size_t i = 0; i < deletes->bucket_count; i++) {
        for (struct chain *chain = deletes->buckets[i]; chain != NULL;) {
            struct chain *next = chain->next;
            chain->next = buckets[chain->hash % count];
            buckets[chain->hash % count] = chain;
            chain = next;
        }
    }
    deletes->buckets = buckets;
    deletes->bucket_count = count;
    return true;
}

static status add_to_chain(struct scan_deletes *deletes, struct str key, struct scan_delete *file,
                           struct diag *diag)
{
    struct chain *chain = find_chain(deletes, key);
    if (deletes->key.failed != STATUS_OK)
        return exhausted(diag);
    if (chain == NULL) {
        if (deletes->chain_count >= deletes->bucket_count && !grow(deletes))
            return exhausted(diag);
        chain = ARENA_NEW(deletes->arena, struct chain);
        struct str copy = arena_copy(deletes->arena, key);
        if (chain == NULL || copy.data == NULL)
            return exhausted(diag);
        *chain = (struct chain){.key = copy, .hash = hash128(key, 0).low};
        struct chain **bucket = &deletes->buckets[chain->hash % deletes->bucket_count];
        chain->next = *bucket;
        *bucket = chain;
        deletes->chain_count++;
    }
    file->next = chain->first;
    chain->first = file;
    deletes->count++;
    return OK;
}

/* --- adding --- */

static status write_json(struct scan_deletes *deletes, const struct manifest_entry *entry,
                         const struct scan_spec *spec, const struct scan_slot *slots,
                         struct diag *diag, struct str *out)
{
    struct buf json;
    buf_init(&json, deletes->arena, KEY_BYTES_MAX);
    scan_file_write(entry, spec, slots, &json);
    buf_byte(&json, '}');
    TRY(buf_finish(&json, "a delete file", diag));
    *out = buf_view(&json);
    return OK;
}

/* Finds the path of the only data file that the deletes apply to, or bounds of the paths. */
static status read_paths(struct scan_deletes *deletes, const struct manifest_entry *entry,
                         struct scan_delete *file, struct str *out_path, struct diag *diag)
{
    struct scan_metric metrics[] = {{.id = DATA_FILE_PATH_ID}, {.id = DATA_FILE_PATH_OTHER_ID}};
    *out_path = entry->referenced_data_file;
    if (out_path->data != NULL)
        return OK;
    scan_metrics_read(entry, metrics, COUNTOF(metrics));
    const struct scan_metric paths = metrics[metrics[0].has_lower ? 0 : 1];
    if (!paths.has_lower || !paths.has_upper)
        return OK;
    if (str_eq(paths.lower, paths.upper)) {
        *out_path = paths.lower;
        return OK;
    }
    file->path_lower = arena_copy(deletes->arena, paths.lower);
    file->path_upper = arena_copy(deletes->arena, paths.upper);
    return file->path_lower.data == NULL || file->path_upper.data == NULL ? exhausted(diag) : OK;
}

static status add_position(struct scan_deletes *deletes, const struct manifest_entry *entry,
                           const struct scan_spec *spec, const struct scan_slot *slots,
                           struct scan_delete *file, struct diag *diag)
{
    struct str path;
    TRY(read_paths(deletes, entry, file, &path, diag));
    if (path.data != NULL) {
        deletes->has_paths = true;
        return add_to_chain(deletes, path_key(deletes, path), file, diag);
    }
    deletes->has_positions = true;
    return add_to_chain(deletes, partition_key(deletes, 'p', spec, slots), file, diag);
}

static bool copy_bound(struct arena *arena, bool has, struct str *bound)
{
    if (has)
        *bound = arena_copy(arena, *bound);
    return !has || bound->data != NULL;
}

static int compare_ids(const void *a, const void *b)
{
    int32_t left = ((const struct scan_metric *)a)->id;
    int32_t right = ((const struct scan_metric *)b)->id;
    return (left > right) - (left < right);
}

/* Reads the metrics of the equality columns. They rule out data files without equal rows. */
static status read_equality(struct scan_deletes *deletes, const struct manifest_entry *entry,
                            struct scan_delete *file, struct diag *diag)
{
    enum { COLUMNS_MAX = 32 };
    struct scan_metric metrics[COLUMNS_MAX];
    struct avro_flat flat;
    struct avro_datum id;
    size_t width = 0;
    size_t count = 0;
    avro_flat_open(&flat, &entry->equality_ids);
    while (avro_flat_next(&flat, &id, 1, &width))
        if (count < COLUMNS_MAX && width == 1 && id.i64 > 0 && id.i64 <= INT32_MAX)
            metrics[count++] = (struct scan_metric){.id = (int32_t)id.i64};
    if (count > 1)
        qsort(metrics, count, sizeof(*metrics), compare_ids);
    scan_metrics_read(entry, metrics, count);
    file->metrics = ARENA_ARRAY(deletes->arena, struct scan_metric, count + 1);
    if (file->metrics == NULL)
        return exhausted(diag);
    for (size_t i = 0; i < count; i++) {
        file->metrics[i] = metrics[i];
        if (!copy_bound(deletes->arena, metrics[i].has_lower, &file->metrics[i].lower) ||
            !copy_bound(deletes->arena, metrics[i].has_upper, &file->metrics[i].upper))
            return exhausted(diag);
    }
    file->metric_count = count;
    return OK;
}

static status add_equality(struct scan_deletes *deletes, const struct manifest_entry *entry,
                           const struct scan_spec *spec, const struct scan_slot *slots,
                           struct scan_delete *file, struct diag *diag)
{
    TRY(read_equality(deletes, entry, file, diag));
    if (!spec->is_partitioned) {
        deletes->has_globals = true;
        return add_to_chain(deletes, STR("g"), file, diag);
    }
    deletes->has_equalities = true;
    return add_to_chain(deletes, partition_key(deletes, 'e', spec, slots), file, diag);
}

status scan_deletes_add(struct scan_deletes *deletes, const struct manifest_entry *entry,
                        const struct scan_spec *spec, const struct scan_slot *slots,
                        const struct schema *schema, struct diag *diag)
{
    struct scan_delete *file = ARENA_NEW(deletes->arena, struct scan_delete);
    if (file == NULL)
        return exhausted(diag);
    deletes->schema = schema;
    file->index = deletes->count;
    file->content = entry->content;
    file->is_vector = entry->has_content_offset || str_eq_nocase(entry->format, STR("puffin"));
    file->sequence_number = entry->sequence_number;
    TRY(write_json(deletes, entry, spec, slots, diag, &file->json));
    if (entry->content == MANIFEST_FILE_EQUALITY_DELETES)
        return add_equality(deletes, entry, spec, slots, file, diag);
    return add_position(deletes, entry, spec, slots, file, diag);
}

/* --- finding --- */

struct finder {
    struct scan_deletes *deletes;
    const struct manifest_entry *data;
    int64_t sequence_number;
    struct scan_delete **out;
    size_t capacity;
    size_t count;
};

static void take(struct finder *finder, struct scan_delete *file)
{
    if (finder->count < finder->capacity)
        finder->out[finder->count] = file;
    finder->count++;
}

static void find_positions(struct finder *finder, struct str key)
{
    const struct chain *chain = find_chain(finder->deletes, key);
    struct str path = finder->data->path;
    for (struct scan_delete *file = chain == NULL ? NULL : chain->first; file != NULL;
         file = file->next) {
        bool outside = file->path_lower.data != NULL &&
                       (str_cmp(path, file->path_lower) < 0 || str_cmp(path, file->path_upper) > 0);
        if (file->sequence_number >= finder->sequence_number && !outside)
            take(finder, file);
    }
}

/* A deletion vector has all deleted positions of its data file. So other position deletes are
 * ignored. */
static bool find_by_path(struct finder *finder)
{
    struct str key = path_key(finder->deletes, finder->data->path);
    const struct chain *chain = find_chain(finder->deletes, key);
    struct scan_delete *vector = NULL;
    for (struct scan_delete *file = chain == NULL ? NULL : chain->first; file != NULL;
         file = file->next)
        if (file->content == MANIFEST_FILE_POSITION_DELETES && file->is_vector &&
            file->sequence_number >= finder->sequence_number &&
            (vector == NULL || vector->sequence_number < file->sequence_number))
            vector = file;
    if (vector != NULL)
        take(finder, vector);
    else
        find_positions(finder, key);
    return vector != NULL;
}

/* Whether the data file may have a row equal to a deleted one, judged by one column. */
static bool column_meets(const struct scan_deletes *deletes, const struct scan_metric *deleted,
                         const struct manifest_entry *data)
{
    const struct schema_field *field = schema_field_by_id(deletes->schema, deleted->id);
    struct scan_metric metric = {.id = deleted->id};
    struct scan_range left;
    struct scan_range right;
    if (field == NULL || !field->is_primitive)
        return true;
    scan_metrics_read(data, &metric, 1);
    struct lake_type type = lake_type_of(field);
    scan_metric_range(deleted, type, &left);
    scan_metric_range(&metric, type, &right);
    if (left.may_null && right.may_null)
        return true;
    if (!left.may_value || !right.may_value)
        return false;
    if (left.may_nan && right.may_nan)
        return true;
    if (!left.has_lower || !left.has_upper || !right.has_lower || !right.has_upper)
        return true;
    return lake_value_compare(type, &left.lower, &right.upper) <= 0 &&
           lake_value_compare(type, &right.lower, &left.upper) <= 0;
}

static void find_equalities(struct finder *finder, struct str key)
{
    const struct chain *chain = find_chain(finder->deletes, key);
    for (struct scan_delete *file = chain == NULL ? NULL : chain->first; file != NULL;
         file = file->next) {
        bool meets = file->sequence_number > finder->sequence_number;
        for (size_t i = 0; i < file->metric_count && meets; i++)
            meets = column_meets(finder->deletes, &file->metrics[i], finder->data);
        if (meets)
            take(finder, file);
    }
}

size_t scan_deletes_find(struct scan_deletes *deletes, const struct manifest_entry *data,
                         int64_t sequence_number, const struct scan_spec *spec,
                         const struct scan_slot *slots, struct scan_delete **out, size_t capacity)
{
    struct finder finder = {.deletes = deletes,
                            .data = data,
                            .sequence_number = sequence_number,
                            .out = out,
                            .capacity = capacity};
    bool has_vector = deletes->has_paths && find_by_path(&finder);
    if (deletes->has_positions && !has_vector)
        find_positions(&finder, partition_key(deletes, 'p', spec, slots));
    if (deletes->has_equalities)
        find_equalities(&finder, partition_key(deletes, 'e', spec, slots));
    if (deletes->has_globals)
        find_equalities(&finder, STR("g"));
    return finder.count;
}
