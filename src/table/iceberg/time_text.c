/* SPDX-License-Identifier: Apache-2.0 */
/*
 * time_text.c - dates, times and timestamps between ISO 8601 and counts from 1970-01-01.
 */
#include "base/calendar.h"
#include "table/iceberg/value.h"

enum { SECONDS_PER_DAY = 86400 };

/* Exactly `digits` digits. */
static bool take_number(struct str *text, size_t digits, int64_t *out)
{
    int64_t value = 0;
    if (text->size < digits)
        return false;
    for (size_t i = 0; i < digits; i++) {
        if (text->data[i] < '0' || text->data[i] > '9')
            return false;
        value = value * 10 + (text->data[i] - '0');
    }
    *text = str_from_pos(*text, digits);
    *out = value;
    return true;
}

static bool take_char(struct str *text, char c)
{
    bool is = text->size > 0 && text->data[0] == c;
    if (is)
        *text = str_from_pos(*text, 1);
    return is;
}

static bool take_date(struct str *text, int64_t *out_days)
{
    int64_t year = 0;
    int64_t month = 0;
    int64_t day = 0;
    bool negative = take_char(text, '-');
    if (!negative)
        (void)take_char(text, '+');
    size_t digits = 0;
    while (digits < text->size && text->data[digits] >= '0' && text->data[digits] <= '9')
        digits++;
    if (digits < 4 || digits > 7 || !take_number(text, digits, &year) || !take_char(text, '-') ||
        !take_number(text, 2, &month) || !take_char(text, '-') || !take_number(text, 2, &day))
        return false;
    int64_t days =
        calendar_days_of((struct calendar_date){negative ? -year : year, (int)month, (int)day});
    struct calendar_date back = calendar_date_of(days);
    if (month < 1 || month > 12 || back.month != month || back.day != day)
        return false;
    *out_days = days;
    return true;
}

bool lake_date_parse(struct str text, int64_t *out_days)
{
    int64_t days = 0;
    if (!take_date(&text, &days) || text.size > 0)
        return false;
    *out_days = days;
    return true;
}

static bool take_fraction(struct str *text, int64_t per_second, int64_t *out)
{
    int64_t unit = per_second;
    int64_t value = 0;
    size_t digits = 0;
    for (; text->size > 0 && text->data[0] >= '0' && text->data[0] <= '9'; digits++) {
        int digit = text->data[0] - '0';
        unit /= 10;
        if (unit == 0 && digit != 0)
            return false;
        value += digit * unit;
        *text = str_from_pos(*text, 1);
    }
    *out = value;
    return digits > 0;
}

static bool take_time(struct str *text, int64_t per_second, int64_t *out)
{
    int64_t hour = 0;
    int64_t minute = 0;
    int64_t second = 0;
    int64_t fraction = 0;
    if (!take_number(text, 2, &hour) || !take_char(text, ':') || !take_number(text, 2, &minute))
        return false;
    if (take_char(text, ':')) {
        if (!take_number(text, 2, &second))
            return false;
        if (take_char(text, '.') && !take_fraction(text, per_second, &fraction))
            return false;
    }
    if (hour > 23 || minute > 59 || second > 59)
        return false;
    *out = (hour * 3600 + minute * 60 + second) * per_second + fraction;
    return true;
}

bool lake_time_parse(struct str text, int64_t per_second, int64_t *out)
{
    int64_t value = 0;
    if (!take_time(&text, per_second, &value) || text.size > 0)
        return false;
    *out = value;
    return true;
}

/* Parses "Z", "+hh:mm" or "-hh:mm"; the colon and the minutes may be missing. In seconds. */
static bool take_zone(struct str *text, int64_t *out_seconds)
{
    int64_t hours = 0;
    int64_t minutes = 0;
    if (take_char(text, 'Z') || take_char(text, 'z')) {
        *out_seconds = 0;
        return true;
    }
    bool negative = text->size > 0 && text->data[0] == '-';
    if (!take_char(text, '-') && !take_char(text, '+'))
        return false;
    if (!take_number(text, 2, &hours))
        return false;
    (void)take_char(text, ':');
    if (text->size > 0 && !take_number(text, 2, &minutes))
        return false;
    int64_t seconds = hours * 3600 + minutes * 60;
    *out_seconds = negative ? -seconds : seconds;
    return hours <= 18 && minutes <= 59;
}

bool lake_timestamp_parse(struct str text, int64_t per_second, bool has_zone, int64_t *out)
{
    int64_t days = 0;
    int64_t time = 0;
    int64_t zone = 0;
    int64_t seconds = 0;
    int64_t value = 0;
    if (!take_date(&text, &days) || (!take_char(&text, 'T') && !take_char(&text, ' ')) ||
        !take_time(&text, per_second, &time))
        return false;
    if (has_zone && text.size > 0 && !take_zone(&text, &zone))
        return false;
    if (text.size > 0)
        return false;
    if (__builtin_mul_overflow(days, (int64_t)SECONDS_PER_DAY, &seconds) ||
        __builtin_sub_overflow(seconds, zone, &seconds) ||
        __builtin_mul_overflow(seconds, per_second, &value) ||
        __builtin_add_overflow(value, time, &value))
        return false;
    *out = value;
    return true;
}

void lake_date_write(int64_t days, struct buf *out)
{
    struct calendar_date civil = calendar_date_of(days);
    bool negative = civil.year < 0;
    buf_printf(out, "%s%04lld-%02d-%02d", negative ? "-" : "",
               (long long)(negative ? -civil.year : civil.year), civil.month, civil.day);
}

void lake_time_write(int64_t value, int64_t per_second, struct buf *out)
{
    int64_t seconds = value / per_second;
    buf_printf(out, "%02d:%02d:%02d.%0*lld", (int)(seconds / 3600), (int)(seconds / 60 % 60),
               (int)(seconds % 60), per_second == 1000000 ? 6 : 9, (long long)(value % per_second));
}

void lake_timestamp_write(int64_t value, int64_t per_second, bool has_zone, struct buf *out)
{
    int64_t per_day = SECONDS_PER_DAY * per_second;
    int64_t of_day = value % per_day;
    lake_date_write(i64_floor_div(value, per_day), out);
    buf_byte(out, 'T');
    lake_time_write(of_day < 0 ? of_day + per_day : of_day, per_second, out);
    if (has_zone)
        buf_str(out, STR("+00:00"));
}
