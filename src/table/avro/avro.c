/* SPDX-License-Identifier: Apache-2.0 */
/*
 * avro.c - reads the container: header, blocks, and the values that a plan selects.
 *
 * File: "Obj" 1, metadata (map of bytes), sync marker (16 bytes), then blocks: number of records,
 * number of bytes (both zigzag varints), the bytes, the sync marker again. A record is the values
 * of its fields, one after the other. They can only be read with the schema.
 *
 * I1  Every read goes through a cursor; a cursor that failed reads zeros and is checked once per
 *     record.
 * I2  The size of a block bounds the steps for reading it, though values may have no bytes at all.
 * I3  A block's records use up its bytes exactly.
 */
#include "table/avro/avro_internal.h"

enum {
    SYNC_BYTES = 16,
    STEPS_PER_BYTE = AVRO_DEPTH_MAX, /* a byte may be nested in so many records */
    STEPS_FREE = 1 << 16,
    BLOCK_ARENA_BYTES_MAX = INT32_MAX,
    BLOCK_ARENA_BYTES_KEPT = 4 << 20 /* kept from one block to the next */
};

struct avro_reader {
    struct str bytes;   /* the whole file */
    struct cursor file; /* after the last block that was read */
    uint64_t block_offset;
    uint64_t consumed; /* records of the block */
    struct str metadata;
    struct str sync;
    enum avro_codec codec;
    const struct avro_type *type;
    struct avro_plan *plan;
    const struct avro_want *wants;
    size_t want_count;
    struct arena block_arena;
    struct cursor block;
    uint64_t left;             /* records of the block */
    uint64_t steps;            /* left for this block */
    struct avro_value *values; /* of the current record; the caller's */
    struct avro_span *spans;   /* the same; NULL unless the file is edited */
};

static status wrong(struct diag *diag, const char *why)
{
    return FAIL(diag, INVALID, "an Avro file is damaged: %s", why);
}

static inline struct str read_bytes(struct cursor *at)
{
    int64_t size = avro__read_long(at);
    if (size < 0)
        at->failed = true;
    return size < 0 ? STR("") : cursor_bytes(at, (uint64_t)size);
}

/* --- skipping --- */

static void skip_value(struct avro_reader *reader, const struct avro_type *type, uint32_t depth);

/* Skips the pairs whose key has one byte, whose value or size has at most eight, and which end well
 * before the block does. Returns their number. */
static int64_t skip_usual_pairs(struct cursor *cursor, bool has_bytes, int64_t count)
{
    enum { PAIR_BYTES_MAX = 2 + 63 };
    const unsigned char *at = cursor->at;
    int64_t done = 0;
    for (; done < count && cursor->end - at >= PAIR_BYTES_MAX && at[0] < 0x80; done++) {
        uint64_t word;
        memcpy(&word, at + 1, sizeof(word));
        uint64_t ends = ~word & UINT64_C(0x8080808080808080);
        if (has_bytes ? (word & 0x81) != 0 : ends == 0)
            break;
        at += 2 + (has_bytes ? at[1] / 2U : (unsigned)__builtin_ctzll(ends) / 8);
    }
    cursor->at = at;
    return done;
}

/* A fast path for Iceberg's maps, which are most of the skipped data: arrays of a number with a
 * number or bytes. False: the element is something else. */
static bool skip_pairs(struct avro_reader *reader, const struct avro_type *element, int64_t count)
{
    struct cursor *at = &reader->block;
    if (element->kind != AVRO_RECORD || element->part_count != 2 ||
        (uint64_t)count > reader->steps / 3)
        return false;
    enum avro_kind key = element->parts[0].type->kind;
    enum avro_kind value = element->parts[1].type->kind;
    if ((key != AVRO_INT && key != AVRO_LONG) || (value != AVRO_LONG && value != AVRO_BYTES))
        return false;
    reader->steps -= (uint64_t)count * 3;
    for (int64_t i = 0; !at->failed; i++) {
        i += skip_usual_pairs(at, value == AVRO_BYTES, count - i);
        if (i == count)
            break;
        (void)avro__read_long(at);
        if (value == AVRO_BYTES)
            (void)read_bytes(at);
        else
            (void)avro__read_long(at);
    }
    return true;
}

/* Items come in runs: a count, then so many items. After a negative count comes the size of the
 * run in bytes. */
static void skip_items(struct avro_reader *reader, const struct avro_type *type, uint32_t depth)
{
    struct cursor *at = &reader->block;
    while (!at->failed) {
        int64_t count = avro__read_long(at);
        if (count == 0)
            return;
        if (count < 0) {
            (void)read_bytes(at);
            continue;
        }
        if (type->kind == AVRO_ARRAY && skip_pairs(reader, type->parts[0].type, count))
            continue;
        for (int64_t i = 0; i < count && !at->failed; i++) {
            if (type->kind == AVRO_MAP)
                (void)read_bytes(at);
            skip_value(reader, type->parts[0].type, depth);
        }
    }
}

/* Reads which branch of a union follows; NULL: there is no such branch. */
static inline const struct avro_type *read_branch(struct avro_reader *reader,
                                                  const struct avro_type *type, size_t *out_index)
{
    int64_t index = avro__read_long(&reader->block);
    if (index < 0 || (uint64_t)index >= type->part_count)
        reader->block.failed = true;
    if (reader->block.failed)
        return NULL;
    *out_index = (size_t)index;
    return type->parts[index].type;
}

static void skip_parts(struct avro_reader *reader, const struct avro_type *type, uint32_t depth)
{
    size_t index;
    if (type->kind == AVRO_UNION) {
        const struct avro_type *branch = read_branch(reader, type, &index);
        if (branch != NULL)
            skip_value(reader, branch, depth);
        return;
    }
    for (size_t i = 0; i < type->part_count && !reader->block.failed; i++)
        skip_value(reader, type->parts[i].type, depth);
}

/* Counts the value as a step. Too many steps or too deep nesting fail like missing bytes. */
static inline bool step(struct avro_reader *reader, uint32_t depth)
{
    if (reader->steps == 0 || depth == AVRO_DEPTH_MAX)
        reader->block.failed = true;
    else
        reader->steps--;
    return !reader->block.failed;
}

static void skip_value(struct avro_reader *reader, const struct avro_type *type, uint32_t depth)
{
    struct cursor *at = &reader->block;
    if (!step(reader, depth))
        return;
    switch (type->kind) {
    case AVRO_NULL: break;
    case AVRO_BOOLEAN: (void)cursor_u8(at); break;
    case AVRO_INT:
    case AVRO_LONG:
    case AVRO_ENUM: (void)avro__read_long(at); break;
    case AVRO_FLOAT: (void)cursor_bytes(at, sizeof(float)); break;
    case AVRO_DOUBLE: (void)cursor_bytes(at, sizeof(double)); break;
    case AVRO_BYTES:
    case AVRO_STRING: (void)read_bytes(at); break;
    case AVRO_FIXED: (void)cursor_bytes(at, type->size); break;
    case AVRO_ARRAY:
    case AVRO_MAP: skip_items(reader, type, depth + 1); break;
    case AVRO_RECORD:
    case AVRO_UNION: skip_parts(reader, type, depth + 1); break;
    }
}

/* --- reading by plan --- */

/* Keeps the bytes of a value that is taken apart later. Skipping the value checks it. */
static void keep_any(struct avro_reader *reader, const struct avro_type *type,
                     struct avro_value *value, uint32_t depth)
{
    const unsigned char *start = reader->block.at;
    skip_value(reader, type, depth);
    value->bytes = (struct str){(const char *)start, (size_t)(reader->block.at - start)};
    value->type = type;
}

static void keep_value(struct avro_reader *reader, const struct avro_plan *plan, uint32_t depth)
{
    struct avro_value *value = &reader->values[plan->slot];
    enum avro_kind kind = plan->type->kind;
    value->found = true;
    if (reader->wants[plan->slot].kind == AVRO_WANT_ANY) {
        keep_any(reader, plan->type, value, depth);
        return;
    }
    if (kind == AVRO_STRING || kind == AVRO_BYTES) {
        value->bytes = read_bytes(&reader->block);
        return;
    }
    value->i64 = avro__read_long(&reader->block);
    if (kind == AVRO_INT && (value->i64 < INT32_MIN || value->i64 > INT32_MAX))
        reader->block.failed = true;
}

static void read_value(struct avro_reader *reader, const struct avro_type *type,
                       const struct avro_plan *plan, uint32_t depth)
{
    const unsigned char *begin = reader->block.at;
    size_t index = 0;
    if (plan == NULL) {
        skip_value(reader, type, depth);
        return;
    }
    if (!step(reader, depth))
        return;
    if (plan->slot != AVRO_NO_SLOT) {
        keep_value(reader, plan, depth);
        if (reader->spans != NULL)
            reader->spans[plan->slot] =
                (struct avro_span){begin, reader->block.at, begin, NULL, type->kind};
    } else if (type->kind == AVRO_UNION) {
        const struct avro_type *branch = read_branch(reader, type, &index);
        const struct avro_plan *inner = plan->parts[index];
        if (branch == NULL)
            return;
        read_value(reader, branch, inner, depth + 1);
        if (reader->spans != NULL && inner != NULL && inner->slot != AVRO_NO_SLOT) {
            reader->spans[inner->slot].branch = begin;
            reader->spans[inner->slot].choices = type;
        }
    } else {
        for (size_t i = 0; i < type->part_count && !reader->block.failed; i++)
            read_value(reader, type->parts[i].type, plan->parts[i], depth + 1);
    }
}

/* --- blocks --- */

static status next_block(struct avro_reader *reader, struct diag *diag)
{
    uint64_t offset = reader->bytes.size - cursor_left(&reader->file);
    int64_t count = avro__read_long(&reader->file);
    struct str packed = read_bytes(&reader->file);
    struct str sync = cursor_bytes(&reader->file, SYNC_BYTES);
    struct str bytes;
    if (reader->file.failed || count < 0)
        return wrong(diag, "a block's header is not valid, or the file ends early");
    if (!str_eq(sync, reader->sync))
        return wrong(diag, "a sync marker is not where a block ends");
    arena_rewind(&reader->block_arena, BLOCK_ARENA_BYTES_KEPT);
    TRY(avro__unpack(reader->codec, &reader->block_arena, packed, diag, &bytes));
    reader->block = cursor_of(bytes);
    reader->block_offset = offset;
    reader->consumed = 0;
    reader->left = (uint64_t)count;
    reader->steps = (uint64_t)bytes.size * STEPS_PER_BYTE + STEPS_FREE;
    return OK;
}

static status check_record(const struct avro_reader *reader, struct diag *diag)
{
    if (reader->block.failed)
        return wrong(diag, "a record does not fit its schema");
    if (reader->left == 0 && cursor_left(&reader->block) > 0)
        return wrong(diag, "bytes follow the last record of a block");
    for (size_t i = 0; i < reader->want_count; i++)
        if (reader->wants[i].required && !reader->values[i].found)
            return FAIL(diag, INVALID, "field %d of an Avro record is required, but null",
                        reader->wants[i].path[reader->wants[i].depth - 1]);
    return OK;
}

static status find_record(struct avro_reader *reader, struct diag *diag)
{
    while (reader->left == 0 && cursor_left(&reader->file) > 0) {
        TRY(next_block(reader, diag));
        if (reader->left == 0 && cursor_left(&reader->block) > 0)
            return wrong(diag, "a block without records has bytes");
    }
    return OK;
}

status avro_next(struct avro_reader *reader, struct diag *diag, struct avro_value *values,
                 bool *out_found)
{
    TRY(find_record(reader, diag));
    *out_found = reader->left > 0;
    if (reader->left == 0)
        return OK;
    reader->left--;
    reader->consumed++;
    memset(values, 0, sizeof(*values) * reader->want_count);
    reader->values = values;
    read_value(reader, reader->type, reader->plan, 0);
    return check_record(reader, diag);
}

status avro__next_spans(struct avro_reader *reader, struct diag *diag, struct avro_value *values,
                        struct avro_span *spans, struct avro_span *out_record, bool *out_found)
{
    TRY(find_record(reader, diag));
    reader->spans = spans;
    out_record->begin = reader->block.at;
    TRY(avro_next(reader, diag, values, out_found));
    out_record->end = reader->block.at;
    return OK;
}

status avro__first_record(struct avro_reader *reader, struct diag *diag,
                          const struct avro_type **out_type, struct cursor *out)
{
    TRY(next_block(reader, diag));
    *out_type = reader->type;
    *out = reader->block;
    return reader->left > 0 ? OK : wrong(diag, "it begins with a block without records");
}

struct avro_position avro_tell(const struct avro_reader *reader)
{
    if (reader->left == 0)
        return (struct avro_position){reader->bytes.size - cursor_left(&reader->file), 0};
    return (struct avro_position){reader->block_offset, reader->consumed};
}

bool avro_at_end(const struct avro_reader *reader)
{
    return reader->left == 0 && cursor_left(&reader->file) == 0;
}

status avro_seek(struct avro_reader *reader, struct avro_position position, struct diag *diag)
{
    uint64_t first = reader->bytes.size - cursor_left(&reader->file);
    uint64_t offset = position.block_offset;
    ASSERT(reader->left == 0);
    /* A sync marker comes before every block: the header's or that of the block before. */
    if (offset < first || offset > reader->bytes.size ||
        !str_eq(str_slice(reader->bytes, (size_t)offset - SYNC_BYTES, (size_t)offset),
                reader->sync))
        return wrong(diag, "no block begins at a position that was asked for");
    reader->file = cursor_of(str_from_pos(reader->bytes, (size_t)offset));
    if (position.record == 0)
        return OK;
    if (cursor_left(&reader->file) > 0)
        TRY(next_block(reader, diag));
    for (; position.record > 0 && reader->left > 0; position.record--) {
        reader->left--;
        reader->consumed++;
        skip_value(reader, reader->type, 0);
    }
    return position.record > 0 || reader->block.failed
               ? wrong(diag, "no record begins at a position that was asked for")
               : OK;
}

/* --- the header --- */

struct metadata_iter {
    struct cursor at;
    uint64_t left; /* entries of the run */
};

/* False at the end, or when the cursor failed. */
static bool next_metadata(struct metadata_iter *iter, struct str *out_key, struct str *out_value)
{
    if (iter->left == 0) {
        int64_t count = avro__read_long(&iter->at);
        if (count < 0)
            (void)avro__read_long(&iter->at);
        iter->left = count < 0 ? 0 - (uint64_t)count : (uint64_t)count;
    }
    if (iter->left == 0)
        return false;
    iter->left--;
    *out_key = read_bytes(&iter->at);
    *out_value = read_bytes(&iter->at);
    return !iter->at.failed;
}

bool avro_metadata(const struct avro_reader *reader, struct str key, struct str *out)
{
    struct metadata_iter iter = {.at = cursor_of(reader->metadata)};
    struct str name;
    struct str value;
    while (next_metadata(&iter, &name, &value)) {
        if (str_eq(name, key)) {
            *out = value;
            return true;
        }
    }
    return false;
}

void avro__begin_like(const struct avro_reader *reader, struct arena *arena, size_t size_max,
                      struct avro_writer *writer)
{
    struct metadata_iter iter = {.at = cursor_of(reader->metadata)};
    struct str name, value = STR("");
    (void)avro_metadata(reader, STR("avro.schema"), &value);
    avro_writer_init(writer, arena, size_max, (const unsigned char *)reader->sync.data, value);
    while (next_metadata(&iter, &name, &value)) {
        if (str_is(name, "avro.schema") || str_is(name, "avro.codec"))
            continue;
        avro_put_long(&writer->file, 1);
        avro_put_bytes(&writer->file, name);
        avro_put_bytes(&writer->file, value);
    }
    avro_writer_begin(writer);
}

static status read_header(struct avro_reader *reader, struct str file, struct diag *diag)
{
    static const char magic[] = {'O', 'b', 'j', 1};
    struct metadata_iter iter = {.at = cursor_of(file)};
    struct str ignored_key;
    struct str ignored_value;
    if (!str_eq(cursor_bytes(&iter.at, sizeof(magic)), (struct str){magic, sizeof(magic)}))
        return FAIL(diag, INVALID, "this is not an Avro file: it does not begin with Obj");
    while (next_metadata(&iter, &ignored_key, &ignored_value))
        ;
    size_t end = file.size - cursor_left(&iter.at);
    reader->metadata = str_slice(file, sizeof(magic), end);
    reader->sync = cursor_bytes(&iter.at, SYNC_BYTES);
    if (iter.at.failed)
        return wrong(diag, "its header is not valid, or the file ends early");
    reader->file = iter.at;
    return OK;
}

static status open_reader(struct avro_reader *reader, struct arena *arena, struct str file,
                          struct diag *diag)
{
    struct str schema;
    struct str codec = STR("null");
    TRY(read_header(reader, file, diag));
    if (!avro_metadata(reader, STR("avro.schema"), &schema))
        return wrong(diag, "it has no schema");
    (void)avro_metadata(reader, STR("avro.codec"), &codec);
    TRY(avro__codec_parse(codec, diag, &reader->codec));
    TRY(avro_schema_parse(arena, schema, diag, &reader->type));
    return avro__plan_make(arena, reader->type, reader->wants, reader->want_count, diag,
                           &reader->plan);
}

status avro_open(struct arena *arena, struct str file, const struct avro_want *wants,
                 size_t want_count, struct diag *diag, struct avro_reader **out)
{
    struct avro_reader *reader = ARENA_NEW(arena, struct avro_reader);
    if (reader == NULL)
        return NO_MEMORY(diag);
    reader->bytes = file;
    reader->wants = wants;
    reader->want_count = want_count;
    arena_init(&reader->block_arena, arena->allocator, BLOCK_ARENA_BYTES_MAX);
    TRY(open_reader(reader, arena, file, diag));
    *out = reader;
    return OK;
}

void avro_close(struct avro_reader *reader)
{
    if (reader != NULL)
        arena_deinit(&reader->block_arena);
}
