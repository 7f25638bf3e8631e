/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * ident.h - names of tables, views and namespaces as JSON: {"namespace":["a","b"],"name":"t"}.
 */
#include "state/catalog/catalog.h"

/* ["a","b"] */
void catalog_levels_write(struct json_writer *w, const struct str *levels, size_t count);
/* The members "namespace" and `name_key` ("name" or "table") of an object that is open. */
void catalog_ident_write(struct json_writer *w, const struct catalog_ident *ident,
                         const char *name_key);
/* Reads the levels of `out` from an array, which may be absent or null. INVALID "<what> must be an
 * array of strings". The names are not checked here, but by the function that looks for the
 * object. */
status catalog_levels_read(const struct json *array, const char *what, struct arena *arena,
                           struct diag *diag, struct catalog_ident *out);
/* Reads both members of an object, as catalog_ident_write writes them. `what` names the object in
 * messages. INVALID: the object has no name. */
status catalog_ident_read(const struct json *object, const char *name_key, const char *what,
                          struct arena *arena, struct diag *diag, struct catalog_ident *out);
