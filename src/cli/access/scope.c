/* SPDX-License-Identifier: Apache-2.0 */
/*
 * scope.c - converts the object of a grant between words and JSON.
 */
#include "cli/access/scope.h"

#include "base/suggest.h"

static const char *const kinds[SCOPE_KINDS] = {"server",    "keys",      "key",   "range", "tenant",
                                               "warehouse", "namespace", "table", "view"};

static status find_kind(struct str word, struct diag *diag, enum scope_kind *out)
{
    struct suggest near = suggest_for(word);
    for (unsigned i = 0; i < SCOPE_KINDS; i++) {
        *out = (enum scope_kind)i;
        if (str_is(word, kinds[i]))
            return OK;
        suggest_offer(&near, str_from(kinds[i]));
    }
    status failed = FAIL(diag, USAGE, "there is no kind of object '%.*s'", STR_ARG(word));
    if (near.best.data != NULL)
        (void)FAIL(diag, USAGE, "did you mean '%.*s'?", STR_ARG(near.best));
    else
        (void)FAIL(diag, USAGE,
                   "one of server, tenant, warehouse, namespace, table, view, keys, key, range");
    return failed;
}

/* Objects that have a name, and no warehouse. */
static bool is_outside(enum scope_kind kind)
{
    return kind > SCOPE_SERVER && kind < SCOPE_WAREHOUSE;
}

bool scope_is_in_warehouse(const struct scope *scope)
{
    return scope->kind > SCOPE_WAREHOUSE;
}

static status wrong_name(const struct scope *scope, struct diag *diag)
{
    if (scope->kind == SCOPE_SERVER) {
        status failed = FAIL(diag, USAGE, "the server has no name");
        (void)FAIL(diag, USAGE, "write `on server`");
        return failed;
    }
    status failed = FAIL(diag, USAGE, "the name after '%s' is missing", kinds[scope->kind]);
    (void)FAIL(diag, USAGE, "write `on %s %s`", kinds[scope->kind],
               scope->kind == SCOPE_KEYS ? "PREFIX`; all keys are `on keys \"\"" : "NAME");
    return failed;
}

status scope_parse(struct arena *arena, struct str kind, struct str name, struct str warehouse,
                   struct diag *diag, struct scope *out)
{
    struct scope scope = {.warehouse = STR(""), .prefix = STR("")};
    TRY(find_kind(kind, diag, &scope.kind));
    if ((scope.kind == SCOPE_SERVER) != (name.data == NULL) ||
        (scope.kind == SCOPE_WAREHOUSE && name.size == 0))
        return wrong_name(&scope, diag);
    if (is_outside(scope.kind))
        scope.prefix = name;
    else if (scope.kind == SCOPE_WAREHOUSE)
        scope.warehouse = name;
    else if (scope.kind == SCOPE_NAMESPACE)
        TRY(name_parse(arena, name, diag, &scope.name));
    else if (scope.kind != SCOPE_SERVER)
        TRY(name_parse_object(arena, name, diag, &scope.name));
    if (scope_is_in_warehouse(&scope) && warehouse.size > 0)
        scope.warehouse = warehouse;
    *out = scope;
    return OK;
}

status scope_read(const struct json *object, struct diag *diag, struct scope *out)
{
    struct scope scope = {.warehouse = STR(""), .prefix = STR("")};
    struct str kind = json_text(object, "type");
    if (!is_ok(find_kind(kind, NULL, &scope.kind)))
        return FAIL(diag, INVALID, "this program does not know the server's kind of object '%.*s'",
                    STR_ARG(kind));
    (void)json_as_str(json_get(object, "warehouse"), &scope.warehouse);
    if (is_outside(scope.kind))
        (void)json_as_str(json_get(object, scope.kind == SCOPE_KEYS ? "prefix" : "name"),
                          &scope.prefix);
    TRY(name_read(json_get(object, "namespace"), diag, &scope.name));
    if (scope.kind >= SCOPE_TABLE)
        TRY(json_need_str(object, "name", "object", diag, &scope.name.levels[scope.name.count++]));
    *out = scope;
    return OK;
}

void scope_write(struct json_writer *w, const struct scope *scope)
{
    size_t levels = scope->name.count - (scope->kind >= SCOPE_TABLE ? 1 : 0);
    jw_object(w);
    jw_put_cstr(w, "type", kinds[scope->kind]);
    if (is_outside(scope->kind))
        jw_put_str(w, scope->kind == SCOPE_KEYS ? "prefix" : "name", scope->prefix);
    jw_put_nonempty(w, "warehouse", scope->warehouse);
    if (scope_is_in_warehouse(scope)) {
        jw_put_array(w, "namespace");
        for (size_t i = 0; i < levels; i++)
            jw_str(w, scope->name.levels[i]);
        jw_end(w);
    }
    if (scope->kind >= SCOPE_TABLE)
        jw_put_str(w, "name", scope->name.levels[levels]);
    jw_end(w);
}

struct str scope_name(struct arena *arena, const struct scope *scope)
{
    struct buf text;
    if (!scope_is_in_warehouse(scope))
        return scope->kind == SCOPE_WAREHOUSE ? scope->warehouse : scope->prefix;
    buf_init(&text, arena, SIZE_MAX);
    name_write(&text, &scope->name, scope->name.count);
    return buf_view(&text);
}

struct str scope_words(struct arena *arena, const struct scope *scope)
{
    struct str name = scope_name(arena, scope);
    struct buf text;
    buf_init(&text, arena, SIZE_MAX);
    buf_printf(&text, "%s%s", kinds[scope->kind], name.size > 0 ? " " : "");
    buf_str(&text, name);
    return buf_view(&text);
}

struct str scope_text(struct arena *arena, const struct scope *scope)
{
    struct str words = scope_words(arena, scope);
    if (scope->kind == SCOPE_KEYS && scope->prefix.size == 0)
        return STR("keys \"\"");
    if (!scope_is_in_warehouse(scope) || scope->warehouse.size == 0)
        return words;
    return arena_printf(arena, "%.*s in %.*s", STR_ARG(words), STR_ARG(scope->warehouse));
}

int scope_compare(const struct scope *a, const struct scope *b)
{
    int order = str_cmp(a->warehouse, b->warehouse);
    for (size_t i = 0; order == 0 && i < a->name.count && i < b->name.count; i++)
        order = str_cmp(a->name.levels[i], b->name.levels[i]);
    if (order == 0)
        order = (int)a->name.count - (int)b->name.count;
    if (order == 0)
        order = (int)a->kind - (int)b->kind;
    return order != 0 ? order : str_cmp(a->prefix, b->prefix);
}
