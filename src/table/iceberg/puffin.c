/* SPDX-License-Identifier: Apache-2.0 */
/*
 * puffin.c - the file is
 *
 *   "PFA1"  blobs  "PFA1"  JSON  size of the JSON (i32)  flags (4 bytes; bit 0: packed)  "PFA1"
 *
 * with little-endian numbers. A blob lies between the first magic and the second, and blobs may lie
 * in any order, share bytes or leave gaps.
 */
#include "table/iceberg/puffin.h"

#include "base/json.h"

#include <zstd.h>

enum { MAGIC_BYTES = 4, TAIL_BYTES = 12, RATIO_MAX = 4096, SMALL_BYTES = 1 << 20 };
/* The field that Iceberg's own writer names for a deletion vector: the column `_pos`. */
static const int32_t position_field = INT32_MAX - 2;

static status damaged(struct diag *diag, const char *why)
{
    return FAIL(diag, INVALID, "a Puffin file is damaged: %s", why);
}

/* --- reading --- */

status puffin_footer(struct str file, struct diag *diag, struct str *out_json, size_t *out_start)
{
    if (file.size < 2 * MAGIC_BYTES + TAIL_BYTES || !str_starts(file, STR("PFA1")) ||
        !str_ends(file, STR("PFA1")))
        return damaged(diag, "it does not begin and end with PFA1");
    struct cursor tail = cursor_of(str_from_pos(file, file.size - TAIL_BYTES));
    uint64_t size = cursor_u32le(&tail);
    uint32_t flags = cursor_u32le(&tail);
    if (size > file.size - 2 * MAGIC_BYTES - TAIL_BYTES)
        return damaged(diag, "its footer is larger than the file");
    size_t end = file.size - TAIL_BYTES;
    *out_start = end - size - MAGIC_BYTES;
    *out_json = str_slice(file, end - size, end);
    if (!str_starts(str_from_pos(file, *out_start), STR("PFA1")))
        return damaged(diag, "its footer does not begin with PFA1");
    if (flags != 0)
        return FAIL(diag, UNSUPPORTED,
                    "a Puffin file has a packed footer, which this server cannot read");
    return OK;
}

static status read_properties(struct arena *arena, const struct json *object, struct diag *diag,
                              const struct puffin_property **out, size_t *out_count)
{
    struct json_iter iter = json_iter(object);
    struct puffin_property *all = ARENA_ARRAY(arena, struct puffin_property, json_size(object));
    const struct json *value = NULL;
    if (all == NULL)
        return NO_MEMORY(diag);
    for (struct puffin_property *at = all; json_next(&iter, &at->key, &value); at++) {
        if (!json_as_str(value, &at->value))
            return damaged(diag, "a property is not a string");
    }
    *out = all;
    *out_count = json_size(object);
    return OK;
}

static status read_fields(struct arena *arena, const struct json *array, struct diag *diag,
                          struct puffin_blob *out)
{
    int32_t *fields = ARENA_ARRAY(arena, int32_t, json_size(array));
    if (fields == NULL)
        return NO_MEMORY(diag);
    for (size_t i = 0; i < json_size(array); i++) {
        if (!json_as_i32(json_at(array, i), &fields[i]))
            return damaged(diag, "a field id of a blob is not a number");
    }
    out->fields = fields;
    out->field_count = json_size(array);
    return OK;
}

static status read_blob(struct arena *arena, const struct json *json, size_t end, struct diag *diag,
                        struct puffin_blob *out)
{
    static const char what[] = "a blob of a Puffin file";
    const struct json *fields = NULL;
    const struct json *properties = NULL;
    int64_t offset = 0;
    int64_t size = 0;
    bool found = false;
    TRY(json_need_str(json, "type", what, diag, &out->type));
    TRY(json_need_array(json, "fields", what, diag, &fields));
    TRY(json_need_i64(json, "snapshot-id", what, diag, &out->snapshot_id));
    TRY(json_need_i64(json, "sequence-number", what, diag, &out->sequence_number));
    TRY(json_need_i64(json, "offset", what, diag, &offset));
    TRY(json_need_i64(json, "length", what, diag, &size));
    TRY(json_opt_str(json, "compression-codec", what, diag, &out->codec, &found));
    if (offset < MAGIC_BYTES || size < 0 || (size_t)offset > end ||
        (size_t)size > end - (size_t)offset)
        return damaged(diag, "a blob is outside of it");
    out->offset = (uint64_t)offset;
    out->size_bytes = (uint64_t)size;
    properties = json_get(json, "properties");
    TRY(read_fields(arena, fields, diag, out));
    return read_properties(arena, properties, diag, &out->properties, &out->property_count);
}

status puffin_open(struct arena *arena, struct str file, struct diag *diag, struct puffin *out)
{
    const struct json *footer = NULL;
    const struct json *blobs = NULL;
    struct str text;
    size_t end = 0;
    TRY(puffin_footer(file, diag, &text, &end));
    ASSERT(end >= MAGIC_BYTES && end < file.size);
    TRY(json_parse_document(arena, text, diag, &footer));
    TRY(json_need_array(footer, "blobs", "a Puffin file", diag, &blobs));
    *out = (struct puffin){.file = file, .blob_count = json_size(blobs)};
    TRY(ALLOCATE(arena, out->blobs, out->blob_count, diag));
    struct json_iter iter = json_iter(blobs);
    const struct json *blob = NULL;
    for (size_t i = 0; json_next(&iter, NULL, &blob); i++)
        TRY(read_blob(arena, blob, end, diag, &out->blobs[i]));
    return read_properties(arena, json_get(footer, "properties"), diag, &out->properties,
                           &out->property_count);
}

status puffin_read(const struct puffin *puffin, const struct puffin_blob *blob, struct arena *arena,
                   struct diag *diag, struct str *out)
{
    ASSERT(blob->offset + blob->size_bytes <= puffin->file.size); /* read_blob has checked it */
    struct str packed = str_slice(puffin->file, blob->offset, blob->offset + blob->size_bytes);
    if (blob->codec.data == NULL) {
        *out = packed;
        return OK;
    }
    if (!str_is(blob->codec, "zstd"))
        return FAIL(diag, UNSUPPORTED, "a blob has the codec %.*s, which this server cannot read",
                    (int)u64_min(blob->codec.size, 64), blob->codec.data);
    unsigned long long size = ZSTD_getFrameContentSize(packed.data, packed.size);
    /* also true when the size is unknown or wrong */
    if (size > (uint64_t)packed.size * RATIO_MAX + SMALL_BYTES)
        return damaged(diag, "a blob has no content size, or would become too large");
    char *plain = arena_alloc(arena, size);
    if (plain == NULL)
        return NO_MEMORY(diag);
    if (ZSTD_decompress(plain, size, packed.data, packed.size) != size)
        return damaged(diag, "a blob cannot be unpacked");
    *out = (struct str){plain, size};
    return OK;
}

bool puffin_property(const struct puffin_blob *blob, const char *key, struct str *out)
{
    for (size_t i = 0; i < blob->property_count; i++) {
        if (str_is(blob->properties[i].key, key)) {
            *out = blob->properties[i].value;
            return true;
        }
    }
    return false;
}

/* --- writing --- */

void puffin_begin(struct puffin_writer *writer, struct arena *arena, size_t size_max)
{
    buf_init(&writer->file, arena, size_max);
    buf_init(&writer->footer, arena, size_max);
    buf_str(&writer->file, STR("PFA1"));
}

static void describe(struct json_writer *json, const struct puffin_blob *blob)
{
    jw_object(json);
    jw_put_str(json, "type", blob->type);
    jw_put_array(json, "fields");
    for (size_t i = 0; i < blob->field_count; i++)
        jw_i64(json, blob->fields[i]);
    jw_end(json);
    jw_put_i64(json, "snapshot-id", blob->snapshot_id);
    jw_put_i64(json, "sequence-number", blob->sequence_number);
    jw_put_u64(json, "offset", blob->offset);
    jw_put_u64(json, "length", blob->size_bytes);
    jw_put_object(json, "properties");
    for (size_t i = 0; i < blob->property_count; i++) {
        jw_key_str(json, blob->properties[i].key);
        jw_str(json, blob->properties[i].value);
    }
    jw_end(json);
    jw_end(json);
}

void puffin_add(struct puffin_writer *writer, struct puffin_blob *blob, struct str bytes)
{
    struct json_writer json;
    ASSERT(writer->file.size >= MAGIC_BYTES || writer->file.failed != STATUS_OK);
    blob->offset = writer->file.size;
    blob->size_bytes = bytes.size;
    blob->codec = (struct str){NULL, 0};
    buf_str(&writer->file, bytes);
    if (writer->footer.size > 0)
        buf_byte(&writer->footer, ',');
    json_writer_init(&json, &writer->footer);
    describe(&json, blob);
}

status puffin_add_positions(struct puffin_writer *writer, struct str data_file,
                            const struct positions *set, struct diag *diag, struct puffin_blob *out)
{
    struct arena *arena = writer->file.arena;
    struct buf bytes;
    uint64_t count = positions_count(set);
    ASSERT(count > 0);
    const struct puffin_property properties[] = {
        {STR("cardinality"), arena_printf(arena, "%llu", (unsigned long long)count)},
        {STR("referenced-data-file"), data_file}};
    *out = (struct puffin_blob){.type = STR("deletion-vector-v1"),
                                .fields = &position_field,
                                .field_count = 1,
                                .snapshot_id = PUFFIN_INHERITS,
                                .sequence_number = PUFFIN_INHERITS,
                                .properties = properties,
                                .property_count = COUNTOF(properties)};
    buf_init(&bytes, arena, writer->file.max);
    TRY(positions_write_blob(set, &bytes, diag));
    puffin_add(writer, out, buf_view(&bytes));
    out->properties = NULL; /* a local array */
    out->property_count = 0;
    return OK;
}

status puffin_finish(struct puffin_writer *writer, struct diag *diag, struct str *out)
{
    struct buf *file = &writer->file;
    TRY(buf_finish(&writer->footer, "the footer of a Puffin file", diag));
    buf_str(file, STR("PFA1"));
    size_t start = file->size;
    buf_str(file, STR("{\"blobs\":["));
    buf_str(file, buf_view(&writer->footer));
    buf_str(file, STR("],\"properties\":{\"created-by\":\"tarn " TARN_VERSION "\"}}"));
    buf_u32le(file, (uint32_t)(file->size - start));
    buf_u32le(file, 0);
    buf_str(file, STR("PFA1"));
    TRY(buf_finish(file, "a Puffin file", diag));
    *out = buf_view(file);
    return OK;
}
