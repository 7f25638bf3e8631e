/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * calendar.h - the proleptic Gregorian calendar. Days are counted from 1970-01-01.
 */
#include "base/base.h"

struct calendar_date {
    int64_t year;
    int month; /* 1 to 12 */
    int day;
};
struct calendar_date calendar_date_of(int64_t days);
/* A day after the end of its month counts on into the next month. */
int64_t calendar_days_of(struct calendar_date date);
