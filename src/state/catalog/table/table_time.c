/* SPDX-License-Identifier: Apache-2.0 */
/*
 * table_time.c - the time of an edit, and recorded times that are in the future.
 *
 * Only times that are later than the stamp of the log entry are set to this stamp, also in the
 * logs. Otherwise no writer with a correct clock could commit before that time. Earlier versions,
 * and other catalogs, accepted such times from their writers.
 */
#include "state/catalog/table/table.h"

static bool is_ahead(const struct table_edit *edit, int64_t time_ms)
{
    return time_ms > catalog_now_ms(edit->context) + TABLE_CLOCK_SKEW_MS;
}

int64_t table__now_ms(const struct table_edit *edit)
{
    int64_t now_ms = catalog_now_ms(edit->context);
    int64_t before_ms = i64_max(edit->base.last_updated_ms, edit->base.last_log_ms);
    return is_ahead(edit, before_ms) ? now_ms : i64_max(now_ms, before_ms);
}

int64_t table__log_ms(const struct table_edit *edit, int64_t snapshot_ms)
{
    return is_ahead(edit, snapshot_ms) ? table__now_ms(edit) : snapshot_ms;
}

/* --- recorded times in the future --- */

static status clamp_row(struct table_edit *edit, const struct key *key, const struct json *entry)
{
    struct json_iter iter = json_iter(entry);
    struct json_writer writer;
    const struct json *value;
    struct buf text;
    struct str name;
    table__buf(edit, &text);
    json_writer_init(&writer, &text);
    jw_object(&writer);
    while (json_next(&iter, &name, &value)) {
        jw_key_str(&writer, name);
        if (str_is(name, "timestamp-ms"))
            jw_i64(&writer, catalog_now_ms(edit->context));
        else
            jw_value(&writer, value);
    }
    jw_end(&writer);
    return table__put_buf(edit, key, &text);
}

/* Corrects the newest entries of a log that are in the future. */
static status clamp_log(struct table_edit *edit, enum key_part part, uint64_t first, uint64_t next)
{
    for (uint64_t at = next; at > first; at--) {
        struct key key = table__key_u64(edit, part, at - 1);
        const struct json *entry = NULL;
        struct str row;
        int64_t time_ms = 0;
        bool found = false;
        TRY(table__history_get(edit, part, at - 1, &row, &found));
        if (found)
            TRY(table__fragment(edit->context, row, &entry));
        if (!json_as_i64(json_get(entry, "timestamp-ms"), &time_ms) || !is_ahead(edit, time_ms))
            break;
        if (part == PART_LOG)
            TRY(table__log_unpack(edit, at - 1));
        TRY(clamp_row(edit, &key, entry));
    }
    return OK;
}

status table__clamp_times(struct table_edit *edit)
{
    struct table_header *now = &edit->now;
    if (!is_ahead(edit, i64_max(edit->base.last_updated_ms, edit->base.last_log_ms)))
        return OK;
    TRY(clamp_log(edit, PART_LOG, now->first_log, now->next_log));
    TRY(clamp_log(edit, PART_METADATA_LOG, now->first_metadata_log, now->next_metadata_log));
    if (is_ahead(edit, now->last_log_ms))
        now->last_log_ms = catalog_now_ms(edit->context);
    return OK;
}
