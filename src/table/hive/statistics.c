/* SPDX-License-Identifier: Apache-2.0 */
/*
 * statistics.c - merges the statistics of a column.
 */
#include "table/hive/statistics.h"

#include "table/hive/structs.h"

enum { DECIMAL_DIGITS = 1, DECIMAL_SCALE = 3, SCALE_MAX = 76 };

/* For each member of ColumnStatisticsData, how its fields merge: the lower value, the higher value,
 * or the sum. */
static const char *const rules[] = {"",    "+++",  "<>+>", "<>+>", ">>+>",
                                    ">>+", "<>+>", "<>+>", "<>+>"};

/* A number, a Date, a Timestamp or a Decimal. Planners need no more precision than this has. */
static long double magnitude(struct hive_value value)
{
    struct str digits = hive_text(value, DECIMAL_DIGITS);

    if (value.type == HIVE_DOUBLE) {
        int64_t bits = hive_as_number((struct hive_value){HIVE_I64, value.bytes}, 0);
        double number = 0;
        memcpy(&number, &bits, sizeof(number));
        return (long double)number;
    }
    if (digits.size == 0)
        return (long double)hive_as_number(value, hive_number(value, 1, 0));
    long double number = (int8_t)digits.data[0];
    for (size_t i = 1; i < digits.size; i++)
        number = number * 256 + (uint8_t)digits.data[i];
    int64_t scale = i64_max(-SCALE_MAX, i64_min(hive_number(value, DECIMAL_SCALE, 0), SCALE_MAX));
    for (; scale != 0; scale += scale < 0 ? 1 : -1)
        number = scale < 0 ? number * 10 : number / 10;
    return number;
}

static struct hive_value any_field(struct hive_value parent, int id)
{
    struct hive_value field;

    for (struct hive_iter iter = hive_iter(parent); hive_next(&iter, &field);)
        if (iter.id == id)
            return field;
    return (struct hive_value){HIVE_ABSENT};
}

static void merge_field(struct buf *out, int id, char rule, struct hive_value a,
                        struct hive_value b)
{
    int64_t x = hive_as_number(a, 0), y = hive_as_number(b, 0);

    if (a.type == HIVE_ABSENT || b.type == HIVE_ABSENT)
        hive_put_value(out, id, a.type == HIVE_ABSENT ? b : a);
    else if (rule == '+') /* Engines write -1 for a count that they do not know. */
        hive_put_number(out, HIVE_I64, id, x < 0 || y < 0 || x > INT64_MAX - y ? -1 : x + y);
    else
        hive_put_value(out, id, (magnitude(a) < magnitude(b)) == (rule == '<') ? a : b);
}

void hive_statistics_merge(struct buf *out, struct hive_value older, struct hive_value newer)
{
    struct hive_iter kind = hive_iter(hive_field(newer, COLUMN_FIGURES, HIVE_STRUCT));
    struct hive_value a = {HIVE_ABSENT}, b = {HIVE_ABSENT};

    if (hive_next(&kind, &b) && kind.id > 0 && kind.id < (int)COUNTOF(rules))
        a = hive_field(hive_field(older, COLUMN_FIGURES, HIVE_STRUCT), kind.id, HIVE_STRUCT);
    if (a.type == HIVE_ABSENT) {
        buf_str(out, newer.bytes);
        return;
    }
    hive_put_fields(out, newer, HIVE_BIT(COLUMN_FIGURES));
    hive_put_head(out, HIVE_STRUCT, COLUMN_FIGURES);
    hive_put_head(out, HIVE_STRUCT, kind.id);
    for (int id = 1; rules[kind.id][id - 1] != 0; id++)
        merge_field(out, id, rules[kind.id][id - 1], any_field(a, id), any_field(b, id));
    for (int i = 0; i < 3; i++)
        hive_put_end(out);
}
