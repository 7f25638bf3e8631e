/* SPDX-License-Identifier: Apache-2.0 */
/*
 * zone.c - reads a time zone file. A file has a table of changes. After the table it has a rule for
 * all times after the last change, in POSIX's form: "CET-1CEST,M3.5.0,M10.5.0/3".
 *
 * https://www.rfc-editor.org/rfc/rfc8536 section 3; POSIX.1-2017, chapter 8.3, TZ.
 */
#include "base/zone.h"

#include "base/buf.h"
#include "base/calendar.h"

static const int64_t day_s = 86400;

/* When a change happens each year. The database has no other form than "M3.5.0/2". */
struct yearly {
    uint32_t month;
    uint32_t week;  /* 5: the last one */
    uint32_t day;   /* of the week, from Sunday */
    int64_t time_s; /* of that day, by the clock before the change */
};
struct zone {
    int64_t *at_s; /* the table */
    int32_t *offset_s;
    size_t count;
    int32_t first_s;  /* before the first change in the table */
    int32_t normal_s; /* after the last one, except in summer */
    int32_t summer_s;
    bool has_summer;
    struct yearly begins;
    struct yearly ends;
};

/* --- the rule --- */

struct text {
    struct str left;
    bool failed;
};

static char peek(const struct text *text)
{
    return text->left.size == 0 ? '\0' : text->left.data[0];
}

static bool take(struct text *text, char c)
{
    if (peek(text) != c || c == '\0')
        return false;
    text->left = str_from_pos(text->left, 1);
    return true;
}

static uint32_t read_digits(struct text *text, uint32_t max)
{
    uint32_t number = 0;
    bool any = false;
    while (peek(text) >= '0' && peek(text) <= '9' && number <= max) {
        number = number * 10 + (uint32_t)(peek(text) - '0');
        text->left = str_from_pos(text->left, 1);
        any = true;
    }
    text->failed |= !any || number > max;
    return number;
}

/* "-1", "03:30", "+167:59:59" */
static int32_t read_time(struct text *text)
{
    bool is_negative = take(text, '-');
    if (!is_negative)
        (void)take(text, '+');
    uint32_t seconds = read_digits(text, 167) * 3600;
    if (take(text, ':'))
        seconds += read_digits(text, 59) * 60;
    if (take(text, ':'))
        seconds += read_digits(text, 59);
    return is_negative ? -(int32_t)seconds : (int32_t)seconds;
}

/* "CET", "<+0330>" */
static void read_name(struct text *text)
{
    bool is_quoted = take(text, '<');
    size_t size = 0;
    while (text->left.size > 0 && (is_quoted ? peek(text) != '>' : peek(text) >= 'A')) {
        text->left = str_from_pos(text->left, 1);
        size++;
    }
    text->failed |= size < 3 || (is_quoted && !take(text, '>'));
}

/* ",M3.5.0/2" */
static struct yearly read_yearly(struct text *text)
{
    struct yearly yearly = {.time_s = 7200};
    text->failed |= !take(text, ',') || !take(text, 'M');
    yearly.month = read_digits(text, 12);
    text->failed |= !take(text, '.') || yearly.month == 0;
    yearly.week = read_digits(text, 5);
    text->failed |= !take(text, '.') || yearly.week == 0;
    yearly.day = read_digits(text, 6);
    if (take(text, '/'))
        yearly.time_s = read_time(text);
    return yearly;
}

static status read_rule(struct str rule, struct diag *diag, struct zone *zone)
{
    struct text text = {.left = rule};
    read_name(&text);
    zone->normal_s = -read_time(&text); /* POSIX counts to the west */
    if (text.left.size > 0) {
        read_name(&text);
        zone->summer_s = peek(&text) == ',' ? zone->normal_s + 3600 : -read_time(&text);
        zone->begins = read_yearly(&text);
        zone->ends = read_yearly(&text);
        zone->has_summer = true;
    }
    if (text.failed || text.left.size > 0)
        return FAIL(diag, CORRUPT, "the rule \"%.*s\" of a time zone cannot be read",
                    STR_ARG(rule));
    return OK;
}

/* The time of the change in that year, by the clock before it. */
static int64_t local_s(const struct yearly *yearly, uint32_t year)
{
    bool is_last = yearly->month == 12;
    int month = (int)yearly->month;
    uint64_t first = (uint64_t)calendar_days_of((struct calendar_date){year, month, 1});
    uint64_t next = (uint64_t)calendar_days_of(
        (struct calendar_date){is_last ? year + 1 : year, is_last ? 1 : month + 1, 1});
    uint64_t weekday = (first + 4) % 7; /* 1970 began on a Thursday */
    uint64_t day = first + (yearly->day + 7 - weekday) % 7 + 7 * (yearly->week - 1);
    return (int64_t)(day >= next ? day - 7 : day) * day_s + yearly->time_s;
}

static void consider(struct zone_span *span, int64_t unix_s, int64_t at_s, int32_t offset_s,
                     int32_t before_s)
{
    if (at_s > unix_s) {
        span->until_s = at_s < span->until_s ? at_s : span->until_s;
    } else if (at_s > span->from_s) {
        span->from_s = at_s;
        span->offset_s = offset_s;
        span->before_s = before_s;
    }
}

static struct zone_span span_of_rule(const struct zone *zone, int64_t unix_s)
{
    struct zone_span span = {INT64_MIN, INT64_MAX, zone->normal_s, zone->normal_s};
    uint64_t day = unix_s < 400 * day_s ? 400 : (uint64_t)(unix_s / day_s);
    uint32_t year = (uint32_t)calendar_date_of((int64_t)day).year;
    for (uint32_t i = year - 1; zone->has_summer && i <= year + 1; i++) {
        consider(&span, unix_s, local_s(&zone->begins, i) - zone->normal_s, zone->summer_s,
                 zone->normal_s);
        consider(&span, unix_s, local_s(&zone->ends, i) - zone->summer_s, zone->normal_s,
                 zone->summer_s);
    }
    return span;
}

/* The offset behind the first `count` changes. */
static int32_t offset_after(const struct zone *zone, size_t count)
{
    return count == 0 ? zone->first_s : zone->offset_s[count - 1];
}

struct zone_span zone_at(const struct zone *zone, int64_t unix_s)
{
    size_t passed = 0;
    while (passed < zone->count && zone->at_s[passed] <= unix_s)
        passed++;
    struct zone_span span = {passed == 0 ? INT64_MIN : zone->at_s[passed - 1],
                             passed == zone->count ? INT64_MAX : zone->at_s[passed],
                             offset_after(zone, passed),
                             offset_after(zone, passed == 0 ? 0 : passed - 1)};
    if (passed < zone->count)
        return span;
    struct zone_span by_rule = span_of_rule(zone, unix_s);
    if (by_rule.from_s < span.from_s) { /* the table has the real beginning of this span */
        by_rule.from_s = span.from_s;
        by_rule.before_s = span.before_s;
    }
    return by_rule;
}

/* --- the file --- */

enum { HEADER_SIZE = 44, CHANGES_MAX = 4096 };

struct header {
    uint32_t utc_marks;
    uint32_t standard_marks;
    uint32_t leaps;
    uint32_t changes;
    uint32_t types;
    uint32_t letters;
};

static uint64_t read_big(struct cursor *in, size_t size)
{
    uint64_t number = 0;
    for (size_t i = 0; i < size; i++)
        number = number << 8 | cursor_u8(in);
    return number;
}

static bool read_header(struct cursor *in, struct header *out)
{
    struct str magic = cursor_bytes(in, 4);
    bool is_new = cursor_u8(in) >= '2';
    (void)cursor_bytes(in, 15);
    out->utc_marks = (uint32_t)read_big(in, 4);
    out->standard_marks = (uint32_t)read_big(in, 4);
    out->leaps = (uint32_t)read_big(in, 4);
    out->changes = (uint32_t)read_big(in, 4);
    out->types = (uint32_t)read_big(in, 4);
    out->letters = (uint32_t)read_big(in, 4);
    return !in->failed && str_is(magic, "TZif") && is_new && out->changes <= CHANGES_MAX &&
           out->types > 0 && out->types <= 256 && out->leaps == 0; /* unix time has none */
}

/* What follows the changes and types, with times of `size` bytes. */
static void skip_rest(struct cursor *in, const struct header *header, uint64_t size)
{
    (void)cursor_bytes(in, header->letters + header->leaps * (size + 4) +
                               (uint64_t)header->standard_marks + header->utc_marks);
}

static bool read_table(struct cursor *in, const struct header *header, struct zone *zone)
{
    struct cursor times = cursor_of(cursor_bytes(in, (uint64_t)header->changes * 8));
    struct cursor kinds = cursor_of(cursor_bytes(in, header->changes));
    struct str types = cursor_bytes(in, (uint64_t)header->types * 6);
    if (in->failed)
        return false;
    struct cursor first = cursor_of(types);
    zone->first_s = (int32_t)read_big(&first, 4);
    for (size_t i = 0; i < header->changes; i++) {
        uint8_t type = cursor_u8(&kinds);
        if (type >= header->types)
            return false;
        struct cursor at = cursor_of(str_from_pos(types, type * (size_t)6));
        zone->at_s[i] = (int64_t)read_big(&times, 8);
        zone->offset_s[i] = (int32_t)read_big(&at, 4);
        if (i > 0 && zone->at_s[i] <= zone->at_s[i - 1])
            return false;
    }
    zone->count = header->changes;
    skip_rest(in, header, 8);
    return !in->failed;
}

status zone_read(struct str file, struct arena *arena, struct diag *diag, const struct zone **out)
{
    struct cursor in = cursor_of(file);
    struct header header;
    struct zone *zone = ARENA_ARRAY(arena, struct zone, 1);
    bool reads = read_header(&in, &header);
    if (reads) { /* skips the first part, which is for readers of version 1 */
        (void)cursor_bytes(&in, (uint64_t)header.changes * 5 + (uint64_t)header.types * 6);
        skip_rest(&in, &header, 4);
        reads = read_header(&in, &header);
    }
    if (!reads)
        return FAIL(diag, CORRUPT, "the file of a time zone cannot be read");
    int64_t *at_s = ARENA_ARRAY(arena, int64_t, header.changes + 1);
    int32_t *offset_s = ARENA_ARRAY(arena, int32_t, header.changes + 1);
    if (zone == NULL || at_s == NULL || offset_s == NULL)
        return NO_MEMORY(diag);
    *zone = (struct zone){.at_s = at_s, .offset_s = offset_s};
    if (!read_table(&in, &header, zone) || cursor_u8(&in) != '\n')
        return FAIL(diag, CORRUPT, "the changes of a time zone cannot be read");
    struct str rule = cursor_bytes(&in, cursor_left(&in));
    ptrdiff_t end = str_find(rule, '\n');
    if (end < 0)
        return FAIL(diag, CORRUPT, "the file of a time zone ends too early");
    zone->normal_s = offset_after(zone, zone->count);
    if (end > 0)
        TRY(read_rule(str_slice(rule, 0, (size_t)end), diag, zone));
    *out = zone;
    return OK;
}

const struct zone *zone_fixed(int32_t offset_s, struct arena *arena)
{
    struct zone *zone = ARENA_ARRAY(arena, struct zone, 1);
    if (zone != NULL)
        *zone = (struct zone){.first_s = offset_s, .normal_s = offset_s};
    return zone;
}
