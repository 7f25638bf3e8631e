/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * restored.h - files and folders that an owner has taken back from all deleters, with `tarn files
 * restore`. The gate deletes nothing at or below such a path until it is released.
 */
#include "base/fields.h"
#include "state/catalog/catalog.h"

struct restored_path {
    struct str path; /* canonical; empty: there is none */
    struct str by;
    uint64_t at_ms;
};
extern const struct fields restored_path_fields;

/* `path` is canonical, and lies in the warehouse. */
status restored_put(struct catalog_context *context, const struct catalog_warehouse *warehouse,
                    struct str path, struct str by);
/* NOT_FOUND: exactly this path was not restored. */
status restored_release(struct catalog_context *context, const struct catalog_warehouse *warehouse,
                        struct str path);
status restored_any(struct catalog_context *context, uint32_t warehouse, bool *out);
/* Finds the file itself, or the innermost folder around it. */
status restored_find(struct catalog_context *context, const struct catalog_warehouse *warehouse,
                     struct str file, struct restored_path *out);
/* Appends a struct restored_path for each of the first `max` paths behind `after`, which may be
 * empty. */
status restored_list(struct catalog_context *context, const struct catalog_warehouse *warehouse,
                     struct str after, size_t max, struct buf *out);
