/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * dropped_rows.h - reads and deletes the rows of one dropped object, for undrop.c.
 */
#include "base/fields.h"
#include "state/catalog/administration.h"
#include "state/catalog/catalog_internal.h"

/* The levels of a struct catalog_ident, as a field of a row. */
extern const struct field_form dropped__levels_form;

/* Until when the history window keeps the object; 0: it does not (U5). */
uint64_t dropped__window_end(const struct catalog_context *context,
                             const struct catalog_warehouse *warehouse,
                             const struct catalog_dropped *dropped);

struct key dropped__key(uint32_t warehouse, uint64_t id);
/* Reads the value of such a row. Warehouse and id are in its key. */
status dropped__read(struct catalog_context *context, struct str value,
                     struct catalog_dropped *out);
/* NOT_FOUND */
status dropped__find(struct catalog_context *context, uint32_t warehouse, uint64_t id,
                     struct catalog_dropped *out);
/* Deletes both rows. */
status dropped__forget(struct catalog_context *context, const struct catalog_dropped *dropped);
/* Writes both rows, and sets the times. */
status dropped__put(struct catalog_context *context, struct catalog_dropped *dropped,
                    uint64_t keep_ms);
status dropped__keep_until(struct catalog_context *context, const struct catalog_dropped *dropped,
                           uint64_t expires_ms);
/* Whether a point keeps it. */
status dropped__is_kept(struct catalog_context *context, const struct catalog_dropped *dropped,
                        bool *out);
