/* SPDX-License-Identifier: Apache-2.0 */
/*
 * manage_erasure_fit.c - finds the columns of a table that an erasure's filter means.
 *
 * A dropped column keeps its values in the files. It counts under the last name that it has had,
 * below the last names of its structs.
 */
#include "base/hash_table.h"
#include "server/api/manage/manage_erasure_scope.h"
#include "state/catalog/rows.h"
#include "state/catalog/table/table.h"
#include "table/scan/dropped.h"

enum { SCHEMA_BYTES = 256 << 20 };

/* A field as its last schema has it. */
struct known {
    int32_t id, parent_id;
    struct str name, type;
    bool is_searchable;
};

struct fitting {
    struct catalog_context *context;
    const struct erasure_scope *scope;
    const struct schema *current;
    struct hash_table known; /* struct known, by id */
    struct scan_dropped dropped;
    struct buf dropped_json;
    bool has_had_columns;
    struct erasure_fit *out;
};

static bool has_columns(const struct erasure_scope *scope, const struct schema *schema)
{
    for (size_t i = 0; i < BUF_COUNT(scope->columns, struct str); i++)
        if (scan_field_named(schema, BUF_ITEMS(scope->columns, struct str)[i]) == NULL)
            return false;
    return true;
}

/* --- the fields of all schemas --- */

static status learn(struct fitting *self, const struct schema *schema)
{
    struct catalog_context *context = self->context;
    self->has_had_columns |= has_columns(self->scope, schema);
    for (size_t i = 0; i < schema_field_count(schema); i++) {
        const struct schema_field *field = schema_field_at(schema, i);
        struct known *known = NULL;
        bool is_new = false;
        TRY(hash_table_add(&self->known, hash_table_number((uint64_t)field->id), context->diag,
                           &known, &is_new));
        if (!is_new && str_eq(known->name, field->name) && str_eq(known->type, field->type_text))
            continue;
        *known = (struct known){field->id, field->parent_id,
                                .is_searchable = field->is_primitive && field->parent_is_struct};
        TRY(TEXT_COPY(context->arena, known->name, field->name, context->diag));
        TRY(TEXT_COPY(context->arena, known->type, field->type_text, context->diag));
    }
    return OK;
}

static status learn_row(struct fitting *self, struct str row, struct arena *arena)
{
    const struct json *json = NULL;
    struct schema *schema = NULL;
    TRY(json_parse_document(arena, row, self->context->diag, &json));
    TRY(schema_parse(arena, json, self->context->diag, &schema));
    return learn(self, schema);
}

/* The current schema comes last, because a restore may have gone back to it. */
static status learn_all(struct fitting *self, const struct key *schemas)
{
    struct catalog_context *context = self->context;
    struct kv_cursor *cursor = NULL;
    struct arena arena;
    status result = OK;
    TRY(kv_scan_prefix(context->view, context->arena, key_str(schemas), context->diag, &cursor));
    arena_init(&arena, allocator_heap(), SCHEMA_BYTES);
    for (bool found = true; found && is_ok(result); arena_reset(&arena)) {
        struct str key;
        struct str row;
        result = kv_next(cursor, context->diag, &key, &row, &found);
        if (is_ok(result) && found)
            result = learn_row(self, row, &arena);
    }
    arena_deinit(&arena);
    kv_close(cursor);
    TRY(result);
    return learn(self, self->current);
}

/* --- dropped columns --- */

static const struct known *parent_of(struct fitting *self, const struct known *field)
{
    return field->parent_id < 0
               ? NULL
               : hash_table_find(&self->known, hash_table_number((uint64_t)field->parent_id));
}

static bool is_called(struct fitting *self, const struct known *field, struct str name)
{
    for (size_t depth = 0; depth < self->known.count && name.size >= field->name.size; depth++) {
        const struct known *parent = parent_of(self, field);
        if (!str_eq_nocase(str_from_pos(name, name.size - field->name.size), field->name))
            break;
        name.size -= field->name.size;
        if (parent == NULL || !str_ends(name, STR(".")))
            return parent == NULL && name.size == 0;
        name.size--;
        field = parent;
    }
    return false;
}

/* Writes a schema from the inside out. */
static status take_dropped(struct fitting *self, const struct known *field)
{
    struct catalog_context *context = self->context;
    struct buf type = rows__buf(context);
    const struct json *json = NULL;
    struct schema *schema = NULL;
    json_write_string(&type, field->type);
    for (; field != NULL; field = parent_of(self, field)) {
        struct buf outer = rows__buf(context);
        buf_printf(
            &outer,
            "{\"type\":\"struct\",\"fields\":[{\"id\":%d,\"required\":false,\"name\":", field->id);
        json_write_string(&outer, field->name);
        buf_printf(&outer, ",\"type\":%.*s}]}", STR_ARG(buf_view(&type)));
        type = outer;
    }
    TRY(json_parse_buf(&type, context->diag, &json));
    TRY(schema_parse(context->arena, json, context->diag, &schema));
    buf_printf(&self->dropped_json, "%s%.*s", self->dropped.count > 0 ? "," : "",
               STR_ARG(buf_view(&type)));
    self->dropped.schemas[self->dropped.count++] = schema;
    return buf_finish(&self->dropped_json, "the columns of a filter", context->diag);
}

static status find_dropped(struct fitting *self)
{
    const size_t count = BUF_COUNT(self->scope->columns, struct str);
    for (size_t i = 0; i < self->known.count; i++) {
        const struct known *field = hash_table_at(&self->known, i);
        size_t at = 0;
        if (!field->is_searchable || schema_field_by_id(self->current, field->id) != NULL)
            continue;
        while (at < count &&
               !is_called(self, field, BUF_ITEMS(self->scope->columns, struct str)[at]))
            at++;
        if (at < count && self->dropped.count + count >= ERASURE_COLUMNS_MAX)
            self->out->skips_dropped = true;
        else if (at < count)
            TRY(take_dropped(self, field));
    }
    return OK;
}

/* --- the result --- */

/* Writes the top-level fields that have the filter's present columns. */
static status write_fields(const struct fitting *self, struct buf *out)
{
    struct catalog_context *context = self->context;
    struct hash_table written = {.arena = context->arena};
    buf_str(out, STR("{\"type\":\"struct\",\"schema-id\":0,\"fields\":["));
    for (size_t i = 0; i < BUF_COUNT(self->scope->columns, struct str); i++) {
        const struct schema_field *field =
            scan_field_named(self->current, BUF_ITEMS(self->scope->columns, struct str)[i]);
        bool is_new = false;
        while (field != NULL && field->parent_id >= 0)
            field = schema_field_by_id(self->current, field->parent_id);
        if (field != NULL)
            TRY(hash_table_add(&written, hash_table_number((uint64_t)field->id), context->diag,
                               NULL, &is_new));
        if (!is_new)
            continue;
        buf_str(out, written.count > 1 ? STR(",") : STR(""));
        json_write(out, field->json);
    }
    buf_printf(out, "],\"dropped\":[%.*s]}", STR_ARG(buf_view(&self->dropped_json)));
    return buf_finish(out, "the columns of a filter", context->diag);
}

static status try_filter(struct fitting *self)
{
    struct catalog_context *context = self->context;
    struct diag why = {.count = 0};
    struct scan_binder binder = {context->arena, self->current, .is_typed_in = true, .diag = &why};
    struct buf fields = rows__buf(context);
    const struct scan_expr *expr = NULL;
    const status bound = scan_dropped_bind(&binder, self->scope->filter, &self->dropped, &expr);
    if (bound.code == STATUS_NOMEM)
        return NO_MEMORY(context->diag);
    self->out->skips_dropped |= self->dropped.has_misfit;
    if (is_ok(bound) && binder.predicate_count > 0) {
        TRY(write_fields(self, &fields));
        self->out->fields = buf_view(&fields);
        return OK;
    }
    self->out->has_other_types = has_columns(self->scope, self->current);
    self->out->has_other_names = self->has_had_columns && !self->out->has_other_types;
    return TEXT_COPY(
        context->arena, self->out->misfit,
        str_from(is_ok(bound) ? "It tests no value of this table" : diag_message(&why, bound.code)),
        context->diag);
}

status erasure_fit_filter(struct catalog_context *context, const struct erasure_scope *scope,
                          struct erasure_place place, struct erasure_fit *out)
{
    const struct key schemas = key_part(place.warehouse, KEY_TABLE, place.table, PART_SCHEMA);
    struct fitting self = {context, scope,
                           .known = {.arena = context->arena, .item_bytes = sizeof(struct known)},
                           .dropped_json = rows__buf(context), .out = out};
    struct key key = schemas;
    const struct json *row = NULL;
    struct schema *current = NULL;
    struct table_header header;
    *out = (struct erasure_fit){STR(""), STR("")};
    TRY(table__header_get(context->view, context->arena, place.warehouse, place.table,
                          context->diag, &header));
    key_i32(&key, header.current_schema_id);
    TRY(rows__get(context, &key, &row));
    TRY(schema_parse(context->arena, row, context->diag, &current));
    self.current = current;
    TRY(learn_all(&self, &schemas));
    TRY(find_dropped(&self));
    return try_filter(&self);
}
