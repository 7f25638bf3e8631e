/* SPDX-License-Identifier: Apache-2.0 */
/*
 * avro_row.c - a value in Avro's binary encoding as the text of a row.
 *
 * A null takes no bytes, so a count in the message limits nothing. Each value is counted instead.
 */
#include "worker/decode/decoders.h"

/* Records, unions, arrays and maps inside each other. */
enum { DEPTH_MAX = 4 * ROW_DEPTH_MAX };

struct reading {
    struct row_text *row;
    struct cursor at;
    int depth;
};

static status write_value(struct reading *r, struct shape *shape);

static int64_t read_long(struct reading *r)
{
    uint64_t raw = cursor_varint(&r->at);
    return (int64_t)(raw >> 1) ^ -(int64_t)(raw & 1);
}

/* A negative size fails as one that is too large. */
static struct str read_bytes(struct reading *r)
{
    return cursor_bytes(&r->at, (uint64_t)read_long(r));
}

static status check_read(struct reading *r)
{
    return r->at.failed ? row_refuse(r->row, "it ends too early, or is not of its schema") : OK;
}

static status read_index(struct reading *r, const struct shape *shape,
                         const struct shape_part **out)
{
    uint64_t index = (uint64_t)read_long(r);
    TRY(check_read(r));
    if (index >= shape->part_count)
        return row_refuse(r->row, shape->kind == SHAPE_ENUM ? "the enum has no such symbol"
                                                            : "the union has no such branch");
    *out = &shape->parts[index];
    return OK;
}

static status write_record(struct reading *r, const struct shape *shape)
{
    struct row_level level;
    if (shape->meaning == MEANS_ANY_DECIMAL) {
        int64_t scale = read_long(r);
        return row_decimal(r->row, read_bytes(r), scale);
    }
    TRY(row_enter(r->row, shape, &level));
    buf_byte(&r->row->out, '{');
    for (size_t i = 0; i < shape->part_count; i++) {
        row_field(r->row, shape->parts[i].name);
        TRY(write_value(r, shape->parts[i].shape));
    }
    buf_byte(&r->row->out, '}');
    return row_leave(r->row, &level);
}

static status write_union(struct reading *r, struct shape *shape)
{
    const struct shape_part *branch = NULL;
    TRY(read_index(r, shape, &branch));
    if (branch->shape->kind == SHAPE_NULL || shape_core(shape) != shape)
        return write_value(r, branch->shape);
    buf_byte(&r->row->out, '{');
    row_field(r->row, branch->name);
    TRY(write_value(r, branch->shape));
    buf_byte(&r->row->out, '}');
    return OK;
}

static status write_blocks(struct reading *r, const struct shape *shape)
{
    bool is_map = shape->kind == SHAPE_MAP;
    buf_byte(&r->row->out, is_map ? '{' : '[');
    for (int64_t count = read_long(r); count != 0; count = read_long(r)) {
        if (count < 0)
            (void)read_long(r); /* the size of the block */
        for (uint64_t left = count < 0 ? 0 - (uint64_t)count : (uint64_t)count; left > 0; left--) {
            row_comma(r->row);
            if (is_map) {
                TRY(row_string(r->row, read_bytes(r)));
                buf_byte(&r->row->out, ':');
            }
            TRY(write_value(r, shape->parts[shape->part_count - 1].shape));
        }
    }
    buf_byte(&r->row->out, is_map ? '}' : ']');
    return OK;
}

static status write_scalar(struct reading *r, const struct shape *shape)
{
    const struct shape_part *symbol = NULL;
    struct row_text *row = r->row;
    if (shape->kind == SHAPE_NULL) {
        buf_str(&row->out, STR("null"));
    } else if (shape->kind == SHAPE_BOOL) {
        uint8_t byte = cursor_u8(&r->at);
        r->at.failed |= byte > 1;
        buf_str(&row->out, byte != 0 ? STR("true") : STR("false"));
    } else if (shape->kind == SHAPE_INT || shape->kind == SHAPE_LONG) {
        return row_integer(row, shape, read_long(r));
    } else if (shape->kind == SHAPE_FLOAT) {
        row_real(row, row_float_of(cursor_u32le(&r->at)));
    } else if (shape->kind == SHAPE_DOUBLE) {
        row_real(row, row_double_of(cursor_u64le(&r->at)));
    } else if (shape->kind == SHAPE_ENUM) {
        TRY(read_index(r, shape, &symbol));
        json_write_string(&row->out, symbol->name);
    } else {
        struct str bytes =
            shape->kind == SHAPE_FIXED ? cursor_bytes(&r->at, shape->size) : read_bytes(r);
        TRY(check_read(r));
        return row_bytes(row, shape, bytes);
    }
    return OK;
}

static status write_value(struct reading *r, struct shape *shape)
{
    TRY(row_spend(r->row, 1));
    if (++r->depth > DEPTH_MAX)
        return row_refuse(r->row, "it is nested too deeply");
    if (shape->kind == SHAPE_STRUCT)
        TRY(write_record(r, shape));
    else if (shape->kind == SHAPE_UNION)
        TRY(write_union(r, shape));
    else if (shape->kind == SHAPE_LIST || shape->kind == SHAPE_MAP)
        TRY(write_blocks(r, shape));
    else
        TRY(write_scalar(r, shape));
    r->depth--;
    return check_read(r);
}

status avro_row(struct row_text *row, struct shape *shape, struct str bytes)
{
    struct reading r = {.row = row, .at = cursor_of(bytes)};
    TRY(write_value(&r, shape));
    if (cursor_left(&r.at) > 0)
        return FAIL(row->diag, INVALID, "the message has %zu bytes more than its schema describes",
                    cursor_left(&r.at));
    return OK;
}
