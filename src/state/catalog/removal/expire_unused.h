/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * expire_unused.h - the schemas and partition specs that an expiry may remove with its snapshots.
 */
#include "state/catalog/administration.h"
#include "state/catalog/table/table.h"

/* What a snapshot needs. */
struct expire_needs {
    int32_t schema_id;  /* -1: not known */
    bool may_have_keys; /* equality deletes, which may be by a column that only old schemas have */
    struct str list;    /* empty: it has none */
};
status expire_needs_read(const struct json *snapshot, struct arena *arena, struct diag *diag,
                         struct expire_needs *out);

/* `last`: the newest snapshot that goes. Sets the schemas, specs and lists of `out`. */
status expire_find_unused(struct catalog_context *context, uint32_t warehouse, uint64_t table,
                          const struct table_header *header, const struct expire_needs *last,
                          const struct expire_needs *kept, size_t kept_count,
                          struct catalog_expiry *out);
