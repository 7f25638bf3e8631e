/* SPDX-License-Identifier: Apache-2.0 */
/*
 * readers.c - the rows of readers: {"user", "table", "engines": [...]}.
 */
#include "state/usage/readers.h"

#include "state/catalog/rows.h"

#include <inttypes.h>
#include <stdlib.h>

enum { ROW_BYTES_MAX = 64 << 20, KEPT_BYTES = 1 << 16, DAY_MS = 24 * 3600 * 1000 };

static const char *const count_names[READER_COUNTS] = {"loads", "credentials", "signatures",
                                                       "plans", "previews",    "of-the-past"};

void reader_engine_write(const struct reader_engine *engine, struct json_writer *w)
{
    jw_put_str(w, "engine", engine->name);
    jw_put_bool(w, "is-upkeep", engine->is_upkeep);
    for (size_t i = 0; i < READER_COUNTS; i++)
        jw_put_u64(w, count_names[i], engine->counts[i]);
    jw_put_u64(w, "first-ms", engine->first_ms);
    jw_put_u64(w, "last-ms", engine->last_ms);
}

/* --- rows --- */

static struct key key_of(const struct reader *reader)
{
    struct key key = key_object(reader->warehouse, KEY_READER, reader->table);
    key_name(&key, reader->user);
    return key;
}

static struct key since_key(void)
{
    return key_cluster(STR("readers-since"));
}

static void read_row(const struct json *row, struct reader *out)
{
    const struct json *each = NULL;
    out->user = json_text(row, "user");
    out->table_name = json_text(row, "table");
    out->engine_count = 0;
    for (struct json_iter iter = json_iter(json_get(row, "engines"));
         out->engine_count < READERS_ENGINES_MAX && json_next(&iter, NULL, &each);) {
        struct reader_engine *engine = &out->engines[out->engine_count++];
        *engine = (struct reader_engine){.name = json_text(each, "engine"),
                                         .is_upkeep = json_bool_or(each, "is-upkeep", false),
                                         .first_ms = json_u64_or(each, "first-ms", 0),
                                         .last_ms = json_u64_or(each, "last-ms", 0),
                                         .audited_ms = json_u64_or(each, "audited-ms", 0)};
        for (size_t i = 0; i < READER_COUNTS; i++)
            engine->counts[i] = json_u64_or(each, count_names[i], 0);
    }
}

static status put_row(struct catalog_context *context, const struct reader *reader)
{
    const struct key key = key_of(reader);
    struct buf row = rows__buf(context);
    struct json_writer w;
    json_writer_init(&w, &row);
    jw_object(&w);
    jw_put_str(&w, "user", reader->user);
    jw_put_str(&w, "table", reader->table_name);
    jw_put_array(&w, "engines");
    for (size_t i = 0; i < reader->engine_count; i++) {
        jw_object(&w);
        reader_engine_write(&reader->engines[i], &w);
        jw_put_u64(&w, "audited-ms", reader->engines[i].audited_ms);
        jw_end(&w);
    }
    jw_end(&w);
    jw_end(&w);
    return rows__put(context, &key, &row);
}

/* --- counting --- */

static void add_engine(struct reader_engine *to, const struct reader_engine *more)
{
    for (size_t i = 0; i < READER_COUNTS; i++)
        to->counts[i] = u64_min(to->counts[i] + u64_min(more->counts[i], INT64_MAX), INT64_MAX);
    to->first_ms = to->first_ms == 0 ? more->first_ms : u64_min(to->first_ms, more->first_ms);
    to->last_ms = u64_max(to->last_ms, more->last_ms);
}

static int by_age(const void *left, const void *right)
{
    const struct reader_engine *a = left;
    const struct reader_engine *b = right;
    return (a->last_ms < b->last_ms) - (a->last_ms > b->last_ms);
}

/* In a full row, the two oldest engines become one. So no count is lost, and no number of invented
 * names makes the row grow. */
static struct reader_engine *engine_of(struct reader *reader, const struct reader_engine *news)
{
    struct reader_engine *engines = reader->engines;
    for (size_t i = 0; i < reader->engine_count; i++)
        if (str_eq(engines[i].name, news->name) && engines[i].is_upkeep == news->is_upkeep)
            return &engines[i];
    if (reader->engine_count == READERS_ENGINES_MAX) {
        qsort(engines, reader->engine_count--, sizeof(*engines), by_age);
        struct reader_engine *others = &engines[reader->engine_count - 1];
        add_engine(others, others + 1);
        others->name = STR("others");
        others->is_upkeep &= others[1].is_upkeep;
        engines[reader->engine_count] =
            (struct reader_engine){news->name, news->is_upkeep, .audited_ms = others[1].audited_ms};
    } else {
        engines[reader->engine_count] = (struct reader_engine){news->name, news->is_upkeep};
    }
    return &engines[reader->engine_count++];
}

status readers_since(struct catalog_context *context, uint64_t *out)
{
    const struct key key = since_key();
    const struct json *row = NULL;
    TRY(rows__get(context, &key, &row));
    *out = json_u64_or(row, "ms", 0);
    return OK;
}

static status note_beginning(struct catalog_context *context, uint64_t first_ms)
{
    const struct key key = since_key();
    struct buf row = rows__buf(context);
    uint64_t since_ms = 0;
    TRY(readers_since(context, &since_ms));
    buf_printf(&row, "{\"ms\":%" PRIu64 "}", first_ms);
    return since_ms != 0 ? OK : rows__put(context, &key, &row);
}

status readers_add(struct catalog_context *context, const struct reader *who,
                   const struct reader_engine *news, struct reader_engine *out_sum,
                   bool *out_is_due)
{
    const uint64_t now_ms = (uint64_t)catalog_now_ms(context);
    const struct key key = key_of(who);
    struct reader reader = {who->warehouse, who->table};
    const struct json *row = NULL;
    TRY(rows__get(context, &key, &row));
    read_row(row, &reader);
    reader.user = who->user;
    reader.table_name = who->table_name;
    struct reader_engine *engine = engine_of(&reader, news);
    add_engine(engine, news);
    *out_is_due = engine->audited_ms / DAY_MS != now_ms / DAY_MS;
    engine->audited_ms = *out_is_due ? now_ms : engine->audited_ms;
    *out_sum = *engine;
    if (row == NULL)
        TRY(note_beginning(context, news->first_ms));
    return put_row(context, &reader);
}

status readers_trim(struct catalog_context *context, const struct reader *who)
{
    const struct key key = key_of(who);
    const struct json *row = NULL;
    struct reader reader;
    TRY(rows__get(context, &key, &row));
    read_row(row, &reader);
    return reader_last_ms(&reader) + READERS_KEPT_MS < (uint64_t)catalog_now_ms(context)
               ? kv_delete(context->batch, key_str(&key), context->diag)
               : OK;
}

/* --- reading --- */

struct visiting {
    uint32_t warehouse;
    readers_visit *visit;
    void *user;
    struct arena *arena;
    bool keeps_rows;
};

static status visit_all(const struct visiting *self, struct kv_cursor *cursor, struct diag *diag)
{
    for (;;) {
        struct reader reader = {self->warehouse};
        const struct json *row = NULL;
        struct str key;
        struct str value;
        bool found = false;
        TRY(kv_next(cursor, diag, &key, &value, &found));
        if (!found)
            return OK;
        if (!self->keeps_rows)
            arena_rewind(self->arena, KEPT_BYTES);
        TRY(json_parse_document(self->arena, value, diag, &row));
        reader.table = key_read_u64(key, KEY_IN_SIZE);
        read_row(row, &reader);
        TRY(self->visit(self->user, &reader));
    }
}

static status scan(struct catalog_context *context, uint64_t table, const struct visiting *visiting)
{
    const struct key prefix = table == 0 ? key_in(visiting->warehouse, KEY_READER)
                                         : key_object(visiting->warehouse, KEY_READER, table);
    struct kv_cursor *cursor = NULL;
    TRY(kv_scan_prefix(context->view, context->arena, key_str(&prefix), context->diag, &cursor));
    const status result = visit_all(visiting, cursor, context->diag);
    kv_close(cursor);
    return result;
}

status readers_each(struct catalog_context *context, uint32_t warehouse, uint64_t table,
                    readers_visit *visit, void *user)
{
    struct arena scratch;
    arena_init(&scratch, context->arena->allocator, ROW_BYTES_MAX);
    const status result =
        scan(context, table, &(struct visiting){warehouse, visit, user, &scratch});
    arena_deinit(&scratch);
    return result;
}

static status note_use(void *user, const struct reader *reader)
{
    uint64_t *last_ms = user;
    for (size_t i = 0; i < reader->engine_count; i++)
        if (!reader->engines[i].is_upkeep)
            *last_ms = u64_max(*last_ms, reader->engines[i].last_ms);
    return OK;
}

status readers_last_use(struct catalog_context *context, uint32_t warehouse, uint64_t table,
                        uint64_t *out)
{
    *out = 0;
    return readers_each(context, warehouse, table, note_use, out);
}

static status gather(void *user, const struct reader *reader)
{
    buf_append(user, reader, sizeof(*reader));
    return OK;
}

status readers_move(struct catalog_context *context, const struct reader *from,
                    const struct reader *to)
{
    struct buf all = rows__buf(context);
    TRY(scan(context, from->table,
             &(struct visiting){from->warehouse, gather, &all, context->arena, true}));
    TRY(buf_finish(&all, "the readers of a table", context->diag));
    for (size_t i = 0; i < BUF_COUNT(all, struct reader); i++) {
        struct reader *reader = &BUF_ITEMS(all, struct reader)[i];
        const struct key old = key_of(reader);
        TRY(kv_delete(context->batch, key_str(&old), context->diag));
        reader->warehouse = to->warehouse;
        reader->table = to->table;
        TRY(put_row(context, reader));
    }
    return OK;
}
