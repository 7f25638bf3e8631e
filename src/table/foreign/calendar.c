/* SPDX-License-Identifier: Apache-2.0 */
/*
 * calendar.c - Spark's legacy calendar differs from the calendar of all other readers in dates
 * before 1582, and in times before 1900.
 */
#include "table/foreign/calendar.h"

#include "table/parquet/format.h"

enum { GREGORIAN_DAY = -141427, YEAR_1900_DAY = -25567, JULIAN_1970 = 2440588, DAY_S = 86400 };

/* Spark decides in the same way, and also compares the versions as texts. */
static bool has_legacy_calendar(const struct parquet_file *file, bool is_int96)
{
    const char *mark =
        is_int96 ? "org.apache.spark.legacyINT96" : "org.apache.spark.legacyDateTime";
    const struct thrift_value *pairs = thrift_field(&file->footer, FILE_KEY_VALUES, THRIFT_LIST);
    for (size_t i = 0; pairs != NULL && pairs->element == THRIFT_STRUCT && i < pairs->count; i++) {
        struct str key = thrift_str(&pairs->parts[i], 1), value = thrift_str(&pairs->parts[i], 2);
        if (str_is(key, mark) || (str_is(key, "org.apache.spark.version") &&
                                  str_cmp(value, is_int96 ? STR("3.1.0") : STR("3.0.0")) < 0))
            return true;
    }
    return false;
}

static bool has_ancient_bounds(const struct parquet_file *file, size_t column)
{
    const struct parquet_column *leaf = &file->columns[column];
    for (size_t i = 0; i < file->row_group_count; i++) {
        struct str lower = parquet_chunk(file, i, column).lower;
        int32_t day = 0;
        int64_t time = 0;
        if (leaf->logical == PARQUET_DATE && lower.size == sizeof(day))
            memcpy(&day, lower.data, sizeof(day));
        if (leaf->logical == PARQUET_TIMESTAMP && lower.size == sizeof(time))
            memcpy(&time, lower.data, sizeof(time));
        if (day < GREGORIAN_DAY || time < (int64_t)YEAR_1900_DAY * DAY_S * leaf->units_per_second)
            return true;
    }
    return false;
}

static bool is_ancient_int96(const void *context, union parquet_value value)
{
    struct cursor day = cursor_of(str_from_pos(value.text, sizeof(uint64_t)));
    (void)context;
    return cursor_u32le(&day) < JULIAN_1970 + YEAR_1900_DAY;
}

status foreign_has_shifted_dates(const struct parquet_file *file, const struct parquet_node *leaf,
                                 struct parquet_source *source, struct allocator *allocator,
                                 struct diag *diag, bool *out)
{
    bool is_int96 = file->columns[leaf->first_column].physical == PARQUET_INT96;

    *out = !is_int96 && has_ancient_bounds(file, leaf->first_column) &&
           has_legacy_calendar(file, false);
    if (!is_int96 || !has_legacy_calendar(file, true))
        return OK;
    return parquet_has_value(&(struct parquet_search){file, leaf, source, is_ancient_int96},
                             allocator, diag, out);
}
