/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * scope.h - the object of a grant, as words ("table shop.orders") and as JSON
 * (docs/reference/access-api.md).
 */
#include "io/catalog/name.h"

enum scope_kind {
    SCOPE_SERVER,
    SCOPE_KEYS,
    SCOPE_KEY,
    SCOPE_RANGE,
    SCOPE_TENANT,
    SCOPE_WAREHOUSE,
    SCOPE_NAMESPACE,
    SCOPE_TABLE,
    SCOPE_VIEW,
    SCOPE_KINDS
};

/* Texts are borrowed, or live in the arena of the call that set them. */
struct scope {
    enum scope_kind kind;
    struct str warehouse; /* empty: the server's default */
    struct str prefix;    /* of keys; the name of a key, a range or a tenant */
    struct name name;     /* of a namespace, a table or a view */
};

/* `name.data` is NULL when no name is given. `warehouse` is that of a namespace, table or view.
 * USAGE. */
status scope_parse(struct arena *arena, struct str kind, struct str name, struct str warehouse,
                   struct diag *diag, struct scope *out);
/* INVALID. */
status scope_read(const struct json *object, struct diag *diag, struct scope *out);
void scope_write(struct json_writer *w, const struct scope *scope);
bool scope_is_in_warehouse(const struct scope *scope);
/* What follows the kind: "shop.orders". */
struct str scope_name(struct arena *arena, const struct scope *scope);
/* "table shop.orders", which scope_parse reads again. */
struct str scope_words(struct arena *arena, const struct scope *scope);
/* For people: "table shop.orders in lake". */
struct str scope_text(struct arena *arena, const struct scope *scope);
/* Sorts an object before those inside it. */
int scope_compare(const struct scope *a, const struct scope *b);
