/* SPDX-License-Identifier: Apache-2.0 */
/*
 * rows_value.c - JSON values as values of Iceberg's types. docs/reference/pipeline-schemas.md has
 * the rules.
 *
 * I1  A value is stored as it was sent, or it is refused. The exceptions: a fraction with no more
 *     digits than doubles are written with becomes the nearest double, and those of rows_time.c.
 */
#include "table/writer/rows_internal.h"

#include <float.h>
#include <math.h>
#include <stdio.h>

enum {
    DIGITS_MAX = 38,
    DOUBLE_DIGITS = 15,     /* so many digits survive in a double */
    DOUBLE_DIGITS_MAX = 17, /* no double needs more */
    NUMBER_BYTES_MAX = 1024,
    TEXT_BYTES_MAX = 256 << 20,
    SHOWN_BYTES = 100,
    MICROS = 1000000
};

static bool is_digit(char c)
{
    return c >= '0' && c <= '9';
}

static bool is_same(double a, double b)
{
    return a <= b && a >= b;
}

/* The text of a value that is no string. */
static struct str text_of(const struct json_item *item, struct arena *arena)
{
    struct buf text;
    if (item->kind == JSON_NUMBER_TEXT)
        return item->text;
    buf_init(&text, arena, TEXT_BYTES_MAX);
    if (item->kind == JSON_INT && !item->is_large)
        buf_i64(&text, item->i64);
    else if (item->value != NULL)
        json_write(&text, item->value);
    return text.failed == STATUS_OK ? buf_view(&text) : (struct str){NULL, 0};
}

struct str rows__show(const struct json_item *item, struct arena *arena)
{
    struct buf shown;
    struct str text = item->kind == JSON_STRING ? item->text : text_of(item, arena);
    if (text.size == 0 && item->kind != JSON_STRING)
        return STR("this value");
    buf_init(&shown, arena, 8 * SHOWN_BYTES);
    if (item->kind == JSON_STRING)
        json_write_string(&shown, str_cut(text, SHOWN_BYTES));
    else
        buf_str(&shown, str_cut(text, SHOWN_BYTES));
    if (text.size > SHOWN_BYTES)
        buf_str(&shown, STR("..."));
    return buf_view(&shown);
}

/* --- numbers --- */

/* digits * 10^exponent */
struct number {
    lake_u128 digits; /* without zeros at the end */
    int32_t count, exponent;
    bool is_negative;
    bool is_integer; /* written without a fraction and an exponent */
};

/* Returns the end of the digits. `zeros` counts those that are not in the number yet. */
static const char *take_digits(const char *at, const char *end, struct number *number,
                               int32_t *zeros)
{
    for (; at < end && is_digit(*at); at++) {
        if (*at == '0') {
            *zeros += number->count > 0;
            continue;
        }
        number->count += *zeros + 1;
        for (; *zeros > 0; --*zeros)
            number->digits *= 10;
        number->digits = number->digits * 10 + (unsigned)(*at - '0'); /* wraps if count > 38 */
    }
    return at;
}

static bool read_exponent(struct str text, int32_t *out)
{
    uint64_t value;
    bool is_negative = text.size > 0 && text.data[0] == '-';
    if (!str_to_u64(str_from_pos(text, is_negative || str_starts(text, STR("+"))), &value))
        return false;
    *out += (int32_t)u64_min(value, 100000) * (is_negative ? -1 : 1);
    return true;
}

/* Reads a number in JSON's form. So "007" is none: its zeros would be lost. */
static bool read_number(struct str text, struct number *out)
{
    if (text.size == 0 || text.size > NUMBER_BYTES_MAX)
        return false;
    *out = (struct number){.is_negative = text.data[0] == '-'};
    int32_t zeros = 0;
    const char *start = text.data + out->is_negative, *end = text.data + text.size;
    const char *at = take_digits(start, end, out, &zeros);
    if (at == start || (*start == '0' && at - start > 1))
        return false;
    out->is_integer = at == end;
    if (at < end && *at == '.') {
        start = at + 1;
        at = take_digits(start, end, out, &zeros);
        out->exponent = (int32_t)(start - at);
        if (at == start)
            return false;
    }
    out->exponent += zeros;
    return at == end ||
           ((*at == 'e' || *at == 'E') &&
            read_exponent((struct str){at + 1, (size_t)(end - at - 1)}, &out->exponent));
}

static bool number_of(const struct json_item *item, struct arena *arena, struct number *out)
{
    if (item->kind == JSON_STRING || item->kind == JSON_NUMBER_TEXT)
        return read_number(item->text, out);
    if (item->kind != JSON_INT && item->kind != JSON_REAL)
        return false;
    /* The text of a JSON_REAL is gone. With more digits it is probably not the one that was
     * sent. */
    return read_number(text_of(item, arena), out) &&
           (item->kind == JSON_INT || out->count <= DOUBLE_DIGITS);
}

/* The number times 10^scale, if that is an integer of at most `precision` digits. */
static bool scale_number(const struct number *number, uint32_t scale, uint32_t precision,
                         lake_i128 *out)
{
    int32_t zeros = number->count == 0 ? 0 : number->exponent + (int32_t)scale;
    if (zeros < 0 || number->count + zeros > (int32_t)precision)
        return false;
    lake_i128 value = (lake_i128)number->digits;
    for (; zeros > 0; zeros--)
        value *= 10;
    *out = number->is_negative ? -value : value;
    return true;
}

enum rows_fit rows__scale(const struct json_item *item, int32_t places, struct arena *arena,
                          lake_i128 *out)
{
    struct number number;
    if (item->kind == JSON_INT && !item->is_large && places >= 0) {
        for (*out = item->i64; places > 0; places--)
            *out *= 10;
        return ROWS_EXACT;
    }
    if (!number_of(item, arena, &number) || number.count > DIGITS_MAX)
        return ROWS_UNFIT;
    number.exponent += places;
    bool is_cut = number.count > 0 && number.exponent < 0;
    for (; number.count > 0 && number.exponent < 0; number.exponent++, number.count--)
        number.digits /= 10;
    if (!scale_number(&number, 0, DIGITS_MAX, out))
        return ROWS_UNFIT;
    *out -= is_cut && number.is_negative;
    return is_cut ? ROWS_NEAR : ROWS_EXACT;
}

bool rows__fits_digits(lake_i128 value, uint32_t digits)
{
    lake_i128 limit = 1;
    for (uint32_t i = 0; i < digits; i++)
        limit *= 10;
    return value < limit && value > -limit;
}

static bool to_integer(const struct json_item *item, struct arena *arena, int64_t min, int64_t max,
                       int64_t *out)
{
    struct number number;
    lake_i128 value = item->i64;
    if ((item->kind != JSON_INT || item->is_large) &&
        !(number_of(item, arena, &number) && scale_number(&number, 0, DIGITS_MAX, &value)))
        return false;
    *out = (int64_t)value;
    return value >= min && value <= max;
}

bool rows__fits_double(int64_t value)
{
    return (lake_i128)(double)value == value;
}

static double power_of_ten(int32_t exponent)
{
    ASSERT(exponent >= 0 && exponent <= 22);
    double power = 1; /* exact up to 10^22 */
    for (int32_t i = 0; i < exponent; i++)
        power *= 10;
    return power;
}

static bool read_not_finite(struct str text, double *out)
{
    bool is_negative = str_starts(text, STR("-"));
    text = str_from_pos(text, is_negative || str_starts(text, STR("+")));
    *out = str_eq_nocase(text, STR("nan")) ? (double)NAN : is_negative ? -HUGE_VAL : HUGE_VAL;
    return isnan(*out) || str_eq_nocase(text, STR("inf")) || str_eq_nocase(text, STR("infinity"));
}

/* Whether the double, written with as many digits as the number has, is that number. */
static bool has_digits(double value, const struct number *number)
{
    char text[NUMBER_BYTES_MAX + 16];
    struct number back;
    (void)snprintf(text, sizeof(text), "%.*e", (int)number->count - 1, value);
    return read_number(str_from(text), &back) && back.count == number->count &&
           back.digits == number->digits && back.exponent == number->exponent;
}

static bool text_to_double(struct str text, struct arena *arena, double *out)
{
    struct number number;
    lake_i128 whole;
    if (!read_number(text, &number))
        return read_not_finite(text, out);
    if (number.count <= DOUBLE_DIGITS && number.exponent <= 0 && number.exponent >= -22) {
        /* Both operands are exact, so the one rounding gives the nearest double. */
        double value = (double)(int64_t)number.digits / power_of_ten(-number.exponent);
        *out = number.is_negative ? -value : value;
        return true;
    }
    text = arena_copy(arena, text);
    if (text.data == NULL || !json_number_read(text.data, out) ||
        (number.count > 0 && fpclassify(*out) == FP_ZERO))
        return false;
    if (number.count > DOUBLE_DIGITS_MAX || (number.count > DOUBLE_DIGITS && number.exponent == 0))
        return has_digits(*out, &number);
    return !number.is_integer ||
           (scale_number(&number, 0, DIGITS_MAX, &whole) && (lake_i128)*out == whole);
}

/* Reads the usual fraction, "-12.5", from a text that is known to be a JSON number. */
static bool read_short_double(struct str text, double *out)
{
    static const int64_t powers[] = {1, 10, 100, 1000, 10000, 100000, MICROS, 10000000, 100000000};
    bool is_negative = text.data[0] == '-';
    size_t places = 0;
    int64_t digits = 0;
    if (text.size > DOUBLE_DIGITS)
        return false;
    for (size_t i = is_negative; i < text.size; i++) {
        if (is_digit(text.data[i]))
            digits = digits * 10 + (text.data[i] - '0');
        else if (text.data[i] == '.' && text.size - i <= COUNTOF(powers))
            places = text.size - i - 1;
        else
            return false;
    }
    double value = (double)digits / (double)powers[places];
    *out = is_negative ? -value : value;
    return true;
}

static bool to_double(const struct json_item *item, struct arena *arena, double *out)
{
    if (item->kind == JSON_NUMBER_TEXT && read_short_double(item->text, out))
        return true;
    if (item->kind == JSON_STRING || item->kind == JSON_NUMBER_TEXT)
        return text_to_double(item->text, arena, out);
    if (item->kind == JSON_INT && item->is_large)
        return text_to_double(text_of(item, arena), arena, out);
    *out = item->kind == JSON_REAL ? item->f64 : (double)item->i64;
    return item->kind == JSON_REAL || (item->kind == JSON_INT && rows__fits_double(item->i64));
}

/* Whether a float, written with few enough digits, gives the value back. So 0.1 fits. */
static bool fits_float(double value)
{
    if (!isfinite(value) || fabs(value) > (double)FLT_MAX)
        return !isfinite(value);
    double single = (double)(float)value, back;
    if (is_same(single, value))
        return true;
    for (int32_t places = 1; places <= FLT_DIG; places++) {
        double power = power_of_ten(places), scaled = fabs(value) * power;
        if (scaled < MICROS &&
            is_same((double)(((int64_t)(scaled * 2) + 1) / 2) / power, fabs(value)))
            return true;
    }
    for (int digits = FLT_DIG; digits <= FLT_DECIMAL_DIG; digits++) {
        char text[32];
        (void)snprintf(text, sizeof(text), "%.*e", digits - 1, single);
        if (json_number_read(text, &back) && is_same(back, value))
            return true;
    }
    return false;
}

static bool to_float(const struct json_item *item, struct arena *arena, double *out)
{
    double value;
    if (!to_double(item, arena, &value) || !fits_float(value))
        return false;
    *out = (double)(float)value;
    return item->kind != JSON_INT || is_same(*out, value);
}

/* --- bytes --- */

static int base64_digit(char c)
{
    if (c >= 'A' && c <= 'Z')
        return c - 'A';
    if (c >= 'a' && c <= 'z')
        return c - 'a' + 26;
    if (is_digit(c))
        return c - '0' + 52;
    return c == '+' || c == '-' ? 62 : c == '/' || c == '_' ? 63 : -1;
}

/* Takes both alphabets of RFC 4648, with or without padding. */
static bool to_binary(const struct json_item *item, struct arena *arena, struct str *out)
{
    if (item->kind != JSON_STRING)
        return false;
    struct str text = item->text;
    if (item->value == NULL) { /* an extra has the bytes themselves */
        *out = text;
        return true;
    }
    if (text.size % 4 == 0)
        text.size -= str_ends(text, STR("==")) ? 2 : str_ends(text, STR("="));
    char *bytes = arena_alloc(arena, text.size);
    size_t size = 0;
    uint32_t bits = 0, held = 0;
    for (size_t i = 0; bytes != NULL && i < text.size; i++) {
        int digit = base64_digit(text.data[i]);
        if (digit < 0)
            return false;
        bits = bits << 6 | (uint32_t)digit;
        held += 6;
        if (held >= 8) {
            held -= 8;
            bytes[size++] = (char)(bits >> held);
        }
    }
    *out = (struct str){bytes, size};
    return bytes != NULL && held < 6 && (bits & ((1U << held) - 1)) == 0;
}

static bool to_uuid(const struct json_item *item, struct arena *arena, struct str *out)
{
    struct uuid *uuid = ARENA_NEW(arena, struct uuid);
    *out = (struct str){(const char *)uuid, sizeof(*uuid)};
    return uuid != NULL && item->kind == JSON_STRING && uuid_parse(item->text, uuid);
}

static bool to_boolean(const struct json_item *item, int64_t *out)
{
    static const char *const words[] = {"false", "true", "f", "t", "0", "1", "no", "yes"};
    if (item->kind != JSON_STRING) {
        *out = item->i64;
        return item->kind == JSON_BOOL || (item->kind == JSON_INT && (*out == 0 || *out == 1));
    }
    for (size_t i = 0; i < COUNTOF(words); i++) {
        *out = (int64_t)(i % 2);
        if (str_eq_nocase(item->text, str_from(words[i])))
            return true;
    }
    return false;
}

static bool to_decimal(const struct lake_type *type, const struct json_item *item,
                       struct arena *arena, lake_i128 *out)
{
    struct number number;
    return number_of(item, arena, &number) &&
           scale_number(&number, type->scale, type->precision, out);
}

bool rows__convert(const struct lake_type *type, const struct json_item *item, struct arena *arena,
                   struct lake_value *out)
{
    switch ((int)type->kind) {
    case SCHEMA_BOOLEAN: return to_boolean(item, &out->i64);
    case SCHEMA_INT: return to_integer(item, arena, INT32_MIN, INT32_MAX, &out->i64);
    case SCHEMA_LONG: return to_integer(item, arena, INT64_MIN, INT64_MAX, &out->i64);
    case SCHEMA_FLOAT: return to_float(item, arena, &out->f64);
    case SCHEMA_DOUBLE: return to_double(item, arena, &out->f64);
    case SCHEMA_DECIMAL: return to_decimal(type, item, arena, &out->decimal);
    case SCHEMA_DATE:
    case SCHEMA_TIME:
    case SCHEMA_TIMESTAMP:
    case SCHEMA_TIMESTAMPTZ:
    case SCHEMA_TIMESTAMP_NS:
    case SCHEMA_TIMESTAMPTZ_NS:
        return rows__time(type->kind, item, ROWS_UNIT_UNSET, arena, &out->i64) != ROWS_UNFIT;
    case SCHEMA_STRING:
        out->bytes = item->kind == JSON_STRING ? item->text : text_of(item, arena);
        return item->kind == JSON_STRING || out->bytes.size > 0;
    case SCHEMA_UUID: return to_uuid(item, arena, &out->bytes);
    case SCHEMA_FIXED: return to_binary(item, arena, &out->bytes) && out->bytes.size == type->size;
    case SCHEMA_BINARY: return to_binary(item, arena, &out->bytes);
    default: return false;
    }
}

bool rows__widen(struct lake_type type, const struct json_item *item, struct arena *arena,
                 struct lake_type *out)
{
    struct lake_value value;
    *out = type;
    if (type.kind == SCHEMA_INT)
        out->kind = SCHEMA_LONG;
    else if (type.kind == SCHEMA_FLOAT)
        out->kind = SCHEMA_DOUBLE;
    else if (type.kind == SCHEMA_DECIMAL)
        out->precision = DIGITS_MAX;
    if (!rows__convert(out, item, arena, &value))
        return false;
    if (type.kind == SCHEMA_DECIMAL)
        for (*out = type; !rows__fits_digits(value.decimal, out->precision);)
            out->precision++;
    return true;
}

struct lake_type rows__guess(const struct json_item *item)
{
    static const enum schema_type kinds[] = {
        [JSON_BOOL] = SCHEMA_BOOLEAN,  [JSON_INT] = SCHEMA_LONG,
        [JSON_REAL] = SCHEMA_DOUBLE,   [JSON_NUMBER_TEXT] = SCHEMA_DOUBLE,
        [JSON_STRING] = SCHEMA_STRING, [JSON_ARRAY] = SCHEMA_LIST,
        [JSON_OBJECT] = SCHEMA_STRUCT};
    struct number number;
    ASSERT(item->kind != JSON_NULL);
    if (item->is_large ||
        (item->kind == JSON_NUMBER_TEXT && read_number(item->text, &number) && number.is_integer))
        return (struct lake_type){.kind = SCHEMA_DECIMAL, .precision = DIGITS_MAX};
    /* The decoder gives these texts for the words that JSON lacks. */
    if (item->kind == JSON_STRING && (str_is(item->text, "NaN") || str_is(item->text, "Infinity") ||
                                      str_is(item->text, "-Infinity")))
        return lake_type_simple(SCHEMA_DOUBLE);
    return lake_type_simple(kinds[item->kind]);
}

bool rows__is_data_name(struct str name)
{
    enum { HASH_DIGITS_MIN = 16 };
    size_t digits = 0, letters = 0;
    for (size_t i = 0; i < name.size; i++) {
        char c = name.data[i];
        bool is_hex = (c | 32) >= 'a' && (c | 32) <= 'f';
        if (!is_digit(c) && !is_hex && memchr("-+:. TZ", c, 7) == NULL)
            return false;
        digits += is_digit(c);
        letters += is_hex;
    }
    return digits > 0 && (letters > 0 ? digits + letters >= HASH_DIGITS_MIN : name.data[0] < 'A');
}

bool rows__has_type(const struct json_item *item)
{
    if (item->kind != JSON_ARRAY && item->kind != JSON_OBJECT)
        return item->kind != JSON_NULL;
    struct json_iter iter = json_iter(item->value);
    struct json_item part;
    while (json_next_item(&iter, &part))
        if (rows__has_type(&part))
            return true;
    return false;
}

struct json_item rows__extra_item(const struct rows_extra *extra, struct lake_type column,
                                  struct arena *arena)
{
    enum schema_type kind = extra->type.kind;
    struct buf text;
    if (extra->is_null)
        return (struct json_item){.kind = JSON_NULL};
    if (kind == SCHEMA_INT || kind == SCHEMA_LONG)
        return (struct json_item){.kind = JSON_INT, .i64 = extra->value.i64};
    if (kind == SCHEMA_TIMESTAMPTZ) {
        buf_init(&text, arena, 64);
        lake_timestamp_write(extra->value.i64, MICROS, true, &text);
        return (struct json_item){.kind = JSON_STRING, .text = buf_view(&text)};
    }
    if (column.kind != SCHEMA_BINARY && column.kind != SCHEMA_FIXED &&
        !str_is_utf8(extra->value.bytes))
        return (struct json_item){.kind = JSON_ARRAY}; /* without a value it fits nowhere */
    return (struct json_item){.kind = JSON_STRING, .text = extra->value.bytes};
}
