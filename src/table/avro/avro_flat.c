/* SPDX-License-Identifier: Apache-2.0 */
/*
 * avro_flat.c - reads values with parts (records, arrays, Iceberg's maps) as rows, one level deep.
 *
 * When the record was read, its bytes were checked, except for runs that give their size. So
 * everything is checked here. The value's size bounds the number of steps, since there may be 2^63
 * elements without any bytes.
 */
#include "table/avro/avro_internal.h"

void avro_flat_open(struct avro_flat *flat, const struct avro_value *value)
{
    bool has_parts = value->found && value->type != NULL &&
                     (value->type->kind == AVRO_RECORD || value->type->kind == AVRO_ARRAY);
    *flat = (struct avro_flat){.type = value->type,
                               .at = cursor_of(has_parts ? value->bytes : STR(""))};
    if (!has_parts) {
        flat->at.failed = value->found;
        return;
    }
    flat->is_record = value->type->kind == AVRO_RECORD;
    flat->left = flat->is_record ? 1 : 0;
    flat->steps = ((uint64_t)value->bytes.size + 1) * AVRO_DEPTH_MAX;
}

static struct str read_sized(struct cursor *at, int64_t size)
{
    if (size < 0)
        at->failed = true;
    return at->failed ? STR("") : cursor_bytes(at, (uint64_t)size);
}

static double read_float(struct cursor *at)
{
    uint32_t bits = cursor_u32le(at);
    float value;
    memcpy(&value, &bits, sizeof(value));
    return (double)value;
}

static double read_double(struct cursor *at)
{
    uint64_t bits = cursor_u64le(at);
    double value;
    memcpy(&value, &bits, sizeof(value));
    return value;
}

static void read_datum(struct cursor *at, const struct avro_type *type, struct avro_datum *out)
{
    if (type->kind == AVRO_UNION) {
        int64_t branch = avro__read_long(at);
        if (branch < 0 || (uint64_t)branch >= type->part_count)
            at->failed = true;
        else
            type = type->parts[branch].type;
    }
    switch (type->kind) {
    case AVRO_NULL: out->kind = AVRO_DATUM_NULL; return;
    case AVRO_BOOLEAN:
        out->kind = AVRO_DATUM_I64;
        out->i64 = cursor_u8(at) != 0;
        return;
    case AVRO_INT:
    case AVRO_LONG:
        out->kind = AVRO_DATUM_I64;
        out->i64 = avro__read_long(at);
        return;
    case AVRO_FLOAT:
        out->kind = AVRO_DATUM_F64;
        out->f64 = read_float(at);
        return;
    case AVRO_DOUBLE:
        out->kind = AVRO_DATUM_F64;
        out->f64 = read_double(at);
        return;
    case AVRO_BYTES:
    case AVRO_STRING:
        out->kind = AVRO_DATUM_BYTES;
        out->bytes = read_sized(at, avro__read_long(at));
        return;
    case AVRO_FIXED:
        out->kind = AVRO_DATUM_BYTES;
        out->bytes = cursor_bytes(at, type->size);
        out->is_fixed = true;
        return;
    case AVRO_RECORD:
    case AVRO_ENUM:
    case AVRO_ARRAY:
    case AVRO_MAP:
    case AVRO_UNION: at->failed = true; return;
    }
}

/* Goes to the next element. False at the end of the last run. */
static bool next_element(struct avro_flat *flat)
{
    if (flat->left == 0 && !flat->is_record && !flat->at.failed) {
        int64_t count = avro__read_long(&flat->at);
        if (count < 0)
            (void)avro__read_long(&flat->at);
        flat->left = count < 0 ? 0 - (uint64_t)count : (uint64_t)count;
    }
    if (flat->left == 0 || flat->at.failed)
        return false;
    flat->left--;
    return true;
}

bool avro_flat_next(struct avro_flat *flat, struct avro_datum *out, size_t capacity,
                    size_t *out_count)
{
    struct avro_datum spare;
    size_t count = 0;
    /* An array ends with a run whose count is zero. */
    if (!next_element(flat))
        return false;
    const struct avro_type *element = flat->is_record ? flat->type : flat->type->parts[0].type;
    bool is_row = element->kind == AVRO_RECORD;
    size_t width = is_row ? element->part_count : 1;
    if (flat->steps <= width)
        flat->at.failed = true;
    else
        flat->steps -= width + 1;
    for (size_t i = 0; i < width && !flat->at.failed; i++) {
        struct avro_datum *datum = count < capacity ? &out[count++] : &spare;
        *datum = (struct avro_datum){.id = is_row && element->parts[i].has_id ? element->parts[i].id
                                                                              : 0};
        read_datum(&flat->at, is_row ? element->parts[i].type : element, datum);
    }
    *out_count = count;
    return !flat->at.failed;
}

size_t avro_flat_width(const struct avro_flat *flat)
{
    ASSERT(flat->is_record);
    return flat->type->part_count;
}
