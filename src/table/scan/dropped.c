/* SPDX-License-Identifier: Apache-2.0 */
/*
 * dropped.c - pushes each NOT down to the tests, and binds a test once for each of its columns.
 */
#include "table/scan/dropped.h"

struct binding {
    struct scan_binder *binder;
    const struct schema *present;
    struct scan_dropped *dropped;
};

const struct schema_field *scan_field_named(const struct schema *schema, struct str name)
{
    for (size_t i = 0; i < schema_field_count(schema); i++)
        if (str_eq_nocase(schema_field_at(schema, i)->full_name, name))
            return schema_field_at(schema, i);
    return NULL;
}

static status join(const struct binding *self, enum scan_expr_kind kind,
                   const struct scan_expr *right, const struct scan_expr **left)
{
    const enum scan_expr_kind neutral = kind == SCAN_AND ? SCAN_TRUE : SCAN_FALSE;
    struct scan_expr *both = NULL;
    if (right->kind == neutral || (*left)->kind == neutral) {
        *left = right->kind == neutral ? *left : right;
        return OK;
    }
    TRY(ALLOCATE(self->binder->arena, both, 1, self->binder->diag));
    *both = (struct scan_expr){kind, *left, right};
    *left = both;
    return OK;
}

/* Returns an expression whose member `key` is `inner`. */
static status wrap(const struct binding *self, const char *type, const char *key,
                   const struct json *inner, const struct json **out)
{
    struct buf text;
    buf_init(&text, self->binder->arena, SIZE_MAX);
    buf_printf(&text, "{\"type\":\"%s\",\"%s\":", type, key);
    json_write(&text, inner);
    buf_byte(&text, '}');
    TRY(buf_finish(&text, "a filter", self->binder->diag));
    return json_parse_exactly(self->binder->arena, buf_view(&text), self->binder->diag, out);
}

static status bind_dropped(const struct binding *self, const struct json *test, struct str name,
                           bool *out_has_any, const struct scan_expr **out)
{
    struct scan_binder *binder = self->binder;
    struct diag *diag = binder->diag;
    *out = &scan_expr_false;
    *out_has_any = false;
    for (size_t i = 0; i < self->dropped->count; i++) {
        const struct schema_field *field = scan_field_named(self->dropped->schemas[i], name);
        const struct scan_expr *expr = NULL;
        if (field == NULL || !field->is_primitive)
            continue;
        *out_has_any = true;
        binder->schema = self->dropped->schemas[i];
        binder->diag = &(struct diag){.count = 0};
        const status bound = scan_expr_parse(binder, test, &expr);
        binder->schema = self->present;
        binder->diag = diag;
        if (bound.code == STATUS_NOMEM)
            return NO_MEMORY(diag);
        self->dropped->has_misfit |= !is_ok(bound);
        if (is_ok(bound) &&
            (expr->kind != SCAN_PREDICATE || expr->predicate->test.op != SCAN_IS_NULL))
            TRY(join(self, SCAN_OR, expr, out));
    }
    return OK;
}

static status bind_test(const struct binding *self, const struct json *test, bool is_negated,
                        const struct scan_expr **out)
{
    const struct json *term = json_get(test, "term");
    const struct str name = json_text(test, "term");
    const struct schema_field *present = scan_field_named(self->present, name);
    const struct scan_expr *unset = &scan_expr_true;
    const struct scan_expr *earlier = NULL;
    bool has_dropped = false;
    if (is_negated)
        TRY(wrap(self, "not", "child", test, &test));
    TRY(bind_dropped(self, test, name, &has_dropped, &earlier));
    *out = &scan_expr_false;
    if (present != NULL || !has_dropped)
        TRY(scan_expr_parse(self->binder, test, out));
    if (earlier->kind == SCAN_FALSE)
        return OK;
    /* With a default, the column is not null even in the rows from before it. */
    if (present != NULL && json_get(present->json, "initial-default") == NULL) {
        TRY(wrap(self, "is-null", "term", term, &test));
        TRY(scan_expr_parse(self->binder, test, &unset));
    }
    TRY(join(self, SCAN_AND, unset, &earlier));
    return join(self, SCAN_OR, earlier, out);
}

static status bind_part(const struct binding *self, const struct json *part, bool is_negated,
                        const struct scan_expr **out)
{
    const struct scan_expr *right = NULL;
    if (json_get(part, "child") != NULL)
        return bind_part(self, json_get(part, "child"), !is_negated, out);
    if (json_get(part, "left") == NULL)
        return bind_test(self, part, is_negated, out);
    TRY(bind_part(self, json_get(part, "left"), is_negated, out));
    TRY(bind_part(self, json_get(part, "right"), is_negated, &right));
    return join(self, str_is(json_text(part, "type"), "and") != is_negated ? SCAN_AND : SCAN_OR,
                right, out);
}

status scan_dropped_bind(struct scan_binder *binder, const struct json *where,
                         struct scan_dropped *dropped, const struct scan_expr **out)
{
    if (dropped->count == 0)
        return scan_expr_parse(binder, where, out);
    return bind_part(&(struct binding){binder, binder->schema, dropped}, where, false, out);
}
