/* SPDX-License-Identifier: Apache-2.0 */
/*
 * manage_erasure_fit.c - finds the columns of a table that an erasure's filter means.
 *
 * A dropped column keeps its values in the files. So an earlier schema counts too, if the filter's
 * names stand for dropped columns there. It does not count if one of them has another name now,
 * since the rows of other people might match then.
 */
#include "base/hash_table.h"
#include "server/api/manage/manage_erasure_scope.h"
#include "state/catalog/rows.h"
#include "state/catalog/table/table.h"
#include "table/scan/expr.h"

enum { SCHEMA_BYTES = 256 << 20 };

struct fitting {
    struct catalog_context *context;
    const struct erasure_scope *scope;
    const struct schema *current;
    struct hash_table meanings; /* by the ids of the columns that one schema has for the filter */
    struct hash_table columns;  /* by id */
    struct buf first, earlier;  /* JSON: the members of a schema, and further schemas */
    struct erasure_fit *out;
};

static bool has_columns(const struct erasure_scope *scope, const struct schema *schema)
{
    for (size_t i = 0; i < BUF_COUNT(scope->columns, struct str); i++) {
        size_t at = 0;
        while (at < schema_field_count(schema) &&
               !str_eq_nocase(schema_field_at(schema, at)->full_name,
                              BUF_ITEMS(scope->columns, struct str)[i]))
            at++;
        if (at == schema_field_count(schema))
            return false;
    }
    return true;
}

/* Writes the top-level fields that have the filter's columns. */
static status write_fields(const struct scan_binder *binder, struct buf *out)
{
    struct hash_table written = {.arena = binder->arena};
    buf_str(out, STR("\"type\":\"struct\",\"schema-id\":0,\"fields\":["));
    for (size_t i = 0; i < binder->predicate_count; i++) {
        const struct schema_field *field = binder->predicates[i]->field;
        bool is_new = false;
        while (field->parent_id >= 0)
            field = schema_field_by_id(binder->schema, field->parent_id);
        TRY(hash_table_add(&written, hash_table_number((uint64_t)field->id), binder->diag, NULL,
                           &is_new));
        if (!is_new)
            continue;
        buf_str(out, written.count > 1 ? STR(",") : STR(""));
        json_write(out, field->json);
    }
    buf_byte(out, ']');
    return buf_finish(out, "the columns of a filter", binder->diag);
}

static status take_meaning(struct fitting *self, const struct scan_binder *binder)
{
    struct hash128 ids = {0, 0};
    bool is_new = false;
    for (size_t i = 0; i < binder->predicate_count; i++) {
        const int32_t id = binder->predicates[i]->field->id;
        const uint64_t both[] = {ids.low, ids.high, (uint64_t)id};
        ids = hash128((struct str){(const char *)both, sizeof(both)}, 0);
        TRY(hash_table_add(&self->columns, hash_table_number((uint64_t)id), binder->diag, NULL,
                           &is_new));
    }
    TRY(hash_table_add(&self->meanings, ids, binder->diag, NULL, &is_new));
    if (!is_new || self->first.size == 0)
        return is_new ? write_fields(binder, &self->first) : OK;
    if (self->meanings.count > ERASED_SCHEMAS_MAX || self->columns.count > ERASURE_COLUMNS_MAX) {
        self->out->skips_dropped = true;
        return OK;
    }
    buf_str(&self->earlier, self->earlier.size > 0 ? STR(",{") : STR("{"));
    TRY(write_fields(binder, &self->earlier));
    buf_byte(&self->earlier, '}');
    return OK;
}

static bool means_dropped(const struct fitting *self, const struct schema *schema)
{
    bool has_dropped = false;
    for (size_t i = 0; i < schema_field_count(schema); i++) {
        const struct schema_field *field = schema_field_at(schema, i);
        const struct schema_field *now = schema_field_by_id(self->current, field->id);
        for (size_t k = 0; k < BUF_COUNT(self->scope->columns, struct str); k++) {
            if (!str_eq_nocase(field->full_name, BUF_ITEMS(self->scope->columns, struct str)[k]))
                continue;
            if (now != NULL && !str_eq_nocase(now->full_name, field->full_name))
                return false;
            has_dropped |= now == NULL;
        }
    }
    return has_dropped;
}

/* Later files lack a dropped column, so IS NULL would match all their rows. */
static status try_earlier(struct fitting *self, struct str row, struct arena *arena)
{
    struct diag ignored = {.count = 0};
    struct scan_binder binder = {.arena = arena, .is_typed_in = true, .diag = &ignored};
    const struct scan_expr *expr = NULL;
    const struct json *json = NULL;
    struct schema *schema = NULL;
    TRY(json_parse_document(arena, row, self->context->diag, &json));
    TRY(schema_parse(arena, json, self->context->diag, &schema));
    if (!has_columns(self->scope, schema) || !means_dropped(self, schema))
        return OK;
    binder.schema = schema;
    bool fits = is_ok(scan_expr_parse(&binder, self->scope->filter, &expr));
    for (size_t i = 0; i < binder.predicate_count; i++)
        fits &= binder.predicates[i]->test.op != SCAN_IS_NULL;
    self->out->skips_dropped |= !fits;
    binder.diag = self->context->diag;
    return fits ? take_meaning(self, &binder) : OK;
}

static status try_all_earlier(struct fitting *self, const struct key *schemas)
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
            result = try_earlier(self, row, &arena);
    }
    arena_deinit(&arena);
    kv_close(cursor);
    return result;
}

static status try_current(struct fitting *self)
{
    struct catalog_context *context = self->context;
    struct diag why = {.count = 0};
    struct scan_binder binder = {context->arena, self->current, .is_typed_in = true, .diag = &why};
    const struct scan_expr *expr = NULL;
    const status bound = scan_expr_parse(&binder, self->scope->filter, &expr);
    binder.diag = context->diag;
    if (is_ok(bound))
        return take_meaning(self, &binder);
    if (bound.code == STATUS_NOMEM)
        return NO_MEMORY(context->diag);
    self->out->has_other_types = has_columns(self->scope, self->current);
    return TEXT_COPY(context->arena, self->out->misfit, str_from(diag_message(&why, bound.code)),
                     context->diag);
}

status erasure_fit_filter(struct catalog_context *context, const struct erasure_scope *scope,
                          struct erasure_place place, struct erasure_fit *out)
{
    const struct key schemas = key_part(place.warehouse, KEY_TABLE, place.table, PART_SCHEMA);
    struct fitting self = {context,
                           scope,
                           .meanings = {.arena = context->arena},
                           .columns = {.arena = context->arena},
                           .first = rows__buf(context),
                           .earlier = rows__buf(context),
                           .out = out};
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
    TRY(try_current(&self));
    TRY(try_all_earlier(&self, &schemas));
    TRY(buf_finish(&self.earlier, "the columns of a filter", context->diag));
    if (self.first.size == 0)
        return OK;
    return TEXT_PRINTF(context->arena, out->fields, context->diag, "{%.*s,\"earlier\":[%.*s]}",
                       STR_ARG(buf_view(&self.first)), STR_ARG(buf_view(&self.earlier)));
}
