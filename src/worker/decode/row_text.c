/* SPDX-License-Identifier: Apache-2.0 */
/*
 * row_text.c - values in the forms that format.h names.
 */
#include "worker/decode/row_text.h"

#include "base/base64.h"
#include "base/uuid.h"
#include "table/iceberg/value.h"

#include <math.h>
#include <stdio.h>
#include <stdlib.h>

enum {
    MICROS = 1000000,
    NANOS = 1000000000,
    PARSED_PER_BYTE = 64 /* no JSON text takes more memory for each of its bytes */
};

void row_init(struct row_text *row, struct arena *scratch, struct diag *diag)
{
    *row = (struct row_text){.diag = diag, .field = STR("")};
    buf_init(&row->out, scratch, ROW_BYTES_MAX);
}

status row_refuse(struct row_text *row, const char *why)
{
    if (row->field.size == 0)
        return FAIL(row->diag, INVALID, "cannot decode the message: %s", why);
    return FAIL(row->diag, INVALID, "cannot decode the message at the field \"%.*s\": %s",
                STR_ARG(str_cut(row->field, 200)), why);
}

static status check_room(struct row_text *row)
{
    if (row->out.failed == STATUS_TOO_LARGE)
        return FAIL(row->diag, INVALID, "the row has more than %d bytes as JSON", ROW_BYTES_MAX);
    return buf_finish(&row->out, "a row", row->diag);
}

status row_spend(struct row_text *row, size_t values)
{
    row->value_count += values;
    if (row->value_count > ROW_VALUES_MAX)
        return FAIL(row->diag, INVALID, "the message has more than %d values", ROW_VALUES_MAX);
    return row->out.failed == STATUS_OK ? OK : check_room(row);
}

status row_parse(struct str text, struct arena *arena, struct diag *diag, const struct json **out)
{
    static const struct json_limits limits = {.depth_max = 64,
                                              .keys_max = ROW_VALUES_MAX,
                                              .string_size_max = ROW_BYTES_MAX,
                                              .number_size_max = 1024,
                                              .keeps_reals = true};
    size_t used_before = arena->used_bytes;
    status result = json_parse(arena, text, &limits, diag, out);
    if (LIKELY(is_ok(result)))
        return OK;
    /* A message that is too large for an almost empty arena would be tried again for ever. */
    bool never_fits =
        used_before <= arena->budget_bytes / 8 && text.size > arena->budget_bytes / PARSED_PER_BYTE;
    return result.code == STATUS_NOMEM && !never_fits ? result : (status){STATUS_INVALID};
}

status row_finish(struct row_text *row, struct arena *arena, const struct json **out)
{
    TRY(check_room(row));
    return row_parse(buf_view(&row->out), arena, row->diag, out);
}

/* --- nesting --- */

status row_quote(struct row_text *row, size_t start)
{
    TRY(check_room(row));
    struct str text = arena_copy(row->out.arena, str_from_pos(buf_view(&row->out), start));
    if (text.data == NULL)
        return FAIL(row->diag, NOMEM, "could not allocate a row");
    row->out.size = start;
    json_write_string(&row->out, text);
    return OK;
}

status row_enter(struct row_text *row, const struct shape *shape, struct row_level *out)
{
    if (++row->depth > ROW_DEPTH_MAX)
        return FAIL(row->diag, INVALID, "the message is nested deeper than %d levels",
                    ROW_DEPTH_MAX);
    *out = (struct row_level){.trail = {shape, row->trail},
                              .start = row->out.size,
                              .begins_text = !row->is_in_text && shape_is_text(shape, row->trail)};
    row->is_in_text |= out->begins_text;
    row->trail = &out->trail;
    return OK;
}

status row_leave(struct row_text *row, const struct row_level *level)
{
    row->depth--;
    row->trail = level->trail.outer;
    if (!level->begins_text)
        return OK;
    row->is_in_text = false;
    return row_quote(row, level->start);
}

void row_comma(struct row_text *row)
{
    const struct buf *out = &row->out;
    if (out->size > 0 && out->data[out->size - 1] != '{' && out->data[out->size - 1] != '[')
        buf_byte(&row->out, ',');
}

void row_field(struct row_text *row, struct str name)
{
    row->field = name;
    row_comma(row);
    json_write_string(&row->out, name);
    buf_byte(&row->out, ':');
}

status row_make_key(struct row_text *row, size_t start)
{
    if (row->out.size == start || row->out.data[start] != '"')
        TRY(row_quote(row, start));
    buf_byte(&row->out, ':');
    return OK;
}

/* --- numbers --- */

/* 1 or -1 for Debezium's numbers for PostgreSQL's infinities; else 0. Timestamps have those
 * of the JDBC driver, in any unit. The days of a date have overflowed: from the log in one way, and
 * from a snapshot in another, which varies by a day with the zone. */
static int infinity_of(const struct shape *shape, int64_t value)
{
    if (shape->meaning == MEANS_DATE)
        return (value == -2147472692 || llabs(value + 622191234) <= 1) -
               (value == -2147472691 || llabs(value + 625821271) <= 1);
    if (shape->meaning == MEANS_TIME)
        return 0;
    return (value == INT64_C(9223372036825200000)) - (value == INT64_C(-9223372036832400000));
}

/* MySQL's times are durations. A time column refuses such a text, and a string takes it. */
static void write_time(struct row_text *row, int64_t seconds, int64_t nanos, bool is_negative)
{
    buf_printf(&row->out, "\"%s%02lld:%02d:%02d.%06d", is_negative ? "-" : "",
               (long long)(seconds / 3600), (int)(seconds / 60 % 60), (int)(seconds % 60),
               (int)(nanos / 1000));
    if (nanos % 1000 != 0)
        buf_printf(&row->out, "%03d", (int)(nanos % 1000));
    buf_byte(&row->out, '"');
}

status row_seconds(struct row_text *row, const struct shape *shape, int64_t seconds, int64_t nanos)
{
    ASSERT(nanos >= 0 && nanos < NANOS);
    int64_t micros;
    if (shape->meaning == MEANS_TIME) {
        bool borrows = seconds < 0 && nanos > 0;
        write_time(row, llabs(seconds + borrows), borrows ? NANOS - nanos : nanos, seconds < 0);
        return OK;
    }
    if (__builtin_mul_overflow(seconds, MICROS, &micros) ||
        __builtin_add_overflow(micros, nanos / 1000, &micros))
        return row_refuse(row, "the timestamp is out of range");
    buf_byte(&row->out, '"');
    lake_timestamp_write(micros, MICROS, false, &row->out);
    if (nanos % 1000 != 0 || shape->per_second == NANOS)
        buf_printf(&row->out, "%03d", (int)(nanos % 1000));
    buf_str(&row->out, shape->meaning == MEANS_TIMESTAMPTZ ? STR("+00:00\"") : STR("\""));
    return OK;
}

status row_integer(struct row_text *row, const struct shape *shape, int64_t value)
{
    if (shape->kind == SHAPE_INT && !shape->is_unsigned && (value < INT32_MIN || value > INT32_MAX))
        return row_refuse(row, "the number has more than 32 bits");
    int infinity = shape->has_infinities ? infinity_of(shape, value) : 0;
    if (shape->meaning == MEANS_ITSELF) {
        buf_i64(&row->out, value);
    } else if (infinity != 0) {
        buf_str(&row->out, infinity > 0 ? STR("\"infinity\"") : STR("\"-infinity\""));
    } else if (shape->meaning == MEANS_DATE) {
        buf_byte(&row->out, '"');
        lake_date_write(value, &row->out);
        buf_byte(&row->out, '"');
    } else {
        int64_t rest = value % shape->per_second;
        return row_seconds(row, shape, i64_floor_div(value, shape->per_second),
                           (rest < 0 ? rest + shape->per_second : rest) *
                               (NANOS / shape->per_second));
    }
    return OK;
}

double row_float_of(uint32_t bits)
{
    float value;
    memcpy(&value, &bits, sizeof(value));
    return (double)value;
}

double row_double_of(uint64_t bits)
{
    double value;
    memcpy(&value, &bits, sizeof(value));
    return value;
}

void row_real(struct row_text *row, double value)
{
    char text[40];
    if (!isfinite(value)) {
        json_write_string(&row->out, isnan(value) ? STR("NaN")
                                     : value < 0  ? STR("-Infinity")
                                                  : STR("Infinity"));
        return;
    }
    /* 17 digits are always exact. People read JSON text, so there 15 are tried first. */
    (void)snprintf(text, sizeof(text), "%.*g", row->is_in_text ? 15 : 17, value);
    if (!row->is_in_text && fabs(value) >= (double)1e17L &&
        fabs(value) < (double)1e19L) /* a long keeps each digit */
        (void)snprintf(text, sizeof(text), "%.1f", value);
    if (row->is_in_text && islessgreater(strtod(text, NULL), value))
        (void)snprintf(text, sizeof(text), "%.17g", value);
    buf_str(&row->out, str_from(text));
    if (!row->is_in_text && strchr(text, '.') == NULL && strchr(text, 'e') == NULL)
        buf_str(&row->out, STR(".0")); /* or -0 would lose its sign */
}

/* --- decimals --- */

enum { DIGITS_MAX = ROW_DECIMAL_MAX * 3 };

/* Divides a big-endian number by 10^9, and returns the remainder. */
static uint64_t divide(unsigned char *number, size_t size)
{
    uint64_t rest = 0;
    for (size_t i = 0; i < size; i++) {
        rest = rest << 8 | number[i];
        number[i] = (unsigned char)(rest / NANOS);
        rest %= NANOS;
    }
    return rest;
}

/* The digits of the absolute value, at the end of `room`. Zero has none. */
static struct str digits_of(struct str bytes, bool is_negative, char room[DIGITS_MAX])
{
    unsigned char number[ROW_DECIMAL_MAX];
    size_t at = DIGITS_MAX;
    unsigned carry = is_negative;
    for (size_t i = bytes.size; i-- > 0; carry >>= 8) {
        carry += (unsigned char)(is_negative ? ~bytes.data[i] : bytes.data[i]);
        number[i] = (unsigned char)carry;
    }
    for (size_t first = 0; first < bytes.size;) {
        uint64_t rest = divide(number + first, bytes.size - first);
        for (int i = 0; i < 9; i++, rest /= 10)
            room[--at] = (char)('0' + rest % 10);
        while (first < bytes.size && number[first] == 0)
            first++;
    }
    while (at < DIGITS_MAX && room[at] == '0')
        at++;
    return (struct str){room + at, DIGITS_MAX - at};
}

static void write_zeros(struct buf *out, size_t count)
{
    for (size_t i = 0; i < count; i++)
        buf_byte(out, '0');
}

status row_decimal(struct row_text *row, struct str bytes, int64_t scale)
{
    char room[DIGITS_MAX];
    if (bytes.size > ROW_DECIMAL_MAX || scale > ROW_DECIMAL_MAX || scale < -ROW_DECIMAL_MAX)
        return row_refuse(row, "the decimal or its scale is too large");
    bool is_negative = bytes.size > 0 && (unsigned char)bytes.data[0] >= 0x80;
    struct str digits = digits_of(bytes, is_negative, room);
    size_t places = (size_t)i64_max(scale, 0);
    size_t whole = digits.size > places ? digits.size - places : 0;
    buf_str(&row->out, is_negative ? STR("\"-") : STR("\""));
    buf_str(&row->out, whole > 0 ? str_slice(digits, 0, whole) : STR("0"));
    if (scale < 0 && whole > 0)
        write_zeros(&row->out, (size_t)-scale);
    if (places > 0) {
        buf_byte(&row->out, '.');
        write_zeros(&row->out, places - (digits.size - whole));
        buf_str(&row->out, str_from_pos(digits, whole));
    }
    buf_byte(&row->out, '"');
    return OK;
}

/* --- text and bytes --- */

status row_string(struct row_text *row, struct str text)
{
    if (!str_is_utf8(text))
        return row_refuse(row, "the text is not UTF-8");
    json_write_string(&row->out, text);
    return OK;
}

status row_bytes(struct row_text *row, const struct shape *shape, struct str bytes)
{
    if (shape->kind == SHAPE_STRING)
        return row_string(row, bytes);
    if (shape->meaning == MEANS_DECIMAL)
        return row_decimal(row, bytes, shape->scale);
    if (shape->meaning == MEANS_UUID) {
        struct uuid uuid;
        char text[UUID_TEXT_SIZE];
        ASSERT(bytes.size == sizeof(uuid.bytes)); /* only such a FIXED gets this meaning */
        memcpy(uuid.bytes, bytes.data, bytes.size);
        uuid_format(uuid, text);
        return row_string(row, (struct str){text, sizeof(text)});
    }
    struct str text = base64_encode(row->out.arena, bytes.data, bytes.size);
    if (text.data == NULL)
        return FAIL(row->diag, NOMEM, "could not allocate a row");
    buf_byte(&row->out, '"');
    buf_str(&row->out, text);
    buf_byte(&row->out, '"');
    return OK;
}
