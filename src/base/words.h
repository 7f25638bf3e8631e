/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * words.h - numbers as people read them.
 */
#include "base/base.h"

struct words {
    char text[48];
};
struct words words_of_count(int64_t count);   /* 1,234,567 */
struct words words_of_bytes(int64_t bytes);   /* 1.2 MiB */
struct words words_of_duration(int64_t ms);   /* 2 min 5 s */
struct words words_of_time(int64_t unix_ms);  /* 2027-01-31 09:00:00, in UTC */
struct words words_of_money(double money);    /* 12.50, or two digits of less: 0.00042 */
struct words words_of_decimal(double number); /* 15 digits, with a point and without an exponent */
static inline const char *plural(int64_t count)
{
    return count == 1 ? "" : "s";
}
