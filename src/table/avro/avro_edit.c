/* SPDX-License-Identifier: Apache-2.0 */
/*
 * avro_edit.c - a record is copied in pieces: the bytes before a replaced value, the new value, and
 * so on. Wanted values never lie inside an array or a map, so no size of a run changes.
 */
#include "table/avro/avro_edit.h"

#include "table/avro/avro_internal.h"

enum { FILE_BYTES_MAX = 1 << 30, SCRATCH_BYTES = 64 << 20, SCRATCH_KEPT_BYTES = 1 << 20 };

struct patch {
    const unsigned char *begin, *end; /* of the old bytes */
    size_t from, to;                  /* of the new ones, in `texts` */
};

struct avro_edit {
    struct avro_value values[AVRO_WANTS_MAX];
    struct avro_span spans[AVRO_WANTS_MAX];
    struct patch patches[AVRO_WANTS_MAX]; /* in the order of the record */
    size_t patch_count;
    struct buf texts;
};

/* The new bytes are those of `texts` from `from` on. */
static void add_patch(struct avro_edit *edit, size_t want, const unsigned char *begin, size_t from)
{
    ASSERT(edit->values[want].found && edit->patch_count < AVRO_WANTS_MAX);
    size_t at = edit->patch_count++;
    for (; at > 0 && edit->patches[at - 1].begin > begin; at--)
        edit->patches[at] = edit->patches[at - 1];
    edit->patches[at] = (struct patch){begin, edit->spans[want].end, from, edit->texts.size};
}

bool avro_edit_long(struct avro_edit *edit, size_t want, int64_t value)
{
    size_t from = edit->texts.size;
    if (edit->spans[want].kind == AVRO_INT && (value < INT32_MIN || value > INT32_MAX))
        return false;
    avro_put_long(&edit->texts, value);
    add_patch(edit, want, edit->spans[want].begin, from);
    return true;
}

void avro_edit_bytes(struct avro_edit *edit, size_t want, struct str value)
{
    size_t from = edit->texts.size;
    avro_put_bytes(&edit->texts, value);
    add_patch(edit, want, edit->spans[want].begin, from);
}

bool avro_edit_clear(struct avro_edit *edit, size_t want)
{
    const struct avro_span *span = &edit->spans[want];
    size_t from = edit->texts.size;
    for (size_t i = 0; span->choices != NULL && i < span->choices->part_count; i++) {
        if (span->choices->parts[i].type->kind != AVRO_NULL)
            continue;
        avro_put_long(&edit->texts, (int64_t)i);
        add_patch(edit, want, span->branch, from);
        return true;
    }
    if (span->kind != AVRO_ARRAY)
        return false;
    avro_put_long(&edit->texts, 0);
    add_patch(edit, want, span->begin, from);
    return true;
}

static bool is_map_to_bytes(const struct avro_type *type)
{
    const struct avro_type *pair = type->kind == AVRO_ARRAY ? type->parts[0].type : NULL;
    if (pair == NULL || pair->kind != AVRO_RECORD || pair->part_count != 2)
        return false;
    enum avro_kind key = pair->parts[0].type->kind;
    return (key == AVRO_INT || key == AVRO_LONG) && pair->parts[1].type->kind == AVRO_BYTES;
}

bool avro_edit_pairs(struct avro_edit *edit, size_t want, const struct avro_pair *changes,
                     size_t change_count)
{
    size_t from = edit->texts.size, count = 0;
    struct avro_datum pair[2];
    struct avro_flat flat;
    if (!is_map_to_bytes(edit->values[want].type))
        return false;
    avro_flat_open(&flat, &edit->values[want]);
    while (avro_flat_next(&flat, pair, COUNTOF(pair), &count)) {
        struct str value = pair[1].bytes;
        for (size_t i = 0; i < change_count; i++)
            value = changes[i].key == pair[0].i64 ? changes[i].value : value;
        if (value.data == NULL)
            continue;
        avro_put_long(&edit->texts, 1); /* Each pair is a run of its own. */
        avro_put_long(&edit->texts, pair[0].i64);
        avro_put_bytes(&edit->texts, value);
    }
    avro_put_long(&edit->texts, 0);
    add_patch(edit, want, edit->spans[want].begin, from);
    return !flat.at.failed;
}

static void write_record(const struct avro_edit *edit, struct avro_span record, struct buf *out)
{
    const unsigned char *at = record.begin;
    for (size_t i = 0; i < edit->patch_count; i++) {
        const struct patch *patch = &edit->patches[i];
        ASSERT(at <= patch->begin && patch->end <= record.end);
        buf_append(out, at, (size_t)(patch->begin - at));
        buf_str(out, str_slice(buf_view(&edit->texts), patch->from, patch->to));
        at = patch->end;
    }
    buf_append(out, at, (size_t)(record.end - at));
}

static status edit_all(struct avro_reader *reader, struct avro_writer *writer,
                       avro_edit_record *each, void *context, struct arena *scratch,
                       struct diag *diag)
{
    struct avro_edit edit;
    for (;;) {
        struct avro_span record;
        bool found = false;
        TRY(avro__next_spans(reader, diag, edit.values, edit.spans, &record, &found));
        if (!found)
            return OK;
        arena_rewind(scratch, SCRATCH_KEPT_BYTES);
        buf_init(&edit.texts, scratch, SCRATCH_BYTES);
        edit.patch_count = 0;
        TRY(each(context, &edit, edit.values, scratch, diag));
        TRY(buf_finish(&edit.texts, "a record of an Avro file", diag));
        write_record(&edit, record, &writer->block);
        TRY(avro_writer_record(writer, diag));
    }
}

status avro_edit_file(struct str file, const struct avro_want *wants, size_t want_count,
                      avro_edit_record *each, void *context, struct arena *arena, struct diag *diag,
                      struct str *out)
{
    struct avro_reader *reader = NULL;
    struct avro_writer writer;
    struct arena scratch;
    TRY(avro_open(arena, file, wants, want_count, diag, &reader));
    arena_init(&scratch, arena->allocator, SCRATCH_BYTES);
    avro__begin_like(reader, arena, FILE_BYTES_MAX, &writer);
    status result = edit_all(reader, &writer, each, context, &scratch, diag);
    arena_deinit(&scratch);
    avro_close(reader);
    TRY(result);
    return avro_writer_finish(&writer, diag, out);
}
