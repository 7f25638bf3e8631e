/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * names.h - functions on names that are not in catalog_internal.h.
 */
#include "state/catalog/rows.h"

/* INVALID unless the text can be a name. `what` begins the message ("A namespace"). */
status names__check(struct catalog_context *context, struct str name, const char *what);
/* The same for each part of an ident that came with a URL. */
status names__ident_check(struct catalog_context *context, const struct catalog_ident *ident);

/* A name row; *out is NULL when there is none. */
status names__row(struct catalog_context *context, const struct key *key, struct str name,
                  const struct json **out, uint64_t *out_id);
status names__put(struct catalog_context *context, const struct key *key, struct str name,
                  uint64_t id);
/* ALREADY_EXISTS: a Hive table has the name, or a table elsewhere in the Metastore. */
status names__must_not_be_hive(struct catalog_context *context, const struct catalog__place *place);
/* The row, id and parent's id of a namespace; NO_SUCH_NAMESPACE. The root has no row and id 0. */
status names__namespace_row(struct catalog_context *context, uint32_t warehouse,
                            const struct catalog_ident *ident, const struct json **out,
                            uint64_t *out_id, uint64_t *out_parent);

/* "Table does not exist: a.b" or "View does not exist: a.b". */
status names__missing(struct catalog_context *context, enum catalog_object kind, struct str dotted);
/*
 * Finds an object that must exist. A missing namespace is reported as a missing object: Java's
 * dropTable and tableExists handle NoSuchTableException, but not NoSuchNamespaceException.
 */
status names__object_find(struct catalog_context *context,
                          const struct catalog_warehouse *warehouse,
                          const struct catalog_ident *ident, enum catalog_object kind,
                          struct catalog__place *out_place, uint64_t *out_id);
