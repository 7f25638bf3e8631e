/* SPDX-License-Identifier: Apache-2.0 */
/*
 * codec.c - writes a number as a varint, and a text or a list after its length.
 */
#include "base/codec.h"

struct codec codec_writer(struct buf *out)
{
    return (struct codec){.out = out, .arena = out->arena};
}

struct codec codec_reader(struct str bytes, struct arena *arena)
{
    return (struct codec){.in = cursor_of(bytes.size > 0 ? bytes : STR("")), .arena = arena};
}

status codec_finish(const struct codec *codec, struct diag *diag)
{
    if (codec->failed == STATUS_NOMEM)
        return NO_MEMORY(diag);
    if (codec->out != NULL)
        return buf_finish(codec->out, "a message", diag);
    if (codec->failed != STATUS_OK || codec->in.failed || cursor_left(&codec->in) > 0)
        return FAIL(diag, CORRUPT, "a message between the leader and a worker is malformed");
    return OK;
}

uint64_t codec_number(struct codec *codec, uint64_t value)
{
    if (codec->out == NULL)
        return codec->failed == STATUS_OK ? cursor_varint(&codec->in) : 0;
    buf_varint(codec->out, value);
    return value;
}

void codec_numbers(struct codec *codec, void *at, size_t bytes)
{
    ASSERT(bytes % sizeof(uint64_t) == 0);
    for (size_t i = 0; i < bytes; i += sizeof(uint64_t)) {
        uint64_t value;
        memcpy(&value, (char *)at + i, sizeof(value));
        value = codec_number(codec, value);
        memcpy((char *)at + i, &value, sizeof(value));
    }
}

void codec_text(struct codec *codec, struct str *at)
{
    if (codec->out != NULL) {
        buf_text(codec->out, at->size > 0 ? *at : STR(""));
        return;
    }
    struct str text = cursor_bytes(&codec->in, codec_number(codec, 0));
    *at = text.size > 0 ? arena_copy(codec->arena, text) : STR("");
    if (at->data == NULL) {
        codec->failed = STATUS_NOMEM;
        *at = STR("");
    }
}

/* The length has a fixed size, so that the value can be written in its place. */
static void write_json(struct buf *out, const struct json *value)
{
    size_t start = out->size;
    buf_u64le(out, 0);
    json_write(out, value);
    for (size_t i = 0; i < 8 && out->failed == STATUS_OK; i++)
        out->data[start + i] = (char)((uint64_t)(out->size - start - 8) >> 8 * i);
}

void codec_json(struct codec *codec, const struct json **at)
{
    if (codec_number(codec, *at != NULL) == 0) {
        *at = NULL;
    } else if (codec->out != NULL) {
        write_json(codec->out, *at);
    } else {
        struct str text = cursor_bytes(&codec->in, cursor_u64le(&codec->in));
        codec->failed =
            json_parse_document(codec->arena, text.size > 0 ? text : STR(""), NULL, at).code;
    }
}

size_t codec_list(struct codec *codec, struct buf *list, size_t item_bytes)
{
    size_t count = codec_number(codec, list->size / item_bytes);
    if (codec->out != NULL) {
        codec->failed = list->failed != STATUS_OK ? STATUS_NOMEM : codec->failed;
        return count;
    }
    buf_init(list, codec->arena, SIZE_MAX);
    if (count == 0)
        return 0;
    bool is_possible = count <= cursor_left(&codec->in);
    char *items = is_possible ? buf_reserve(list, count * item_bytes) : NULL;
    if (items == NULL) {
        codec->failed = is_possible ? STATUS_NOMEM : STATUS_CORRUPT;
        return 0;
    }
    list->size = count * item_bytes;
    memset(items, 0, list->size);
    return count;
}

void codec_texts(struct codec *codec, struct buf *list)
{
    CODEC_EACH (codec, *list, struct str, text)
        codec_text(codec, text);
}

void codec_ids(struct codec *codec, struct buf *list)
{
    CODEC_EACH (codec, *list, uint64_t, id)
        CODEC_NUMBER(codec, *id);
}
