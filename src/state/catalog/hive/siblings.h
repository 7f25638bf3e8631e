/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * siblings.h - rules for the names in warehouses that form one Metastore (hive-includes).
 *
 * Hive's clients see all namespaces of one name as one database. These rules hold for the clients
 * of every API. Otherwise a user of one warehouse could hide a table of another warehouse, or
 * replace the folder and the functions of its database.
 *
 * B1  A table's or view's name is used in only one of the warehouses.
 * B2  One namespace has the database's properties and functions. The others are its extensions.
 */
#include "state/catalog/catalog_internal.h"

#define HIVE_EXTENSION "hive.extension"

/* The sibling that has the database, if `properties` are those of an extension. Otherwise *out is
 * NULL. */
status catalog_hive_extended(struct catalog_context *context,
                             const struct catalog_warehouse *warehouse, struct str database,
                             const struct json *properties, const struct catalog_warehouse **out);
/* ALREADY_EXISTS: a sibling has a table or view of this name (B1). */
status siblings__check_name(struct catalog_context *context, const struct catalog__place *place);
/* Checks a namespace that is to get these properties (B2). `before` is NULL for a new one. */
status siblings__check_namespace(struct catalog_context *context,
                                 const struct catalog_warehouse *warehouse,
                                 const struct catalog_ident *ident, const struct json *before,
                                 const struct json *after);
/* NAMESPACE_NOT_EMPTY: the namespace still has an extension (B2). */
status siblings__check_drop(struct catalog_context *context,
                            const struct catalog_warehouse *warehouse,
                            const struct catalog_ident *ident, const struct json *properties);
