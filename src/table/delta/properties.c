/* SPDX-License-Identifier: Apache-2.0 */
/*
 * properties.c - reads the Iceberg table properties that configure a Delta log.
 */
#include "table/delta/properties.h"

#include "base/property.h"
#include "table/delta/actions.h"

enum { DAY_MS = 86400 * 1000, CHECKPOINT_INTERVAL = 20 };
static const int64_t FOR_EVER_MS = INT64_MAX / 4;

bool delta_mode_parse(struct str writers, enum delta_mode *out)
{
    *out = str_is(writers, "catalog") ? DELTA_BY_CATALOG
           : str_is(writers, "path")  ? DELTA_BY_PATH
                                      : DELTA_CLOSED;
    return *out != DELTA_CLOSED || writers.size == 0 || str_is(writers, "none");
}

enum delta_mode delta_mode_of(const struct json *properties)
{
    enum delta_mode mode = DELTA_OFF;
    if (property_flag(properties, DELTA_ENABLED, false))
        (void)delta_mode_parse(json_text(properties, DELTA_WRITERS), &mode);
    return mode;
}

static bool next_word(struct str *text, struct str *out)
{
    *text = str_trim(*text);
    return text->size > 0 && str_split(text, ' ', out);
}

bool delta_interval_parse(struct str text, int64_t *out_ms)
{
    static const struct {
        const char *name;
        int64_t ms;
    } units[] = {{"week", 7 * DAY_MS}, {"day", DAY_MS},    {"hour", 3600000},  {"minute", 60000},
                 {"second", 1000},     {"millisecond", 1}, {"microsecond", 0}, {"nanosecond", 0}};
    int64_t sum = -1;
    for (struct str word, unit; next_word(&text, &word);) {
        uint64_t count = 0;
        size_t i = 0;
        if (sum < 0 && str_eq_nocase(word, STR("interval")))
            continue;
        if (!str_to_u64(word, &count) || count > UINT32_MAX || !next_word(&text, &unit))
            return false;
        unit.size -= str_ends(unit, STR("s")) || str_ends(unit, STR("S"));
        while (i < COUNTOF(units) && !str_eq_nocase(unit, str_from(units[i].name)))
            i++;
        if (i == COUNTOF(units))
            return false;
        sum = i64_min(i64_max(sum, 0) + (int64_t)count * units[i].ms, FOR_EVER_MS);
    }
    *out_ms = sum;
    return sum >= 0;
}

static int64_t retention_of(const struct json *settings, const char *name, int64_t days)
{
    struct str text = json_text(settings, name);
    int64_t ms = days * DAY_MS;
    return text.size == 0 || delta_interval_parse(text, &ms) ? ms : FOR_EVER_MS;
}

int64_t delta_file_retention_ms(const struct json *settings)
{
    return retention_of(settings, "delta.deletedFileRetentionDuration", 7);
}

int64_t delta_log_retention_ms(const struct json *settings)
{
    struct str cleans = json_text(settings, "delta.enableExpiredLogCleanup");
    return cleans.size > 0 && !property_is_true(cleans)
               ? FOR_EVER_MS
               : retention_of(settings, "delta.logRetentionDuration", 30);
}

int64_t delta_checkpoint_interval(const struct json *settings)
{
    int64_t versions = 0;
    return str_to_i64(json_text(settings, "delta.checkpointInterval"), &versions) && versions > 0
               ? versions
               : CHECKPOINT_INTERVAL;
}
