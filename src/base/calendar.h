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

enum { CALENDAR_DAY_MIN = -719162, CALENDAR_DAY_MAX = 2932896 }; /* the years 1 to 9999 */
/* Whether data may mean this day: it lies in the years 1653 to 2286, or it is the first or the last
 * day, with which people mark "always" and "never". */
bool calendar_is_probable_day(int64_t day);
/* The same for the day of a number whose unit is not sure. It must not lie within three years of
 * 1970: numbers in a coarser unit, and dates such as 20261229, end up there. */
bool calendar_is_probable_count(int64_t day);
