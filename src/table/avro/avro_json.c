/* SPDX-License-Identifier: Apache-2.0 */
/*
 * avro_json.c - a record as JSON.
 *
 * Each value costs a step, so elements without any bytes cannot make the work endless.
 */
#include "table/avro/avro_internal.h"

struct walk {
    struct cursor at;
    uint64_t steps;
    struct buf *out;
};

static void write_value(struct walk *walk, const struct avro_type *type, unsigned depth);

static struct str read_text(struct cursor *at)
{
    return cursor_bytes(at, (uint64_t)avro__read_long(at));
}

static const struct avro_type *branch_of(struct walk *walk, const struct avro_type *type)
{
    if (type->kind != AVRO_UNION)
        return type;
    uint64_t branch = (uint64_t)avro__read_long(&walk->at);
    walk->at.failed |= branch >= type->part_count;
    return type->parts[walk->at.failed ? 0 : branch].type;
}

static void write_record(struct walk *walk, const struct avro_type *type, unsigned depth)
{
    const char *comma = "";

    buf_byte(walk->out, '{');
    for (size_t i = 0; i < type->part_count && !walk->at.failed; i++) {
        const struct avro_type *field = branch_of(walk, type->parts[i].type);
        walk->at.failed |= walk->steps-- == 0;
        if (field->kind == AVRO_NULL)
            continue;
        buf_str(walk->out, str_from(comma));
        json_write_string(walk->out, type->parts[i].name);
        buf_byte(walk->out, ':');
        write_value(walk, field, depth);
        comma = ",";
    }
    buf_byte(walk->out, '}');
}

static void write_items(struct walk *walk, const struct avro_type *type, unsigned depth)
{
    const char *comma = "";
    bool is_map = type->kind == AVRO_MAP;

    buf_byte(walk->out, is_map ? '{' : '[');
    for (int64_t count; (count = avro__read_long(&walk->at)) != 0 && !walk->at.failed;) {
        uint64_t left = count < 0 ? 0 - (uint64_t)count : (uint64_t)count;
        if (count < 0)
            (void)avro__read_long(&walk->at);
        for (; left > 0 && !walk->at.failed; left--, comma = ",") {
            buf_str(walk->out, str_from(comma));
            if (is_map) {
                json_write_string(walk->out, read_text(&walk->at));
                buf_byte(walk->out, ':');
            }
            write_value(walk, branch_of(walk, type->parts[0].type), depth);
        }
    }
    buf_byte(walk->out, is_map ? '}' : ']');
}

static void write_value(struct walk *walk, const struct avro_type *type, unsigned depth)
{
    struct cursor *at = &walk->at;

    at->failed |= depth == AVRO_DEPTH_MAX || walk->steps-- == 0;
    if (at->failed)
        return;
    switch (type->kind) {
    case AVRO_RECORD: write_record(walk, type, depth + 1); return;
    case AVRO_ARRAY:
    case AVRO_MAP: write_items(walk, type, depth + 1); return;
    case AVRO_BOOLEAN: buf_str(walk->out, cursor_u8(at) != 0 ? STR("true") : STR("false")); return;
    case AVRO_INT:
    case AVRO_LONG:
    case AVRO_ENUM: buf_i64(walk->out, avro__read_long(at)); return;
    case AVRO_STRING: json_write_string(walk->out, read_text(at)); return;
    case AVRO_FLOAT: (void)cursor_bytes(at, sizeof(float)); break;
    case AVRO_DOUBLE: (void)cursor_bytes(at, sizeof(double)); break;
    case AVRO_BYTES: (void)read_text(at); break;
    case AVRO_FIXED: (void)cursor_bytes(at, type->size); break;
    case AVRO_NULL:
    case AVRO_UNION: break;
    }
    buf_str(walk->out, STR("null"));
}

status avro_write_as_json(struct arena *arena, struct str file, struct diag *diag, struct buf *out)
{
    static const struct avro_want nothing = {.path = {-1}, .depth = 1, .kind = AVRO_WANT_ANY};
    struct walk walk = {.out = out};
    const struct avro_type *type;
    struct avro_reader *reader;

    TRY(avro_open(arena, file, &nothing, 1, diag, &reader));
    status result = avro__first_record(reader, diag, &type, &walk.at);
    walk.steps = ((uint64_t)cursor_left(&walk.at) + 1) * AVRO_DEPTH_MAX;
    if (is_ok(result))
        write_value(&walk, type, 0);
    avro_close(reader);
    TRY(result);
    if (walk.at.failed)
        return FAIL(diag, INVALID, "an Avro file is damaged: a record does not fit its schema");
    return buf_finish(out, "a record of an Avro file", diag);
}
