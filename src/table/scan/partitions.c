/* SPDX-License-Identifier: Apache-2.0 */
/*
 * partitions.c - keeps a set of partitions, and tells which manifests may list their files.
 *
 * Each spec has a box: the ranges of all its partitions in the set. Most manifests of a large table
 * lie outside of it, and are ruled out without a look at each partition.
 */
#include "table/scan/partitions.h"

#include "base/base64.h"

enum { KEY_BYTES_MAX = 1 << 20, SCRATCH_BYTES_MAX = 16 << 20 };

struct scan_box {
    int32_t spec_id;
    struct scan_range *ranges;
    bool is_open; /* some value does not have its field's type, so the ranges say nothing */
    struct scan_box *next;
};

static status exhausted(struct diag *diag)
{
    return FAIL(diag, NOMEM, "the table has more partitions than the memory of this work can hold");
}

struct scan_partition *scan_partitions_find(const struct scan_partitions *set, struct hash128 id)
{
    struct scan_partition *at = set->count == 0 ? NULL : set->buckets[id.low % set->capacity];
    while (at != NULL && (at->id.low != id.low || at->id.high != id.high))
        at = at->next;
    return at;
}

/* --- boxes --- */

static struct scan_box *find_box(const struct scan_partitions *set, int32_t spec_id)
{
    struct scan_box *box = set->boxes;
    while (box != NULL && box->spec_id != spec_id)
        box = box->next;
    return box;
}

static void widen(struct scan_range *range, struct lake_type type, const struct lake_value *value)
{
    range->may_value = true;
    if (lake_value_is_nan(type, value)) {
        range->may_nan = true;
        return;
    }
    if (!range->has_lower || lake_value_compare(type, value, &range->lower) < 0)
        range->lower = *value;
    if (!range->has_upper || lake_value_compare(type, value, &range->upper) > 0)
        range->upper = *value;
    range->has_lower = range->has_upper = true;
}

static bool add_to_box(struct scan_partitions *set, const struct scan_partition *partition)
{
    const struct scan_spec *spec = partition->spec;
    struct scan_box *box = find_box(set, spec->id);
    if (box == NULL) {
        struct scan_range *ranges =
            ARENA_ARRAY(set->arena, struct scan_range, spec->part_count + 1);
        box = ARENA_NEW(set->arena, struct scan_box);
        if (box == NULL || ranges == NULL)
            return false;
        *box = (struct scan_box){.spec_id = spec->id, .ranges = ranges, .next = set->boxes};
        set->boxes = box;
    }
    for (size_t i = 0; i < spec->part_count; i++) {
        struct scan_slot slot;
        scan_slot_set(&spec->parts[i], &partition->values[i], &slot);
        box->ranges[i].may_null |= slot.is_null;
        if (slot.known && !slot.is_null)
            widen(&box->ranges[i], spec->parts[i].type, &slot.value);
        box->is_open |= spec->parts[i].known && (!slot.known || box->ranges[i].may_nan);
    }
    return true;
}

static bool may_have(const struct scan_partition *partition, const struct scan_range *ranges,
                     size_t count)
{
    ASSERT(count <= partition->count);
    for (size_t i = 0; i < count; i++) {
        struct scan_spec one = {.parts = &partition->spec->parts[i], .part_count = 1};
        struct scan_slot slot;
        scan_slot_set(one.parts, &partition->values[i], &slot);
        if (!scan_ranges_may_have(&one, &ranges[i], 1, &slot))
            return false;
    }
    return true;
}

bool scan_partitions_may_list(const struct scan_partitions *set, const struct scan_spec *spec,
                              const struct scan_range *ranges, size_t range_count)
{
    const struct scan_box *box = find_box(set, spec->id);
    if (box == NULL || (!box->is_open && !scan_ranges_meet(spec, box->ranges, ranges, range_count)))
        return false;
    for (size_t i = 0; i < set->count; i++)
        if (set->items[i]->spec->id == spec->id && may_have(set->items[i], ranges, range_count))
            return true;
    return false;
}

/* --- adding --- */

static void link_in(struct scan_partitions *set, struct scan_partition *partition)
{
    struct scan_partition **bucket = &set->buckets[partition->id.low % set->capacity];
    partition->next = *bucket;
    *bucket = partition;
}

static bool make_room(struct scan_partitions *set)
{
    size_t capacity = set->capacity;
    if (set->count < capacity)
        return true;
    if (!ARENA_GROW(set->arena, set->items, set->count, capacity))
        return false;
    struct scan_partition **buckets = ARENA_ARRAY(set->arena, struct scan_partition *, capacity);
    if (buckets == NULL)
        return false;
    set->buckets = buckets;
    set->capacity = capacity;
    for (size_t i = 0; i < set->count; i++)
        link_in(set, set->items[i]);
    return true;
}

/* `like` has its values in the set's arena, but not yet their bytes. */
static status insert(struct scan_partitions *set, struct scan_partition like, struct diag *diag,
                     struct scan_partition **out)
{
    struct scan_partition *made = ARENA_NEW(set->arena, struct scan_partition);
    ASSERT(like.count == like.spec->part_count && scan_partitions_find(set, like.id) == NULL);
    like.key = arena_copy(set->arena, like.key);
    if (made == NULL || like.key.data == NULL || !make_room(set))
        return exhausted(diag);
    for (struct avro_datum *value = like.values; value < like.values + like.count; value++) {
        if (value->kind != AVRO_DATUM_BYTES)
            continue;
        value->bytes = arena_copy(set->arena, value->bytes);
        if (value->bytes.data == NULL)
            return exhausted(diag);
    }
    *made = like;
    if (!add_to_box(set, made))
        return exhausted(diag);
    ASSERT(set->count < set->capacity);
    made->index = set->count;
    link_in(set, made);
    *out = set->items[set->count++] = made;
    return OK;
}

status scan_partitions_add(struct scan_partitions *set, const struct scan_file *file,
                           struct diag *diag, struct scan_partition **out)
{
    struct scan_partition like = {.spec = file->spec,
                                  .key = file->key,
                                  .count = file->spec->part_count,
                                  .id = file->partition};
    *out = scan_partitions_find(set, like.id);
    if (*out != NULL)
        return OK;
    like.values = ARENA_ARRAY(set->arena, struct avro_datum, u64_max(like.count, 1));
    if (like.values == NULL)
        return exhausted(diag);
    for (size_t i = 0; i < like.count; i++)
        like.values[i] = file->slots[i].datum;
    return insert(set, like, diag, out);
}

status scan_partitions_copy(struct scan_partitions *set, const struct scan_partition *partition,
                            struct diag *diag, struct scan_partition **out)
{
    struct scan_partition like = *partition;
    *out = scan_partitions_find(set, like.id);
    if (*out != NULL)
        return OK;
    like.values = ARENA_ARRAY(set->arena, struct avro_datum, u64_max(like.count, 1));
    if (like.values == NULL)
        return exhausted(diag);
    memcpy(like.values, partition->values, like.count * sizeof *like.values);
    return insert(set, like, diag, out);
}

/* --- as text --- */

static void write_value(const struct avro_datum *value, struct arena *scratch,
                        struct json_writer *w)
{
    struct str text;
    int64_t bits;
    switch (value->kind) {
    case AVRO_DATUM_NULL: jw_null(w); return;
    case AVRO_DATUM_I64: jw_i64(w, value->i64); return;
    case AVRO_DATUM_F64:
        memcpy(&bits, &value->f64, sizeof bits);
        jw_object(w);
        jw_put_i64(w, "bits", bits);
        jw_end(w);
        return;
    case AVRO_DATUM_BYTES:
        text = base64_encode(scratch, value->bytes.data, value->bytes.size);
        if (text.data == NULL)
            w->buf->failed = STATUS_NOMEM;
        jw_str(w, text);
        return;
    }
}

void scan_partition_write(const struct scan_partition *partition, struct arena *scratch,
                          struct json_writer *w)
{
    jw_array(w);
    jw_i64(w, partition->spec->id);
    for (size_t i = 0; i < partition->count; i++)
        write_value(&partition->values[i], scratch, w);
    jw_end(w);
}

static status read_value(const struct json *json, struct arena *scratch, struct diag *diag,
                         struct avro_datum *out)
{
    struct str text;
    int64_t bits;
    if (json_as_str(json, &text)) {
        out->kind = AVRO_DATUM_BYTES;
        return base64_decode(scratch, text, diag, &out->bytes);
    }
    if (json_as_i64(json_get(json, "bits"), &bits)) {
        out->kind = AVRO_DATUM_F64;
        memcpy(&out->f64, &bits, sizeof bits);
        return OK;
    }
    out->kind = json_as_i64(json, &out->i64) ? AVRO_DATUM_I64 : AVRO_DATUM_NULL;
    return out->kind == AVRO_DATUM_I64 || json_is_null(json)
               ? OK
               : FAIL(diag, ILLEGAL_ARGUMENT, "a partition has a value of an unknown form");
}

static status read_one(struct scan_partitions *set, const struct json *json,
                       const struct scan_specs *specs, struct arena *scratch, struct diag *diag)
{
    struct scan_file file = {.spec = NULL};
    struct scan_partition *added;
    struct buf key;
    int32_t id = -1;
    (void)json_as_i32(json_at(json, 0), &id);
    TRY(scan_specs_find(specs, id, diag, &file.spec));
    const struct scan_spec *spec = file.spec;
    struct scan_slot *slots = ARENA_ARRAY(scratch, struct scan_slot, spec->part_count + 1);
    if (slots == NULL)
        return exhausted(diag);
    if (json_size(json) != spec->part_count + 1)
        return FAIL(diag, ILLEGAL_ARGUMENT, "a partition of the spec %d needs %zu values", id,
                    spec->part_count);
    for (size_t i = 0; i < spec->part_count; i++) {
        struct avro_datum value = {.id = spec->parts[i].field_id};
        TRY(read_value(json_at(json, i + 1), scratch, diag, &value));
        scan_slot_set(&spec->parts[i], &value, &slots[i]);
    }
    buf_init(&key, scratch, KEY_BYTES_MAX);
    scan_tuple_key(spec, slots, &key);
    TRY(buf_finish(&key, "a partition", diag));
    file.slots = slots;
    file.key = buf_view(&key);
    file.partition = hash128(file.key, 0);
    return scan_partitions_add(set, &file, diag, &added);
}

status scan_partitions_read(struct scan_partitions *set, const struct json *list,
                            const struct scan_specs *specs, struct diag *diag)
{
    struct json_iter iter = json_iter(list);
    const struct json *item;
    struct arena scratch;
    status result = OK;
    if (!json_is(list, JSON_ARRAY))
        return FAIL(diag, ILLEGAL_ARGUMENT, "partitions must be an array");
    arena_init(&scratch, set->arena->allocator, SCRATCH_BYTES_MAX);
    while (is_ok(result) && json_next(&iter, NULL, &item)) {
        arena_rewind(&scratch, KEY_BYTES_MAX);
        result = read_one(set, item, specs, &scratch, diag);
    }
    arena_deinit(&scratch);
    return result;
}

void scan_partition_name(const struct scan_partition *partition, struct buf *out)
{
    for (size_t i = 0; i < partition->count; i++) {
        const struct scan_part *part = &partition->spec->parts[i];
        struct scan_slot slot;
        scan_slot_set(part, &partition->values[i], &slot);
        buf_printf(out, "%s%.*s=", i > 0 ? "/" : "", STR_ARG(part->name));
        if (slot.known && !slot.is_null)
            lake_value_write(part->type, &slot.value, out);
        else
            lake_datum_write(&slot.datum, out);
    }
}
