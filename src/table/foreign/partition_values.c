/* SPDX-License-Identifier: Apache-2.0 */
/*
 * partition_values.c - parses partition values, which Delta and Hive keep as text.
 */
#include "table/foreign/choices.h"
#include "table/foreign/columns.h"

#include <stdlib.h>

enum { MICROS = 1000000, NUMBER_BYTES_MAX = 400, BLANKS_MAX = 4096, DAY_S = 86400 };

/* Java writes small decimals with an exponent, as "1E-7". */
static bool parse_decimal(struct str text, struct lake_type type, lake_i128 *out)
{
    const lake_i128 limit =
        (lake_i128)INT64_C(1000000000000000000) * UINT64_C(10000000000000000000);
    ptrdiff_t letter = (ptrdiff_t)i64_max(str_find(text, 'E'), str_find(text, 'e'));
    int64_t shift = 0;
    lake_i128 value = 0;
    bool is_negative = str_starts(text, STR("-")), has_dot = false;
    if (letter >= 0) {
        struct str exponent = str_from_pos(text, (size_t)letter + 1);
        if (!str_to_i64(str_from_pos(exponent, str_starts(exponent, STR("+"))), &shift) ||
            shift < -NUMBER_BYTES_MAX || shift > NUMBER_BYTES_MAX)
            return false;
        text.size = (size_t)letter;
    }
    shift += type.scale;
    for (size_t i = is_negative; i < text.size; i++) {
        if (text.data[i] == '.' && !has_dot) {
            has_dot = true;
            continue;
        }
        if (text.data[i] < '0' || text.data[i] > '9' || value >= limit)
            return false;
        value = value * 10 + (text.data[i] - '0');
        shift -= has_dot;
    }
    for (; shift > 0 && value < limit; shift--)
        value *= 10;
    for (; shift < 0 && value % 10 == 0; shift++)
        value /= 10;
    *out = is_negative ? -value : value;
    return shift == 0 && text.size > is_negative;
}

/* `text` ends with NUL. */
static bool parse_value(struct lake_type type, struct str text, unsigned char bytes[16],
                        struct avro_datum *out)
{
    char *end = NULL;
    lake_i128 decimal = 0;
    out->kind = AVRO_DATUM_I64;
    switch ((int)type.kind) {
    case SCHEMA_BOOLEAN:
        out->i64 = str_eq_nocase(text, STR("true"));
        return out->i64 != 0 || str_eq_nocase(text, STR("false"));
    case SCHEMA_INT:
    case SCHEMA_LONG: return str_to_i64(text, &out->i64);
    case SCHEMA_DATE: return lake_date_parse(text, &out->i64);
    case SCHEMA_TIMESTAMP:
    case SCHEMA_TIMESTAMPTZ: return lake_timestamp_parse(text, MICROS, true, &out->i64);
    case SCHEMA_FLOAT:
    case SCHEMA_DOUBLE:
        out->kind = AVRO_DATUM_F64;
        out->f64 =
            type.kind == SCHEMA_FLOAT ? (double)strtof(text.data, &end) : strtod(text.data, &end);
        return end == text.data + text.size;
    case SCHEMA_DECIMAL:
        if (!parse_decimal(text, type, &decimal))
            return false;
        text = (struct str){(const char *)bytes, lake_decimal_bytes(decimal, bytes)};
        out->is_fixed = true;
        break;
    default: break;
    }
    out->kind = AVRO_DATUM_BYTES;
    out->bytes = text;
    return true;
}

/* Where clocks were changed, a time may have occurred twice or never. As in Java, and so in Spark,
 * it then has the offset from before the change. */
static int32_t offset_of(const struct zone *zone, int64_t local_s)
{
    struct zone_span span = zone_at(zone, local_s - DAY_S);
    while (local_s - span.offset_s >= span.until_s) {
        struct zone_span next = zone_at(zone, span.until_s);
        if (local_s - next.offset_s < span.until_s)
            break;
        span = next;
    }
    return span.offset_s;
}

static status apply_zone(const struct foreign_column *column, struct str text,
                         const struct zone *zone, struct diag *diag, struct avro_datum *datum)
{
    int64_t local = 0;
    if (column->type.kind != SCHEMA_TIMESTAMPTZ ||
        !lake_timestamp_parse(text, MICROS, false, &local))
        return OK;
    if (zone == NULL)
        return FAIL(diag, ILLEGAL_ARGUMENT,
                    "the value \"%.*s\" of the partition column %.*s names no time zone. Name the "
                    "zone of the table's writers, such as UTC or Europe/Berlin: with --time-zone "
                    "when you adopt, register or import the table, and later with its "
                    "property " FOREIGN_TIME_ZONE,
                    STR_ARG(str_cut(text, 40)), STR_ARG(str_cut(column->name, 60)));
    int64_t offset = (int64_t)offset_of(zone, i64_floor_div(local, MICROS)) * MICROS;
    if (__builtin_sub_overflow(local, offset, &datum->i64))
        return FAIL(diag, ILLEGAL_ARGUMENT, "the partition value \"%.*s\" is out of range",
                    STR_ARG(str_cut(text, 40)));
    return OK;
}

static const struct json *value_of(const struct json *values, struct str name)
{
    const struct json *value = json_get_str(values, name), *other;
    struct str key;
    for (struct json_iter iter = json_iter(values);
         value == NULL && json_next(&iter, &key, &other);)
        value = str_eq_nocase(key, name) ? other : NULL;
    return value;
}

status foreign_partition_read(const struct foreign_columns *columns, const struct json *values,
                              const struct zone *zone, struct arena *arena, struct diag *diag,
                              struct avro_datum *out)
{
    for (size_t i = 0; i < columns->partition_count; i++) {
        const struct foreign_column *column = columns->partitions[i];
        const struct json *value = value_of(values, column->physical);
        struct lake_value checked;
        struct str text = STR("");
        out[i] = (struct avro_datum){.kind = AVRO_DATUM_NULL};
        bool is_empty = json_as_str(value, &text) && text.size == 0;
        /* Delta's protocol says NULL, but Spark and deltalake both read an empty text. */
        if (is_empty && column->type.kind == SCHEMA_STRING && !columns->is_hive_style)
            out[i] = (struct avro_datum){AVRO_DATUM_BYTES, .bytes = STR("")};
        if (json_is_null(value) || is_empty)
            continue;
        unsigned char *bytes = arena_alloc(arena, 16);
        size_t blanks = columns->is_hive_style ? foreign_missing_blanks(column, text) : 0;
        if (blanks > BLANKS_MAX)
            return FAIL(diag, ILLEGAL_ARGUMENT, "the partition column %.*s is too long a CHAR",
                        STR_ARG(str_cut(column->name, 100)));
        text = blanks == 0 ? arena_copy(arena, text)
                           : arena_printf(arena, "%.*s%*s", STR_ARG(text), (int)blanks, "");
        if (bytes == NULL || text.data == NULL)
            return NO_MEMORY(diag);
        if (text.size == 0 || !parse_value(column->type, text, bytes, &out[i]) ||
            !lake_value_from_datum(column->type, &out[i], &checked))
            return FAIL(diag, ILLEGAL_ARGUMENT,
                        "the partition value \"%.*s\" does not fit the column %.*s",
                        STR_ARG(str_cut(text, 100)), STR_ARG(str_cut(column->name, 100)));
        TRY(apply_zone(column, text, zone, diag, &out[i]));
    }
    return OK;
}
