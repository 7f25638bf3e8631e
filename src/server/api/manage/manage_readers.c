/* SPDX-License-Identifier: Apache-2.0 */
/*
 * manage_readers.c - the readers of a table, the tables of a reader, and the search for tables by a
 * column or by their last use.
 */
#include "base/hash_table.h"
#include "base/timefmt.h"
#include "server/api/manage/manage_internal.h"
#include "server/background/meter/reads.h"
#include "state/catalog/history/history.h"
#include "state/catalog/ident.h"
#include "state/catalog/lookup.h"
#include "state/catalog/removal/holdings.h"
#include "state/catalog/rows.h"
#include "state/catalog/table/table.h"

enum { PAGE = 1000, ONE_BYTES = 256 << 20 };

struct asking {
    struct manage_call *call;
    struct catalog_context context; /* with the counts up to now */
    struct catalog_warehouse warehouse;
    struct json_writer w;
    uint64_t since_ms;
    struct str user;
    struct hash_table names; /* struct str, by the id of a table that has a name */
};

/* The leader first stores what it has, so only the last second of other nodes can be missing. */
static status answer(struct manage_call *call, status (*fill)(struct asking *self))
{
    struct kv_snapshot *snapshot = NULL;
    TRY(reads_store(call->api->reads, &call->diag));
    TRY(node_read(call->api->node, &call->diag, &snapshot));
    struct asking self = {call,
                          {.view = &snapshot->reader,
                           .arena = call->exchange->arena,
                           .stamp = snapshot->meta.stamp,
                           .options = call->api->options,
                           .diag = &call->diag}};
    json_writer_init(&self.w, &call->answer);
    jw_object(&self.w);
    status result = manage__warehouse(call, self.context.view, self.context.arena, &self.warehouse);
    if (is_ok(result))
        result = readers_since(&self.context, &self.since_ms);
    if (is_ok(result) && self.since_ms != 0)
        jw_put_u64(&self.w, "counted-since-ms", self.since_ms);
    if (is_ok(result))
        result = fill(&self);
    kv_snapshot_close(snapshot);
    TRY(result);
    jw_end(&self.w);
    return OK;
}

/* --- readers --- */

static status write_reader(void *user, const struct reader *reader)
{
    struct asking *self = user;
    const struct str *name = hash_table_find(&self->names, hash_table_number(reader->table));
    if (self->user.data != NULL && !str_eq(self->user, reader->user))
        return OK;
    for (size_t i = 0; i < reader->engine_count; i++) {
        jw_object(&self->w);
        jw_put_str(&self->w, "user", reader->user);
        jw_put_str(&self->w, "table", name != NULL && name->size > 0 ? *name : reader->table_name);
        jw_put_bool(&self->w, "is-dropped", name == NULL || name->size == 0);
        reader_engine_write(&reader->engines[i], &self->w);
        jw_end(&self->w);
    }
    return OK;
}

static status write_readers(struct asking *self, uint64_t table)
{
    jw_put_array(&self->w, "readers");
    TRY(readers_each(&self->context, self->warehouse.id, table, write_reader, self));
    jw_end(&self->w);
    return OK;
}

static status write_of_table(struct asking *self)
{
    struct catalog_context *context = &self->context;
    const struct catalog_ident *ident = &self->call->ident;
    uint64_t ids[CATALOG_NAMESPACE_LEVELS_MAX + 1];
    struct str dotted;
    struct str *name = NULL;
    size_t count = 0;
    TRY(catalog_lookup(context, self->warehouse.id, CATALOG_OBJECT_TABLE, ident, ids, &count));
    TRY(catalog__dotted(context, ident, &dotted));
    if (count <= ident->level_count)
        return FAIL(context->diag, NO_SUCH_TABLE, "Table does not exist: %.*s", STR_ARG(dotted));
    self->names = (struct hash_table){.arena = context->arena, .item_bytes = sizeof(struct str)};
    TRY(hash_table_add(&self->names, hash_table_number(ids[count - 1]), context->diag, &name,
                       NULL));
    *name = dotted;
    return write_readers(self, ids[count - 1]);
}

status manage__readers(struct manage_call *call)
{
    return answer(call, write_of_table);
}

typedef status take_table(struct asking *self, struct catalog_context *context,
                          const struct catalog_named *table, bool is_hive);

/* `take` gets a context whose arena is emptied after each page. */
static status each_table(struct asking *self, take_table *take)
{
    struct catalog_context page = self->context;
    struct arena arena;
    status result = OK;
    arena_init(&arena, allocator_heap(), ONE_BYTES);
    page.arena = &arena;
    for (int is_hive = 0; is_hive < 2; is_hive++) {
        struct str after = STR("");
        for (size_t count = PAGE; count == PAGE;) {
            struct catalog_named *all = NULL;
            arena_reset(&arena);
            TRY_OUT(result, catalog_named_after(&page, self->warehouse.id, is_hive, after, PAGE,
                                                &all, &count));
            for (size_t i = 0; i < count; i++)
                TRY_OUT(result, take(self, &page, &all[i], is_hive));
            if (count > 0)
                TRY_OUT(result,
                        TEXT_COPY(self->context.arena, after, all[count - 1].place, page.diag));
        }
    }
out:
    arena_deinit(&arena);
    return result;
}

static status want_name(void *user, const struct reader *reader)
{
    struct asking *self = user;
    struct str *name = NULL;
    if (!str_eq(self->user, reader->user))
        return OK;
    TRY(hash_table_add(&self->names, hash_table_number(reader->table), self->context.diag, &name,
                       NULL));
    *name = STR("");
    return OK;
}

static status give_name(struct asking *self, struct catalog_context *context,
                        const struct catalog_named *table, bool is_hive)
{
    struct str *name = hash_table_find(&self->names, hash_table_number(table->id));
    (void)context;
    (void)is_hive;
    return name == NULL ? OK : catalog__dotted(&self->context, &table->ident, name);
}

static status write_of_user(struct asking *self)
{
    struct manage_call *call = self->call;
    TRY(json_need_str(call->body, "user", "the request", &call->diag, &self->user));
    const bool is_own = str_eq(self->user, call->access->user);
    if (!is_own)
        TRY(manage__need(call, ACCESS_NAMESPACE, &(struct catalog_ident){.level_count = 0},
                         PRIVILEGE_OWN));
    self->names =
        (struct hash_table){.arena = self->context.arena, .item_bytes = sizeof(struct str)};
    TRY(readers_each(&self->context, self->warehouse.id, 0, want_name, self));
    TRY(each_table(self, give_name));
    return write_readers(self, 0);
}

status manage__reader_search(struct manage_call *call)
{
    return answer(call, write_of_user);
}

/* --- tables by a column, or by their last use --- */

static struct str hive_column(const struct json *columns, struct str wanted)
{
    const struct json *column = NULL;
    for (struct json_iter iter = json_iter(columns); json_next(&iter, NULL, &column);)
        if (str_eq_nocase(json_text(column, "name"), wanted))
            return json_text(column, "name");
    return STR("");
}

static status find_hive_column(const struct asking *self, struct catalog_context *context,
                               const struct catalog_named *table, struct str wanted,
                               struct str *out)
{
    const struct catalog_request load = {CATALOG_TABLE_LOAD, self->warehouse.name, table->ident,
                                         .with_hive = true};
    struct catalog_response response = {.http = 0};
    const struct json *json = NULL;
    TRY(catalog_read(context, &load, &response));
    TRY(rows__parse(context, response.json, &json));
    json = json_get(json, "hive-table");
    *out = hive_column(json_get(json, "columns"), wanted);
    if (out->size == 0)
        *out = hive_column(json_get(json, "partition-keys"), wanted);
    return OK;
}

/* A field in a struct is found by its own name and by its path. *out is the path, or empty. */
static status find_column(const struct asking *self, struct catalog_context *context,
                          const struct catalog_named *table, struct str wanted, struct str *out)
{
    struct key key = key_part(self->warehouse.id, KEY_TABLE, table->id, PART_SCHEMA);
    struct schema *schema = NULL;
    const struct json *row = NULL;
    struct table_header header;
    TRY(table__header_get(context->view, context->arena, self->warehouse.id, table->id,
                          context->diag, &header));
    key_i32(&key, header.current_schema_id);
    TRY(rows__get(context, &key, &row));
    TRY(schema_parse(context->arena, row, context->diag, &schema));
    for (size_t i = 0; i < schema_field_count(schema) && out->size == 0; i++) {
        const struct schema_field *field = schema_field_at(schema, i);
        if (str_eq_nocase(field->name, wanted) || str_eq_nocase(field->full_name, wanted))
            *out = field->full_name;
    }
    return OK;
}

static status may_describe(const struct asking *self, struct catalog_context *context,
                           const struct catalog_named *table, bool *out)
{
    const struct access_object warehouse = access_warehouse_of(&self->warehouse);
    struct access_context access = *self->call->access;
    struct access_object object;
    struct access_held held;
    *out = true;
    if (!access.is_enforced)
        return OK;
    access.catalog = *context;
    TRY(access_find(&access, &warehouse, ACCESS_TABLE, &table->ident, &object));
    TRY(access_held(&access, &object, &held));
    *out = (held.privileges & PRIVILEGE_DESCRIBE) != 0;
    return OK;
}

/* 0: the request asks for no time. */
static uint64_t unread_since(const struct asking *self)
{
    const uint64_t now_ms = node_log_time_ms(self->call->api->node);
    const uint64_t seconds = json_u64_or(self->call->body, "unread-for-seconds", 0);
    return seconds == 0 ? 0 : now_ms - u64_min(seconds, now_ms / 1000 - 1) * 1000;
}

static status write_if_found(struct asking *self, struct catalog_context *context,
                             const struct catalog_named *table, bool is_hive)
{
    const struct str wanted = json_text(self->call->body, "column");
    const uint64_t since_ms = unread_since(self);
    struct str column = STR("");
    uint64_t last_ms = 0;
    uint64_t created_ms = 0;
    bool may = false;
    TRY(may_describe(self, context, table, &may));
    if (may && wanted.size > 0)
        TRY((is_hive ? find_hive_column : find_column)(self, context, table, wanted, &column));
    if (!may || (wanted.size > 0 && column.size == 0))
        return OK;
    TRY(readers_last_use(context, self->warehouse.id, table->id, &last_ms));
    if (since_ms != 0 && last_ms == 0 && !is_hive)
        TRY(history_created_ms(context, self->warehouse.id, table->id, &created_ms));
    if (since_ms != 0 && u64_max(last_ms, created_ms) >= since_ms)
        return OK;
    jw_object(&self->w);
    catalog_ident_write(&self->w, &table->ident, "name");
    jw_put_bool(&self->w, "is-hive", is_hive);
    jw_put_nonempty(&self->w, "column", column);
    if (last_ms != 0)
        jw_put_u64(&self->w, "last-read-ms", last_ms);
    jw_end(&self->w);
    return OK;
}

/* After an upgrade every table would look unread, and somebody might drop them. */
static status write_tables(struct asking *self)
{
    const uint64_t since_ms = unread_since(self);
    char time[TIMEFMT_SIZE];
    if (since_ms != 0 && (self->since_ms == 0 || self->since_ms > since_ms)) {
        timefmt_iso_ms(
            self->since_ms != 0 ? self->since_ms : node_log_time_ms(self->call->api->node), time);
        return FAIL(self->context.diag, ILLEGAL_ARGUMENT,
                    "This cluster has counted readers only since %s, so it cannot tell who read a "
                    "table before. Ask for a shorter time",
                    time);
    }
    jw_put_array(&self->w, "tables");
    TRY(each_table(self, write_if_found));
    jw_end(&self->w);
    return OK;
}

status manage__table_search(struct manage_call *call)
{
    return answer(call, write_tables);
}
