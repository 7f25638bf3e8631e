/* SPDX-License-Identifier: Apache-2.0 */
/*
 * past_reader.c - a kv_reader that shows a warehouse at a moment. Lists, loads, scan plans and
 * access checks run over it unchanged.
 */
#include "base/timefmt.h"
#include "state/catalog/erasure/erasure.h"
#include "state/catalog/history/history_internal.h"
#include "state/catalog/rows.h"

#include <inttypes.h>

struct past_reader {
    struct kv_reader self;
    struct catalog_context context; /* over today's view */
    uint32_t warehouse;
    struct history_moment moment;
    struct history_table table; /* the last one that was read */
    struct str header;          /* its row; empty until it is asked for */
    uint64_t namespace_id;      /* the last one that was judged */
    bool is_in_scope;
};

/* How a row of the past is found. */
enum treatment {
    AS_TODAY,
    ABSENT,
    KEPT,       /* by its history rows */
    NAME,       /* likewise, if the point covers it */
    VIEW_ROW,   /* likewise, if the view is not gone */
    REF,        /* likewise, if its snapshot has not expired */
    OF_SNAPSHOT /* today's, if the table had the snapshot */
};

static enum treatment treatment_of_part(struct str key)
{
    switch (key.size > KEY_OBJECT_SIZE ? key.data[KEY_OBJECT_SIZE] : 0) {
    case PART_PROPERTIES:
    case PART_SCHEMA:
    case PART_SPEC:
    case PART_ORDER:
    case PART_DELTA:
    case PART_ENCRYPTION_KEY: return KEPT;
    case PART_REF: return REF;
    case PART_SNAPSHOT_ID:
    case PART_STATISTICS:
    case PART_PARTITION_STATISTICS: return OF_SNAPSHOT;
    default: return AS_TODAY;
    }
}

static int kind_of(const struct past_reader *reader, struct str key)
{
    bool is_own =
        key.size >= KEY_IN_SIZE && key.data[0] == 'C' && key_read_u32(key, 1) == reader->warehouse;
    return is_own ? key.data[KEY_IN_SIZE - 1] : 0;
}

static enum treatment treatment_of(const struct past_reader *reader, struct str key)
{
    switch (kind_of(reader, key)) {
    case KEY_NAMESPACE:
    case KEY_TABLE_NAME:
    case KEY_VIEW_NAME: return NAME;
    case KEY_NAMESPACE_ID:
    case KEY_AUTHOR: return KEPT;
    case KEY_VIEW: return key.size >= KEY_OBJECT_SIZE ? VIEW_ROW : AS_TODAY;
    case KEY_TABLE: return treatment_of_part(key);
    case KEY_HIVE_NAME:
    case KEY_HIVE_FUNCTION: return ABSENT;
    default: return AS_TODAY;
    }
}

/* --- objects that cannot be read --- */

static status fail_gone(const struct past_reader *reader, const char *what, struct str why)
{
    char time[TIMEFMT_SIZE];
    timefmt_iso_ms(hlc_ms(reader->moment.stamp), time);
    return FAIL(reader->context.diag, HISTORY_GONE,
                "The %s cannot be read as it was at %s: %.*s. Choose a later time. A named point "
                "keeps a moment readable: see `tarn point create`",
                what, time, STR_ARG(why));
}

static status fail_expired(struct past_reader *reader, const struct history_table *table)
{
    struct catalog_context *context = &reader->context;
    char time[TIMEFMT_SIZE];
    struct str mark;
    TRY(erasure_mark_get(context, (struct erasure_place){table->warehouse, table->id}, &mark));
    const uint64_t id = erased_by(
        mark, erased_position(table->then.last_sequence_number, table->then.last_updated_ms));
    if (id == 0)
        return fail_gone(reader, "table",
                         arena_printf(context->arena, "its snapshot %" PRId64 " has expired since",
                                      table->then.current_snapshot_id));
    timefmt_iso_ms(hlc_ms(reader->moment.stamp), time);
    return FAIL(context->diag, HISTORY_GONE,
                "The table cannot be read as it was at %s: it had rows then that the erasure "
                "%" PRIu64 " has removed. Tables without such rows can still be read",
                time, id);
}

static status open_table(struct past_reader *reader, struct str key)
{
    struct history_table table = {reader->warehouse, key_read_u64(key, KEY_IN_SIZE)};
    struct catalog_context *context = &reader->context;
    bool has_snapshot = true;
    if (reader->table.id == table.id && table.id != 0)
        return OK;
    TRY(history__table_at(context, reader->moment.stamp, &table));
    if (table.is_gone)
        return fail_gone(reader, "table",
                         STR("it was dropped since, and is not kept any more or was erased"));
    int64_t current = table.then.current_snapshot_id;
    if (current != TABLE_NO_SNAPSHOT)
        TRY(history__has_snapshot(context, &table, current, &has_snapshot));
    if (!has_snapshot)
        return fail_expired(reader, &table);
    reader->table = table;
    reader->header = STR("");
    return OK;
}

static status check_view(struct past_reader *reader, struct str key)
{
    bool is_gone = false;
    TRY(history__is_gone(&reader->context, reader->warehouse, CATALOG_OBJECT_VIEW,
                         key_read_u64(key, KEY_IN_SIZE), &is_gone));
    return is_gone
               ? fail_gone(reader, "view", STR("it was dropped since, and is not kept any more"))
               : OK;
}

/* --- one row --- */

static status covers_namespace(struct past_reader *reader, uint64_t id, bool *out)
{
    const struct history_moment *moment = &reader->moment;
    if (reader->namespace_id != id || id == 0)
        TRY(history__is_within(&reader->context, reader->warehouse, moment->stamp, id,
                               moment->point->namespace_id, &reader->is_in_scope));
    reader->namespace_id = id;
    *out = reader->is_in_scope;
    return OK;
}

/* A namespace's point also shows the namespaces that lead to it. */
static status shows_name(struct past_reader *reader, struct str key, struct str value, bool *out)
{
    const struct point *point = reader->moment.point;
    bool is_namespace = kind_of(reader, key) == KEY_NAMESPACE;
    const struct json *row = NULL;
    uint64_t id = 0;
    *out = true;
    if (point == NULL || point->scope.level_count == 0 ||
        (point->scope.name.size > 0 && is_namespace))
        return OK;
    if (point->scope.name.size == 0)
        TRY(covers_namespace(reader, key_read_u64(key, KEY_IN_SIZE), out));
    if (point->scope.name.size == 0 && (*out || !is_namespace))
        return OK;
    TRY(rows__parse(&reader->context, value, &row));
    TRY(rows__u64(&reader->context, row, "id", &id));
    *out = point__names(point, id);
    return is_namespace ? history__is_within(&reader->context, reader->warehouse,
                                             reader->moment.stamp, point->namespace_id, id, out)
                        : OK;
}

static status judge_ref(struct past_reader *reader, struct str *value, bool *out_shows)
{
    struct catalog_context *context = &reader->context;
    struct buf text = rows__buf(context);
    const struct json *row = NULL;
    struct table_ref ref;
    TRY(rows__parse(context, *value, &row));
    TRY(table__ref_parse(row, json_text(row, "name"), context->diag, &ref));
    if (!str_is(ref.name, "main"))
        return history__has_snapshot(context, &reader->table, ref.snapshot_id, out_shows);
    ref.snapshot_id = reader->table.then.current_snapshot_id;
    table__ref_write(&ref, &text);
    *value = buf_view(&text);
    return buf_finish(&text, "a ref", context->diag);
}

static status judge(struct past_reader *reader, enum treatment treatment, struct str key,
                    struct str *value, bool *out_shows)
{
    *out_shows = treatment != ABSENT;
    if (treatment == REF || treatment == OF_SNAPSHOT)
        TRY(open_table(reader, key));
    switch ((int)treatment) {
    case NAME: return shows_name(reader, key, *value, out_shows);
    case REF: return judge_ref(reader, value, out_shows);
    case OF_SNAPSHOT:
        return history__has_snapshot(&reader->context, &reader->table,
                                     key_read_i64(key, KEY_PART_SIZE), out_shows);
    default: return OK;
    }
}

static status get_header(struct past_reader *reader, struct str key, struct str *out)
{
    TRY(open_table(reader, key));
    if (reader->header.size == 0)
        TRY(table__header_write(&reader->table.then, reader->context.arena, reader->context.diag,
                                &reader->header));
    *out = reader->header;
    return OK;
}

static bool has_history(enum treatment treatment)
{
    return treatment != AS_TODAY && treatment != ABSENT && treatment != OF_SNAPSHOT;
}

static status past_get(struct kv_reader *self, struct str key, struct diag *diag,
                       struct str *out_value, bool *out_found)
{
    struct past_reader *reader = (struct past_reader *)self;
    enum treatment treatment = treatment_of(reader, key);
    reader->context.diag = diag;
    if (kind_of(reader, key) == KEY_TABLE && key.size == KEY_PART_SIZE &&
        key.data[KEY_OBJECT_SIZE] == PART_HEADER) {
        *out_found = true;
        return get_header(reader, key, out_value);
    }
    if (treatment == VIEW_ROW)
        TRY(check_view(reader, key));
    if (has_history(treatment) && key.size >= KEY_OBJECT_SIZE) {
        struct key row = {.size = 0};
        key_bytes(&row, key);
        TRY(history__value(&reader->context, &row, reader->moment.stamp, out_value, out_found));
    } else {
        TRY(kv_get(reader->context.view, key, diag, out_value, out_found));
    }
    return *out_found ? judge(reader, treatment, key, out_value, out_found) : OK;
}

/* --- ranges --- */

struct judged_cursor {
    struct kv_cursor self;
    struct past_reader *reader;
    struct kv_cursor *rows;
    enum treatment treatment;
};

static status judged_next(struct kv_cursor *self, struct diag *diag, struct str *out_key,
                          struct str *out_value, bool *out_found)
{
    struct judged_cursor *cursor = (struct judged_cursor *)self;
    cursor->reader->context.diag = diag;
    *out_found = false;
    for (bool shows = cursor->treatment == ABSENT; !shows;) {
        TRY(kv_next(cursor->rows, diag, out_key, out_value, out_found));
        if (!*out_found)
            break;
        TRY(judge(cursor->reader, cursor->treatment, *out_key, out_value, &shows));
    }
    return OK;
}

static void judged_close(struct kv_cursor *self)
{
    kv_close(((struct judged_cursor *)self)->rows);
}

/* The catalog never scans over two kinds of rows, nor over two parts of a table. */
static status past_scan(struct kv_reader *self, struct arena *arena, struct str from, struct str to,
                        struct diag *diag, struct kv_cursor **out)
{
    static const struct kv_cursor_ops ops = {judged_next, judged_close};
    struct past_reader *reader = (struct past_reader *)self;
    struct kv_reader *view = reader->context.view;
    enum treatment treatment = treatment_of(reader, from);
    struct judged_cursor *cursor;
    reader->context.diag = diag;
    if (treatment == AS_TODAY)
        return kv_scan(view, arena, from, to, diag, out);
    if (treatment == VIEW_ROW)
        TRY(check_view(reader, from));
    TRY(ALLOCATE(arena, cursor, 1, diag));
    *cursor = (struct judged_cursor){{&ops}, reader, NULL, treatment};
    TRY(history__scan(view, arena, has_history(treatment) ? reader->moment.stamp : HISTORY_NOW,
                      from, to, diag, &cursor->rows));
    *out = &cursor->self;
    return OK;
}

status history_reader_open(const struct catalog_context *context, uint32_t warehouse,
                           const struct history_moment *moment, struct kv_reader **out)
{
    static const struct kv_reader_ops ops = {past_get, past_scan};
    struct past_reader *reader;
    TRY(ALLOCATE(context->arena, reader, 1, context->diag));
    reader->self.ops = &ops;
    reader->context = (struct catalog_context){.view = context->view, .arena = context->arena};
    reader->warehouse = warehouse;
    reader->moment = *moment;
    *out = &reader->self;
    return OK;
}
