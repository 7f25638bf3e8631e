/* SPDX-License-Identifier: Apache-2.0 */
/*
 * calendar.c - counts eras of 400 years from March, so that the leap day is the last of its year.
 *
 * https://howardhinnant.github.io/date_algorithms.html
 */
#include "base/calendar.h"

enum { DAYS_TO_1970 = 719468, DAYS_PER_ERA = 146097 };

int64_t calendar_days_of(struct calendar_date date)
{
    int64_t year = date.year - (date.month <= 2);
    int64_t era = i64_floor_div(year, 400);
    int64_t of_era = year - era * 400;
    int64_t of_year = (153 * (date.month + (date.month > 2 ? -3 : 9)) + 2) / 5 + date.day - 1;
    return era * DAYS_PER_ERA + of_era * 365 + of_era / 4 - of_era / 100 + of_year - DAYS_TO_1970;
}

struct calendar_date calendar_date_of(int64_t days)
{
    days += DAYS_TO_1970;
    int64_t era = i64_floor_div(days, DAYS_PER_ERA);
    int64_t of_era = days - era * DAYS_PER_ERA;
    int64_t year = (of_era - of_era / 1460 + of_era / 36524 - of_era / 146096) / 365;
    int64_t of_year = of_era - (365 * year + year / 4 - year / 100);
    int64_t shifted = (5 * of_year + 2) / 153;
    int64_t month = shifted < 10 ? shifted + 3 : shifted - 9;
    return (struct calendar_date){.year = year + era * 400 + (month <= 2),
                                  .month = (int)month,
                                  .day = (int)(of_year - (153 * shifted + 2) / 5 + 1)};
}

bool calendar_is_probable_day(int64_t day)
{
    enum { FARTHEST = 115740 }; /* 10^13 ms */
    return (day >= -FARTHEST && day <= FARTHEST) || day == CALENDAR_DAY_MIN ||
           day == CALENDAR_DAY_MAX;
}

bool calendar_is_probable_count(int64_t day)
{
    enum { NEAREST = 1157 }; /* 10^11 ms: the seconds of all probable days are fewer */
    return calendar_is_probable_day(day) && (day < -NEAREST || day >= NEAREST);
}
