/* SPDX-License-Identifier: Apache-2.0 */
/*
 * proto_choose.c - which message of a .proto file the bytes are. Each registry says it otherwise.
 *
 * Confluent  a count and that many indexes, a path through the nested messages; all are zigzag
 *            varints, and a count of 0 stands for the first message.
 * Apicurio   a size and a message whose field 1 is the name.
 * Glue       a varint: the place among all messages of the file, sorted by their full names.
 */
#include "worker/decode/decoders.h"

#include <stdlib.h>

static uint64_t take_index(struct cursor *at)
{
    uint64_t raw = cursor_varint(at);
    at->failed |= raw % 2 != 0; /* negative */
    return raw / 2;
}

static struct shape *by_indexes(struct shape *file, struct cursor *at)
{
    uint64_t count = take_index(at);
    struct shape *shape = count == 0 ? file->first_inner : file;
    for (uint64_t i = 0; i < count && shape != NULL; i++) {
        uint64_t index = take_index(at);
        for (shape = shape->first_inner; index > 0 && shape != NULL; index--)
            shape = shape->next;
    }
    return shape;
}

/* Without the package, and without the outer classes of Java. */
static struct str last_name(struct str name)
{
    return str_from_pos(name, (size_t)(i64_max(str_rfind(name, '.'), str_rfind(name, '$')) + 1));
}

static struct shape *by_name(struct shape *file, struct str name)
{
    struct shape *shape = file->first_inner;
    if (name.size == 0)
        return shape != NULL && shape->next == NULL ? shape : NULL;
    while (shape != NULL && !str_eq(last_name(shape->name), last_name(name)))
        shape = shape->next;
    return shape;
}

static struct str take_name(struct cursor *at)
{
    enum { NAME_TAG = 0x0a };
    struct cursor inside = cursor_of(cursor_text(at));
    if (cursor_left(&inside) == 0)
        return STR("");
    at->failed |= cursor_u8(&inside) != NAME_TAG;
    struct str name = cursor_text(&inside);
    at->failed |= inside.failed || cursor_left(&inside) > 0;
    return name;
}

status proto_choose(struct shape *file, struct frame *frame, struct diag *diag, struct shape **out)
{
    struct cursor at = cursor_of(frame->is_in_header ? frame->message : frame->payload);
    struct shape *shape = NULL;
    if (frame->id.kind == ID_VERSION) {
        uint64_t index = cursor_varint(&at);
        shape = index < file->part_count ? file->parts[index].shape : NULL;
    } else if (frame->id.kind == ID_GLOBAL || frame->id.kind == ID_CONTENT) {
        shape = by_name(file, frame->is_in_header ? frame->message : take_name(&at));
    } else {
        shape = frame->is_in_header && frame->message.size == 0 ? by_name(file, STR(""))
                                                                : by_indexes(file, &at);
    }
    if (shape == NULL || at.failed)
        return FAIL(diag, INVALID, "the message indexes name no message of the schema");
    if (!frame->is_in_header)
        frame->payload = cursor_bytes(&at, cursor_left(&at));
    *out = shape;
    return OK;
}

/* --- Glue's list --- */

/* The compiler declares a message for the entries of a map: OldPricesEntry for old_prices. */
static status add_entry(struct shape_maker *maker, struct shape *file, const struct shape *outer,
                        struct str field)
{
    struct buf name;
    buf_init(&name, maker->arena, 4 * SHAPE_NAME_MAX);
    buf_printf(&name, "%.*s.", STR_ARG(outer->name));
    for (size_t i = 0; i < field.size; i++) {
        char c = field.data[i];
        bool begins_word = i == 0 || field.data[i - 1] == '_';
        if (c != '_')
            buf_byte(&name, (char)(begins_word && c >= 'a' && c <= 'z' ? c - 'a' + 'A' : c));
    }
    buf_str(&name, STR("Entry"));
    TRY(buf_finish(&name, "a name", maker->diag));
    if (shape_find(maker, STR(""), buf_view(&name)) != NULL)
        return OK;
    return shape_add(maker, file, (struct shape_part){.name = buf_view(&name)});
}

static status add_inner(struct shape_maker *maker, struct shape *file, const struct shape *outer)
{
    for (struct shape *shape = outer->first_inner; shape != NULL; shape = shape->next) {
        TRY(shape_add(maker, file, (struct shape_part){.name = shape->name, .shape = shape}));
        for (size_t i = 0; i < shape->part_count; i++)
            if (shape->parts[i].shape->kind == SHAPE_MAP)
                TRY(add_entry(maker, file, shape, shape->parts[i].name));
        TRY(add_inner(maker, file, shape));
    }
    return OK;
}

static int name_order(const void *left, const void *right)
{
    const struct shape_part *a = left, *b = right;
    return str_cmp(a->name, b->name);
}

status proto_list_messages(struct shape_maker *maker, struct shape *file)
{
    ASSERT(file->part_count == 0);
    TRY(add_inner(maker, file, file));
    if (file->part_count > 0)
        qsort(file->parts, file->part_count, sizeof(*file->parts), name_order);
    return OK;
}
