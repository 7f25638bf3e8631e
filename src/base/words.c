/* SPDX-License-Identifier: Apache-2.0 */
/*
 * words.c - formats counts, sizes, times and money for people to read.
 */
#include "base/words.h"

#include "base/timefmt.h"

#include <inttypes.h>
#include <stdio.h>

struct words words_of_count(int64_t count)
{
    struct words words = {{0}};
    char digits[24];
    size_t size = (size_t)snprintf(digits, sizeof(digits), "%" PRId64, count);
    size_t at = 0;
    for (size_t i = 0; i < size; i++) {
        if (i > 0 && digits[i - 1] != '-' && (size - i) % 3 == 0)
            words.text[at++] = ',';
        words.text[at++] = digits[i];
    }
    return words;
}

struct words words_of_bytes(int64_t bytes)
{
    static const char *const units[] = {"B", "KiB", "MiB", "GiB", "TiB", "PiB", "EiB"};
    struct words words;
    double value = (double)bytes;
    size_t unit = 0;
    for (; value >= 1024; unit++)
        value /= 1024;
    (void)snprintf(words.text, sizeof(words.text), "%.*f %s", unit > 0 && value < 100 ? 1 : 0,
                   value, units[unit]);
    return words;
}

struct words words_of_duration(int64_t ms)
{
    struct words words;
    int64_t s = ms / 1000;
    if (ms < 2000)
        (void)snprintf(words.text, sizeof(words.text), "%" PRId64 " ms", ms);
    else if (s < 120)
        (void)snprintf(words.text, sizeof(words.text), "%" PRId64 " s", s);
    else if (s < 2 * 3600)
        (void)snprintf(words.text, sizeof(words.text), "%" PRId64 " min", s / 60);
    else if (s < 2 * 86400)
        (void)snprintf(words.text, sizeof(words.text), "%" PRId64 " h", s / 3600);
    else
        (void)snprintf(words.text, sizeof(words.text), "%" PRId64 " days", s / 86400);
    return words;
}

struct words words_of_time(int64_t unix_ms)
{
    const int64_t year_10000_ms = INT64_C(253402300800000);
    struct words words;
    char iso[TIMEFMT_SIZE];
    if (unix_ms < 0 || unix_ms >= year_10000_ms) /* clients choose the times of snapshots */
        return words_of_count(unix_ms);
    timefmt_iso_ms((uint64_t)unix_ms, iso);
    (void)snprintf(words.text, sizeof(words.text), "%.10s %.8s", iso, iso + 11);
    return words;
}

struct words words_of_money(double money)
{
    const double most = 1000000000000000;
    double size = money < 0 ? -money : money;
    struct words words;
    int digits = 2;
    if (!(size < most))
        size = most;
    for (double shown = size * 100; shown > 0 && shown < 10 && digits < 12; shown *= 10)
        digits++;
    (void)snprintf(words.text, sizeof(words.text), "%s%.*f", money < 0 ? "-" : "", digits, size);
    return words;
}

struct words words_of_decimal(double number)
{
    struct words words;
    int digits = 14;
    for (double shown = number; shown > 0 && shown < 1 && digits < 30; shown *= 10)
        digits++;
    for (double shown = number; shown >= 10 && digits > 1; shown /= 10)
        digits--;
    (void)snprintf(words.text, sizeof(words.text), "%.*f", digits, number);
    for (size_t size = strlen(words.text);
         size > 2 && words.text[size - 1] == '0' && words.text[size - 2] != '.';)
        words.text[--size] = '\0';
    return words;
}
