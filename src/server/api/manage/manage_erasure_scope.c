/* SPDX-License-Identifier: Apache-2.0 */
/*
 * manage_erasure_scope.c - finds the tables of a new erasure. No note quotes the filter.
 */
#include "server/api/manage/manage_erasure_scope.h"

#include "base/hash_table.h"
#include "state/access/rejected_tables.h"
#include "state/catalog/copy/copy.h"
#include "state/catalog/history/history.h"
#include "state/catalog/removal/holdings.h"
#include "state/catalog/removal/left_files.h"
#include "state/catalog/rows.h"
#include "state/catalog/table/table.h"
#include "state/command/command.h"

#include <inttypes.h>

enum { PAGE = 1000, NOTES_MAX = 200, SCRATCH_BYTES = 256 << 20 };

/* An Iceberg table that has a name, or can be restored. */
struct table_seen {
    struct erasure_place place;
    struct catalog_ident ident;
    bool is_dropped;
};
struct copy_seen {
    struct table_seen table;
    struct str source; /* its uuid, or the lineage of a table that a move has left behind */
};

struct finding {
    struct catalog_context *context;
    struct erasure_scope *scope;
    struct arena page, one;   /* for a page of names, and for one table */
    struct hash_table taken;  /* by place */
    struct hash_table uuids;  /* size_t: the index of the item with this uuid or lineage */
    struct hash_table former; /* by id: the tables that have had one of the names */
    struct buf namespaces;    /* of uint64_t: the ids of those that are named */
    struct buf copies;        /* of struct copy_seen */
    struct buf moved;         /* likewise: the tables in use that a move has made */
    size_t unnoted;
};

static struct catalog_context in_arena(const struct finding *self, struct arena *arena)
{
    struct catalog_context context = *self->context;
    context.arena = arena;
    return context;
}

static status note(struct finding *self, const struct catalog_ident *ident, const char *rest)
{
    struct str name;
    struct str text;
    if (BUF_COUNT(self->scope->notes, struct str) >= NOTES_MAX) {
        self->unnoted++;
        return OK;
    }
    TRY(catalog__dotted(self->context, ident, &name));
    TRY(TEXT_PRINTF(self->context->arena, text, self->context->diag, "%.*s %s.", STR_ARG(name),
                    rest));
    buf_append(&self->scope->notes, &text, sizeof(text));
    return OK;
}

enum asked { NOT_ASKED, BY_NAMESPACE, BY_NAME };

static enum asked asked_for(const struct erasure_scope *scope, const struct catalog_ident *ident)
{
    enum asked asked = NOT_ASKED;
    for (size_t i = 0; i < scope->name_count; i++) {
        const struct catalog_ident *name = &scope->names[i];
        if (!command_is_below(ident, name))
            continue;
        if (name->name.size == 0)
            asked = BY_NAMESPACE;
        else if (name->level_count == ident->level_count && str_eq(name->name, ident->name))
            return BY_NAME;
    }
    return asked;
}

static status find_former(struct finding *self)
{
    struct catalog_context *context = self->context;
    const uint32_t warehouse = self->scope->warehouse.id;
    struct buf ids = rows__buf(context);
    for (size_t i = 0; i < self->scope->name_count; i++) {
        const struct catalog_ident *name = &self->scope->names[i];
        uint64_t namespace_id = 0;
        const status found = catalog__namespace_find(context, warehouse, name, &namespace_id);
        if (found.code == STATUS_NO_SUCH_NAMESPACE) {
            diag_reset(context->diag);
            continue;
        }
        TRY(found);
        if (name->name.size == 0)
            buf_append(&self->namespaces, &namespace_id, sizeof(namespace_id));
        else
            TRY(history_tables_named(context, warehouse, namespace_id, name->name, &ids));
    }
    for (size_t i = 0; i < BUF_COUNT(ids, uint64_t); i++) {
        bool is_new = false;
        TRY(hash_table_add(&self->former, hash_table_number(BUF_ITEMS(ids, uint64_t)[i]),
                           context->diag, NULL, &is_new));
    }
    return buf_finish(&self->namespaces, "the namespaces of an erasure", context->diag);
}

/* A restore, or a read of an earlier moment, would show such a table under one of the names. */
static status was_asked_for(struct finding *self, struct erasure_place place, bool *out)
{
    struct catalog_context one = in_arena(self, &self->one);
    *out = hash_table_find(&self->former, hash_table_number(place.table)) != NULL;
    for (size_t i = 0; i < BUF_COUNT(self->namespaces, uint64_t) && !*out; i++)
        TRY(history_was_within(&one, place.warehouse, place.table,
                               BUF_ITEMS(self->namespaces, uint64_t)[i], out));
    return OK;
}

/* All tables that have come from one table by moves have the same text. */
static status lineage_of(struct catalog_context *context, struct erasure_place place,
                         struct str *out)
{
    struct catalog_origin origin;
    TRY(catalog_copy_origin(context, place.warehouse, place.table, &origin));
    return TEXT_PRINTF(context->arena, *out, context->diag, "%" PRIu32 "/%" PRIu64,
                       origin.warehouse, origin.id);
}

/* --- the filter and a table's columns --- */

static status list_columns(struct finding *self, const struct json *filter)
{
    static const char *const parts[] = {"left", "right", "child"};
    struct buf *columns = &self->scope->columns;
    struct str term;
    for (size_t i = 0; i < COUNTOF(parts); i++)
        if (json_get(filter, parts[i]) != NULL)
            TRY(list_columns(self, json_get(filter, parts[i])));
    if (!json_as_str(json_get(filter, "term"), &term))
        return OK;
    for (size_t i = 0; i < BUF_COUNT(*columns, struct str); i++)
        if (str_eq_nocase(BUF_ITEMS(*columns, struct str)[i], term))
            return OK;
    if (BUF_COUNT(*columns, struct str) == ERASURE_COLUMNS_MAX)
        return FAIL(self->context->diag, ILLEGAL_ARGUMENT,
                    "The filter of an erasure can have at most %d columns", ERASURE_COLUMNS_MAX);
    buf_append(columns, &term, sizeof(term));
    return OK;
}

/* *out is empty if the filter does not fit. */
static status fit_filter(struct finding *self, const struct table_seen *table, bool is_needed,
                         struct str *out)
{
    struct catalog_context one = in_arena(self, &self->one);
    struct erasure_fit fit;
    struct str name;
    TRY(erasure_fit_filter(&one, self->scope, table->place, &fit));
    TRY(TEXT_COPY(self->context->arena, *out, fit.fields, one.diag));
    TRY(catalog__dotted(&one, &table->ident, &name));
    if (is_needed && out->size == 0)
        return FAIL(one.diag, ILLEGAL_ARGUMENT, "The filter does not fit %.*s: %.*s", STR_ARG(name),
                    STR_ARG(fit.misfit));
    if (fit.has_other_types)
        TRY(note(self, &table->ident,
                 "has the filter's columns with other types. Erase its rows with a filter of its "
                 "own, or write the values in quotes"));
    if (fit.has_other_names && !fit.skips_dropped)
        TRY(note(
            self, &table->ident,
            table->is_dropped
                ? "is dropped, and has the filter's columns under other names. Erase its rows by "
                  "those names"
                : "has the filter's columns under other names now. Erase its rows by those names"));
    if (fit.skips_dropped)
        TRY(note(self, &table->ident,
                 "has dropped a column with one of the filter's names but another type, which was "
                 "not searched"));
    return OK;
}

/* --- taking a table --- */

static status why_unreached(struct finding *self, const struct table_seen *table, struct str uuid,
                            const char **out)
{
    struct catalog_context one = in_arena(self, &self->one);
    struct catalog_warehouse warehouse;
    struct catalog_holding holding;
    struct catalog_dropped dropped;
    bool can_purge = true;
    TRY(catalog_warehouse_by_id(&one, table->place.warehouse, &warehouse));
    TRY(catalog_holding_get(&one, warehouse.id, table->place.table, &holding));
    if (table->is_dropped) {
        TRY(catalog_dropped_get(&one, warehouse.id, holding.id, &dropped));
        TRY(erasure_can_purge(&one, &dropped, uuid, &can_purge));
    }
    *out = NULL;
    if (holding.is_followed)
        *out = "follows a log that another program writes. Delete the rows with that program, or "
               "run `tarn table adopt` first";
    else if (warehouse.role != ROLE_WRITABLE)
        *out = "is in a read-only warehouse. Erase its rows at the source";
    else if (!can_purge)
        *out = "has left the catalog, and its files may belong to another table or catalog now";
    return OK;
}

static status take(struct finding *self, const struct table_seen *table, enum erasure_role role,
                   struct str fields)
{
    struct catalog_context *context = self->context;
    struct buf *items = &self->scope->items;
    struct erasure_item item = {.place = table->place,
                                .role = role,
                                .is_dropped = table->is_dropped,
                                .may_purge = table->is_dropped,
                                .fields = fields};
    const char *why = NULL;
    size_t *index = NULL;
    struct str lineage;
    bool is_new = false;
    TRY(hash_table_add(&self->taken, (struct hash128){table->place.table, table->place.warehouse},
                       context->diag, NULL, &is_new));
    if (!is_new)
        return OK;
    TRY(erasure_item_describe(context, &table->ident, &item));
    TRY(why_unreached(self, table, item.uuid, &why));
    if (why != NULL)
        return note(self, &table->ident, why);
    if (BUF_COUNT(*items, struct erasure_item) == ERASURE_TABLES_MAX)
        return FAIL(context->diag, ILLEGAL_ARGUMENT,
                    "An erasure can have at most %d tables. Name smaller namespaces",
                    ERASURE_TABLES_MAX);
    TRY(hash_table_add_text(&self->uuids, item.uuid, context->diag, &index, &is_new));
    *index = BUF_COUNT(*items, struct erasure_item);
    TRY(lineage_of(context, table->place, &lineage));
    TRY(hash_table_add_text(&self->uuids, lineage, context->diag, &index, &is_new));
    *index = BUF_COUNT(*items, struct erasure_item);
    buf_append(items, &item, sizeof(item));
    return buf_finish(items, "the tables of an erasure", context->diag);
}

/* --- all tables --- */

static status remember(struct finding *self, const struct table_seen *table, struct str source,
                       struct buf *out)
{
    struct catalog_context one = in_arena(self, &self->one);
    struct arena *arena = self->context->arena;
    struct copy_seen copy = {*table};
    struct str *levels = NULL;
    TRY(TEXT_COPY(arena, copy.source, source, one.diag));
    TRY(TEXT_COPY(arena, copy.table.ident.name, table->ident.name, one.diag));
    TRY(ALLOCATE(arena, levels, table->ident.level_count, one.diag));
    for (size_t i = 0; i < table->ident.level_count; i++)
        TRY(TEXT_COPY(arena, levels[i], table->ident.levels[i], one.diag));
    copy.table.ident.levels = levels;
    buf_append(out, &copy, sizeof(copy));
    return buf_finish(out, "the copies of tables", one.diag);
}

static status remember_copy(struct finding *self, const struct table_seen *table)
{
    struct catalog_context one = in_arena(self, &self->one);
    const struct key key =
        key_part(table->place.warehouse, KEY_TABLE, table->place.table, PART_PROPERTIES);
    const struct json *properties = NULL;
    struct table_header header;
    struct str lineage;
    TRY(rows__get(&one, &key, &properties));
    if (json_text(properties, COPY_PROPERTY_OF).size > 0)
        TRY(remember(self, table, json_text(properties, COPY_PROPERTY_OF), &self->copies));
    TRY(table__header_get(one.view, one.arena, table->place.warehouse, table->place.table, one.diag,
                          &header));
    if (!table->is_dropped && header.origin.id == 0)
        return OK;
    TRY(lineage_of(&one, table->place, &lineage));
    return remember(self, table, lineage, table->is_dropped ? &self->copies : &self->moved);
}

static status look_at(struct finding *self, const struct table_seen *table)
{
    const bool is_home = table->place.warehouse == self->scope->warehouse.id;
    const enum asked asked = is_home ? asked_for(self->scope, &table->ident) : NOT_ASKED;
    struct str fields = STR("");
    bool was_asked = asked != NOT_ASKED;
    arena_reset(&self->one);
    TRY(remember_copy(self, table));
    if (is_home && !was_asked)
        TRY(was_asked_for(self, table->place, &was_asked));
    if (was_asked)
        TRY(fit_filter(self, table, asked == BY_NAME && !table->is_dropped, &fields));
    if (fields.size == 0)
        return OK;
    /* A table that is in use under another name loses no row unless the user names it. */
    if (asked == NOT_ASKED && !table->is_dropped)
        return note(self, &table->ident,
                    "has had a name that this erasure covers, so a restore could bring it back "
                    "under that name. Name it too, if it has the rows");
    return take(self, table, ERASURE_OF_TABLE, fields);
}

static status walk_named(struct finding *self, uint32_t warehouse, bool of_hive)
{
    struct catalog_context page = in_arena(self, &self->page);
    struct str after = STR("");
    for (size_t count = PAGE; count == PAGE;) {
        struct catalog_named *all = NULL;
        arena_reset(&self->page);
        TRY(catalog_named_after(&page, warehouse, of_hive, after, PAGE, &all, &count));
        for (size_t i = 0; i < count; i++) {
            if (!of_hive)
                TRY(look_at(self, &(struct table_seen){{warehouse, all[i].id}, all[i].ident}));
            else if (asked_for(self->scope, &all[i].ident) != NOT_ASKED)
                TRY(note(self, &all[i].ident,
                         "is a Hive table, which tarn does not search. Run `tarn table adopt` "
                         "first"));
        }
        if (count > 0)
            TRY(TEXT_COPY(self->context->arena, after, all[count - 1].place, page.diag));
    }
    return OK;
}

static status walk_dropped(struct finding *self, uint32_t warehouse)
{
    uint64_t after = 0;
    for (size_t count = PAGE; count == PAGE;) {
        struct catalog_dropped *all = NULL;
        arena_reset(&self->page);
        TRY(catalog_dropped_list(self->context->view, &self->page, warehouse, after, PAGE,
                                 self->context->diag, &all, &count));
        for (size_t i = 0; i < count; after = all[i++].id) {
            if (all[i].kind != CATALOG_OBJECT_TABLE || all[i].is_snapshots)
                continue;
            if (!all[i].is_hive)
                TRY(look_at(self,
                            &(struct table_seen){{warehouse, all[i].id}, all[i].ident, true}));
            else if (warehouse == self->scope->warehouse.id &&
                     asked_for(self->scope, &all[i].ident) != NOT_ASKED)
                TRY(note(self, &all[i].ident,
                         "has dropped Hive files, which tarn does not search. See `tarn undrop "
                         "list`"));
        }
    }
    return OK;
}

/* Their schemas are gone with their rows, so only the user can tell whether they matter. */
static status note_left_files(struct finding *self)
{
    struct str after = STR("");
    do {
        struct buf all = rows__buf(self->context);
        TRY(left_files_list(self->context, &self->scope->warehouse, after, PAGE, &all, &after));
        for (size_t i = 0; i < BUF_COUNT(all, struct left_files); i++) {
            const struct left_files *left = &BUF_ITEMS(all, struct left_files)[i];
            if (left->expires_ms == 0 && asked_for(self->scope, &left->ident) != NOT_ASKED)
                TRY(note(self, &left->ident,
                         "was dropped without a purge, and its files are still stored. Delete them "
                         "with `tarn undrop purge`"));
        }
    } while (after.size > 0);
    return OK;
}

/* --- derived tables --- */

static const struct erasure_item *item_at(const struct finding *self, size_t index)
{
    return &BUF_ITEMS(self->scope->items, struct erasure_item)[index];
}

static status take_rejected(struct finding *self)
{
    struct catalog_context *context = self->context;
    const struct catalog_warehouse *warehouse = &self->scope->warehouse;
    const size_t count = BUF_COUNT(self->scope->items, struct erasure_item);
    struct access_context access = {.catalog = *context};
    struct buf rejected = rows__buf(context);
    struct buf sources = rows__buf(context);
    struct catalog_ident *names = NULL;
    TRY(ALLOCATE(context->arena, names, count + 1, context->diag));
    for (size_t i = 0; i < count; i++)
        TRY(erasure_item_name(context, item_at(self, i), &names[i]));
    TRY(rejected_tables_of(&(struct rejected_tables){.now = &access, .warehouse = warehouse}, names,
                           count, &rejected, &sources));
    for (size_t i = 0; i < BUF_COUNT(sources, size_t); i++) {
        struct table_seen table = {{warehouse->id}, BUF_ITEMS(rejected, struct catalog_ident)[i]};
        struct catalog__place place;
        bool found = false;
        if (is_ok(catalog__place_find(context, warehouse, &table.ident, &place)))
            TRY(catalog__name_find(context, &place, CATALOG_OBJECT_TABLE, &table.place.table,
                                   &found));
        diag_reset(context->diag);
        if (found)
            TRY(take(self, &table, ERASURE_OF_REJECTED,
                     item_at(self, BUF_ITEMS(sources, size_t)[i])->fields));
    }
    return OK;
}

static bool has_id_up_to(const struct json *schema, int64_t last)
{
    const struct json *each = NULL;
    for (struct json_iter iter = json_iter(json_get(schema, "fields"));
         json_next(&iter, NULL, &each);)
        if (json_i64_or(each, "id", 0) <= last)
            return true;
    for (struct json_iter iter = json_iter(json_get(schema, "dropped"));
         json_next(&iter, NULL, &each);)
        if (has_id_up_to(each, last))
            return true;
    return false;
}

/* A dropped table is purged without a search, so it stays if it is older than all the columns. */
static status may_have_rows(struct finding *self, const struct table_seen *table, struct str fields,
                            bool *out)
{
    struct catalog_context one = in_arena(self, &self->one);
    const struct json *schema = NULL;
    struct table_header header;
    TRY(rows__parse(&one, fields, &schema));
    TRY(table__header_get(one.view, one.arena, table->place.warehouse, table->place.table, one.diag,
                          &header));
    *out = !table->is_dropped || has_id_up_to(schema, header.last_column_id);
    return OK;
}

/* A copy has the field ids of its source, and may have copies itself. */
static status take_copies(struct finding *self)
{
    for (size_t before = 0; before != self->taken.count;) {
        before = self->taken.count;
        for (size_t i = 0; i < BUF_COUNT(self->copies, struct copy_seen); i++) {
            const struct copy_seen *copy = &BUF_ITEMS(self->copies, struct copy_seen)[i];
            const size_t *index = hash_table_find_text(&self->uuids, copy->source);
            if (index == NULL)
                continue;
            const struct erasure_item *source = item_at(self, *index);
            bool may = true;
            arena_reset(&self->one);
            if (source->role != ERASURE_OF_REJECTED)
                TRY(may_have_rows(self, &copy->table, source->fields, &may));
            if (!may)
                continue;
            TRY(take(self, &copy->table,
                     source->role == ERASURE_OF_REJECTED ? ERASURE_OF_REJECTED : ERASURE_OF_COPY,
                     source->fields));
        }
    }
    return OK;
}

static status note_moved(struct finding *self)
{
    for (size_t i = 0; i < BUF_COUNT(self->moved, struct copy_seen); i++) {
        const struct copy_seen *moved = &BUF_ITEMS(self->moved, struct copy_seen)[i];
        const struct erasure_place place = moved->table.place;
        if (hash_table_find_text(&self->uuids, moved->source) != NULL &&
            hash_table_find(&self->taken, (struct hash128){place.table, place.warehouse}) == NULL)
            TRY(note(self, &moved->table.ident,
                     "has come from one of these tables by a move, and is a table of its own now. "
                     "Erase its rows too"));
    }
    return OK;
}

static status refuse_nothing(const struct finding *self)
{
    const struct buf *notes = &self->scope->notes;
    if (notes->size > 0)
        return FAIL(self->context->diag, ILLEGAL_ARGUMENT, "No table can be erased: %.*s",
                    STR_ARG(BUF_ITEMS(*notes, struct str)[0]));
    return FAIL(self->context->diag, ILLEGAL_ARGUMENT,
                "No table there has all columns of the filter. `tarn find --column NAME` lists the "
                "tables that have a column");
}

static status find_all(struct finding *self)
{
    struct catalog_context *context = self->context;
    struct catalog_warehouse *warehouses = NULL;
    struct str rest;
    size_t count = 0;
    TRY(list_columns(self, self->scope->filter));
    TRY(find_former(self));
    TRY(catalog_warehouse_list(context->view, context->arena, context->diag, &warehouses, &count));
    for (size_t i = 0; i < count; i++) {
        TRY(walk_named(self, warehouses[i].id, false));
        TRY(walk_dropped(self, warehouses[i].id));
    }
    TRY(walk_named(self, self->scope->warehouse.id, true));
    TRY(note_left_files(self));
    TRY(take_rejected(self));
    TRY(take_copies(self));
    TRY(note_moved(self));
    if (self->unnoted > 0) {
        TRY(TEXT_PRINTF(context->arena, rest, context->diag,
                        "%zu further tables are out of reach for the same reasons.",
                        self->unnoted));
        buf_append(&self->scope->notes, &rest, sizeof(rest));
    }
    TRY(buf_finish(&self->scope->notes, "the notes of an erasure", context->diag));
    return self->scope->items.size > 0 ? OK : refuse_nothing(self);
}

status erasure_scope_find(struct catalog_context *context, struct erasure_scope *scope)
{
    struct finding self = {.context = context,
                           .scope = scope,
                           .taken = {.arena = context->arena},
                           .uuids = {.arena = context->arena, .item_bytes = sizeof(size_t)},
                           .former = {.arena = context->arena},
                           .namespaces = rows__buf(context),
                           .moved = rows__buf(context),
                           .copies = rows__buf(context)};
    scope->items = scope->notes = scope->columns = rows__buf(context);
    arena_init(&self.page, allocator_heap(), SCRATCH_BYTES);
    arena_init(&self.one, allocator_heap(), SCRATCH_BYTES);
    const status result = find_all(&self);
    arena_deinit(&self.one);
    arena_deinit(&self.page);
    return result;
}
