/* SPDX-License-Identifier: Apache-2.0 */
/*
 * timefmt.c - converts between Unix times and calendar text.
 */
#include "base/timefmt.h"

#include "base/calendar.h"

#include <stdio.h>

/* --- reading --- */

/* Digits at fixed places: `size` of them at `at`. */
static bool read_digits(struct str text, size_t at, size_t size, uint32_t *out)
{
    uint64_t number = 0;
    if (at + size > text.size || !str_to_u64(str_slice(text, at, at + size), &number))
        return false;
    *out = (uint32_t)number;
    return true;
}

static bool read_time(struct str text, size_t at, uint64_t *out_s)
{
    uint32_t hour = 0;
    uint32_t minute = 0;
    uint32_t second = 0;
    if (!read_digits(text, at, 2, &hour) || !read_digits(text, at + 3, 2, &minute) ||
        !read_digits(text, at + 6, 2, &second) || hour > 23 || minute > 59 || second > 60)
        return false;
    *out_s = (uint64_t)hour * 3600 + minute * 60 + second;
    return true;
}

static bool read_month(struct str text, size_t at, uint32_t *out)
{
    static const char months[] = "JanFebMarAprMayJunJulAugSepOctNovDec";
    for (uint32_t i = 0; i < 12; i++)
        if (at + 3 <= text.size && memcmp(text.data + at, &months[3 * i], 3) == 0) {
            *out = i + 1;
            return true;
        }
    return false;
}

bool timefmt_read(struct str text, uint64_t *out_unix_ms)
{
    struct {
        uint32_t year, month, day;
    } date = {0};
    uint64_t seconds = 0;
    bool is_http = str_ends(text, STR(" GMT")); /* Mon, 23 Nov 2026 14:59:28 GMT */
    bool reads = is_http ? read_digits(text, 5, 2, &date.day) && read_month(text, 8, &date.month) &&
                               read_digits(text, 12, 4, &date.year) && read_time(text, 17, &seconds)
                         : str_ends(text, STR("Z")) && read_digits(text, 0, 4, &date.year) &&
                               read_digits(text, 5, 2, &date.month) &&
                               read_digits(text, 8, 2, &date.day) && read_time(text, 11, &seconds);
    if (!reads || date.year < 1970 || date.month < 1 || date.month > 12 || date.day < 1 ||
        date.day > 31)
        return false;
    int64_t days =
        calendar_days_of((struct calendar_date){date.year, (int)date.month, (int)date.day});
    *out_unix_ms = ((uint64_t)days * 86400 + seconds) * 1000;
    return true;
}

/* --- writing --- */

/* "2026-11-23T14:59:28". The remainders show the compiler the largest length. */
static void put_seconds(uint64_t unix_s, char *out, size_t size)
{
    struct calendar_date date = calendar_date_of((int64_t)(unix_s / 86400));
    (void)snprintf(out, size, "%04u-%02u-%02uT%02u:%02u:%02u", (unsigned)date.year % 10000,
                   (unsigned)date.month % 100, (unsigned)date.day % 100,
                   (unsigned)(unix_s / 3600 % 24), (unsigned)(unix_s / 60 % 60),
                   (unsigned)(unix_s % 60));
}

void timefmt_rfc3339_ns(uint64_t unix_ns, char out[TIMEFMT_SIZE])
{
    char seconds[20];
    put_seconds(unix_ns / 1000000000, seconds, sizeof(seconds));
    (void)snprintf(out, TIMEFMT_SIZE, "%s.%09uZ", seconds, (unsigned)(unix_ns % 1000000000));
}

void timefmt_iso_ms(uint64_t unix_ms, char out[TIMEFMT_SIZE])
{
    char seconds[20];
    put_seconds(unix_ms / 1000, seconds, sizeof(seconds));
    (void)snprintf(out, TIMEFMT_SIZE, "%s.%03u+00:00", seconds, (unsigned)(unix_ms % 1000));
}

/* --- times as people type them --- */

enum { DATE_SIZE = 10, SECONDS_SIZE = 19 };

/* "Z", "+02:00" or "-02:00" */
static bool read_offset(struct str text, int64_t *out_ms)
{
    uint64_t hours = 0;
    uint64_t minutes = 0;
    *out_ms = 0;
    if (str_is(text, "Z"))
        return true;
    if (text.size != 6 || (text.data[0] != '+' && text.data[0] != '-') || text.data[3] != ':' ||
        !str_to_u64(str_slice(text, 1, 3), &hours) ||
        !str_to_u64(str_slice(text, 4, 6), &minutes) || hours > 23 || minutes > 59)
        return false;
    *out_ms = (int64_t)(hours * 60 + minutes) * (text.data[0] == '+' ? 60000 : -60000);
    return true;
}

static struct str after_fraction(struct str rest)
{
    size_t at = 1;
    if (!str_starts(rest, STR(".")))
        return rest;
    while (at < rest.size && rest.data[at] >= '0' && rest.data[at] <= '9')
        at++;
    return str_from_pos(rest, at);
}

static bool read_seconds(struct str text, uint64_t *out_ms)
{
    char utc[] = "0000-00-00T00:00:00Z";
    char again[TIMEFMT_SIZE];
    struct str rest = text.size == DATE_SIZE ? STR("Z") : str_from_pos(text, SECONDS_SIZE);
    int64_t offset_ms = 0;
    uint64_t ms = 0;
    if (!read_offset(after_fraction(rest), &offset_ms))
        return false;
    memcpy(utc, text.data, text.size == DATE_SIZE ? DATE_SIZE : SECONDS_SIZE);
    if (!timefmt_read(str_from(utc), &ms) || (int64_t)ms < offset_ms)
        return false;
    /* A day that does not exist, such as February 30, is written as another one. */
    timefmt_iso_ms(ms, again);
    *out_ms = (uint64_t)((int64_t)ms - offset_ms);
    return memcmp(utc, again, SECONDS_SIZE) == 0;
}

bool timefmt_read_typed(struct str text, uint64_t *out_ms)
{
    struct str fraction = str_from_pos(text, SECONDS_SIZE);
    if (!read_seconds(text, out_ms))
        return false;
    fraction.size -= after_fraction(fraction).size;
    for (size_t i = 1, unit = 100; i < fraction.size && unit > 0; i++, unit /= 10)
        *out_ms += (uint64_t)(fraction.data[i] - '0') * unit;
    return true;
}
